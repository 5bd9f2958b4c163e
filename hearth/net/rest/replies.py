"""Writes the response to a successful call in one piece.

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

from hearth.core.limits import Limit

JSON = "application/json"
"""Never add a charset: discord.py would then read the body as text."""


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


def is_ordinary(request: web.BaseRequest) -> bool:
    """Return whether `JsonReply` can answer: HTTP/1.1 on a connection that stays open."""
    return request.keep_alive and request.version == HttpVersion11 and request.method != "HEAD"


class JsonReply(web.StreamResponse):
    """JSON as the response to an ordinary request. `lines` are further headers.

    The status 204 has an empty body, and no headers that describe one.
    """

    def __init__(self, status: int, body: bytes, lines: str) -> None:
        super().__init__(status=status)
        self._keep_alive = True
        self._json = body
        self._lines = lines

    def add_headers(self, headers: Mapping[str, str]) -> None:
        """Add headers that have no text from a client."""
        self._lines += "".join(f"{name}: {value}\r\n" for name, value in headers.items())

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter | None:
        """Write the whole response, and wait while the client reads nothing."""
        protocol = request.protocol
        transport = protocol.transport
        if transport is None or transport.is_closing():
            raise ConnectionResetError("the client is gone")
        last = "" if self._keep_alive else "Connection: close\r\n"
        length = f"Content-Length: {len(self._json)}\r\n" if self._json else ""
        head = (
            f"{_start(self._status)}{self._lines}{length}"
            f"Date: {rfc822_formatted_time()}\r\n{last}\r\n"
        )
        transport.write(head.encode() + self._json)
        if protocol.writing_paused:
            await request.writer.drain()
        return None

    async def write_eof(self, data: bytes = b"") -> None:
        """Do nothing: `prepare` has written everything."""


@lru_cache
def _start(status: int) -> str:
    """Return the lines that all replies with this status begin with."""
    kind = "" if status == 204 else f"Content-Type: {JSON}\r\n"
    return f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nServer: {SERVER_SOFTWARE}\r\n{kind}"
