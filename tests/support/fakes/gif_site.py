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
GIPHY_OUTAGE = 200, '{"data": [], "meta": {"status": 200, "msg": "OK", "response_id": ""}}'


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
            reply = self._search(request)
            reply.headers["Access-Control-Allow-Origin"] = "*"
            return reply
        if path == "/redirect":
            raise web.HTTPFound(request.query["to"])
        if "/removed" in path:
            raise web.HTTPNotFound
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
            if "api_key" in request.query:
                return web.json_response({"data": [], "meta": {"status": 401}}, status=401)
            return web.json_response({"result": False, "errors": {}}, status=404)
        query = request.query
        is_first = query.get("page") == "1" or query.get("offset") == "0"
        numbers = range(4) if is_first else range(3, 6)  # Real pages overlap too.
        items: list[Any] = []
        for number in numbers:
            title = f"{query.get('q', 'trending')} {number}"
            full = {"url": f"{self.url}/media/{number}/full.gif", "width": "240", "height": "160"}
            small = full | {"url": f"{self.url}/media/{number}/small.gif"}
            huge = full | {"url": f"{self.url}/huge.gif", "size": 50 << 20}
            # Not every GIF has every rendition. Only GIPHY sends numbers as strings.
            sizes = {"width": 240, "height": 160}
            klipy = {
                "hd": [],
                "md": {"webp": huge, "gif": full | sizes},
                "sm": {"gif": small | sizes},
                "xs": None,
            }
            giphy = {
                "original": huge,
                "downsized": full | {"webp": ""},
                "fixed_width": {} if number == 2 else small,
            }
            files = {"images": giphy} if "api_key" in query else {"file": klipy}
            items.append({"type": "gif", "title": title} | files)
        if "api_key" in query:
            paging = {"offset": int(query["offset"])} | ({"total_count": 4999} if is_first else {})
            meta = {"status": 200, "msg": "OK", "response_id": "a1"}
            return web.json_response(
                {"data": [*items, {"images": {}}], "pagination": paging, "meta": meta}
            )
        items.insert(1, {"type": "ad", "content": "<html></html>", "width": 300, "height": 250})
        return web.json_response({"result": True, "data": {"data": items, "has_next": is_first}})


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
