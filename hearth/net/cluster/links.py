"""Links: connections between two nodes for calls and commits, with TLS on both sides.

Any protocol runs over them unchanged, such as `Wire` of `net/workers/wire.py`.
"""

import asyncio
import socket
import ssl
from collections.abc import Callable
from typing import TypeVar

from hearth.core.cluster.nodes import Address
from hearth.net.cluster.key import Key

P = TypeVar("P", bound=asyncio.Protocol)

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


async def accept_links(
    address: Address, key: Key, make: Callable[[], asyncio.Protocol]
) -> asyncio.Server:
    """Accept links of nodes with the same key. `make` returns the protocol of a new link.

    Raises OSError if the address cannot be used.
    """
    listener = _socket(address)  # Accepted connections inherit its options.
    try:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(tuple(address))
        return await asyncio.get_running_loop().create_server(
            make,
            sock=listener,
            ssl=key.tls(ssl.PROTOCOL_TLS_SERVER),
            ssl_handshake_timeout=CONNECT_S,
        )
    except BaseException:
        listener.close()
        raise


async def open_link(address: Address, key: Key, make: Callable[[], P]) -> P:
    """Connect to a node, and return the protocol of the link. Raises OSError."""
    # uvloop logs an error for a handshake that is cancelled, so it ends by itself.
    opening = asyncio.ensure_future(_open(address, key, make))
    try:
        return (await asyncio.shield(opening))[1]
    except asyncio.CancelledError:
        opening.add_done_callback(_abandon)
        raise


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
            ssl=key.tls(ssl.PROTOCOL_TLS_CLIENT),
            server_hostname="node",
            ssl_handshake_timeout=CONNECT_S,
        )
    except BaseException:
        client.close()
        raise
