"""Opens the sockets that Hearth listens on: TCP, Unix, and those that are inherited."""

import asyncio
import errno
import logging
import os
import socket
import stat
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from ssl import SSLContext
from typing import Any

from hearth.net.proxies import counted_as, plain
from hearth.net.rest.sockets import HttpServer, is_media
from hearth.net.tls import Certificate

logger = logging.getLogger(__name__)

BACKLOG = 4096
INHERITED = "inherited"
_ACCEPTS = 64
"""Connections accepted in one step of the event loop, so that open ones get their turn."""

_HELLO_BYTES = 5 + (1 << 14)
"""Maximum size of the first record of a TLS handshake."""

_HELLO_LOOK_S = 0.05
"""Interval of the looks for the rest of that record."""

_FULL = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class NotInherited(Exception):
    """`listen` names `inherited`, but the process has inherited no socket."""


def inherited() -> list[socket.socket]:
    """Return the listening sockets that this process inherited; see sd_listen_fds(3).

    The parent, such as systemd, keeps them open during a restart, and connections wait in them.
    discord.js and others would give up their session if a connection were refused.
    """
    if os.environ.get("LISTEN_PID") != str(os.getpid()):
        return []
    count = int(os.environ.get("LISTEN_FDS", "0"))
    return [socket.socket(fileno=number) for number in range(3, 3 + count)]


def sockets(
    wanted: Sequence[str], passed: Sequence[socket.socket], *, share: bool = False
) -> list[socket.socket]:
    """Return the sockets of all addresses. Raises NotInherited, or OSError with the address.

    With `share`, further sockets can be bound to the same TCP ports.
    """
    if passed and INHERITED not in wanted:
        return list(passed)
    if INHERITED in wanted and not passed:
        raise NotInherited("listen names inherited, but no socket was handed over.")
    opened: list[socket.socket] = []
    for address in wanted:
        try:
            if address == INHERITED:
                opened += passed
            elif address.startswith("unix:"):
                opened.append(_unix(Path(address.removeprefix("unix:"))))
            else:
                opened += _tcp(address, share=share)
        except OSError as error:
            for each in opened:
                each.close()
            raise OSError(error.errno, error.strerror, address) from None
    return opened


def shared_sockets(
    wanted: Sequence[str], passed: Sequence[socket.socket], count: int
) -> list[list[socket.socket]]:
    """Return the sockets of `count` workers that listen on the same addresses.

    Each worker has its own TCP sockets, and the kernel spreads connections over them. Unix sockets
    and inherited ones are the same for all.
    """
    first = sockets(wanted, passed, share=True)
    workers = [first]
    for _ in range(count - 1):
        more: list[socket.socket] = []
        for each in first:
            if each in passed or each.family == socket.AF_UNIX:
                more.append(each)
            else:
                more.append(_bound(each.family, each.getsockname(), share=True))
        workers.append(more)
    return workers


def _bound(family: int, name: Any, *, share: bool = False) -> socket.socket:
    """Return a TCP socket that is bound to an address."""
    made = socket.socket(family, socket.SOCK_STREAM)
    try:
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if share:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        if family == socket.AF_INET6:
            # [::] means every address of the machine, including IPv4.
            made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, name[0] != "::")
        made.bind(name)
    except OSError:
        made.close()
        raise
    return made


def _tcp(address: str, *, share: bool) -> list[socket.socket]:
    """Return a socket for each IP address of a host that this machine has."""
    host, _, port = address.rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    opened: list[socket.socket] = []
    lacking: OSError | None = None
    found = socket.getaddrinfo(host, int(port), type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    for family, _, _, _, name in dict.fromkeys(found):
        try:
            if share:
                # Another server could share its port too, and get half of the connections.
                _bound(family, name).close()
            made = _bound(family, name, share=share)
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                for each in opened:
                    each.close()
                raise
            lacking = error
        else:
            opened.append(made)
    if lacking is not None and not opened:
        raise lacking
    return opened


def _unix(path: Path) -> socket.socket:
    """Return a socket at `path`, open to its owner and group. An unused old one is replaced."""
    try:
        if stat.S_ISSOCK(path.stat().st_mode) and not _answers(path):
            path.unlink()
    except FileNotFoundError:
        pass
    made = socket.socket(socket.AF_UNIX)
    try:
        made.bind(str(path))
        path.chmod(0o660)
    except OSError:
        made.close()
        raise
    return made


def _answers(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        try:
            probe.connect(str(path))
        except ConnectionRefusedError:
            return False
        except OSError:
            return True
    return True


def close_unix(opened: Iterable[socket.socket]) -> None:
    """Remove the files of Unix sockets that this process has made."""
    for each in opened:
        if each.family == socket.AF_UNIX:
            Path(os.fsdecode(each.getsockname())).unlink(missing_ok=True)


def url_of(sock: socket.socket, *, tls: bool) -> str:
    """Return the address of a listening socket."""
    name = sock.getsockname()
    if sock.family == socket.AF_UNIX:
        return f"unix:{os.fsdecode(name)}"
    host, port = name[:2]
    shown = f"[{host}]" if ":" in host else host
    return f"http{'s' if tls else ''}://{shown}:{port}"


class Listener:
    """A socket that accepts connections. TCP connections use TLS if `tls` is given.

    `ours` is false for a socket that another process keeps open after this one ends.
    """

    def __init__(
        self, http: HttpServer, sock: socket.socket, tls: Certificate | None, *, ours: bool = True
    ) -> None:
        self._http = http
        self._ours = ours
        self._socket = sock
        self._name = sock.getsockname()
        self._is_unix = sock.family == socket.AF_UNIX
        self.certificate = None if self._is_unix else tls
        self._url = url_of(sock, tls=tls is not None)
        self._server: asyncio.Server | None = None
        self._loop = asyncio.get_running_loop()
        self._greeting: set[asyncio.Task[object]] = set()
        self._by_address: dict[str, int] = {}
        """Number of unfinished TLS handshakes, by `counted_as`."""
        self._rest: asyncio.TimerHandle | None = None
        self.failed = 0
        """Number of failed TLS handshakes."""

    @property
    def url(self) -> str:
        """The address: `http://HOST:PORT`, `https://HOST:PORT` or `unix:PATH`."""
        return self._url

    @property
    def place(self) -> tuple[str, int] | None:
        """The host and port, or None for a Unix socket."""
        return None if self._is_unix else (self._name[0], self._name[1])

    def queue(self) -> None:
        """Let connections wait until this process or another one accepts them."""
        self._socket.listen(BACKLOG)

    async def open(self) -> None:
        """Accept connections from now on."""
        if self.certificate is None:
            make = self._loop.create_unix_server if self._is_unix else self._loop.create_server
            more: dict[str, Any] = {"sock": self._socket, "backlog": BACKLOG}
            if self._is_unix and sys.version_info >= (3, 13):
                more["cleanup_socket"] = False  # Other processes may still use the file.
            self._server = await make(self._http.accept, **more)
            return
        # The limit per address includes handshakes, so connections are accepted here.
        self._socket.setblocking(False)
        self._socket.listen(BACKLOG)
        self._loop.add_reader(self._socket, self._accept)

    def close(self) -> None:
        """Accept no more connections. Open ones stay, except for unfinished handshakes."""
        if self._ours and self._is_unix:
            Path(os.fsdecode(self._name)).unlink(missing_ok=True)
        if self._server is not None:
            self._server.close()
            return
        if self._rest is not None:
            self._rest.cancel()
        self._loop.remove_reader(self._socket)
        self._socket.close()

    async def settle(self, seconds: float) -> None:
        """Wait for unfinished handshakes, then cancel the rest."""
        if self._greeting:
            await asyncio.wait(self._greeting, timeout=seconds)
        for task in self._greeting:
            task.cancel()

    def _accept(self) -> None:
        for _ in range(_ACCEPTS):
            try:
                sock, peer = self._socket.accept()
            except (BlockingIOError, InterruptedError, ConnectionAbortedError):
                return
            except OSError as error:
                if error.errno not in _FULL:
                    raise
                logger.error("connection not accepted reason=%s", error.strerror)
                self._loop.remove_reader(self._socket)
                self._rest = self._loop.call_later(1.0, self._again)
                return
            address = plain(peer[0])
            key = counted_as(address)
            waiting = self._by_address.get(key, 0)
            if not self._http.counts.has_room(address, waiting):
                self._http.refused += 1
                sock.close()
                continue
            sock.setblocking(False)
            self._by_address[key] = waiting + 1
            task = self._loop.create_task(self._greet(sock, key))
            self._greeting.add(task)
            task.add_done_callback(self._greeting.discard)

    def _again(self) -> None:
        self._rest = None
        self._loop.add_reader(self._socket, self._accept)

    async def _peek(self, sock: socket.socket) -> bytes:
        """Return a connection's first byte without removing it. Raises OSError if none comes."""
        came = asyncio.Event()
        self._loop.add_reader(sock, came.set)
        try:
            async with asyncio.timeout(self._http.head_timeout_s):
                await came.wait()
        finally:
            self._loop.remove_reader(sock)
        return sock.recv(1, socket.MSG_PEEK)

    async def _context_for(self, sock: socket.socket) -> SSLContext:
        """Return the context for a connection. An authority that tests this server has its own."""
        assert self.certificate is not None
        challenges, usual = self.certificate.challenges, self.certificate.context
        if challenges is None or not challenges.awaits_handshake():
            return usual
        await self._peek(sock)
        # The first record can come in several packets. Its bytes 3 and 4 have its length.
        async with asyncio.timeout(self._http.head_timeout_s):
            while challenges.awaits_handshake():
                hello = sock.recv(_HELLO_BYTES, socket.MSG_PEEK)
                if not hello.startswith(b"\x16") or len(hello) >= 5 + int.from_bytes(hello[3:5]):
                    return challenges.context_for(hello) or usual
                await asyncio.sleep(_HELLO_LOOK_S)
        return usual

    async def _greet(self, sock: socket.socket, key: str) -> None:
        try:
            if self._http.media is not None and is_media(await self._peek(sock)):
                # Media is encrypted by itself.
                await self._loop.connect_accepted_socket(self._http.accept, sock)
                return
            await self._loop.connect_accepted_socket(
                self._http.accept,
                sock,
                ssl=await self._context_for(sock),
                ssl_handshake_timeout=self._http.head_timeout_s,
            )
        except OSError:  # Includes errors of TLS and timeouts.
            self.failed += 1
            sock.close()
        finally:
            left = self._by_address[key] - 1
            if left:
                self._by_address[key] = left
            else:
                del self._by_address[key]
