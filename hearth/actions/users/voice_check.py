"""Voice connectivity tests for browsers and for the operator."""

import ipaddress
from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.users.auth.tokens import request_info
from hearth.core.errors import FEATURE_DISABLED, UNAUTHORIZED, ApiError
from hearth.core.ids import created_ms
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.voice.ports import PROBE_CREDENTIAL_TTL_S, IceServer, MediaRoute
from hearth.runtime.scopes import OperatorScope, PublicScope


class RouteObject(Struct, frozen=True):
    """A route to the media server over `udp` or `tcp`.

    The server responds to ICE connectivity checks with these credentials (RFC 8445).
    """

    protocol: str
    host: str
    port: int
    ufrag: str
    password: str


class VoiceCheckObject(Struct, frozen=True):
    """Routes to the media server, valid for `expires_in` seconds.

    `ice_servers` lists the relays as RTCIceServer objects.
    """

    expires_in: int
    routes: list[RouteObject]
    ice_servers: list[IceServer]


class VoiceReport(Struct, frozen=True):
    """All media routes for the operator, or in `fault` the reason why there are none.

    `wall_ms` is the server's clock, and `newest_ms` the time of the newest stored object.
    """

    fault: str
    routes: list[RouteObject]
    wall_ms: int
    newest_ms: int
    drops: int
    """The datagrams that the media processes have dropped."""


@operation("POST", "/voice/check", rate=Rate(10, per=60), extension=True)
async def check_voice(scope: PublicScope) -> VoiceCheckObject:
    """Return what a browser needs to test its connection to voice. No login is needed."""
    runtime = scope.runtime
    is_authenticated = scope.caller.kind in ("user", "bot")
    if not is_authenticated and not runtime.settings.guests_check_voice:
        raise ApiError(UNAUTHORIZED)
    if runtime.voice.check is None:
        raise ApiError(FEATURE_DISABLED)
    try:
        result = await runtime.voice.check()
    except OSError:
        raise ApiError(FEATURE_DISABLED) from None
    # Do not reveal private addresses to external callers.
    is_external = _is_public(request_info(scope, "address"))
    routes = [
        route for route in _render_routes(result) if not is_external or _is_public(route.host)
    ]
    relays = runtime.voice.relays(scope.caller.user_id if is_authenticated else 0)
    return VoiceCheckObject(PROBE_CREDENTIAL_TTL_S, routes, list(relays))


@operation()
async def report_voice(scope: OperatorScope) -> VoiceReport:
    """Return the media server's routes for the operator to test."""
    runtime = scope.runtime
    newest = created_ms(runtime.ids.last)
    fault = ""
    routes: Sequence[MediaRoute] = ()
    if runtime.voice.check is None:
        fault = "Voice is off: http.listen has no TCP address, and voice.udp is not set."
    else:
        try:
            routes = await runtime.voice.check()
        except OSError as error:
            fault = f"The UDP port cannot be opened: {error.strerror or error}."
    drops = sum(process.drops for process in runtime.voice.health())
    return VoiceReport(fault, _render_routes(routes), runtime.wall_ms(), newest, drops)


def _render_routes(found: Sequence[MediaRoute]) -> list[RouteObject]:
    return [RouteObject(*route) for route in found]


def _is_public(host: str) -> bool:
    """Return whether an address or a network is public. Unknown ones are not."""
    try:
        return ipaddress.ip_network(host, strict=False).is_global
    except ValueError:
        return False
