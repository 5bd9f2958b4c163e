"""Tests of the connection to voice, for guests and for the operator."""

import ipaddress
from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.people.auth import said
from hearth.core.errors import FEATURE_DISABLED, UNAUTHORIZED, Refused
from hearth.core.ids import created_ms
from hearth.core.limits import Rate
from hearth.core.operations import operation
from hearth.core.ports.voice import CHECK_S, IceServer, Route
from hearth.world.scopes import AsOperator, Open


class RouteObject(Struct, frozen=True):
    """A way to the media server. `protocol` is `udp` or `tcp`.

    The server answers connectivity checks with this username and password (RFC 8445).
    """

    protocol: str
    host: str
    port: int
    ufrag: str
    password: str


class VoiceCheckObject(Struct, frozen=True):
    """The ways to the media server, which can be tested for `expires_in` seconds.

    `ice_servers` are the relays, as RTCIceServer objects.
    """

    expires_in: int
    routes: list[RouteObject]
    ice_servers: list[IceServer]


class VoiceReport(Struct, frozen=True):
    """The same for the operator: all ways, or in `fault` why there are none.

    `wall_ms` is the server's clock, and `newest_ms` the time of the newest stored object.
    """

    fault: str
    routes: list[RouteObject]
    wall_ms: int
    newest_ms: int


@operation("POST", "/voice/check", rate=Rate(10, per=60))
async def check_voice(here: Open) -> VoiceCheckObject:
    """Return what a browser needs to test its connection to voice. No login is needed."""
    world = here.world
    known = here.who.kind in ("user", "bot")
    if not known and not world.settings.guests_check_voice:
        raise Refused(UNAUTHORIZED)
    if world.check_voice is None:
        raise Refused(FEATURE_DISABLED)
    try:
        found = await world.check_voice()
    except OSError:
        raise Refused(FEATURE_DISABLED) from None
    # People outside of the network do not learn its private addresses.
    far = _is_public(said(here, "address"))
    routes = [each for each in _routes(found) if not far or _is_public(each.host)]
    relays = world.voice_relays(here.who.user_id if known else 0)
    return VoiceCheckObject(CHECK_S, routes, list(relays))


@operation(name="report_voice")
async def report_voice(here: AsOperator) -> VoiceReport:
    """Return the ways to the media server, for the operator to test."""
    world = here.world
    newest = created_ms(world.ids.last)
    fault = ""
    routes: Sequence[Route] = ()
    if world.check_voice is None:
        fault = "Voice is off: listen in [http] has no TCP address, and udp in [voice] is not set."
    else:
        try:
            routes = await world.check_voice()
        except OSError as error:
            fault = f"The UDP port cannot be opened: {error.strerror or error}."
    return VoiceReport(fault, _routes(routes), world.wall_ms(), newest)


def _routes(found: Sequence[Route]) -> list[RouteObject]:
    return [RouteObject(*each) for each in found]


def _is_public(host: str) -> bool:
    """Return whether an address or a network is public. Unknown ones are not."""
    try:
        return ipaddress.ip_network(host, strict=False).is_global
    except ValueError:
        return False
