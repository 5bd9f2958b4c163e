"""Media over TCP (RFC 6544, RFC 4571), for networks that block UDP.

It uses the port of HTTP, and the first byte tells them apart. A browser's first frame is a check of
about 100 bytes, so its length begins with a small byte. HTTP begins with a letter.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from itertools import count
from typing import cast

from hearth.sfu.transport.udp import MAX_DATAGRAM_BYTES, SocketAddress
from hearth.sfu.transport.webrtc_server import WebRtcServer

AUTH_TIMEOUT_S = 10.0
"""How often a connection is checked. It is closed unless a browser has authenticated."""

MAX_UNSENT_BYTES = 256 << 10
"""The write buffer limit. Excess media is dropped, because late media is useless."""

_numbers = count(1)


class TcpMediaConnection(asyncio.Protocol):
    """One connection. Each frame is a length of two bytes and a datagram.

    `first` was read from the connection already. `on_close` is called when it ends.
    """

    def __init__(
        self, server: WebRtcServer, on_close: Callable[[], None] = lambda: None, first: bytes = b""
    ) -> None:
        self._server = server
        self._on_close = on_close
        self._first = first
        self._transport: asyncio.Transport | None = None
        self._address: SocketAddress = ()
        self._buffer = b""
        self._timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Register the connection."""
        self._transport = cast(asyncio.Transport, transport)
        name: tuple[str, int] | None = transport.get_extra_info("peername")
        host, port = name[:2] if name else ("", 0)
        # A UDP address never has a string as its third element, so the two cannot collide.
        self._address = (host, port, "tcp", next(_numbers))
        self._server.streams[self._address] = self
        self._timer = asyncio.get_running_loop().call_later(AUTH_TIMEOUT_S, self._check)
        first, self._first = self._first, b""
        if first:
            self.data_received(first)

    def data_received(self, data: bytes) -> None:
        """Handle each complete frame."""
        data = self._buffer + data
        offset = 0
        while offset + 2 <= len(data):
            size = data[offset] << 8 | data[offset + 1]
            if size > MAX_DATAGRAM_BYTES:
                self.abort()
                return
            if offset + 2 + size > len(data):
                break
            self._server.udp.feed_browser(data[offset + 2 : offset + 2 + size], self._address)
            offset += 2 + size
        self._buffer = data[offset:]

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the connection."""
        if self._timer is not None:
            self._timer.cancel()
        self._server.streams.pop(self._address, None)
        self._server.on_stream_closed(self._address)
        self._transport = None
        self._on_close()

    def write(self, data: bytes) -> bool:
        """Send or drop one datagram. Return whether it was sent."""
        transport = self._transport
        if transport is None or transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
            return False
        transport.write(len(data).to_bytes(2, "big") + data)
        return True

    def _check(self) -> None:
        if self._address in self._server.ice.by_address:
            self._timer = asyncio.get_running_loop().call_later(AUTH_TIMEOUT_S, self._check)
        else:
            self.abort()

    def abort(self) -> None:
        """Close the connection."""
        if self._transport is not None:
            self._transport.abort()
