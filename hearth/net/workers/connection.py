"""The connection between two processes: frames over a Unix socket or a link, in order.

A frame has a kind, a number and data. A question waits for the answer with its number.
"""

import asyncio
import struct
from collections.abc import Callable
from enum import IntEnum
from typing import cast

_HEADER = struct.Struct(">IBI")
"""The length of the data, the kind, and the number of a question."""

MAX_UNSENT_BYTES = 256 << 20
"""Unsent data at which a worker counts as stuck. Its wire is cut."""

CLOSE_TIMEOUT_S = 5.0
"""Time for the other side to read the last frames."""


class FrameKind(IntEnum):
    """The meaning of a frame."""

    ANSWER = 0
    FAILED = 1
    """The answer to a question that ended in an error. The other side logged it."""
    HELLO = 2
    """A worker names its number, and asks for the settings that the owner made at its start."""
    CALL = 3
    """Run an operation: the frame of `runtime.link`."""
    SNAPSHOT = 4
    """Return an aggregate and follow it."""
    UNFOLLOW = 5
    COMMIT = 6
    FLUSH = 7
    """Write read marks and mentions to SQL."""
    VANISHED = 8
    """A client vanished without a goodbye."""
    FIND = 9
    """Describe a session, if the asked worker has it."""
    TAKE = 10
    """Move sessions. Every worker gets this between the same two commits."""
    INHERIT = 11
    """Bring these sessions to another worker, because theirs ends."""
    LAST = 12
    """Answer after the last commit if the server stops, or else with nothing."""
    HOLD = 13
    """Ask nothing more until there is another owner. Answer once all questions are answered."""
    UNREADY = 14
    """Return why the server should get no requests now."""
    REPORT = 15
    """Return the metrics of the whole server."""
    METRICS = 16
    """Return the metrics of the asked worker."""
    KEEP = 17
    """Do not delete a file."""
    JOIN = 18
    """The HELLO of a cluster. This kind and all up to LEFT but LOGGED are for clusters."""
    LOGGED = 19
    """The commits of one batch of the message log, and its last row in the journal."""
    HEADS = 20
    """The newest messages and the pins of channels. As a question: send those of some channels."""
    DIGEST = 21
    """Return the digest of the sessions that the asking worker has announced."""
    PRESENT = 22
    """Compare all sessions of a worker with those that it has announced."""
    VIEW = 23
    """A member tells its workers where the owner is."""
    LOAD = 24
    """A worker tells its member how it is."""
    LEFT = 25
    """A person has no connection to this worker any more."""
    READ = 26
    """Read the message log: the frame of `reads`."""
    JOB = 27
    """Do a job for the owner of a cluster: the frame of `net/cluster/jobs.py`."""
    FOLLOW = 28
    """Load aggregates of which the worker has copies, and follow them again."""
    POSITION = 29
    """The position in a cluster's feed, after frames that did not concern this worker."""


_KINDS = {int(kind): kind for kind in FrameKind}


class PeerClosedError(ConnectionError):
    """The other worker has ended, or the wire was cut."""


class RemoteError(Exception):
    """The other worker could not answer because of an error."""


class RpcConnection(asyncio.Protocol):
    """One end of the connection. All frames of one step of the event loop are one write.

    `on_frame` is called for each frame that is no answer, in the order of sending.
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
        """Whether the frames leave in the next step of the event loop."""
        self._timer: asyncio.TimerHandle | None = None
        self._flushed_at = 0.0
        self._last_request_id = 0
        self._pending: dict[int, asyncio.Future[bytes]] = {}
        self._idle = asyncio.Event()
        """Set while no question is open."""
        self._idle.set()
        self._closed = asyncio.Event()
        self.worker = 0
        """The number of the worker at the other end, once it is known."""

    @property
    def is_open(self) -> bool:
        """Whether frames can be sent."""
        transport = self._transport
        return transport is not None and not self._closed.is_set() and not transport.is_closing()

    def send(
        self, kind: FrameKind, data: bytes = b"", request_id: int = 0, linger_s: float = 0.0
    ) -> None:
        """Send a frame. Frames to a worker that has ended are dropped.

        A frame with `linger_s` can wait for others, so that the last write was at least this long
        ago. It never waits if another frame leaves.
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
        """Send all frames in the next step of the event loop, before work that is planned later."""
        if not self._flush_scheduled:
            self._flush_scheduled = True
            asyncio.get_running_loop().call_soon(self.flush)

    def request(
        self, kind: FrameKind, data: bytes = b"", linger_s: float = 0.0
    ) -> asyncio.Future[bytes]:
        """Send a question; return its answer, which can fail with `PeerClosedError` or
        `RemoteError`.

        The question can wait for other frames, like a frame of `send`.

        Raises `PeerClosedError` if the wire is closed already, so that nothing was sent.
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
        """Wait until all questions are answered."""
        await self._idle.wait()

    def abort(self) -> None:
        """Close the wire at once. Unsent frames are lost."""
        if self._transport is not None:
            self._transport.abort()

    async def close(self) -> None:
        """Close the wire after the other side has got all frames."""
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
        """Send all waiting frames now."""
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

    # The transport's side

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Keep the transport."""
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        """Fail all open questions."""
        pending, self._pending = self._pending, {}
        self._idle.set()
        self._closed.set()
        for response in pending.values():
            if not response.done():
                response.set_exception(PeerClosedError())
                response.exception()  # The asker may no longer wait, which is no error.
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
            response.set_exception(RemoteError())
