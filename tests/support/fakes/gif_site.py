"""A local fake of GIF sites, and for the search APIs of KLIPY and GIPHY."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from functools import cache
from io import BytesIO
from typing import Any

import av
from aiohttp import web

from tests.support.samples.images import animation, decode_image, still

API_KEY = "test-key-of-the-operator"


@cache
def webm() -> bytes:
    """Return a silent video of one second."""
    output = BytesIO()
    with av.open(output, "w", "webm") as container:
        stream = container.add_stream("libvpx", 4, width=240, height=160)
        for _ in range(4):
            container.mux(
                stream.encode(av.VideoFrame.from_image(decode_image(still("png", 240, 160))))
            )
        container.mux(stream.encode())
    return output.getvalue()


class GifSite:
    """Serves files by their extension, and pages whose Open Graph tags are the URL's query."""

    def __init__(self) -> None:
        self.host = self.url = ""
        self.requests: list[web.Request] = []
        self.failure: tuple[int, str] | None = None
        """The status and body of all API responses."""

    async def handle(self, request: web.Request) -> web.StreamResponse:
        self.requests.append(request)
        path = request.path
        if "/v1/" in path:
            return self._search(request)
        if path == "/truncated.webm":
            response = web.StreamResponse(headers={"Content-Type": "video/webm"})
            response.content_length = len(webm())
            response.force_close()
            await response.prepare(request)
            await response.write(webm()[:-20])
            return response
        match path.rpartition(".")[2]:
            case "gif":
                return web.Response(body=animation("gif", 3, 240, 160), content_type="image/gif")
            case "png":
                return web.Response(body=still("png", 240, 160), content_type="image/png")
            case "webm":
                return web.Response(body=webm(), content_type="video/webm")
            case "mp4":
                return web.Response(body=b"not a video", content_type="video/mp4")
        tags = (f'<meta property="og:{k}" content="{v}">' for k, v in request.query.items())
        return web.Response(text="<title>Clip</title>" + "".join(tags), content_type="text/html")

    def _search(self, request: web.Request) -> web.Response:
        if self.failure is not None:
            return web.Response(status=self.failure[0], text=self.failure[1])
        if API_KEY not in request.path_qs:
            return web.Response(status=401)
        query = request.query
        is_first = query.get("page") == "1" or query.get("offset") == "0"
        numbers = range(4) if is_first else range(3, 6)  # Real pages overlap too.
        items: list[Any] = []
        for number in numbers:
            title = f"{query.get('q', 'trending')} {number}"
            full = {"url": f"{self.url}/media/{number}/full.gif", "width": "240", "height": "160"}
            small = full | {"url": f"{self.url}/media/{number}/small.gif"}
            huge = full | {"url": f"{self.url}/huge.gif", "size": 50 << 20}
            klipy = {"file": {"md": {"webp": huge, "gif": full}, "sm": {"gif": small}}}
            giphy = {"images": {"original": huge, "downsized": full, "fixed_width": small}}
            items.append({"title": title} | (giphy if "api_key" in query else klipy))
        if "api_key" in query:
            paging = {"offset": int(query["offset"]), "total_count": 27}
            return web.json_response({"data": items, "pagination": paging})
        return web.json_response({"data": {"data": [*items, {"type": "ad"}], "has_next": is_first}})


@asynccontextmanager
async def gif_site() -> AsyncGenerator[GifSite]:
    """Run the site on a free loopback port."""
    site, app = GifSite(), web.Application()
    app.router.add_get("/{path:.*}", site.handle)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    site.host = f"127.0.0.1:{runner.addresses[0][1]}"
    site.url = f"http://{site.host}"
    try:
        yield site
    finally:
        await runner.cleanup()
