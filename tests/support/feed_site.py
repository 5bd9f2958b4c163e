"""A website with a feed, on this machine."""

import hashlib
from collections.abc import AsyncGenerator, Mapping
from contextlib import asynccontextmanager
from email.utils import formatdate

from aiohttp import web


def item(name: str, wall: float | None = None, *, title: str = "", more: str = "") -> str:
    """Return an RSS item whose ID, link and title derive from `name`."""
    date = "" if wall is None else f"<pubDate>{formatdate(wall)}</pubDate>"
    return (
        f"<item><guid isPermaLink='false'>id-{name}</guid><link>/posts/{name}</link>"
        f"<title>{title or name}</title>{date}{more}</item>"
    )


def rss(*items: str, more: str = "") -> str:
    """Return an RSS feed."""
    return (
        "<?xml version='1.0'?><rss version='2.0'><channel><title>Kiln news</title>"
        f"{more}{''.join(items)}</channel></rss>"
    )


class FeedSite:
    """Serves `pages` with ETags. `replies` overrides a path's status and headers."""

    def __init__(self) -> None:
        self.host = ""
        self.pages: dict[str, str | bytes] = {}
        self.replies: dict[str, tuple[int, Mapping[str, str]]] = {}
        self.log: list[tuple[str, int]] = []
        """The path and the status of each request."""

    def url(self, path: str = "/feed") -> str:
        """Return the URL of a path."""
        return f"http://{self.host}{path}"

    async def respond(self, request: web.Request) -> web.Response:
        """Answer and log a request."""
        response = self._build_response(request)
        self.log.append((request.path, response.status))
        return response

    def _build_response(self, request: web.Request) -> web.Response:
        if request.path in self.replies:
            status, headers = self.replies[request.path]
            return web.Response(status=status, headers=headers)
        page = self.pages.get(request.path)
        if page is None:
            return web.Response(status=404)
        body = page.encode() if isinstance(page, str) else page
        etag = f'"{hashlib.sha256(body).hexdigest()}"'
        if request.headers.get("If-None-Match") == etag:
            return web.Response(status=304)
        return web.Response(body=body, headers={"ETag": etag})


@asynccontextmanager
async def serve_feeds(port: int = 0) -> AsyncGenerator[FeedSite]:
    """Run a site whose `/feed` is empty."""
    site = FeedSite()
    site.pages["/feed"] = rss()
    app = web.Application()
    app.router.add_get("/{path:.*}", site.respond)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", port).start()
    site.host = f"127.0.0.1:{runner.addresses[0][1]}"
    try:
        yield site
    finally:
        await runner.cleanup()
