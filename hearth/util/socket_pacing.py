"""Makes uploads yield to calls, by having Linux pace their sockets.

The S3 library sends megabytes at once from its own threads, so only the kernel can slow it down. It
doesn't expose its sockets either, and they are found among the process's descriptors.
"""

import asyncio
import math
import os
import socket
import struct
import sys
from collections import Counter
from collections.abc import AsyncGenerator, Callable, Collection, Generator
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import cache
from typing import Any, ClassVar

from hearth.util.shared_uplink import SharedUplink, is_lan_address, server_uplink

ANY_PORT = 0

MIN_PACED_BYTES_PER_S = 4 << 10
"""No connection is paced below this, which bounds the time that a request can take."""

_STALL_S = 5.0
"""Connections that have sent nothing for this long wait for their peer, not for the pacer."""

_INTERVAL_S = 0.05
_DESCRIPTORS_PER_SCAN = 256
"""A server can have thousands, and a call can't wait for them all."""

_RESERVED_SHARE = 0.25
"""Uploads get this much of the transfers' rate, and what others leave. People await downloads."""

_SO_MAX_PACING_RATE, _UNLIMITED = 47, 0xFFFFFFFF
_TCP_INFO = struct.Struct("120xQ16xI")
"""Linux's `tcp_info`, up to the acknowledged bytes and the unsent ones."""

_Connection = tuple[int, Any]
"""A descriptor and its local address. The number alone could be reused."""


class SocketPacer:
    """Paces a process's connections to remote ports while an upload runs."""

    held_s: ClassVar[float] = 0.0
    """How long this process's uploads have been held back in all."""

    def __init__(self, uplink: SharedUplink) -> None:
        self._uplink = uplink
        self._ports: Counter[int] = Counter()
        self._acked_bytes: dict[_Connection, int] = {}
        self._unscanned: list[int] = []
        self._transfer_bytes = 0
        self._others_bitrate = 0.0
        self._ticked_at = self._progress_at = -math.inf
        self._timer: asyncio.TimerHandle | None = None

    @contextmanager
    def pacing(self, ports: Collection[int]) -> Generator[None]:
        """Pace the connections to these ports during the block, unless they stay in the LAN."""
        if sys.platform != "linux":
            yield
            return
        self._ports += Counter(ports)
        if self._timer is None:
            self._transfer_bytes = self._uplink.state.transfer_bytes
            self._on_timer()
        try:
            yield
        finally:
            self._ports -= Counter(ports)
            if not self._ports and self._timer is not None:
                self._timer.cancel()
                self._timer = None
                self._release()

    def _on_timer(self) -> None:
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(_INTERVAL_S, self._on_timer)
        self._tick(loop.time())

    def _tick(self, now: float) -> None:
        elapsed_s, self._ticked_at = max(0.001, min(1.0, now - self._ticked_at)), now
        bitrate = self._uplink.transfer_bitrate(now)
        if bitrate == math.inf:
            self._release()
            return
        others = (self._uplink.state.transfer_bytes - self._transfer_bytes) * 8 / elapsed_s
        # Without the average, two processes would take and yield the whole rate in step.
        self._others_bitrate = (self._others_bitrate + others) / 2
        reserved = _RESERVED_SHARE * bitrate
        self._scan()
        sent_bytes, busy = self._measure()
        if sent_bytes:
            self._progress_at = now
        if busy and now - self._progress_at < _STALL_S:
            SocketPacer.held_s += elapsed_s
        if self._uplink.state.transfers_free_at < now + _INTERVAL_S:
            # Downloads get what is left, but never wait for a debt of the past.
            self._uplink.reserve(min(sent_bytes, int(reserved / 8 * _INTERVAL_S)), now)
        self._uplink.count_transfer(sent_bytes)
        self._transfer_bytes = self._uplink.state.transfer_bytes
        own = max(reserved, bitrate - self._others_bitrate)
        self._set_rate(max(MIN_PACED_BYTES_PER_S, int(own / 8 / max(1, busy))))

    def _scan(self) -> None:
        if not self._unscanned:
            with suppress(OSError):
                self._unscanned = list(map(int, os.listdir("/proc/self/fd")))
        for _ in range(min(len(self._unscanned), _DESCRIPTORS_PER_SCAN)):
            descriptor = self._unscanned.pop()
            with suppress(OSError), _borrow(descriptor) as sock:
                if sock.family == socket.AF_UNIX or sock.type != socket.SOCK_STREAM:
                    continue
                host, port, *_ = sock.getpeername()
                if self._ports.keys() & {port, ANY_PORT} and not is_lan_address(host):
                    connection = descriptor, sock.getsockname()
                    self._acked_bytes.setdefault(connection, _read_counters(sock)[0])

    def _measure(self) -> tuple[int, int]:
        """Return the bytes sent since the last call, and how many connections have more."""
        sent_bytes = busy = 0
        for connection, sock in self._sockets():
            with suppress(OSError):
                acked_bytes, unsent_bytes = _read_counters(sock)
                sent_bytes += max(0, acked_bytes - self._acked_bytes[connection])
                busy += unsent_bytes > 0
                self._acked_bytes[connection] = acked_bytes
        return sent_bytes, busy

    def _set_rate(self, bytes_per_s: int) -> None:
        rate = struct.pack("I", min(bytes_per_s, _UNLIMITED))
        for _, sock in self._sockets():
            with suppress(OSError):
                sock.setsockopt(socket.SOL_SOCKET, _SO_MAX_PACING_RATE, rate)

    def _release(self) -> None:
        self._set_rate(_UNLIMITED)
        self._acked_bytes.clear()
        self._unscanned.clear()

    def _sockets(self) -> Generator[tuple[_Connection, socket.socket]]:
        """Yield the connections that are still open, and forget the others."""
        for connection in list(self._acked_bytes):
            with suppress(OSError), _borrow(connection[0]) as sock:
                if sock.getsockname() == connection[1]:
                    yield connection, sock
                    continue
            del self._acked_bytes[connection]


@cache
def server_socket_pacer() -> SocketPacer:
    """Return the pacer of this server process."""
    return SocketPacer(server_uplink())


@asynccontextmanager
async def upload_timeout(seconds: float) -> AsyncGenerator[Callable[[], None]]:
    """Time out, not counting the time that uploads yield to calls. Yields a function to restart."""
    loop = asyncio.get_running_loop()

    def unpaced_time() -> float:
        return loop.time() - SocketPacer.held_s

    def restart() -> None:
        nonlocal deadline
        deadline = unpaced_time() + seconds

    def check() -> None:
        nonlocal timer
        if (remaining_s := deadline - unpaced_time()) > 0:
            timer = loop.call_later(max(remaining_s, _INTERVAL_S), check)
        else:
            limit.reschedule(loop.time())

    async with asyncio.timeout(None) as limit:
        deadline = unpaced_time() + seconds
        timer = loop.call_later(seconds, check)
        try:
            yield restart
        finally:
            timer.cancel()


@contextmanager
def _borrow(descriptor: int) -> Generator[socket.socket]:
    """Use another owner's socket. Closing a duplicate of a file would release its locks."""
    sock = socket.socket(fileno=descriptor)
    try:
        yield sock
    finally:
        sock.detach()


def _read_counters(sock: socket.socket) -> tuple[int, int]:
    info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
    return _TCP_INFO.unpack(info.ljust(_TCP_INFO.size, b"\0"))
