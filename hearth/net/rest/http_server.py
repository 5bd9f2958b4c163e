"""The HTTP server: protocol detection, per-IP connection limits and slow client timeouts.

Like net/gateway/websocket/handshake.py, it uses aiohttp internals: `transport`, `_current_request`,
`_handle_request`, `_request_count`, `_request_in_progress`, `_paused`, `_messages`, `_waiter`,
`_next_keepalive_close_time`, `pause_reading` and `resume_reading`.
tests/integration/rest/test_slow_clients.py and tests/sfu/test_tcp.py check that they still work.
"""

import asyncio
import logging
import select
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from functools import partial
from typing import Any, cast

from aiohttp import web

from hearth.net.expect_continue import ContinuingHandler
from hearth.net.proxies import normalize_ip, rate_limit_key
from hearth.util.shared_counters import SharedCounter

logger = logging.getLogger(__name__)

DRAIN_POLL_INTERVAL_S = 0.02
"""Polling interval for idle connections during shutdown."""

KEEPALIVE_TIMEOUT_S = 150.0
"""Time that a connection can idle between two requests. Proxies close theirs earlier."""

WRITE_TIMEOUT_FACTOR = 4
"""Time to wait for a client that does not read its response, as a multiple of `head_timeout_s`."""


def is_media(data: bytes) -> bool:
    """Return whether a connection begins with the length of a datagram (RFC 4571).

    HTTP begins with a letter, and TLS with 0x16.
    """
    return bool(data) and data[0] < 8


class ConnectionLimiter:
    """Limits connections per IP address.

    `is_exempt` returns whether an address is unlimited. `shared` holds the other workers' counts.
    """

    def __init__(
        self, limit: int, is_exempt: Callable[[str], bool], shared: SharedCounter | None = None
    ) -> None:
        self.limit = limit
        self.by_key: dict[str, int] = {}
        self._is_exempt = is_exempt
        self._shared = shared

    def has_capacity(self, address: str, pending: int = 0) -> bool:
        """Return whether `address` can have another connection. `pending` are counted elsewhere."""
        return (
            self._is_exempt(address) or self._count(rate_limit_key(address)) + pending < self.limit
        )

    def _count(self, key: str) -> int:
        return self.by_key.get(key, 0) + (
            0 if self._shared is None else self._shared.sum_of_others(key)
        )

    def acquire(self, address: str) -> str | None:
        """Count a connection; return the key for `release`, or None if there are too many."""
        if self._is_exempt(address):
            return ""
        key = rate_limit_key(address)
        if self._count(key) >= self.limit:
            return None
        self.by_key[key] = self.by_key.get(key, 0) + 1
        if self._shared is not None:
            self._shared.add(key, 1)
        return key

    def release(self, key: str) -> None:
        """Stop counting a connection."""
        if key:
            if self._shared is not None:
                self._shared.add(key, -1)
            remaining = self.by_key[key] - 1
            if remaining:
                self.by_key[key] = remaining
            else:
                del self.by_key[key]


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
        limiter: ConnectionLimiter,
        head_timeout_s: float,
        body_rate_bytes: int,
        **kwargs: Any,
    ) -> None:
        super().__init__(handler, access_log=None, keepalive_timeout=KEEPALIVE_TIMEOUT_S, **kwargs)
        self.limiter = limiter
        self.head_timeout_s = head_timeout_s
        self.body_rate_bytes = body_rate_bytes
        self.rejected = 0
        self.slow = 0
        self.media: Callable[[Callable[[], None]], object | None] | None = None
        """Creates the protocol for a media connection, given a close callback."""
        self.upgrade: Callable[[asyncio.Transport, bytes], bool] | None = None
        """Tries to upgrade a connection to WebSocket directly, four times faster than aiohttp."""
        self.shared_ports: Collection[int] = ()
        """The TLS ports that also accept plain HTTP, which the handler has to tell apart."""
        self.new_connections: dict[_ProtocolSniffer, None] = {}
        """The connections that have sent nothing yet."""

    def accept(self) -> asyncio.Protocol:
        """Return the protocol of a new connection."""
        return _ProtocolSniffer(self, self._loop)

    def __call__(self) -> "_AiohttpConnection":
        """Return the protocol of a connection that sends HTTP."""
        return _AiohttpConnection(self, loop=self._loop, **self._kwargs)

    @property
    def has_new_connections(self) -> bool:
        """Whether a connection has sent no request so far."""
        return any(not connection.is_finished for connection in self.new_connections) or any(
            not handler._request_count  # pyright: ignore[reportPrivateUsage]
            for handler in self._connections
        )

    def clients(self) -> "list[_ProtocolSniffer | _AiohttpConnection]":
        """Return all open connections."""
        return [
            *self.new_connections,
            *cast("Iterable[_AiohttpConnection]", self._connections),
        ]

    async def drain(
        self, idle_s: float, timeout_s: float, interrupt: asyncio.Event | None = None
    ) -> None:
        """Wait for the existing connections to finish, or until `interrupt` is set.

        Responses must carry "Connection: close". Connections idle for `idle_s` are closed here.
        """
        now = self._loop.time
        started_at = now()
        while now() < started_at + timeout_s and (interrupt is None or not interrupt.is_set()):
            remaining = [
                connection
                for connection in self.clients()
                if connection.accepted_at <= started_at and not connection.is_finished
            ]
            if not remaining:
                break
            for connection in remaining:
                connection.close_if_idle(now() - idle_s)
            await asyncio.sleep(DRAIN_POLL_INTERVAL_S)

    async def shutdown(self, timeout: float | None = None) -> None:  # noqa: ASYNC109
        """Close all connections. Running requests get `timeout` seconds twice, as in aiohttp."""
        for connection in list(self.new_connections):
            connection.abort()
        await super().shutdown(timeout)

    def sweep(self) -> None:
        """Close connections that are too slow."""
        now = self._loop.time()
        aborted: Counter[str] = Counter()
        for connection in self.clients():
            reason = connection.timeout_reason(now)
            if reason:
                aborted[reason] += 1
                connection.abort()
        if aborted:
            # One line per connection would let clients fill the disk.
            self.slow += aborted.total()
            summary = " ".join(f"{reason}={count}" for reason, count in sorted(aborted.items()))
            logger.info("slow connections closed %s", summary)


class _ProtocolSniffer(asyncio.Protocol):
    """A connection that has sent nothing yet.

    Its first bytes tell whether it belongs to the media server, the gateway or HTTP.
    """

    __slots__ = ("_key", "_loop", "_server", "_transport", "accepted_at")

    def __init__(self, server: HttpServer, loop: asyncio.AbstractEventLoop) -> None:
        self._server = server
        self._loop = loop
        self._transport: asyncio.Transport | None = None
        self._key: str | None = None
        self.accepted_at = 0.0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        server, self._transport = self._server, cast(asyncio.Transport, transport)
        self._key = server.limiter.acquire(_peer_address(transport))
        if self._key is None:
            server.rejected += 1
            self._transport.abort()
            return
        self.accepted_at = self._loop.time()
        server.new_connections[self] = None

    def data_received(self, data: bytes) -> None:
        server, transport, key = self._server, self._transport, self._key
        if transport is None or key is None:
            return
        del server.new_connections[self]
        self._key = None
        # The connection still counts for its address.
        if is_media(data) and server.media is not None:
            protocol = server.media(partial(server.limiter.release, key))
            if protocol is not None:
                _switch_protocol(transport, cast(asyncio.Protocol, protocol), data)
                return
        if server.upgrade is not None and server.upgrade(transport, data):
            server.limiter.release(key)
            return
        handler = server()
        handler.key, handler.accepted_at = key, self.accepted_at
        _switch_protocol(transport, handler, data)

    def connection_lost(self, exc: BaseException | None) -> None:
        if self._key is not None:
            self._server.limiter.release(self._key)
            self._key = None
            del self._server.new_connections[self]

    @property
    def is_finished(self) -> bool:
        """Whether the connection only waits for its client to close as well."""
        return _is_finished(self._transport)

    def close_if_idle(self, since: float) -> None:
        """Close the connection if it has been idle since `since` and has no unread data."""
        transport = self._transport
        if self.accepted_at <= since and transport is not None and not _is_readable(transport):
            transport.close()

    def timeout_reason(self, now: float) -> str | None:
        """Return which timeout has expired, or None."""
        return "head" if now - self.accepted_at > self._server.head_timeout_s else None

    def abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()


def _peer_address(transport: asyncio.BaseTransport) -> str:
    """Return the peer's IP address, or "" for a Unix socket."""
    peer: Any = transport.get_extra_info("peername")
    return normalize_ip(peer[0]) if isinstance(peer, tuple) and peer else ""  # pyright: ignore[reportUnknownArgumentType]


def _is_finished(transport: asyncio.Transport | None) -> bool:
    """Return whether a transport has sent all it will. TLS stays open for a client that is gone."""
    return transport is None or (transport.is_closing() and not transport.get_write_buffer_size())


def _is_readable(transport: asyncio.BaseTransport) -> bool:
    """Return whether the socket has data that the event loop has not read yet."""
    sock = transport.get_extra_info("socket")
    if sock is None:
        return True  # The TLS connection is closed, and its protocol is about to find out.
    poll = select.poll()
    poll.register(sock.fileno(), select.POLLIN)
    return bool(poll.poll(0))


def _switch_protocol(transport: asyncio.Transport, protocol: asyncio.Protocol, data: bytes) -> None:
    """Give a connection to `protocol`, with the first `data`."""
    transport.set_protocol(protocol)
    protocol.connection_made(transport)
    protocol.data_received(data)


class _AiohttpConnection(ContinuingHandler):
    """A connection that aiohttp serves, with its state at the last sweep."""

    __slots__ = (
        "_has_paused",
        "_head_started_at",
        "_last_request",
        "_received_at",
        "_request_seen_at",
        "_stalled_at",
        "_stream",
        "_unsent_bytes",
        "accepted_at",
        "key",
    )

    def __init__(self, server: HttpServer, **kwargs: Any) -> None:
        super().__init__(server, **kwargs)
        self.accepted_at = 0.0
        self.key: str | None = None
        """The key for `ConnectionLimiter.release`."""
        self._received_at = self._loop.time()
        self._head_started_at: float | None = self._received_at
        self._has_paused = False
        self._last_request: web.BaseRequest | None = None
        self._request_seen_at = 0.0
        self._unsent_bytes = 0
        self._stalled_at = 0.0
        self._stream: asyncio.Transport | None = None
        """The transport, which aiohttp forgets before it has closed."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._stream = self.transport

    @property
    def is_finished(self) -> bool:
        """Whether the connection only waits for its client to close as well."""
        return _is_finished(self._stream) and not self._request_in_progress

    def data_received(self, data: bytes) -> None:
        self._received_at = self._loop.time()
        super().data_received(data)
        if self._messages:
            self._head_started_at = None
        elif data and self._head_started_at is None and self._is_idle():
            self._head_started_at = self._received_at

    def pause_reading(self) -> None:
        self._has_paused = True
        super().pause_reading()

    def resume_reading(self, resume_parser: bool = True) -> None:
        # aiohttp calls this twice for every body, and runs its parser again even without a pause.
        if self._has_paused:
            super().resume_reading(resume_parser)

    def _is_idle(self) -> bool:
        """Return whether aiohttp has written every response and waits for the next request."""
        return self._waiter is not None and not self._waiter.done() and not self._messages

    def _handle_request(self, request: web.BaseRequest, *args: Any, **kwargs: Any) -> Any:
        # aiohttp sets this only once the handler's task runs, and would miss an earlier disconnect.
        self._current_request = request
        return super()._handle_request(request, *args, **kwargs)

    def connection_lost(self, exc: BaseException | None) -> None:
        if self.key is not None and self._manager is not None:
            cast(HttpServer, self._manager).limiter.release(self.key)
            self.key = None
        if self._current_request is not None and self._current_request.content.is_eof():
            self._current_request = None  # aiohttp would discard the body, although it's complete.
        super().connection_lost(exc)
        self._last_request = self._stream = None

    def abort(self) -> None:
        transport = self.transport
        self.force_close()
        if transport is not None:
            transport.abort()

    def close_if_idle(self, since: float) -> None:
        """Close the connection if it has been idle since `since` and has no unread data."""
        transport = self.transport
        if transport is None or not self._is_idle():
            return
        answered = self._next_keepalive_close_time - KEEPALIVE_TIMEOUT_S
        if max(answered, self._received_at) <= since and not _is_readable(transport):
            self.force_close()

    def timeout_reason(self, now: float) -> str | None:
        """Return which timeout has expired, or None."""
        server, transport = cast(HttpServer | None, self._manager), self.transport
        if server is None or transport is None:
            return None
        if self._head_started_at is not None:
            return "head" if now - self._head_started_at > server.head_timeout_s else None
        if self._paused:
            remaining = transport.get_write_buffer_size()
            if remaining != self._unsent_bytes or not self._stalled_at:
                self._unsent_bytes, self._stalled_at = remaining, now
            elif now - self._stalled_at > WRITE_TIMEOUT_FACTOR * server.head_timeout_s:
                return "answer"
        else:
            self._stalled_at = 0.0
        request = self._current_request
        if request is not self._last_request:
            self._last_request, self._request_seen_at = request, now
        if request is not None and not request.content.is_eof():
            spent = now - self._request_seen_at - server.head_timeout_s
            if spent > request.content.total_bytes / server.body_rate_bytes:
                return "body"
        return None
