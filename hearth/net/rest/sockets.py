"""Limits HTTP connections: their number per address, and the time that slow ones may take.

This file uses further private parts of aiohttp beside those in net/gateway/upgrade.py: `transport`,
`_current_request`, `_request_count`, `_paused`, `_messages`, `_waiter` and
`_next_keepalive_close_time`.
tests/doors/test_slow.py and tests/sfu/test_tcp.py check that they still work.
"""

import asyncio
import logging
import math
from collections import Counter
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, cast

from aiohttp import web
from aiohttp.web_protocol import RequestHandler

from hearth.edge.tally import Column
from hearth.net.proxies import counted_as, plain
from hearth.net.rest.callers import KEEPALIVE_S, READING_FACTOR, Caller, Take, has_data
from hearth.net.rest.ordinary import API_PREFIXES, RequestTracker

logger = logging.getLogger(__name__)

EMPTY_LOOK_S = 0.05
"""Interval at which a server that stops looks for unused connections."""

FAST_PATH_STREAK = 16
"""Consecutive API calls after which a connection leaves aiohttp. Switching there and back costs
about as much as the fast path saves on that many calls.
"""


def is_media(data: bytes) -> bool:
    """Return whether a connection begins with the length of a datagram (RFC 4571).

    HTTP begins with a letter, and TLS with 0x16.
    """
    return bool(data) and data[0] < 8


class Counts:
    """The number of connections per address, up to `most`. `free` returns whether an address has no
    limit. `shared` has the numbers of this server's other workers.
    """

    def __init__(
        self, most: int, free: Callable[[str], bool], shared: Column | None = None
    ) -> None:
        self.most = most
        self.of: dict[str, int] = {}
        self._free = free
        self._shared = shared

    def has_room(self, address: str, more: int = 0) -> bool:
        """Return whether `address` can have another connection. `more` are counted elsewhere."""
        return self._free(address) or self._count(counted_as(address)) + more < self.most

    def _count(self, key: str) -> int:
        return self.of.get(key, 0) + (0 if self._shared is None else self._shared.others(key))

    def enter(self, address: str) -> str | None:
        """Count a connection; return the key for `leave`, or None if there are too many."""
        if self._free(address):
            return ""
        key = counted_as(address)
        if self._count(key) >= self.most:
            return None
        self.of[key] = self.of.get(key, 0) + 1
        if self._shared is not None:
            self._shared.add(key, 1)
        return key

    def leave(self, key: str) -> None:
        """Stop counting a connection."""
        if key:
            if self._shared is not None:
                self._shared.add(key, -1)
            left = self.of[key] - 1
            if left:
                self.of[key] = left
            else:
                del self.of[key]


class HttpServer(web.Server):
    """aiohttp's server with limits. Call `sweep` every second.

    A connection is closed if no complete head arrives within `head_timeout_s`, if its body is
    slower than `body_rate_bytes` per second after that time, or if its client does not read the
    response. There are no timers: `sweep` checks all connections.
    """

    def __init__(
        self,
        handler: Callable[[web.BaseRequest], Any],
        *,
        counts: Counts,
        head_timeout_s: float,
        body_rate_bytes: int,
        **more: Any,
    ) -> None:
        super().__init__(handler, access_log=None, keepalive_timeout=KEEPALIVE_S, **more)
        self.counts = counts
        self.head_timeout_s = head_timeout_s
        self.body_rate_bytes = body_rate_bytes
        self.refused = 0
        self.slow = 0
        self.media: Callable[[Callable[[], None]], object | None] | None = None
        """Returns a protocol for a connection that carries media instead of HTTP. Its argument is
        called when the connection ends.
        """
        self.upgrade: Callable[[asyncio.Transport, bytes], bool] | None = None
        """Takes a connection that begins with an ordinary WebSocket handshake; returns whether it
        did. aiohttp needs four times as long for a handshake.
        """
        self.take: Take | None = None
        """Answers ordinary calls of the API. They need a fifth less time without aiohttp."""
        self.callers: dict[Caller, None] = {}
        """The connections that are currently on this fast path."""
        self.newcomers: dict[_Newcomer, None] = {}
        """The connections that have sent nothing yet."""

    def accept(self) -> asyncio.Protocol:
        """Return the protocol of a new connection."""
        return _Newcomer(self, self._loop)

    def __call__(self) -> "_Handler":
        """Return the protocol of a connection that sends HTTP."""
        return _Handler(self, loop=self._loop, **self._kwargs)

    def leave(self, key: str) -> None:
        """Stop counting a connection for its address."""
        self.counts.leave(key)

    def pass_on(self, transport: asyncio.Transport, key: str, came: float, data: bytes) -> None:
        """Give a connection to aiohttp, with the data of its next request."""
        handler = self()
        handler.key, handler.came = key, came
        _continue(transport, handler, data)

    @property
    def fresh(self) -> bool:
        """Whether a connection has sent no request so far."""
        return bool(self.newcomers) or any(
            not handler._request_count  # pyright: ignore[reportPrivateUsage]
            for handler in self._connections
        )

    def clients(self) -> "list[_Newcomer | Caller | _Handler]":
        """Return all open connections."""
        return [*self.newcomers, *self.callers, *cast("Iterable[_Handler]", self._connections)]

    async def empty(
        self, idle_s: float, within_s: float, hurry: asyncio.Event | None = None
    ) -> None:
        """Wait until all present connections are closed, at most until `hurry` is set.

        The responses must tell clients to close. Connections that were unused for `idle_s` are
        closed here.
        """
        now = self._loop.time
        began = now()
        while now() < began + within_s and (hurry is None or not hurry.is_set()):
            left = [each for each in self.clients() if each.came <= began]
            if not left:
                break
            for each in left:
                each.retire(now() - idle_s)
            await asyncio.sleep(EMPTY_LOOK_S)

    async def shutdown(self, timeout: float | None = None) -> None:  # noqa: ASYNC109
        """Close all connections. Running requests get `timeout` seconds twice, as in aiohttp."""
        self.take = None  # A connection that left aiohttp now would miss the shutdown.
        for newcomer in list(self.newcomers):
            newcomer.cut()
        deadline = math.inf if timeout is None else self._loop.time() + 2 * timeout
        callers = [each.finish(deadline) for each in self.callers]
        await asyncio.gather(super().shutdown(timeout), *callers)

    def sweep(self) -> None:
        """Close connections that are too slow."""
        now = self._loop.time()
        cut: Counter[str] = Counter()
        for each in self.clients():
            why = each.fault(now)
            if why:
                cut[why] += 1
                each.cut()
        if cut:
            # One line per connection would let clients fill the disk.
            self.slow += cut.total()
            said = " ".join(f"{why}={count}" for why, count in sorted(cut.items()))
            logger.info("slow connections cut %s", said)


class _Newcomer(asyncio.Protocol):
    """A connection that has sent nothing yet.

    Its first bytes tell whether it belongs to the media server, the gateway or HTTP.
    """

    __slots__ = ("_key", "_loop", "_peer", "_server", "_transport", "came")

    def __init__(self, server: HttpServer, loop: asyncio.AbstractEventLoop) -> None:
        self._server = server
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._key: str | None = None
        self._peer = ""
        self.came = 0.0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        server, self._transport = self._server, cast(asyncio.Transport, transport)
        self._peer = _peer_address(transport)
        self._key = server.counts.enter(self._peer)
        if self._key is None:
            server.refused += 1
            self._transport.abort()
            return
        self.came = self._loop.time()
        server.newcomers[self] = None

    def data_received(self, data: bytes) -> None:
        server, transport, key = self._server, self._transport, self._key
        if transport is None or key is None:
            return
        del server.newcomers[self]
        self._key = None
        # The connection still counts for its address.
        if is_media(data) and server.media is not None:
            taker = server.media(partial(server.counts.leave, key))
            if taker is not None:
                _continue(transport, cast(asyncio.Protocol, taker), data)
                return
        if server.upgrade is not None and server.upgrade(transport, data):
            server.counts.leave(key)
            return
        if server.take is None:
            server.pass_on(transport, key, self.came, data)
        else:
            caller = Caller(server, server.take, transport, self._peer, key, self.came)
            _continue(transport, caller, data)

    def connection_lost(self, exc: BaseException | None) -> None:
        if self._key is not None:
            self._server.counts.leave(self._key)
            self._key = None
            del self._server.newcomers[self]

    def retire(self, since: float) -> None:
        """Close the connection if it was unused since then, and no request is on its way."""
        transport = self._transport
        if self.came <= since and transport is not None and not has_data(transport):
            transport.close()

    def fault(self, now: float) -> str | None:
        """Return why the connection should be cut, or None."""
        return "head" if now - self.came > self._server.head_timeout_s else None

    def cut(self) -> None:
        """Close the connection at once."""
        if self._transport is not None:
            self._transport.abort()


def _peer_address(transport: asyncio.BaseTransport) -> str:
    """Return the peer's IP address, or "" for a Unix socket."""
    peer: Any = transport.get_extra_info("peername")
    return plain(peer[0]) if isinstance(peer, tuple) and peer else ""  # pyright: ignore[reportUnknownArgumentType]


def _continue(transport: asyncio.Transport, protocol: asyncio.Protocol, data: bytes) -> None:
    """Give a connection to `protocol`, with the first `data`."""
    transport.set_protocol(protocol)
    protocol.connection_made(transport)
    protocol.data_received(data)


class _Handler(RequestHandler):
    """A connection that aiohttp serves, with its state at the last sweep."""

    __slots__ = (
        "_begun",
        "_heard",
        "_left",
        "_seen",
        "_since",
        "_streak",
        "_stuck",
        "_tracker",
        "came",
        "key",
    )

    def __init__(self, server: HttpServer, **more: Any) -> None:
        super().__init__(server, **more)
        self.came = 0.0
        self.key: str | None = None
        """The key for `Counts.leave`."""
        self._begun = self._heard = self._loop.time()
        self._seen: web.BaseRequest | None = None
        self._since = 0.0
        self._left = 0
        self._stuck = 0.0
        self._streak = 0
        self._tracker = RequestTracker()

    def data_received(self, data: bytes) -> None:
        self._heard = self._loop.time()
        self._streak = self._streak + 1 if data.startswith(API_PREFIXES) else 0
        if self._streak <= FAST_PATH_STREAK or not self._return_to_fast_path(data):
            self._tracker.feed(data)
            super().data_received(data)

    def _return_to_fast_path(self, data: bytes) -> bool:
        """Leave aiohttp if it is idle and `data` is a fast-path request; return whether it was.

        Browsers and reverse proxies mix API calls with pages and files on one connection.
        """
        server, transport, key = cast(HttpServer | None, self._manager), self.transport, self.key
        if server is None or server.take is None or transport is None or key is None:
            return False
        if not self._is_idle() or self._paused:
            return False
        if not self._tracker.is_at_boundary(self._request_count):
            return False
        peer = _peer_address(transport)
        call = server.take(data, peer, "http" if self.ssl_context is None else "https")
        if call is None:
            self._streak = 0
            return False
        # Without these two, aiohttp cleans up but the connection stays open and counted.
        self.transport = self.key = None
        self.connection_lost(None)
        caller = Caller(server, server.take, transport, peer, key, self.came)
        transport.set_protocol(caller)
        caller.connection_made(transport)
        caller.start(call)
        return True

    def _is_idle(self) -> bool:
        """Return whether aiohttp has written every response and waits for the next request."""
        return self._waiter is not None and not self._waiter.done() and not self._messages

    def connection_lost(self, exc: BaseException | None) -> None:
        if self.key is not None and self._manager is not None:
            cast(HttpServer, self._manager).counts.leave(self.key)
            self.key = None
        super().connection_lost(exc)
        self._tracker.close()
        self._seen = None

    def cut(self) -> None:
        """Close the connection at once."""
        transport = self.transport
        self.force_close()
        if transport is not None:
            transport.abort()

    def retire(self, since: float) -> None:
        """Close the connection if it was unused since then, and no request is on its way."""
        transport = self.transport
        if transport is None or not self._is_idle():
            return
        answered = self._next_keepalive_close_time - KEEPALIVE_S
        if max(answered, self._heard) <= since and not has_data(transport):
            self.force_close()

    def fault(self, now: float) -> str | None:
        """Return why the connection should be cut, or None."""
        server, transport = cast(HttpServer | None, self._manager), self.transport
        if server is None or transport is None:
            return None
        if not self._request_count:
            return "head" if now - self._begun > server.head_timeout_s else None
        if self._paused:
            left = transport.get_write_buffer_size()
            if left != self._left or not self._stuck:
                self._left, self._stuck = left, now
            elif now - self._stuck > READING_FACTOR * server.head_timeout_s:
                return "answer"
        else:
            self._stuck = 0.0
        request = self._current_request
        if request is not self._seen:
            self._seen, self._since = request, now
        if request is not None and not request.content.is_eof():
            spent = now - self._since - server.head_timeout_s
            if spent > request.content.total_bytes / server.body_rate_bytes:
                return "body"
        return None
