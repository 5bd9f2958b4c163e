"""Answers `Expect: 100-continue` (RFC 9110, 10.1.1), which aiohttp's low-level server ignores.

It relies on two internals of aiohttp: `RequestHandler._handle_request`, and that a `StreamReader`
enters its `_timer` whenever it waits. tests/integration/rest/test_expect_continue.py checks them.
"""

from typing import Any, Self

from aiohttp import web
from aiohttp.hdrs import EXPECT
from aiohttp.helpers import TimerNoop
from aiohttp.http import HttpVersion11
from aiohttp.web_protocol import RequestHandler


class _Expectation(TimerNoop):
    """Sends the 100 when a handler first waits for the body."""

    __slots__ = ("_protocol", "is_open")

    def __init__(self, protocol: RequestHandler) -> None:
        self._protocol = protocol
        self.is_open = True

    def __enter__(self) -> Self:
        transport = self._protocol.transport
        if self.is_open and transport is not None and not transport.is_closing():
            transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        self.is_open = False
        return self


def _find_open_expectation(request: web.BaseRequest) -> _Expectation | None:
    if request.content.is_eof():
        return None
    timer = request.content._timer  # pyright: ignore[reportPrivateUsage]
    return timer if isinstance(timer, _Expectation) and timer.is_open else None


def withholds_body(request: web.BaseRequest) -> bool:
    """Return whether a client still waits for permission to send its body."""
    return EXPECT in request.headers and _find_open_expectation(request) is not None


class ContinuingHandler(RequestHandler):
    """A connection that asks for a body only once a handler reads it."""

    __slots__ = ()

    def _handle_request(self, request: web.BaseRequest, *args: Any, **kwargs: Any) -> Any:
        expects = request.headers.get(EXPECT, "").lower() == "100-continue"
        if expects and request.version >= HttpVersion11 and not request.content.is_eof():
            request.content._timer = _Expectation(self)  # pyright: ignore[reportPrivateUsage]
        return super()._handle_request(request, *args, **kwargs)

    def finish_response(
        self, request: web.BaseRequest, resp: web.StreamResponse, start_time: float | None
    ) -> Any:
        """Send a response. It ends the connection if the client was never asked for its body."""
        if (expectation := _find_open_expectation(request)) is not None:
            expectation.is_open = False
            # The next bytes could be that body after all, or another request.
            resp.force_close()
        return super().finish_response(request, resp, start_time)
