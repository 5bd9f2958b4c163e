"""Links: connections between two nodes for calls and commits, with TLS on both sides.

Any protocol runs over them unchanged, such as `Wire` of `net/workers/wire.py`.
"""

import asyncio
import logging
import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from typing import TypeVar

from hearth.core.cluster.nodes import Address
from hearth.edge.tasks import Tasks
from hearth.net.cluster.key import Key

P = TypeVar("P", bound=asyncio.Protocol)

logger = logging.getLogger(__name__)

BACKLOG = 1024
"""Maximum links that wait to be accepted."""

RETRY_S = 1.0
"""Pause after a link could not be accepted."""

CONNECT_S = 3.0
"""Time to connect, and again to prove the key."""

_ALIVE = {"TCP_KEEPIDLE": 1, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 3, "TCP_USER_TIMEOUT": 3000}
"""A link ends within 4 s if the other machine is gone. Not every system has all of these."""


def _socket(address: Address) -> socket.socket:
    kind = socket.AF_INET6 if ":" in address.host else socket.AF_INET
    made = socket.socket(kind, socket.SOCK_STREAM)
    made.setblocking(False)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for name, value in _ALIVE.items():
        if hasattr(socket, name):
            made.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
    return made


class Listener:
    """Accepts links of nodes with the same key. `make` returns the protocol of a new link.

    The event loop's own server accepts one connection in each step. All workers come to a new
    owner at once, and the first ones would keep it too busy for the others.
    """

    def __init__(self, address: Address, key: Key, make: Callable[[], asyncio.Protocol]) -> None:
        """Raises OSError if the address cannot be used."""
        self._make, self._tls = make, key.tls(ssl.PROTOCOL_TLS_SERVER)
        self._loop, self._tasks = asyncio.get_running_loop(), Tasks()
        self._socket = _socket(address)  # Accepted connections inherit its options.
        try:
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._socket.bind(tuple(address))
            self._socket.listen(BACKLOG)
        except OSError:
            self._socket.close()
            raise
        self._watch()

    def close(self) -> None:
        """Accept no more links. Open ones stay."""
        if self._socket.fileno() >= 0:
            self._loop.remove_reader(self._socket.fileno())
            self._socket.close()

    def _watch(self) -> None:
        if self._socket.fileno() >= 0:
            self._loop.add_reader(self._socket.fileno(), self._accept)

    def _accept(self) -> None:
        try:
            for _ in range(BACKLOG):
                self._tasks.start(self._greet(self._socket.accept()[0]), name="link")
        except (BlockingIOError, ConnectionAbortedError):
            pass
        except OSError as error:  # Usually too many open files.
            logger.warning("link not accepted reason=%s", error)
            self._loop.remove_reader(self._socket.fileno())
            self._loop.call_later(RETRY_S, self._watch)

    async def _greet(self, link: socket.socket) -> None:
        with suppress(OSError):  # The other side lacks the key, or has left.
            await self._loop.connect_accepted_socket(
                self._make, link, ssl=self._tls, ssl_handshake_timeout=CONNECT_S
            )


async def open_link(address: Address, key: Key, make: Callable[[], P]) -> P:
    """Connect to a node, and return the protocol of the link. Raises OSError."""
    # uvloop logs an error for a handshake that is cancelled, so it ends by itself.
    opening = asyncio.ensure_future(_open(address, key, make))
    try:
        return (await asyncio.shield(opening))[1]
    except asyncio.CancelledError:
        opening.add_done_callback(_abandon)
        raise


@cache
def _client_tls(key: Key) -> ssl.SSLContext:
    return key.tls(ssl.PROTOCOL_TLS_CLIENT)


def _abandon(opening: asyncio.Future[tuple[asyncio.Transport, P]]) -> None:
    if not opening.cancelled() and opening.exception() is None:
        opening.result()[0].abort()


async def _open(address: Address, key: Key, make: Callable[[], P]) -> tuple[asyncio.Transport, P]:
    loop = asyncio.get_running_loop()
    client = _socket(address)
    try:
        async with asyncio.timeout(CONNECT_S):
            await loop.sock_connect(client, tuple(address))
        return await loop.create_connection(
            make,
            sock=client,
            ssl=_client_tls(key),
            server_hostname="node",
            ssl_handshake_timeout=CONNECT_S,
        )
    except BaseException:
        client.close()
        raise
