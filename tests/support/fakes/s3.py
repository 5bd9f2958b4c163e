"""An S3 server in memory, whose replies a test can replace by those of a provider."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from aiohttp import web
from aiohttp.test_utils import RawTestServer

from hearth.store.files.bucket import parse_blob_key
from hearth.store.files.bucket_location import BucketLocation


def error(status: int, code: str = "", message: str = "") -> web.Response:
    """Return an S3 error. Without a code, it is the page of a proxy."""
    xml = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"
    return web.Response(status=status, text=xml if code else "<html>No luck</html>")


class FakeS3:
    """One bucket. `intercept` gets each request first, and `written` has all bodies ever stored."""

    place: BucketLocation

    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.written: list[bytes] = []
        self.headers = {"ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
        self.intercept: Callable[[web.BaseRequest], web.Response | None] = lambda _: None
        self.requests: list[str] = []
        """The method of each request for a file."""
        self.uplink = asyncio.Event()
        """While this is clear, files take their time to arrive."""
        self.uplink.set()
        self._parts: dict[int, bytes] = {}

    def refuse(self, method: str, status: int, code: str = "", message: str = "") -> None:
        """Answer all requests of a method with an error."""
        self.intercept = lambda r: error(status, code, message) if r.method == method else None

    def recover(self) -> None:
        """Answer all requests again."""
        self.intercept = lambda _: None

    async def answer(self, request: web.BaseRequest) -> web.Response:
        key, body = request.path.removeprefix("/files").lstrip("/"), await request.content.read()
        if parse_blob_key(key):
            self.requests.append(request.method)
            if request.method == "PUT":
                await self.uplink.wait()
        if (reply := self.intercept(request)) is not None:
            return reply
        if not key:
            rows = "".join(
                f"<Contents><Key>{name}</Key><Size>{len(data)}</Size>"
                "<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
                for name, data in sorted(self.objects.items())
                if name.startswith(request.query.get("prefix", ""))
            )
            return web.Response(text=f"<ListBucketResult>{rows}</ListBucketResult>")
        if request.method == "POST":
            if "uploadId" in request.query:
                self.objects[key] = b"".join(part for _, part in sorted(self._parts.items()))
            self._parts = {}
            return web.Response(text="<Result><UploadId>1</UploadId><ETag>1</ETag></Result>")
        if request.method == "PUT":
            self.written.append(body)
            if "partNumber" in request.query:
                self._parts[int(request.query["partNumber"])] = body
            else:
                self.objects[key] = body
            return web.Response(headers=self.headers)
        if request.method == "DELETE":
            self.objects.pop(key, None)
            return web.Response(status=204)
        if (data := self.objects.get(key)) is None:
            return error(404, "NoSuchKey")
        if "Range" not in request.headers:
            size = {"Content-Length": str(len(data))}
            return web.Response(body=data, headers=self.headers | size)
        start, part = request.http_range.start, data[request.http_range]
        span = {"Content-Range": f"bytes {start}-{start + len(part) - 1}/{len(data)}"}
        return web.Response(status=206, body=part, headers=self.headers | span)


@asynccontextmanager
async def fake_s3() -> AsyncIterator[FakeS3]:
    """Run the server during the block."""
    s3 = FakeS3()
    async with RawTestServer(s3.answer) as server:
        s3.place = BucketLocation(
            "files", "", f"http://127.0.0.1:{server.port}", "here", "id", "hush"
        )
        yield s3
