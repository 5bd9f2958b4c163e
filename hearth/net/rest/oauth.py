"""The parts of OAuth2 that belong to HTTP: the Bearer scheme, CORS, a redirect and discovery."""

from aiohttp import web

from hearth.actions.oauth.openid import discovery
from hearth.core.operations import Operation, Principal
from hearth.core.wire import encode
from hearth.net.rest.replies import JSON, Answer, lines_of
from hearth.world import bearers
from hearth.world.world import World

DISCOVERY = "/.well-known/openid-configuration"
AUTHORIZE = "/oauth2/authorize"

TOKEN_ROUTES = frozenset({"create_oauth2_token", "revoke_oauth2_token"})
"""Operations that read an application's credentials from the header `Authorization`."""

_SHARED = TOKEN_ROUTES | {"get_public_keys", "get_guild_widget", "get_guild_widget_png"}

NO_STORE = lines_of({"Cache-Control": "no-store", "Pragma": "no-cache"})
"""Headers of the replies of these operations (RFC 6749, 5.1)."""

ANY_SITE = {"Access-Control-Allow-Origin": "*"}
"""Lets pages of other sites read a reply. Hearth has no cookies that a browser would add."""


def is_for_other_sites(operation: Operation) -> bool:
    """Return whether a dashboard or a widget that runs in a browser needs the operation."""
    return bool(operation.oauth) or operation.name in _SHARED


def share(response: Answer | web.StreamResponse) -> None:
    """Let pages of other sites read a reply."""
    if isinstance(response, Answer):
        response.lines += lines_of(ANY_SITE)
    else:
        response.headers.update(ANY_SITE)


def preflight(operation: Operation) -> web.Response:
    """Tell a browser that pages of other sites may call the operation."""
    allowed = {
        "Access-Control-Allow-Methods": operation.method,
        "Access-Control-Allow-Headers": "Authorization, *",
        "Access-Control-Max-Age": "7200",
    }
    return web.Response(status=204, headers=ANY_SITE | allowed)


async def bearer_of(world: World, header: str) -> Principal | None:
    """Return the caller with the access token in a header `Authorization`, if it is valid."""
    scheme, _, token = header.partition(" ")
    return await bearers.authenticate(world, token.strip()) if scheme.lower() == "bearer" else None


def is_browser(path: str, request: web.BaseRequest) -> bool:
    """Return whether a person has opened the API's route: many libraries link to it."""
    return path == AUTHORIZE and "text/html" in request.headers.get("Accept", "")


def to_page(request: web.BaseRequest) -> web.Response:
    """Redirect a browser to the page, with the same parameters."""
    location = request.rel_url.with_path(AUTHORIZE).with_query(request.query)
    return web.Response(status=302, headers={"Location": str(location)})


def discovered(world: World) -> web.Response:
    """Return the discovery document of OpenID Connect."""
    body = encode(discovery(world.settings.origin))
    return web.Response(body=body, headers={"Content-Type": JSON, **ANY_SITE})
