"""Mutual TLS connections between nodes.

Any asyncio protocol runs over them unchanged, such as `RpcConnection`.
"""

import asyncio
import errno
import logging
import socket
import ssl
from collections.abc import Callable, Set
from contextlib import ExitStack, suppress
from functools import cache
from typing import TypeVar

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.reachability import LinkFailure
from hearth.net.cluster.encryption import ClusterKey
from hearth.util.tasks import BackgroundTasks
from hearth.util.tcp_info import count_unacknowledged, read_round_trip_s

P = TypeVar("P", bound=asyncio.Protocol)

logger = logging.getLogger(__name__)

BACKLOG = 1024
"""Maximum connections that wait to be accepted."""

RETRY_DELAY_S = 1.0
"""Delay after a failed accept."""

CONNECT_TIMEOUT_S = 3.0
"""Timeout for connecting, and again for the TLS handshake."""

RELAY_PREFACE = b"T"
"""Precedes the handshake of a connection for the presence relay. TLS never starts with it.

It also names the protocol: relays of versions that send "P" must not connect.
"""

PROBE_FILLER = b"\0"
"""The content of a probe."""

MAX_PROBE_BYTES = 9000
"""Fills a jumbo frame. Only loopback has larger packets."""

_KEEPALIVE_OPTIONS = {
    "TCP_KEEPIDLE": 1,
    "TCP_KEEPINTVL": 1,
    "TCP_KEEPCNT": 3,
    "TCP_USER_TIMEOUT": 3000,
}
"""Detects a dead peer within 4 s. Some systems lack some of these options."""

_EXHAUSTED = errno.EADDRNOTAVAIL, errno.EAGAIN, errno.ENOBUFS, errno.ENOMEM
"""Errors of `connect` that mean that this machine is out of ports or memory."""


def _create_socket(address: NodeAddress) -> socket.socket:
    family = socket.AF_INET6 if ":" in address.host else socket.AF_INET
    sock = socket.socket(family, socket.SOCK_STREAM)
    sock.setblocking(False)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for name, value in _KEEPALIVE_OPTIONS.items():
        if hasattr(socket, name):
            sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
    return sock


class NodeListener:
    """Accepts connections from nodes with the cluster key. `factory` creates their protocols.

    The event loop's own server accepts one connection per iteration. All workers connect to a new
    leader at once, and the first ones would starve the rest.
    """

    def __init__(
        self,
        address: NodeAddress,
        key: ClusterKey,
        factory: Callable[[], asyncio.Protocol],
        pass_to_relay: Callable[[socket.socket], None] = lambda sock: None,
    ) -> None:
        """Raises OSError if the address cannot be used."""
        self._factory, self._tls = factory, key.tls_context(ssl.PROTOCOL_TLS_SERVER)
        self._pass_to_relay = pass_to_relay
        self._loop, self._tasks = asyncio.get_running_loop(), BackgroundTasks()
        self._socket = _create_socket(address)  # Accepted connections inherit its options.
        try:
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._socket.bind(tuple(address))
            self._socket.listen(BACKLOG)
        except OSError:
            self._socket.close()
            raise
        self._start_accepting()

    def close(self) -> None:
        """Accept no more connections. Open ones stay."""
        if self._socket.fileno() >= 0:
            self._loop.remove_reader(self._socket.fileno())
            self._socket.close()

    def _start_accepting(self) -> None:
        if self._socket.fileno() >= 0:
            self._loop.add_reader(self._socket.fileno(), self._accept)

    def _accept(self) -> None:
        try:
            for _ in range(BACKLOG):
                self._tasks.start(self._handshake(self._socket.accept()[0]), name="link")
        except (BlockingIOError, ConnectionAbortedError):
            pass
        except OSError as error:  # Usually too many open files.
            logger.warning("could not accept node connection reason=%s", error)
            self._loop.remove_reader(self._socket.fileno())
            self._loop.call_later(RETRY_DELAY_S, self._start_accepting)

    async def _handshake(self, sock: socket.socket) -> None:
        with sock, suppress(OSError):
            sock.setblocking(False)
            if (first := await self._peek(sock)) == RELAY_PREFACE:
                sock.recv(1)
                self._pass_to_relay(sock)
            elif first not in (b"", PROBE_FILLER):
                await accept_node(socket.socket(fileno=sock.detach()), self._tls, self._factory)

    async def _peek(self, sock: socket.socket) -> bytes:
        """Return a connection's first byte without consuming it."""
        with suppress(BlockingIOError):
            return sock.recv(1, socket.MSG_PEEK)
        readable = asyncio.Event()
        self._loop.add_reader(sock.fileno(), readable.set)
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                await readable.wait()
        finally:
            self._loop.remove_reader(sock.fileno())
        return sock.recv(1, socket.MSG_PEEK)


async def accept_node(
    sock: socket.socket, tls: ssl.SSLContext, factory: Callable[[], asyncio.Protocol]
) -> None:
    """Complete the handshake of an accepted connection, or close it."""
    with suppress(OSError):  # The other side lacks the key, or has left.
        await asyncio.get_running_loop().connect_accepted_socket(
            factory, sock, ssl=tls, ssl_handshake_timeout=CONNECT_TIMEOUT_S
        )


async def connect_node(
    address: NodeAddress, key: ClusterKey, factory: Callable[[], P], *, to_relay: bool = False
) -> P:
    """Connect to a node, and return the protocol of the connection. Raises OSError."""
    # uvloop logs an error if a handshake is canceled, so let it finish.
    opening = asyncio.ensure_future(_open(address, key, factory, to_relay))
    try:
        return (await asyncio.shield(opening))[1]
    except asyncio.CancelledError:
        opening.add_done_callback(_abandon)
        raise


async def probe_links(addresses: Set[NodeAddress], wait_s: float) -> dict[NodeAddress, LinkFailure]:
    """Wait for `wait_s`, and return the nodes that took no TCP connection or no full-sized packet.

    The peer's kernel acknowledges both, so a busy process on either side cannot fail a probe.
    """
    with ExitStack() as stack:
        sockets: dict[NodeAddress, socket.socket] = {}
        for address in addresses:
            with suppress(OSError):  # Too many open files say nothing about the peer.
                sock = stack.enter_context(_create_socket(address))
                if sock.connect_ex(tuple(address)) not in _EXHAUSTED:
                    sockets[address] = sock
        await asyncio.sleep(wait_s / 4)
        sent = {address for address, sock in sockets.items() if _send_full_packet(sock)}
        await asyncio.sleep(wait_s * 3 / 4)
        failures: dict[NodeAddress, LinkFailure] = {}
        for address, sock in sockets.items():
            if address not in sent and not _has_connected(sock):
                failures[address] = LinkFailure.NO_CONNECTION
            elif address in sent and _is_connected(sock) and count_unacknowledged(sock):
                failures[address] = LinkFailure.LARGE_PACKETS
        return failures


async def time_handshake(address: NodeAddress, *, with_tls: bool = False) -> float | None:
    """Return the kernel's round-trip time to any TCP server, or None if it doesn't answer.

    `with_tls` adds a TLS handshake afterward, which isn't timed and may fail.
    """
    with suppress(OSError), _create_socket(address) as sock:
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            await asyncio.get_running_loop().sock_connect(sock, tuple(address))
        round_trip_s = read_round_trip_s(sock)
        if with_tls:
            await _open_and_close_tls(sock)
        return round_trip_s
    return None


async def _open_and_close_tls(sock: socket.socket) -> None:
    # Nothing is sent or read, so the certificate doesn't matter.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with suppress(OSError):
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            transport, _ = await asyncio.get_running_loop().create_connection(
                asyncio.Protocol, sock=sock.dup(), ssl=context, server_hostname=""
            )
        transport.close()


def _send_full_packet(sock: socket.socket) -> bool:
    """Send the largest packet that this path should carry. Return False without a connection."""
    if not _is_connected(sock):
        return False
    with suppress(OSError):  # The peer has just dropped the idle connection.
        size = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)
        sock.send(PROBE_FILLER * min(size, MAX_PROBE_BYTES))
    return True


def _is_connected(sock: socket.socket) -> bool:
    try:
        sock.getpeername()
    except OSError:
        return False
    return True


def _has_connected(sock: socket.socket) -> bool:
    if _is_connected(sock):
        return True
    # The peer may have dropped the idle connection since.
    return sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) in (errno.ECONNRESET, errno.EPIPE)


@cache
def _client_tls(key: ClusterKey) -> ssl.SSLContext:
    return key.tls_context(ssl.PROTOCOL_TLS_CLIENT)


def _abandon(opening: asyncio.Future[tuple[asyncio.Transport, P]]) -> None:
    if not opening.cancelled() and opening.exception() is None:
        opening.result()[0].abort()


async def _open(
    address: NodeAddress, key: ClusterKey, factory: Callable[[], P], to_relay: bool
) -> tuple[asyncio.Transport, P]:
    loop = asyncio.get_running_loop()
    client = _create_socket(address)
    try:
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            await loop.sock_connect(client, tuple(address))
        if to_relay:
            client.send(RELAY_PREFACE)
        return await loop.create_connection(
            factory,
            sock=client,
            ssl=_client_tls(key),
            server_hostname="node",
            ssl_handshake_timeout=CONNECT_TIMEOUT_S,
        )
    except BaseException:
        client.close()
        raise
