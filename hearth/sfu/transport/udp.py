"""The media server's single UDP socket, which routes datagrams to their connections."""

import asyncio
import contextlib
import logging
import socket
import struct
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from hearth.sfu.transport.send_queue import SendQueue
from hearth.sfu.transport.source_address import (
    CONTROL_BYTES,
    add_local_address,
    report_local_addresses,
    split_address,
)
from hearth.util import kept_sockets
from hearth.util.kept_sockets import Endpoint

logger = logging.getLogger(__name__)

SocketAddress = tuple[Any, ...]
"""A sender's address: (host, port), with two more numbers for IPv6.

On a wildcard socket, the local address that it wrote to comes last. Each of a browser's candidate
pairs therefore has its own address, and whatever is sent there leaves from the right source.
"""

DatagramHandler = Callable[[memoryview, SocketAddress], None]
"""Handles one datagram. The view is valid until the function returns."""

READ_SLICE_S = 0.002
"""How long to handle datagrams before yielding to other work, such as chat.

In a large room, one datagram can take half a millisecond.
"""

MAX_READ_SLICE_S = 0.1
"""Datagrams that were left over get as much time as the other work took, up to this."""

MAX_DATAGRAM_BYTES = 2048

RECEIVE_BUFFER_BYTES = 4 << 20
"""Linux silently caps this at `net.core.rmem_max`."""

SEND_BUFFER_BYTES = 1 << 20
"""Linux silently caps this at `net.core.wmem_max`.

More would overflow an interface's usual queue of 1,000 packets, which reports no drops.
"""

_RETRY_INTERVAL_S = 0.002
"""How often a full socket is tried again.

Polling would report it only when half empty. Packets for a LAN device that has left can fill that
half for seconds.
"""

_SO_MEMINFO = 55
_MEMINFO = struct.Struct("32xI")
"""The statistics of a Linux socket, of which the ninth counts dropped datagrams."""

_BOT_OPUS = 120
_DISCOVERY = b"\x00\x01\x00\x46"
"""The prefix of an IP discovery request, which is 74 bytes long, unlike any STUN message."""


def is_tcp(address: SocketAddress | None) -> bool:
    """Return whether an address belongs to a TCP connection (`hearth.sfu.transport.tcp`)."""
    return address is not None and len(address) == 4 and address[2] == "tcp"


def bind_udp(host: str, port: int) -> socket.socket:
    """Return a bound UDP socket for media. Port 0 chooses a free one. Raises OSError."""
    sock = kept_sockets.bind(Endpoint(socket.SOCK_DGRAM, host, port), partial(_bind, host, port))
    sock.setblocking(False)
    # A socket that was kept over a restart needs these too: the limits may have been raised.
    request_buffers(sock)
    report_local_addresses(sock)
    return sock


def request_buffers(sock: socket.socket) -> None:
    """Enlarge a socket's buffers for media, as far as the system allows."""
    with contextlib.suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
    with contextlib.suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SEND_BUFFER_BYTES)


def _bind(host: str, port: int) -> socket.socket:
    (info, *_) = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM, flags=socket.AI_PASSIVE)
    sock = socket.socket(info[0], socket.SOCK_DGRAM)
    try:
        if info[0] == socket.AF_INET6:
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, host != "::")
        sock.bind(info[4])
    except OSError:
        sock.close()
        raise
    return sock


def _count_receive_drops(sock: socket.socket) -> int:
    """Return how many incoming datagrams the kernel has dropped, or 0 if it doesn't tell."""
    if sys.platform != "linux":
        return 0
    try:
        return _MEMINFO.unpack(sock.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _MEMINFO.size))[0]
    except (OSError, struct.error):
        return 0


class UdpSocket:
    """The media socket. While its buffer is full, datagrams wait, and video leaves last."""

    def __init__(self) -> None:
        self.inbox = memoryview(bytearray(MAX_DATAGRAM_BYTES))
        """The current datagram. Another buffer of the same size may be set."""
        self._socket: socket.socket | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self.bots: dict[SocketAddress, DatagramHandler] = {}
        """Address of a bot → the function that handles its datagrams."""
        self.discovery: DatagramHandler | None = None
        self.strays: DatagramHandler | None = None
        """Sees what looks like a bot's audio, but comes from an unknown address."""
        """Handles requests for IP discovery from unknown addresses."""
        self.browsers: DatagramHandler | None = None
        """Handles everything else: STUN, DTLS and SRTP."""
        self.send_failures = 0
        """Datagrams that could not be encrypted, or that the kernel refused for good."""
        self._urgent = SendQueue()
        self._video = SendQueue()
        self._retry: asyncio.TimerHandle | None = None
        self._earlier_drops = 0
        self._yielded_at: float | None = None

    def open(self, sock: socket.socket) -> None:
        """Start to read a socket from `bind_udp`. `close` closes it."""
        self._socket = sock
        self._earlier_drops = _count_receive_drops(sock)  # The socket can outlive a process.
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

    @property
    def drops(self) -> int:
        """How many datagrams were dropped since `open`, in both directions."""
        drops = self.send_failures + self._urgent.drops + self._video.drops
        if self._socket is not None:
            drops += _count_receive_drops(self._socket) - self._earlier_drops
        return drops

    def close(self) -> None:
        """Stop reading and close the socket. Idempotent."""
        if self._retry is not None:
            self._retry.cancel()
        if self._socket is not None:
            assert self._loop is not None
            self._loop.remove_reader(self._socket.fileno())
            self._socket.close()
            self._socket = None

    def must_wait(self, is_video: bool) -> bool:
        """Return whether a datagram has to queue behind others."""
        return bool(self._urgent.waiting or (is_video and self._video.waiting))

    def send(self, data: bytes, address: SocketAddress, is_video: bool = False) -> bool:
        """Send a datagram as soon as the socket has room. Return False if it is closed."""
        if self._socket is None:
            return False
        if self.must_wait(is_video) or not self._write(data, address):
            assert self._loop is not None
            queue = self._video if is_video else self._urgent
            queue.add(data, address, self._loop.time())
            if self._retry is None:
                self._retry = self._loop.call_later(_RETRY_INTERVAL_S, self._on_retry)
        return True

    def flush(self) -> bool:
        """Send the waiting datagrams that fit. Return whether none is left."""
        assert self._loop is not None
        now = self._loop.time()
        return self._urgent.drain(self._write, now) and self._video.drain(self._write, now)

    def _on_retry(self) -> None:
        assert self._loop is not None
        self._retry = None
        if not self.flush():
            self._retry = self._loop.call_later(_RETRY_INTERVAL_S, self._on_retry)

    def _write(self, data: bytes, address: SocketAddress) -> bool:
        """Send or drop a datagram. Return False if it must be tried again."""
        assert self._socket is not None
        remote, source = split_address(address)
        try:
            self._socket.sendmsg((data,), source, 0, remote)
        except BlockingIOError:
            return False
        except OSError:
            if source:
                # The host may have lost that address. The receiver may know its others too.
                return self._write(data, remote)
            self.send_failures += 1
        return True

    def _read(self) -> None:
        now = time.monotonic()
        waited_s, self._yielded_at = now - (self._yielded_at or now), None
        deadline = now + min(max(waited_s, READ_SLICE_S), MAX_READ_SLICE_S)
        while self._socket is not None and time.monotonic() < deadline:
            try:
                length, control, _, address = self._socket.recvmsg_into(
                    (self.inbox,), CONTROL_BYTES
                )
            except BlockingIOError:
                return
            except OSError:
                # An ICMP error refers to an earlier datagram. Later ones are still queued.
                continue
            if control:
                address = add_local_address(address, control[0])
            self.receive(self.inbox[:length], address)
            if self._retry is not None:
                self.flush()  # The timer can't fire during a long slice.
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
            else:
                # Browsers may use the same payload type.
                if len(data) > 12 and data[1] == _BOT_OPUS and self.strays is not None:
                    self.strays(data, address)
                if self.browsers is not None:
                    self.browsers(data, address)
        except Exception:
            logger.exception(
                "could not process datagram bytes=%d first=%d", len(data), data[0] if data else -1
            )
