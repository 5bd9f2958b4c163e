"""Opens the sockets that Hearth listens on: TCP, Unix, and those that are inherited."""

import asyncio
import errno
import logging
import os
import select
import socket
import stat
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from ssl import SSLContext
from typing import Any

from hearth.net.proxies import normalize_ip, rate_limit_key
from hearth.net.rest.http_server import HttpServer, is_media
from hearth.net.tls.certificate import ServerCertificate
from hearth.net.tls.handshake_queue import MIN_TURNS_PER_STEP, HandshakeQueue
from hearth.net.tls.transport import accept_tls
from hearth.util import kept_sockets
from hearth.util.kept_sockets import Endpoint

logger = logging.getLogger(__name__)

BACKLOG = 65_535
"""Holds everybody who reconnects during a restart. Linux lowers it to `net.core.somaxconn`."""

INHERITED = "inherited"
_ACCEPTS_PER_STEP = 128
"""Accepting is cheap. The kernel's backlog can't be reordered, and drops connections when full."""

MAX_HANDSHAKES = 16_384
"""Beyond this many unfinished handshakes, connections are accepted only as fast as they start."""

_MAX_HELLO_BYTES = 5 + (1 << 14)
"""Maximum size of the first record of a TLS handshake."""

_HELLO_POLL_INTERVAL_S = 0.05
"""Polling interval while waiting for the rest of that record."""

_STALLED_HANDSHAKE_S = 3.0
"""A stop doesn't wait for an older handshake, such as a port scanner's."""

_RESOURCE_ERRNOS = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class NoInheritedSocketError(Exception):
    """`listen` contains "inherited", but the process has inherited no socket."""


def inherited_sockets() -> list[socket.socket]:
    """Return the inherited listening sockets. See sd_listen_fds(3).

    A parent such as systemd keeps them open during a restart, so connections queue up. discord.js
    and others would abandon their session on a refused connection.
    """
    if os.environ.get("LISTEN_PID") != str(os.getpid()):
        return []
    count = int(os.environ.get("LISTEN_FDS", "0"))
    inherited = [socket.socket(fileno=number) for number in range(3, 3 + count)]
    for sock in inherited:
        sock.set_inheritable(False)
    return inherited


def bind_sockets(
    addresses: Sequence[str], inherited: Sequence[socket.socket], *, share: bool = False
) -> list[socket.socket]:
    """Bind all addresses. Raise `NoInheritedSocketError`, or OSError with the address.

    `share` sets SO_REUSEPORT on TCP sockets.
    """
    if inherited and INHERITED not in addresses:
        return list(inherited)
    if INHERITED in addresses and not inherited:
        raise NoInheritedSocketError("http.listen is inherited, but no socket was passed in.")
    opened: list[socket.socket] = []
    for address in addresses:
        try:
            if address == INHERITED:
                opened += inherited
            elif address.startswith("unix:"):
                path = Path(address.removeprefix("unix:"))
                endpoint = Endpoint(socket.SOCK_STREAM, str(path))
                opened.append(kept_sockets.bind(endpoint, partial(_bind_unix, path)))
            else:
                opened += _bind_tcp(address, share=share)
        except OSError as error:
            for sock in opened:
                sock.close()
            raise OSError(error.errno, error.strerror, address) from None
    return opened


def bind_worker_sockets(
    addresses: Sequence[str], inherited: Sequence[socket.socket], count: int
) -> list[list[socket.socket]]:
    """Return the sockets of `count` workers that listen on the same addresses.

    Each worker has its own TCP sockets, and the kernel spreads connections over them. Unix sockets
    and inherited ones are the same for all.
    """
    first = bind_sockets(addresses, inherited, share=True)
    workers = [first]
    for _ in range(count - 1):
        worker_sockets: list[socket.socket] = []
        for sock in first:
            if sock in inherited or sock.family == socket.AF_UNIX:
                worker_sockets.append(sock)
            else:
                worker_sockets.append(_bind(sock.family, sock.getsockname(), share=True))
        workers.append(worker_sockets)
    return workers


def _bind(family: int, name: Any, *, share: bool = False) -> socket.socket:
    """Return a TCP socket that is bound to an address."""
    new_socket = socket.socket(family, socket.SOCK_STREAM)
    try:
        new_socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if share:
            new_socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        if family == socket.AF_INET6:
            # [::] means every address of the machine, including IPv4.
            new_socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, name[0] != "::")
        new_socket.bind(name)
    except OSError:
        new_socket.close()
        raise
    return new_socket


def _bind_first(family: int, name: Any, *, share: bool) -> socket.socket:
    """Return the server's first socket for an address, which a restart may have kept."""

    def create() -> socket.socket:
        if share:
            # Another server could share its port too, and get half of the connections.
            _bind(family, name).close()
        return _bind(family, name, share=share)

    sock = kept_sockets.bind(Endpoint(socket.SOCK_STREAM, *name[:2]), create)
    if share:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    return sock


def _bind_tcp(address: str, *, share: bool) -> list[socket.socket]:
    """Return a socket for each IP address of a host that this machine has."""
    host, _, port = address.rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    opened: list[socket.socket] = []
    last_error: OSError | None = None
    address_infos = socket.getaddrinfo(
        host, int(port), type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
    )
    for family, _, _, _, name in dict.fromkeys(address_infos):
        try:
            new_socket = _bind_first(family, name, share=share)
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                for sock in opened:
                    sock.close()
                raise
            last_error = error
        else:
            opened.append(new_socket)
    if last_error is not None and not opened:
        raise last_error
    return opened


def _bind_unix(path: Path) -> socket.socket:
    """Return a socket at `path`, open to its owner and group. An unused old one is replaced."""
    try:
        if stat.S_ISSOCK(path.stat().st_mode) and not _is_listening(path):
            path.unlink()
    except FileNotFoundError:
        pass
    new_socket = socket.socket(socket.AF_UNIX)
    try:
        new_socket.bind(str(path))
        path.chmod(0o660)
    except OSError:
        new_socket.close()
        raise
    return new_socket


def _is_listening(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        try:
            probe.connect(str(path))
        except ConnectionRefusedError:
            return False
        except OSError:
            return True
    return True


def unlink_unix_sockets(opened: Iterable[socket.socket]) -> None:
    """Remove the files of Unix sockets that this process has made."""
    for sock in opened:
        if sock.family == socket.AF_UNIX:
            Path(os.fsdecode(sock.getsockname())).unlink(missing_ok=True)


def socket_url(sock: socket.socket, *, tls: bool) -> str:
    """Return a listening socket's URL."""
    name = sock.getsockname()
    if sock.family == socket.AF_UNIX:
        return f"unix:{os.fsdecode(name)}"
    host, port = name[:2]
    url_host = f"[{host}]" if ":" in host else host
    return f"http{'s' if tls else ''}://{url_host}:{port}"


class Listener:
    """A socket that accepts connections. TCP connections use TLS if `tls` is given.

    `owns_socket` is false for a socket that another process keeps open after this one ends.
    """

    def __init__(
        self,
        http: HttpServer,
        sock: socket.socket,
        tls: ServerCertificate | None,
        *,
        owns_socket: bool = True,
    ) -> None:
        self._http = http
        self._owns_socket = owns_socket
        self._socket = sock
        self._name = sock.getsockname()
        self._is_unix = sock.family == socket.AF_UNIX
        self.certificate = None if self._is_unix else tls
        self._url = socket_url(sock, tls=tls is not None)
        self._server: asyncio.Server | None = None
        self._loop = asyncio.get_running_loop()
        self._handshakes: dict[asyncio.Task[object], float] = {}
        """The unfinished TLS handshakes, and when each began."""
        self._queue = HandshakeQueue()
        self._by_address: dict[str, int] = {}
        """Number of unfinished TLS handshakes, by `rate_limit_key`."""
        self._retry_timer: asyncio.TimerHandle | None = None
        self.failed_handshakes = 0
        """Number of failed TLS handshakes."""

    @property
    def url(self) -> str:
        """The address: `http://HOST:PORT`, `https://HOST:PORT` or `unix:PATH`."""
        return self._url

    @property
    def address(self) -> tuple[str, int] | None:
        """The host and port, or None for a Unix socket."""
        return None if self._is_unix else (self._name[0], self._name[1])

    def start_backlog(self) -> None:
        """Let connections wait until this process or another one accepts them."""
        self._socket.listen(BACKLOG)

    def give_head_start(self, addresses: Sequence[str], duration_s: float) -> None:
        """Let the TLS handshakes of these IP addresses and of requests go first for a while."""
        keys = (rate_limit_key(normalize_ip(address)) for address in addresses)
        self._queue.give_head_start(keys, duration_s)

    async def open(self) -> None:
        """Accept connections from now on."""
        if self.certificate is None:
            create_server = (
                self._loop.create_unix_server if self._is_unix else self._loop.create_server
            )
            options: dict[str, Any] = {"sock": self._socket, "backlog": BACKLOG}
            if self._is_unix and sys.version_info >= (3, 13):
                options["cleanup_socket"] = False  # Other processes may still use the file.
            self._server = await create_server(self._http.accept, **options)
            return
        # The limit per address includes handshakes, so connections are accepted here.
        self._socket.setblocking(False)
        self._socket.listen(BACKLOG)
        self._loop.add_reader(self._socket, self._accept)

    def close(self) -> None:
        """Accept no more connections. Open ones stay, except for unfinished handshakes."""
        if self._owns_socket and self._is_unix and not kept_sockets.is_keeping():
            Path(os.fsdecode(self._name)).unlink(missing_ok=True)
        if self._server is not None:
            self._server.close()
            return
        if self._retry_timer is not None:
            self._retry_timer.cancel()
        self._loop.remove_reader(self._socket)
        self._socket.close()

    async def empty_queue(self, timeout_s: float) -> None:
        """Wait until all accepted connections have begun their handshakes."""
        deadline = self._loop.time() + timeout_s
        while self._queue.has_waiters and self._loop.time() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(0)

    async def finish_handshakes(self, seconds: float) -> None:
        """Wait for unfinished handshakes, then cancel the rest."""
        since = self._loop.time() - _STALLED_HANDSHAKE_S
        if recent := [task for task, began_at in self._handshakes.items() if began_at > since]:
            await asyncio.wait(recent, timeout=seconds)
        for task in self._handshakes:
            task.cancel()

    def _accept(self) -> None:
        is_full = len(self._handshakes) >= MAX_HANDSHAKES
        for _ in range(MIN_TURNS_PER_STEP if is_full else _ACCEPTS_PER_STEP):
            try:
                sock, peer = self._socket.accept()
            except (BlockingIOError, InterruptedError, ConnectionAbortedError):
                return
            except OSError as error:
                if error.errno not in _RESOURCE_ERRNOS:
                    raise
                logger.error("could not accept connection reason=%s", error.strerror)
                self._loop.remove_reader(self._socket)
                self._retry_timer = self._loop.call_later(1.0, self._resume_accepting)
                return
            address = normalize_ip(peer[0])
            key = rate_limit_key(address)
            waiting = self._by_address.get(key, 0)
            if not self._http.limiter.has_capacity(address, waiting):
                self._http.rejected += 1
                sock.close()
                continue
            sock.setblocking(False)
            self._by_address[key] = waiting + 1
            task = self._loop.create_task(self._handshake(sock, key))
            self._handshakes[task] = self._loop.time()
            task.add_done_callback(self._handshakes.pop)

    def _resume_accepting(self) -> None:
        self._retry_timer = None
        self._loop.add_reader(self._socket, self._accept)

    async def _peek(self, sock: socket.socket) -> bytes:
        """Return a connection's first bytes without removing them. Raises OSError if none come."""
        with suppress(BlockingIOError):
            return sock.recv(_MAX_HELLO_BYTES, socket.MSG_PEEK)
        readable = asyncio.Event()
        self._loop.add_reader(sock, readable.set)
        try:
            async with asyncio.timeout(self._http.head_timeout_s):
                await readable.wait()
        finally:
            self._loop.remove_reader(sock)
        return sock.recv(_MAX_HELLO_BYTES, socket.MSG_PEEK)

    async def _wait_for_turn(self, sock: socket.socket, key: str) -> None:
        """Wait until a handshake may start. Raises OSError if its client has given up by then."""
        if self._queue.try_turn(key):
            return
        try:
            await self._queue.wait_for_turn(key, await self._peek(sock))
        except asyncio.CancelledError:
            sock.close()
            raise
        poll = select.poll()
        poll.register(sock, select.POLLRDHUP)
        if poll.poll(0):
            raise ConnectionAbortedError("The client has left.")

    async def _context_for(self, sock: socket.socket) -> SSLContext:
        """Return a connection's TLS context. ACME TLS-ALPN-01 challenges get their own."""
        assert self.certificate is not None
        challenges, default = self.certificate.challenges, self.certificate.context
        if challenges is None or not challenges.expects_handshake():
            return default
        await self._peek(sock)
        # The first record can come in several packets. Its bytes 3 and 4 have its length.
        async with asyncio.timeout(self._http.head_timeout_s):
            while challenges.expects_handshake():
                hello = sock.recv(_MAX_HELLO_BYTES, socket.MSG_PEEK)
                if not hello.startswith(b"\x16") or len(hello) >= 5 + int.from_bytes(hello[3:5]):
                    return challenges.context_for(hello) or default
                await asyncio.sleep(_HELLO_POLL_INTERVAL_S)
        return default

    async def _skips_tls(self, sock: socket.socket) -> bool:
        """Return whether a connection is plain HTTP on a shared port, or self-encrypted media."""
        if self._name[1] in self._http.shared_ports and (await self._peek(sock))[:1].isalpha():
            return True
        return self._http.media is not None and is_media(await self._peek(sock))

    async def _handshake(self, sock: socket.socket, key: str) -> None:
        try:
            if await self._skips_tls(sock):
                await self._loop.connect_accepted_socket(self._http.accept, sock)
                return
            await self._wait_for_turn(sock, key)
            if task := asyncio.current_task():
                self._handshakes[task] = self._loop.time()  # Waiting in the queue isn't stalling.
            context = await self._context_for(sock)
            async with asyncio.timeout(self._http.head_timeout_s):
                await accept_tls(sock, context, self._http.accept(), self._queue.threads)
        except OSError:  # Includes errors of TLS and timeouts.
            self.failed_handshakes += 1
            sock.close()
        finally:
            remaining = self._by_address[key] - 1
            if remaining:
                self._by_address[key] = remaining
            else:
                del self._by_address[key]
