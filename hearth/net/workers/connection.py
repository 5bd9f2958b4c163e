"""Ordered, framed messaging between two processes, over a Unix socket or the network.

A frame has a kind, a request number and a payload. Responses are matched to requests by number.
"""

import asyncio
import struct
from collections.abc import Callable
from enum import IntEnum
from typing import cast

_HEADER = struct.Struct(">IBI")
"""Payload length, frame kind and request number."""

MAX_UNSENT_BYTES = 256 << 20
"""A worker with this much unsent data is considered stuck, and is disconnected."""

CLOSE_TIMEOUT_S = 5.0
"""Time for the other side to read the last frames."""

ONLY_MENTIONS = b"mentions"
"""The payload of a FLUSH that needs no read states."""


class FrameKind(IntEnum):
    """The type of a frame."""

    ANSWER = 0
    FAILED = 1
    """The request failed. The remote side has logged the error."""
    HELLO = 2
    """A worker sends its number and asks for the leader's startup settings."""
    CALL = 3
    """Run an operation. `runtime.rpc` defines the payload."""
    SNAPSHOT = 4
    """Fetch an aggregate and subscribe to its commits."""
    UNFOLLOW = 5
    COMMIT = 6
    FLUSH = 7
    """Write read states and mentions to SQL."""
    VANISHED = 8
    """A client dropped without closing its connection."""
    FIND = 9
    """Describe a session, if the receiving worker has it."""
    TAKE = 10
    """Move sessions. Every worker gets this between the same two commits."""
    INHERIT = 11
    """Move these sessions to another worker, because theirs is exiting."""
    LAST = 12
    """Respond after the last commit if the server is stopping, or else with an empty payload.

    From an exiting leader, it means that every stored change has been published.
    """
    HOLD = 13
    """Hold new requests until there is a new leader. Respond once none are in flight."""
    UNREADY = 14
    """Return why the server is not ready, if it isn't."""
    REPORT = 15
    """Return the metrics of the whole server."""
    METRICS = 16
    """Return the receiving worker's metrics."""
    KEEP = 17
    """Protect a file from garbage collection."""
    JOIN = 18
    """The cluster version of HELLO. `net.cluster.protocol` defines what follows it."""
    LOGGED = 19
    """The commits of one message log batch, and its last row in the journal."""
    HEADS = 20
    """Return the newest messages and the pins of some channels."""
    VIEW = 23
    """The node agent sends its workers the partition map."""
    LOAD = 24
    """A worker reports its status to the node agent."""
    READ = 26
    """Read the message log. `log_reads` defines the payload."""
    FOLLOW = 28
    """Load aggregates of which the worker has replicas, and follow them again."""
    COPY = 40
    """Fetch an aggregate once, possibly with only some of its members."""
    MISSED = 41
    """Return the messages that earlier leaders stored, but that a worker never got."""
    SYNC = 42
    """Return a topic's generation in the broker."""
    RESEND = 50
    """Return recently published entries that the broker has lost."""
    SUMMARIES = 51
    """Follow the loaded guilds with at least so many members, and return their summaries."""


_KINDS = {int(kind): kind for kind in FrameKind}


class PeerClosedError(ConnectionError):
    """The peer has exited, or the connection was lost."""


class RemoteError(Exception):
    """The peer failed to handle the request. `reason` is the body of its FAILED frame."""

    def __init__(self, reason: bytes = b"") -> None:
        super().__init__()
        self.reason = reason


DAMAGED_METADATA = b"damaged metadata"
"""The reason for a request that fails until the metadata is repaired."""


class RpcConnection(asyncio.Protocol):
    """One end of the connection. Frames are coalesced into one write per loop iteration.

    `on_frame` is called in order for every frame except responses.
    """

    def __init__(
        self,
        on_frame: Callable[["RpcConnection", FrameKind, int, bytes], None],
        on_close: Callable[["RpcConnection"], None],
    ) -> None:
        self._on_frame, self._on_close = on_frame, on_close
        self._transport: asyncio.Transport | None = None
        self._read_buffer = bytearray()
        self._write_buffer: list[bytes] = []
        self._flush_scheduled = False
        """Whether a flush is scheduled for the next event loop iteration."""
        self._timer: asyncio.TimerHandle | None = None
        self._flushed_at = 0.0
        self._last_request_id = 0
        self._pending: dict[int, asyncio.Future[bytes]] = {}
        self._idle = asyncio.Event()
        """Set while no request is in flight."""
        self._idle.set()
        self._closed = asyncio.Event()
        self.worker = 0
        """The number of the worker at the other end, once it is known."""

    @property
    def is_open(self) -> bool:
        """Whether frames can be sent."""
        transport = self._transport
        return transport is not None and not self._closed.is_set() and not transport.is_closing()

    @property
    def has_unsent(self) -> bool:
        """Whether flushed frames are still in this process, because the peer reads slowly."""
        return bool(self.is_open and self._transport and self._transport.get_write_buffer_size())

    def send(
        self, kind: FrameKind, data: bytes = b"", request_id: int = 0, linger_s: float = 0.0
    ) -> None:
        """Send a frame, or drop it if the peer has exited.

        With `linger_s`, the frame may be held for batching until that long after the previous
        write. It goes out earlier if another frame does.
        """
        if not self.is_open:
            return
        self._write_buffer += (_HEADER.pack(len(data), kind, request_id), data)
        if self._flush_scheduled:
            return
        loop = asyncio.get_running_loop()
        wait_s = self._flushed_at + linger_s - loop.time() if linger_s else 0.0
        if wait_s <= 0:
            self.flush_soon()
        elif self._timer is None:
            self._timer = loop.call_later(wait_s, self.flush)

    def flush_soon(self) -> None:
        """Schedule a flush for the next loop iteration, ahead of work scheduled later."""
        if not self._flush_scheduled:
            self._flush_scheduled = True
            asyncio.get_running_loop().call_soon(self.flush)

    def request(
        self, kind: FrameKind, data: bytes = b"", linger_s: float = 0.0
    ) -> asyncio.Future[bytes]:
        """Send a request, which may be batched as in `send`, and return the response future.

        The future can fail with `PeerClosedError` or `RemoteError`. If the connection is already
        closed, nothing is sent and `PeerClosedError` is raised immediately.
        """
        if not self.is_open:
            raise PeerClosedError
        response: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._last_request_id = self._last_request_id % 0xFFFF_FFFF + 1
        self._pending[self._last_request_id] = response
        self._idle.clear()
        self.send(kind, data, self._last_request_id, linger_s)
        return response

    async def wait_idle(self) -> None:
        """Wait until no request is in flight."""
        await self._idle.wait()

    async def wait_closed(self) -> None:
        """Wait until the connection has ended, if there is one, and all its frames are handled."""
        if self._transport is not None:
            await self._closed.wait()

    def abort(self) -> None:
        """Close the connection at once. Unsent frames are lost."""
        if self._transport is not None:
            self._transport.abort()

    async def close(self) -> None:
        """Close the connection once the peer has received all frames."""
        if self._transport is None:
            return
        self.flush()
        self._transport.close()
        try:
            async with asyncio.timeout(CLOSE_TIMEOUT_S):
                await self._closed.wait()
        except TimeoutError:
            self.abort()

    def flush(self) -> None:
        """Send all buffered frames now."""
        out, self._write_buffer, self._flush_scheduled = self._write_buffer, [], False
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._flushed_at = asyncio.get_running_loop().time()
        transport = self._transport
        if not out or transport is None or transport.is_closing():
            return
        transport.writelines(out)
        if transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
            transport.abort()

    # Transport callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail all in-flight requests."""
        pending, self._pending = self._pending, {}
        self._idle.set()
        self._closed.set()
        for response in pending.values():
            if not response.done():
                response.set_exception(PeerClosedError())
                response.exception()  # The caller may have stopped waiting, which is fine.
        self._on_close(self)

    def data_received(self, data: bytes) -> None:
        """Handle all complete frames."""
        buffer = self._read_buffer
        buffer += data
        start, end = 0, len(buffer)
        while end - start >= _HEADER.size:
            length, kind, request_id = _HEADER.unpack_from(buffer, start)
            body = start + _HEADER.size
            if end - body < length:
                break
            start = body + length
            self._handle_frame(_KINDS[kind], request_id, bytes(buffer[body:start]))
        del buffer[:start]

    def _handle_frame(self, kind: FrameKind, request_id: int, data: bytes) -> None:
        if kind > FrameKind.FAILED:
            self._on_frame(self, kind, request_id, data)
            return
        response = self._pending.pop(request_id, None)
        if not self._pending:
            self._idle.set()
        if response is None or response.done():
            return
        if kind is FrameKind.ANSWER:
            response.set_result(data)
        else:
            response.set_exception(RemoteError(data))
