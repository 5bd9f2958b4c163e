"""The media server's single UDP socket, which routes datagrams to their connections."""

import asyncio
import contextlib
import logging
import socket
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from hearth.util import kept_sockets
from hearth.util.kept_sockets import Endpoint

logger = logging.getLogger(__name__)

SocketAddress = tuple[Any, ...]
"""A sender's address: (host, port), with two more numbers for IPv6."""

DatagramHandler = Callable[[memoryview, SocketAddress], None]
"""Handles one datagram. The view is valid until the function returns."""

READ_SLICE_S = 0.002
"""How long to handle datagrams before yielding to other work, such as chat.

In a large room, one datagram can take half a millisecond.
"""

MAX_READ_SLICE_S = 0.1
"""Datagrams that were left over get as much time as the other work took, up to this."""

MAX_DATAGRAM_BYTES = 2048
_BUFFER_BYTES = 4 << 20
_DISCOVERY = b"\x00\x01\x00\x46"
"""The prefix of an IP discovery request, which is 74 bytes long, unlike any STUN message."""


def is_tcp(address: SocketAddress | None) -> bool:
    """Return whether an address belongs to a TCP connection (`hearth.sfu.transport.tcp`)."""
    return address is not None and len(address) == 4 and address[2] == "tcp"


def bind_udp(host: str, port: int) -> socket.socket:
    """Return a bound UDP socket for media. Port 0 chooses a free one. Raises OSError."""
    sock = kept_sockets.bind(Endpoint(socket.SOCK_DGRAM, host, port), partial(_bind, host, port))
    sock.setblocking(False)
    return sock


def _bind(host: str, port: int) -> socket.socket:
    (info, *_) = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM, flags=socket.AI_PASSIVE)
    sock = socket.socket(info[0], socket.SOCK_DGRAM)
    try:
        if info[0] == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, host != "::")
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            with contextlib.suppress(OSError):
                sock.setsockopt(socket.SOL_SOCKET, option, _BUFFER_BYTES)
        sock.bind(info[4])
    except OSError:
        sock.close()
        raise
    return sock


class UdpSocket:
    """The media socket. `drops` counts the datagrams that the kernel failed to send."""

    def __init__(self) -> None:
        self.inbox = memoryview(bytearray(MAX_DATAGRAM_BYTES))
        """The current datagram. Another buffer of the same size may be set."""
        self._socket: socket.socket | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self.bots: dict[SocketAddress, DatagramHandler] = {}
        """Address of a bot → the function that handles its datagrams."""
        self.discovery: DatagramHandler | None = None
        """Handles requests for IP discovery from unknown addresses."""
        self.browsers: DatagramHandler | None = None
        """Handles everything else: STUN, DTLS and SRTP."""
        self.drops = 0
        self._yielded_at: float | None = None

    def open(self, sock: socket.socket) -> None:
        """Start to read a socket from `bind_udp`. `close` closes it."""
        self._socket = sock
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(sock.fileno(), self._read)

    @property
    def port(self) -> int:
        """The bound port, or 0 before `open`."""
        return 0 if self._socket is None else self._socket.getsockname()[1]

    @property
    def family(self) -> socket.AddressFamily:
        """IPv4, or IPv6, which may include IPv4."""
        return socket.AF_INET if self._socket is None else self._socket.family

    @property
    def descriptor(self) -> int:
        """The descriptor of the socket. Raises RuntimeError before `open`."""
        if self._socket is None:
            raise RuntimeError("The UDP socket is not open.")
        return self._socket.fileno()

    def close(self) -> None:
        """Stop reading and close the socket. Idempotent."""
        if self._socket is not None:
            assert self._loop is not None
            self._loop.remove_reader(self._socket.fileno())
            self._socket.close()
            self._socket = None

    def send(self, data: bytes | bytearray | memoryview, address: SocketAddress) -> bool:
        """Send or drop one datagram. Return whether it was sent."""
        if self._socket is None:
            return False
        try:
            self._socket.sendto(data, address)
        except OSError:
            # The buffer is full, there is no route, or the last datagram was rejected. Media never
            # waits.
            self.drops += 1
            return False
        return True

    def _read(self) -> None:
        now = time.monotonic()
        waited_s, self._yielded_at = now - (self._yielded_at or now), None
        deadline = now + min(max(waited_s, READ_SLICE_S), MAX_READ_SLICE_S)
        while self._socket is not None and time.monotonic() < deadline:
            try:
                length, address = self._socket.recvfrom_into(self.inbox)
            except BlockingIOError:
                return
            except OSError:
                # An ICMP error refers to an earlier datagram. Later ones are still queued.
                continue
            self.receive(self.inbox[:length], address)
        with contextlib.suppress(OSError):  # Without a backlog, the next wait is idle time.
            if self._socket is not None and self._socket.recv(1, socket.MSG_PEEK):
                self._yielded_at = time.monotonic()

    def feed(self, data: bytes, address: SocketAddress) -> None:
        """Handle a datagram that was received elsewhere."""
        if len(data) <= MAX_DATAGRAM_BYTES:
            self.inbox[: len(data)] = data
            self.receive(self.inbox[: len(data)], address)

    def feed_browser(self, data: bytes, address: SocketAddress) -> None:
        """Handle a datagram that arrived by TCP. Only browsers use TCP."""
        if len(data) == 74 and data[:4] == _DISCOVERY:
            return
        self.feed(data, address)

    def receive(self, data: memoryview, address: SocketAddress) -> None:
        """Dispatch a datagram to its connection. Errors there never affect other connections."""
        try:
            if (bot := self.bots.get(address)) is not None:
                bot(data, address)
            elif len(data) == 74 and bytes(data[:4]) == _DISCOVERY:
                if self.discovery is not None:
                    self.discovery(data, address)
            elif self.browsers is not None:
                self.browsers(data, address)
        except Exception:
            logger.exception(
                "could not process datagram bytes=%d first=%d", len(data), data[0] if data else -1
            )
