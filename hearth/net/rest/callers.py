"""Serves a connection as long as it sends ordinary requests; see `ordinary.py`.

Any other request hands the connection to aiohttp, which hands it back when API calls resume.
"""

import asyncio
import select
from collections.abc import Callable, Coroutine
from typing import Any, Protocol

from hearth.net.rest.replies import Answer

KEEPALIVE_S = 150.0
"""Time that a connection can idle between two requests. Proxies close theirs earlier."""

READING_FACTOR = 4
"""Time to wait for a client that does not read its response, as a multiple of `head_timeout_s`."""

_FINISH_LOOK_S = 0.02
"""Interval at which a server that stops looks whether a call has been answered."""

Call = Coroutine[Any, Any, Answer]

Take = Callable[[bytes, str, str], Call | None]
"""Gets data, the peer's address and the scheme. Returns the call if the data is an ordinary one."""


class Host(Protocol):
    """The part of `HttpServer` that its callers use."""

    head_timeout_s: float
    callers: "dict[Caller, None]"

    def leave(self, key: str) -> None:
        """Stop counting a connection for its address."""

    def pass_on(self, transport: asyncio.Transport, key: str, came: float, data: bytes) -> None:
        """Give a connection to aiohttp, with the data of its next request."""


class Caller(asyncio.Protocol):
    """A connection of a client of the API. It runs one call at a time.

    `key` counts the connection for its address, and `came` is the time at which it was accepted.
    """

    __slots__ = (
        "_full_since",
        "_held",
        "_host",
        "_key",
        "_loop",
        "_peer",
        "_scheme",
        "_take",
        "_transport",
        "_unread",
        "_used",
        "came",
        "running",
    )

    def __init__(
        self, host: Host, take: Take, transport: asyncio.Transport, peer: str, key: str, came: float
    ) -> None:
        self._host, self._take, self._transport = host, take, transport
        self._peer, self._key, self.came = peer, key, came
        self._scheme = "http" if transport.get_extra_info("sslcontext") is None else "https"
        self._loop = asyncio.get_running_loop()
        self.running: asyncio.Task[None] | None = None
        """The task of the present call."""
        self._held = b""
        """Data that came before the last answer was written. Nothing more is read meanwhile."""
        self._used = came
        """The time of the last answer."""
        self._full_since: float | None = None
        """Since when the transport is full and has had `_unread` bytes."""
        self._unread = 0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._host.callers[self] = None

    def connection_lost(self, exc: BaseException | None) -> None:
        self._host.leave(self._key)
        self._held, self._full_since = b"", None
        if self.running is None:
            del self._host.callers[self]
        else:  # A server that stops must still find the call.
            self.running.add_done_callback(lambda _: self._host.callers.pop(self))

    def data_received(self, data: bytes) -> None:
        if self.running is not None or self._full_since is not None:
            self._held += data
            self._transport.pause_reading()
        elif (call := self._take(data, self._peer, self._scheme)) is not None:
            self.start(call)
        else:
            del self._host.callers[self]
            self._host.pass_on(self._transport, self._key, self.came, data)

    def start(self, call: Call) -> None:
        """Run a call in the background. The connection must be idle."""
        self.running = self._loop.create_task(self._answer(call))

    async def _answer(self, call: Call) -> None:
        """Run a call to its end, even if the client leaves, and write the answer."""
        transport = self._transport
        try:
            answer = await call
        except BaseException as error:
            transport.abort()
            if isinstance(error, ConnectionError):
                return
            raise
        self.running, self._used = None, self._loop.time()
        if not transport.is_closing():
            transport.write(bytes(answer))
            if answer.is_last:
                transport.close()
            elif self._held:
                self._go_on()

    def pause_writing(self) -> None:
        self._full_since = self._loop.time()

    def resume_writing(self) -> None:
        self._full_since = None
        if self._held:
            # The transport must not get another protocol in the middle of its own work.
            self._loop.call_soon(self._go_on)

    def _go_on(self) -> None:
        """Continue with the data that was held back, if the client has room for the answer."""
        is_free = self.running is None and self._full_since is None
        if is_free and self._held and not self._transport.is_closing():
            data, self._held = self._held, b""
            self._transport.resume_reading()
            self.data_received(data)

    def retire(self, since: float) -> None:
        """Close the connection if it was unused since then, and no request is on its way."""
        is_idle = self.running is None and not self._held and self._used <= since
        if is_idle and not self._transport.is_closing() and not has_data(self._transport):
            self._transport.close()

    def fault(self, now: float) -> str | None:
        """Return why the connection should be cut, or None. Close it if it has idled too long."""
        if self._full_since is None:
            self.retire(now - KEEPALIVE_S)
        elif (unread := self._transport.get_write_buffer_size()) != self._unread:
            self._unread, self._full_since = unread, now
        elif now - self._full_since > READING_FACTOR * self._host.head_timeout_s:
            return "answer"
        return None

    def cut(self) -> None:
        """Close the connection at once."""
        self._transport.abort()

    async def finish(self, deadline: float) -> None:
        """Close the connection once the present call is answered, at the deadline at the latest."""
        self._held = b""
        if not self._transport.is_closing():
            self._transport.pause_reading()
        while self._loop.time() < deadline:
            if (self.running is None or self.running.done()) and self._full_since is None:
                break
            await asyncio.sleep(_FINISH_LOOK_S)
        if self.running is not None:
            self.running.cancel()
        self._transport.close()


def has_data(transport: asyncio.BaseTransport) -> bool:
    """Return whether the system has received something that the event loop has not read yet."""
    sock = transport.get_extra_info("socket")
    if sock is None:
        return True  # The client has ended a TLS connection, and its protocol hears of it next.
    poll = select.poll()
    poll.register(sock.fileno(), select.POLLIN)
    return bool(poll.poll(0))
