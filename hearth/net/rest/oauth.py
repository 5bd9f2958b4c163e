"""The parts of OAuth2 that belong to HTTP: the Bearer scheme, CORS, a redirect and discovery."""

from aiohttp import web

from hearth.actions.oauth.openid import build_discovery_document
from hearth.core.operations import Operation, Principal
from hearth.core.serialization import encode
from hearth.net.rest.responses import JSON, ApiResponse, format_headers
from hearth.runtime import oauth
from hearth.runtime.runtime import Runtime

DISCOVERY_PATH = "/.well-known/openid-configuration"
AUTHORIZE_PATH = "/oauth2/authorize"

TOKEN_ROUTES = frozenset({"create_oauth2_token", "revoke_oauth2_token"})
"""Operations that read an application's credentials from the header `Authorization`."""

_CORS_OPERATIONS = TOKEN_ROUTES | {"get_public_keys", "get_guild_widget", "get_guild_widget_png"}

NO_STORE = format_headers({"Cache-Control": "no-store", "Pragma": "no-cache"})
"""Cache headers for token responses (RFC 6749, 5.1)."""

CORS_HEADERS = {"Access-Control-Allow-Origin": "*"}
"""Lets cross-origin pages read a response. Hearth has no cookies that a browser would add."""


def allows_cors(operation: Operation) -> bool:
    """Return whether a dashboard or a widget that runs in a browser needs the operation."""
    return bool(operation.oauth) or operation.name in _CORS_OPERATIONS


def add_cors_headers(response: ApiResponse | web.StreamResponse) -> None:
    """Let cross-origin pages read a response."""
    if isinstance(response, ApiResponse):
        response.header_lines += format_headers(CORS_HEADERS)
    else:
        response.headers.update(CORS_HEADERS)


def preflight(operation: Operation) -> web.Response:
    """Respond to a CORS preflight request."""
    allowed = {
        "Access-Control-Allow-Methods": operation.method,
        "Access-Control-Allow-Headers": "Authorization, *",
        "Access-Control-Max-Age": "7200",
    }
    return web.Response(status=204, headers=CORS_HEADERS | allowed)


async def authenticate_header(runtime: Runtime, header: str) -> Principal | None:
    """Authenticate an `Authorization: Bearer` header. Return None if it is invalid."""
    scheme, _, token = header.partition(" ")
    return (
        await oauth.authenticate_bearer(runtime, token.strip())
        if scheme.lower() == "bearer"
        else None
    )


def is_browser(path: str, request: web.BaseRequest) -> bool:
    """Return whether a user has opened the API's route: many libraries link to it."""
    return path == AUTHORIZE_PATH and "text/html" in request.headers.get("Accept", "")


def redirect_to_page(request: web.BaseRequest) -> web.Response:
    """Redirect a browser to the page, with the same parameters."""
    location = request.rel_url.with_path(AUTHORIZE_PATH).with_query(request.query)
    return web.Response(status=302, headers={"Location": str(location)})


def discovery_response(runtime: Runtime) -> web.Response:
    """Return the discovery document of OpenID Connect."""
    body = encode(build_discovery_document(runtime.settings.origin))
    return web.Response(body=body, headers={"Content-Type": JSON, **CORS_HEADERS})
