"""Sends each API response in a single write.

aiohttp validates and joins headers one by one, which costs a seventh of the time to post a message.
These headers contain no client input, so they need no validation.
"""

from collections.abc import Mapping
from functools import lru_cache
from http import HTTPStatus

from aiohttp import web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.helpers import rfc822_formatted_time
from aiohttp.http import SERVER_SOFTWARE, HttpVersion11
from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.rate_limits import RateLimitStatus
from hearth.core.serialization import encode

JSON = "application/json"
"""Never add a charset: discord.py would then read the body as text."""

VIA = "1.1 hearth"
"""Sent with every 429. Without it, discord.py raises an error instead of waiting."""


class ApiResponse(Struct, gc=False):
    """A JSON response, or an empty 204."""

    status: int
    body: bytes
    header_lines: str = ""
    """Extra headers, already formatted for the wire."""
    closes_connection: bool = False
    """Whether to close the connection after this response."""

    def __bytes__(self) -> bytes:
        length = f"Content-Length: {len(self.body)}\r\n" if self.body else ""
        last = "Connection: close\r\n" if self.closes_connection else ""
        date = rfc822_formatted_time()
        head = f"{_status_lines(self.status)}{self.header_lines}{length}Date: {date}\r\n{last}\r\n"
        return head.encode() + self.body

    def to_aiohttp(self, request: web.BaseRequest) -> web.StreamResponse:
        """Convert to an aiohttp response for `request`."""
        if request.keep_alive and request.version == HttpVersion11 and request.method != "HEAD":
            return _SingleWriteResponse(self)
        headers = parse_headers(self.header_lines) | ({"Content-Type": JSON} if self.body else {})
        response = web.Response(status=self.status, body=self.body or None, headers=headers)
        if self.closes_connection:
            response.force_close()
        return response


def error_response(exc: ApiError, wall: float) -> ApiResponse:
    """Build the HTTP response for an API error."""
    headers, status = dict(exc.headers), exc.error.status
    if status == 429:
        retry_after = float(exc.extra["retry_after"])
        headers["Retry-After"] = str(max(1, -int(-retry_after // 1)))
        headers["Via"] = VIA
        headers.setdefault("X-RateLimit-Scope", "global" if exc.extra.get("global") else "user")
    headers |= parse_headers(rate_limit_headers(exc.rate_limit, wall))
    return ApiResponse(status, encode(exc.body), format_headers(headers))


def rate_limit_headers(limit: RateLimitStatus | None, wall: float) -> str:
    """Format the rate limit headers for the wire."""
    if limit is None:
        return ""
    return (
        f"X-RateLimit-Limit: {limit.limit}\r\n"
        f"X-RateLimit-Remaining: {limit.remaining}\r\n"
        f"X-RateLimit-Reset: {wall + limit.reset_after:.3f}\r\n"
        f"X-RateLimit-Reset-After: {limit.reset_after:.3f}\r\n"
        f"X-RateLimit-Bucket: {limit.bucket}\r\n"
    )


def format_headers(headers: Mapping[str, str]) -> str:
    """Format headers for the wire. They must not contain client input."""
    return "".join(f"{name}: {value}\r\n" for name, value in headers.items())


def parse_headers(lines: str) -> dict[str, str]:
    """Parse wire-format headers."""
    return dict(line.split(": ", 1) for line in lines.splitlines())


class _SingleWriteResponse(web.StreamResponse):
    """An aiohttp response that is sent in a single write."""

    def __init__(self, response: ApiResponse) -> None:
        super().__init__(status=response.status)
        self._keep_alive = not response.closes_connection
        self._response = response

    def force_close(self) -> None:
        """Close the connection after this response, and say so in its headers."""
        super().force_close()
        self._response.closes_connection = True

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter | None:
        """Write the whole response, honoring backpressure."""
        protocol = request.protocol
        transport = protocol.transport
        if transport is None or transport.is_closing():
            raise ConnectionResetError("the client is gone")
        transport.write(bytes(self._response))
        del self._response  # aiohttp keeps this object for as long as the connection idles.
        if protocol.writing_paused:
            await request.writer.drain()
        return None

    async def write_eof(self, data: bytes = b"") -> None:
        """Do nothing: `prepare` has written everything."""


@lru_cache
def _status_lines(status: int) -> str:
    """Return the status line and the headers common to all responses."""
    kind = "" if status == 204 else f"Content-Type: {JSON}\r\n"
    return f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nServer: {SERVER_SOFTWARE}\r\n{kind}"
