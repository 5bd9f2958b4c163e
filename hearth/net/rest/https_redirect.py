"""The plain HTTP ports of an HTTPS server. They serve no API operations."""

from aiohttp import web

from hearth.net.rest.app import SETUP_PATH, HttpApp
from hearth.net.rest.static import CLIENT_ROUTES
from hearth.net.rest.trust_page import TRUST_PATH
from hearth.net.tls.challenges import HTTP_PREFIX, ChallengeResponder


class PlainHttpApp:
    """Serves ACME challenges and the pages that must work without HTTPS. Redirects the rest."""

    def __init__(self, rest: HttpApp, challenges: ChallengeResponder) -> None:
        self._rest = rest
        self._challenges = challenges

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        rest, path = self._rest, request.path
        origin = rest.runtime.settings.origin
        if request.method == "POST" and path == SETUP_PATH and rest.setup is not None:
            return await rest.setup(request)
        if (response := handle_acme_challenge(request, self._challenges)) is not None:
            return response
        if (page := await self._page(path, request)) is not None:
            return page
        if not origin.startswith("https://"):
            text = "This server is not set up yet. Open the link that it printed at its start.\n"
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
