"""The plain HTTP ports of an HTTPS server. They serve no API operations."""

import asyncio

from aiohttp import web

from hearth.net.rest.app import SETUP_PATH, HttpApp
from hearth.net.rest.static import CLIENT_ROUTES
from hearth.net.rest.trust_page import TRUST_PATH
from hearth.net.tls.challenges import HTTP_PREFIX, ChallengeResponder

HEALTH_PATHS = ("/healthz", "/readyz")


class PlainHttpApp:
    """Serves ACME challenges, health checks, and the setup and trust pages. Redirects others."""

    def __init__(self, rest: HttpApp, challenges: ChallengeResponder) -> None:
        self._rest = rest
        self._challenges = challenges

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        rest, path = self._rest, request.path
        origin = rest.runtime.settings.origin
        if request.method == "POST" and path == SETUP_PATH and rest.setup is not None:
            return await rest.setup.handle(request)
        if (response := handle_acme_challenge(request, self._challenges)) is not None:
            return response
        if path in HEALTH_PATHS:
            return await rest.handle(request)
        if path == "/" and rest.setup is not None and await rest.setup.locate_code():
            path = SETUP_PATH
        if (page := await self._page(path, request)) is not None:
            return page
        if not origin.startswith("https://"):
            text = "This server is not set up yet. Open /setup to continue.\n"
            return web.Response(status=404, text=text)
        if path == "/" and rest.trust.is_enabled:
            return web.Response(status=302, headers={"Location": TRUST_PATH})
        return redirect_to_https(request, origin)

    async def _page(self, path: str, request: web.BaseRequest) -> web.Response | None:
        """Return the setup page, the trust page, or one of their assets."""
        rest = self._rest
        pages = {SETUP_PATH: rest.setup is not None, TRUST_PATH: rest.trust.is_enabled}
        is_offered = pages.get(path, False) if CLIENT_ROUTES.match(path) else any(pages.values())
        return await rest.page(path, request) if is_offered and path != "/index.html" else None


class SharedPortApp:
    """Serves ports that take both HTTPS and plain HTTP. Only HTTPS reaches the API."""

    def __init__(self, rest: HttpApp, challenges: ChallengeResponder) -> None:
        self._rest, self._plain = rest, PlainHttpApp(rest, challenges)

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if request.secure or _is_unix(request):
            return await self._rest.handle(request)
        return await self._plain.handle(request)

    def upgrade(self, transport: asyncio.Transport, data: bytes) -> bool:
        """Upgrade a gateway connection, unless it is plain. Return whether that worked."""
        has_tls = transport.get_extra_info("sslcontext") is not None
        return has_tls and self._rest.upgrade(transport, data)


def _is_unix(request: web.BaseRequest) -> bool:
    return isinstance(request.get_extra_info("sockname"), str | bytes)


def handle_acme_challenge(
    request: web.BaseRequest, challenges: ChallengeResponder
) -> web.Response | None:
    """Serve an ACME challenge or reject a write. Return None for other requests."""
    if request.method not in ("GET", "HEAD"):
        # A redirect would hide that a bot sends its token in the clear.
        return web.Response(status=400, text="This port takes no such requests. Use HTTPS.\n")
    if not request.path.startswith(HTTP_PREFIX):
        return None
    response = challenges.get_response(request.path)
    return web.Response(status=404 if response is None else 200, text=response)


def redirect_to_https(request: web.BaseRequest, origin: str) -> web.Response:
    """Send a visitor to the same page of `origin`."""
    target = request.rel_url.raw_path_qs if request.path.startswith("/") else "/"
    return web.Response(status=302, headers={"Location": origin + target})
