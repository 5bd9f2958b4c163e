"""An SFU on loopback."""

import asyncio
import socket
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from typing import Any

from aiohttp import web

from hearth.core.voice.ports import MediaPermissions
from hearth.net.listeners import Listener
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.tls.certificate import ServerCertificate
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.sfu.peer import TestPeer

WAIT_TIMEOUT_S = 20.0


async def until(check: Callable[[], object]) -> None:
    """Wait until received packets have an effect."""
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        while not check():  # noqa: ASYNC110
            await asyncio.sleep(0.005)


class SfuRig:
    """A media server and its participants."""

    def __init__(self, sfu: Sfu, told: RecordingListener) -> None:
        self.sfu = sfu
        self.told = told
        self.peers: list[TestPeer] = []

    def browser(self, **words: Any) -> TestPeer:
        """Create a browser that is not in a room yet."""
        created = TestPeer(**words)
        self.peers.append(created)
        return created

    async def join(
        self, room_id: int, user_id: int, may: MediaPermissions = ALL_PERMISSIONS, **words: Any
    ) -> tuple[Peer, TestPeer]:
        """Create a browser and connect it to a room."""
        peer, browser = self.sfu.join(room_id, user_id, may), self.browser(**words)
        browser.answered(await peer.offer(browser.offer()))
        async with asyncio.timeout(WAIT_TIMEOUT_S):
            await browser.connected.wait()
        await until(lambda: peer.webrtc is not None and peer.webrtc.ready)
        return peer, browser


async def hello(request: web.BaseRequest) -> web.Response:
    return web.Response(text="hello")


@asynccontextmanager
async def listening(
    media: Callable[[Callable[[], None]], object | None], tls: ServerCertificate | None
) -> AsyncGenerator[tuple[int, HttpServer]]:
    """Listen on a port that accepts HTTP and `Media.stream`."""
    http = HttpServer(
        hello,
        limiter=ConnectionLimiter(100, lambda address: False),
        head_timeout_s=10.0,
        body_rate_bytes=1,
    )
    http.media = media
    sock = socket.socket()
    sock.bind(("127.0.0.1", 0))
    listener = Listener(http, sock, tls)
    await listener.open()
    try:
        yield sock.getsockname()[1], http
    finally:
        listener.close()
        await listener.finish_handshakes(1.0)
        await http.shutdown(1.0)
