"""A local site for link previews."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp import web

from hearth.actions.messages.previews.unfurl import LinkUnfurler
from tests.support.actions.app import ANN, BOB, TEXT, AppHarness
from tests.support.harness import wait_until


class Site:
    """A web server on this machine that counts its requests."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.headers: list[Any] = []
        self.pages: dict[str, tuple[str, bytes]] = {}
        self.extra_headers: dict[str, dict[str, str]] = {}
        self.url = ""

    def add(self, path: str, body: str | bytes, kind: str = "text/html; charset=utf-8") -> str:
        """Add a page and return its URL."""
        self.pages[path] = kind, body.encode() if isinstance(body, str) else body
        return self.url + path

    async def answer(self, request: web.Request) -> web.StreamResponse:
        self.asked.append(request.path)
        self.headers.append(request.headers)
        if request.path.startswith("/to/"):
            raise web.HTTPFound(request.path.removeprefix("/to"))
        if request.path == "/paywall" and "visit" not in request.cookies:
            raise web.HTTPSeeOther("/paywall", headers={"Set-Cookie": "visit=1"})
        if request.path == "/signed" and not request.raw_path.endswith("?key=a%2Fb%3A%7E"):
            raise web.HTTPForbidden
        if request.path == "/viewer.png" and "text/html" in request.headers["Accept"]:
            raise web.HTTPFound("/login")
        if request.path == "/endless":
            response = web.StreamResponse(headers={"Content-Type": "text/html"})
            await response.prepare(request)
            await response.write(b"<title>Endless</title>")
            try:
                while True:
                    await response.write(b"<!-- more -->" * 1000)
            except ConnectionError:
                return response
        if request.path not in self.pages:
            raise web.HTTPNotFound
        kind, body = self.pages[request.path]
        headers = {"Content-Type": kind, "Set-Cookie": "a=b", "Content-Security-Policy": "a" * 9000}
        headers |= self.extra_headers.get(request.path, {})
        return web.Response(
            status=302 if "Location" in headers else 200, body=body, headers=headers
        )


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    created = Site()
    app = web.Application()
    app.router.add_get("/{path:.*}", created.answer)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    created.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
    yield created
    await runner.cleanup()


def look_up(host: str) -> list[str]:
    """Know no name, so that no test asks a name server."""
    raise OSError(host)


class PreviewEnv:
    """Writes messages and waits for the end of the background work."""

    def __init__(self, app: AppHarness, previews: LinkUnfurler) -> None:
        self.app = app
        self.previews = previews

    async def post(self, content: str, **more: Any) -> dict[str, Any]:
        """Send a message and return it as it is when all previews are there."""
        body = {"content": content, **more}
        created = await self.app.call("create_message", BOB, body, channel_id=TEXT)
        assert [embed["type"] for embed in created["embeds"]] == ["rich"] * len(
            more.get("embeds", ())
        )
        return await self.again(created)

    async def edit(self, message: dict[str, Any], who: int = BOB, **body: Any) -> dict[str, Any]:
        at = int(message["id"])
        await self.app.call("update_message", who, body, channel_id=TEXT, message_id=at)
        return await self.again(message)

    async def again(self, message: dict[str, Any]) -> dict[str, Any]:
        await wait_until(lambda: not self.previews.pending)
        at = int(message["id"])
        return await self.app.call("get_message", ANN, channel_id=TEXT, message_id=at)
