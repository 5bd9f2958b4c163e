"""Writes the API's answers in one piece.

aiohttp's own response collects, checks and joins its headers one by one, which takes a seventh of
the time of a message. No header here has text from a client, so none needs a check.
"""

from collections.abc import Mapping
from functools import lru_cache
from http import HTTPStatus

from aiohttp import web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.helpers import rfc822_formatted_time
from aiohttp.http import SERVER_SOFTWARE, HttpVersion11
from msgspec import Struct

from hearth.core.errors import Refused
from hearth.core.limits import Limit
from hearth.core.wire import encode

JSON = "application/json"
"""Never add a charset: discord.py would then read the body as text."""

VIA = "1.1 hearth"
"""A header of each 429. Without it, discord.py raises an error instead of waiting."""


class Answer(Struct, gc=False):
    """A response with JSON, or with the status 204 and an empty body."""

    status: int
    body: bytes
    lines: str = ""
    """Further headers, as lines of HTTP."""
    is_last: bool = False
    """Whether the connection ends after this answer."""

    def __bytes__(self) -> bytes:
        length = f"Content-Length: {len(self.body)}\r\n" if self.body else ""
        last = "Connection: close\r\n" if self.is_last else ""
        date = rfc822_formatted_time()
        head = f"{_start(self.status)}{self.lines}{length}Date: {date}\r\n{last}\r\n"
        return head.encode() + self.body

    def response(self, request: web.BaseRequest) -> web.StreamResponse:
        """Return the answer as aiohttp's response to `request`."""
        if request.keep_alive and request.version == HttpVersion11 and request.method != "HEAD":
            return _WholeResponse(self)
        headers = headers_of(self.lines) | ({"Content-Type": JSON} if self.body else {})
        response = web.Response(status=self.status, body=self.body or None, headers=headers)
        if self.is_last:
            response.force_close()
        return response


def refusal(refused: Refused, wall: float) -> Answer:
    """Return the answer that tells a client of an error."""
    headers, status = dict(refused.headers), refused.error.status
    if status == 429:
        retry_after = float(refused.more["retry_after"])
        headers["Retry-After"] = str(max(1, -int(-retry_after // 1)))
        headers["Via"] = VIA
        headers["X-RateLimit-Scope"] = "global" if refused.more.get("global") else "user"
    headers |= headers_of(limit_lines(refused.limit, wall))
    return Answer(status, encode(refused.body), lines_of(headers))


def limit_lines(limit: Limit | None, wall: float) -> str:
    """Return the headers of a rate limit as lines of HTTP."""
    if limit is None:
        return ""
    return (
        f"X-RateLimit-Limit: {limit.limit}\r\n"
        f"X-RateLimit-Remaining: {limit.remaining}\r\n"
        f"X-RateLimit-Reset: {wall + limit.reset_after:.3f}\r\n"
        f"X-RateLimit-Reset-After: {limit.reset_after:.3f}\r\n"
        f"X-RateLimit-Bucket: {limit.bucket}\r\n"
    )


def lines_of(headers: Mapping[str, str]) -> str:
    """Return headers as lines of HTTP. They must have no text from a client."""
    return "".join(f"{name}: {value}\r\n" for name, value in headers.items())


def headers_of(lines: str) -> dict[str, str]:
    """Return the headers in lines of HTTP."""
    return dict(line.split(": ", 1) for line in lines.splitlines())


class _WholeResponse(web.StreamResponse):
    """An answer that aiohttp writes in one piece."""

    def __init__(self, answer: Answer) -> None:
        super().__init__(status=answer.status)
        self._keep_alive = not answer.is_last
        self._answer = answer

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter | None:
        """Write the whole response, and wait while the client reads nothing."""
        protocol = request.protocol
        transport = protocol.transport
        if transport is None or transport.is_closing():
            raise ConnectionResetError("the client is gone")
        transport.write(bytes(self._answer))
        if protocol.writing_paused:
            await request.writer.drain()
        return None

    async def write_eof(self, data: bytes = b"") -> None:
        """Do nothing: `prepare` has written everything."""


@lru_cache
def _start(status: int) -> str:
    """Return the lines that all answers with this status begin with."""
    kind = "" if status == 204 else f"Content-Type: {JSON}\r\n"
    return f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nServer: {SERVER_SOFTWARE}\r\n{kind}"
