"""Serves a connection as long as it sends fast-path requests; see `fast_parser.py`.

Any other request hands the connection to aiohttp, which hands it back when API calls resume.
"""

import asyncio
import select
from collections.abc import Callable, Coroutine
from typing import Any, Protocol

from hearth.net.rest.responses import ApiResponse

KEEPALIVE_TIMEOUT_S = 150.0
"""Time that a connection can idle between two requests. Proxies close theirs earlier."""

WRITE_TIMEOUT_FACTOR = 4
"""Time to wait for a client that does not read its response, as a multiple of `head_timeout_s`."""

_FINISH_POLL_INTERVAL_S = 0.02
"""Polling interval while shutdown waits for a running request."""

PendingResponse = Coroutine[Any, Any, ApiResponse]

FastPathHandler = Callable[[bytes, str, str], PendingResponse | None]
"""Takes data, peer address and scheme. Returns None unless it is a fast-path request."""


class ConnectionHost(Protocol):
    """The part of `HttpServer` that `FastConnection` uses."""

    head_timeout_s: float
    fast_connections: "dict[FastConnection, None]"

    def release(self, key: str) -> None:
        """Stop counting a connection for its address."""

    def hand_to_aiohttp(
        self, transport: asyncio.Transport, key: str, accepted_at: float, data: bytes
    ) -> None:
        """Give a connection to aiohttp, with the data of its next request."""


class FastConnection(asyncio.Protocol):
    """A keep-alive API connection that bypasses aiohttp. It runs one request at a time.

    `key` is its entry in the `ConnectionLimiter`.
    """

    __slots__ = (
        "_buffer",
        "_handler",
        "_host",
        "_key",
        "_loop",
        "_paused_at",
        "_peer",
        "_scheme",
        "_transport",
        "_unread",
        "_used_at",
        "accepted_at",
        "running",
    )

    def __init__(
        self,
        host: ConnectionHost,
        handler: FastPathHandler,
        transport: asyncio.Transport,
        peer: str,
        key: str,
        accepted_at: float,
    ) -> None:
        self._host, self._handler, self._transport = host, handler, transport
        self._peer, self._key, self.accepted_at = peer, key, accepted_at
        self._scheme = "http" if transport.get_extra_info("sslcontext") is None else "https"
        self._loop = asyncio.get_running_loop()
        self.running: asyncio.Task[None] | None = None
        """The task of the current call."""
        self._buffer = b""
        """Pipelined data received before the previous response. Reading pauses meanwhile."""
        self._used_at = accepted_at
        """When the last response was written."""
        self._paused_at: float | None = None
        """When the paused transport last made progress, leaving `_unread` bytes."""
        self._unread = 0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._host.fast_connections[self] = None

    def connection_lost(self, exc: BaseException | None) -> None:
        self._host.release(self._key)
        self._buffer, self._paused_at = b"", None
        if self.running is None:
            del self._host.fast_connections[self]
        else:  # Shutdown must still be able to wait for the call.
            self.running.add_done_callback(lambda _: self._host.fast_connections.pop(self))

    def data_received(self, data: bytes) -> None:
        if self.running is not None or self._paused_at is not None:
            self._buffer += data
            self._transport.pause_reading()
        elif (call := self._handler(data, self._peer, self._scheme)) is not None:
            self.start(call)
        else:
            del self._host.fast_connections[self]
            self._host.hand_to_aiohttp(self._transport, self._key, self.accepted_at, data)

    def start(self, call: PendingResponse) -> None:
        """Run a call in the background. The connection must be idle."""
        self.running = self._loop.create_task(self._respond(call))

    async def _respond(self, call: PendingResponse) -> None:
        """Run a call to its end, even if the client leaves, and write the response."""
        transport = self._transport
        try:
            response = await call
        except BaseException as error:
            transport.abort()
            if isinstance(error, ConnectionError):
                return
            raise
        self.running, self._used_at = None, self._loop.time()
        if not transport.is_closing():
            transport.write(bytes(response))
            if response.closes_connection:
                transport.close()
            elif self._buffer:
                self._resume()

    def pause_writing(self) -> None:
        self._paused_at = self._loop.time()

    def resume_writing(self) -> None:
        self._paused_at = None
        if self._buffer:
            # Never switch protocols inside a transport callback.
            self._loop.call_soon(self._resume)

    def _resume(self) -> None:
        """Process the buffered data once the transport is writable."""
        is_free = self.running is None and self._paused_at is None
        if is_free and self._buffer and not self._transport.is_closing():
            data, self._buffer = self._buffer, b""
            self._transport.resume_reading()
            self.data_received(data)

    def close_if_idle(self, since: float) -> None:
        """Close the connection if it has been idle since `since` and has no unread data."""
        is_idle = self.running is None and not self._buffer and self._used_at <= since
        if is_idle and not self._transport.is_closing() and not is_readable(self._transport):
            self._transport.close()

    def timeout_reason(self, now: float) -> str | None:
        """Return which timeout has expired, or None. Close an expired keep-alive connection."""
        if self._paused_at is None:
            self.close_if_idle(now - KEEPALIVE_TIMEOUT_S)
        elif (unread := self._transport.get_write_buffer_size()) != self._unread:
            self._unread, self._paused_at = unread, now
        elif now - self._paused_at > WRITE_TIMEOUT_FACTOR * self._host.head_timeout_s:
            return "answer"
        return None

    def abort(self) -> None:
        self._transport.abort()

    async def finish(self, deadline: float) -> None:
        """Close the connection after the current response, or at the deadline."""
        self._buffer = b""
        if not self._transport.is_closing():
            self._transport.pause_reading()
        while self._loop.time() < deadline:
            if (self.running is None or self.running.done()) and self._paused_at is None:
                break
            await asyncio.sleep(_FINISH_POLL_INTERVAL_S)
        if self.running is not None:
            self.running.cancel()
        self._transport.close()


def is_readable(transport: asyncio.BaseTransport) -> bool:
    """Return whether the socket has data that the event loop has not read yet."""
    sock = transport.get_extra_info("socket")
    if sock is None:
        return True  # The TLS connection is closed, and its protocol is about to find out.
    poll = select.poll()
    poll.register(sock.fileno(), select.POLLIN)
    return bool(poll.poll(0))
