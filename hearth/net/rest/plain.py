"""Answers on the ports for plain HTTP beside HTTPS. No operation can be called there."""

from aiohttp import web

from hearth.net.certificates.challenges import HTTP_PREFIX, Challenges
from hearth.net.rest.serve import SETUP, Rest
from hearth.net.rest.static import VIEWS
from hearth.net.rest.trust import PAGE


class Plain:
    """Answers an authority, shows the pages that must work without HTTPS, and redirects others."""

    def __init__(self, rest: Rest, challenges: Challenges) -> None:
        self._rest = rest
        self._challenges = challenges

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Answer one request."""
        rest, path = self._rest, request.path
        origin = rest.world.settings.origin
        if request.method == "POST" and path == SETUP and rest.setup is not None:
            return await rest.setup(request)
        if (found := for_authority(request, self._challenges)) is not None:
            return found
        if (shown := self._page(path, request)) is not None:
            return shown
        if not origin.startswith("https://"):
            text = "This server is not set up yet. Open the link that it printed at its start.\n"
            return web.Response(status=404, text=text)
        if path == "/" and rest.trust.offered:
            return web.Response(status=302, headers={"Location": PAGE})
        return to_https(request, origin)

    def _page(self, path: str, request: web.BaseRequest) -> web.Response | None:
        """Return the setup page, the help page for devices, or a file of them."""
        rest = self._rest
        pages = {SETUP: rest.setup is not None, PAGE: rest.trust.offered}
        is_offered = pages.get(path, False) if VIEWS.match(path) else any(pages.values())
        return rest.page(path, request) if is_offered and path != "/index.html" else None


def for_authority(request: web.BaseRequest, challenges: Challenges) -> web.Response | None:
    """Answer a challenge, or refuse a request that sends data. Return None for all others."""
    if request.method not in ("GET", "HEAD"):
        # A redirect would hide that a bot sends its token in the clear.
        return web.Response(status=400, text="This port takes no such requests. Use HTTPS.\n")
    if not request.path.startswith(HTTP_PREFIX):
        return None
    answer = challenges.answer(request.path)
    return web.Response(status=404 if answer is None else 200, text=answer)


def to_https(request: web.BaseRequest, origin: str) -> web.Response:
    """Send a visitor to the same page of `origin`."""
    target = request.rel_url.raw_path_qs if request.path.startswith("/") else "/"
    return web.Response(status=302, headers={"Location": origin + target})
