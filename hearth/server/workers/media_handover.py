"""Passes TCP media connections from any worker to the leader's media server."""

import asyncio
import logging
import socket
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, cast

from hearth.net.proxies import normalize_ip
from hearth.net.rest.http_server import HttpServer
from hearth.net.workers.voice_relay import bind_private_socket, unlink_socket
from hearth.runtime.periodic import Backoff, supervise
from hearth.sfu.transport.tcp_handover import MAX_BYTES, TcpHandover

logger = logging.getLogger(__name__)

MEDIA_SOCKET = "media.sock"
"""Name of the leader's socket in the data directory."""


def media_handover(path: Path) -> Callable[[Callable[[], None]], asyncio.Protocol]:
    """Return a function for `HttpServer.media` that gives connections to the leader at `path`."""

    def media(on_close: Callable[[], None]) -> asyncio.Protocol:
        def send_descriptor(descriptor: int, data: bytes) -> bool:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as leader:
                leader.setblocking(False)
                try:
                    leader.connect(str(path))
                    socket.send_fds(leader, [data], [descriptor])
                except OSError as error:
                    logger.info("media connection not handed over reason=%s", error)
            # The leader counts it from now on.
            return False

        return TcpHandover(lambda name: send_descriptor, on_close)

    return media


async def accept_streams(path: Path, http: HttpServer) -> None:
    """Accept the connections that other workers hand over, until canceled."""
    loop = asyncio.get_running_loop()

    async def accept() -> None:
        with suppress(BlockingIOError):
            data, descriptors, *_ = socket.recv_fds(listener, MAX_BYTES + 1, 1)
            for descriptor in descriptors:
                await _adopt_connection(http, socket.socket(fileno=descriptor), data)

    with bind_private_socket(path, socket.SOCK_DGRAM) as listener:
        listener.setblocking(False)
        readable = asyncio.Event()
        loop.add_reader(listener, readable.set)
        try:
            # A failure costs one datagram, and must not delay the connections behind it.
            await supervise("media-handover", accept, wakeup=readable, backoff=Backoff(0.01, 0.01))
        finally:
            loop.remove_reader(listener)
            unlink_socket(path)


async def _adopt_connection(http: HttpServer, sock: socket.socket, data: bytes) -> None:
    """Give a connection to the media server, with the data that another worker has read."""
    sock.setblocking(False)
    try:
        peer: Any = sock.getpeername()
    except OSError:  # The client has left already.
        sock.close()
        return
    key = http.limiter.acquire(normalize_ip(peer[0]))
    if key is None or http.media is None:
        sock.close()
        return
    protocol = cast(asyncio.Protocol | None, http.media(lambda: http.limiter.release(key)))
    if protocol is None:
        http.limiter.release(key)
        sock.close()
        return
    try:
        await asyncio.get_running_loop().connect_accepted_socket(
            lambda: _ReplayProtocol(protocol, data), sock
        )
    except OSError:
        http.limiter.release(key)


class _ReplayProtocol(asyncio.Protocol):
    """Gives a connection to `protocol`, after the data that another worker has read."""

    def __init__(self, protocol: asyncio.Protocol, data: bytes) -> None:
        self._protocol = protocol
        self._data = data

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.set_protocol(self._protocol)
        self._protocol.connection_made(transport)
        self._protocol.data_received(self._data)
