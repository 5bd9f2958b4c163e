"""Routes TCP media connections to the right voice process.

A frame is a two-byte length and a datagram (RFC 4571). The first one is a connectivity check whose
ICE username identifies the process (RFC 8489, RFC 8445).
"""

import asyncio
from collections.abc import Callable
from typing import Any, cast

FIRST_FRAME_TIMEOUT_S = 10.0
"""How long the first frame may take."""

MAX_BYTES = 4096
"""Maximum bytes before the first frame is complete."""

_HEADER = 20
_REQUEST, _USERNAME = b"\x00\x01", 0x0006
_COOKIE = b"\x21\x12\xa4\x42"


def parse_ufrag(data: bytes) -> str | None:
    """Return a connectivity check's ICE username, or None for other datagrams."""
    if len(data) < _HEADER or data[:2] != _REQUEST or data[4:8] != _COOKIE:
        return None
    offset = _HEADER
    while offset + 4 <= len(data):
        kind, size = (
            int.from_bytes(data[offset : offset + 2]),
            int.from_bytes(data[offset + 2 : offset + 4]),
        )
        if kind == _USERNAME and offset + 4 + size <= len(data):
            return data[offset + 4 : offset + 4 + size].decode("ascii", "replace").partition(":")[0]
        offset += 4 + (size + 3) // 4 * 4
    return None


HandoverTarget = Callable[[int, bytes], bool]
"""Adopts a duplicated descriptor and the bytes read so far. Returns True on success."""


class TcpHandover(asyncio.Protocol):
    """A connection until its first frame is complete.

    `find` returns the function that takes over connections for an ICE username. `on_close` is
    called when the connection ends here.
    """

    def __init__(
        self, find: Callable[[str], HandoverTarget | None], on_close: Callable[[], None]
    ) -> None:
        self._find = find
        self._on_close = on_close
        self._handed_over = False
        self._buffer = b""
        self._transport: asyncio.Transport | None = None
        self._timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the timeout."""
        self._transport = cast(asyncio.Transport, transport)
        self._timer = asyncio.get_running_loop().call_later(FIRST_FRAME_TIMEOUT_S, self._abort)

    def data_received(self, data: bytes) -> None:
        """Hand the connection over once the first frame is complete."""
        transport = self._transport
        if transport is None or transport.is_closing():
            return
        self._buffer += data
        if len(self._buffer) > MAX_BYTES:
            self._abort()
            return
        end = 2 + int.from_bytes(self._buffer[:2])
        if len(self._buffer) < max(2, end):
            return
        ufrag = parse_ufrag(self._buffer[2:end])
        target = None if ufrag is None else self._find(ufrag)
        if target is not None:
            sock: Any = transport.get_extra_info("socket")
            # Unread bytes stay in the socket for the next process.
            transport.pause_reading()
            self._handed_over = target(sock.fileno(), self._buffer)
        self._abort()

    def connection_lost(self, exc: Exception | None) -> None:
        """Release the connection."""
        if self._timer is not None:
            self._timer.cancel()
        self._transport = None
        if not self._handed_over:
            self._on_close()

    def _abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()
