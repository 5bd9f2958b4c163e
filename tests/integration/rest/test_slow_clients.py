"""Connections that send little or nothing are limited, and other clients still work.

These tests also cover the private parts of aiohttp that net/rest/http_server.py uses.
"""

import asyncio
import contextlib
import json
import resource
import shutil
import socket
import ssl
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from hearth.net.listeners import Listener, bind_sockets
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.tls.certificate import ServerCertificate
from tests.support.cli import hearth
from tests.support.harness import METRICS_HEADERS, Server, poll_until, wait_until

MANY = 1000
HALVES = (
    b"",
    b"GE",
    b"GET /healthz HTTP/1.1\r\nHost: x\r\nX-Slow: ",
    b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
    b"Content-Length: 1000000\r\n\r\n{",
)


@pytest.fixture(scope="module", autouse=True)
def _many_sockets() -> Iterator[None]:
    """Allow this process to open many sockets."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


async def metric(server: Server, name: str) -> float:
    """Return a value of /metrics."""
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{server.url}/metrics", headers=METRICS_HEADERS, ssl=False) as response,
    ):
        text = await response.text()
    return float(text.partition(f"\n{name} ")[2].partition("\n")[0])


async def test_a_thousand_half_open_sockets(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_HTTP_HEAD_TIMEOUT_S="2").start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    await ann.connect()
    before = await metric(server, "hearth_resident_bytes")
    streams: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []
    for number in range(MANY):
        streams.append(await asyncio.open_connection("127.0.0.1", server.port))
        streams[-1][1].write(HALVES[number % len(HALVES)])
    # Other clients still get answers.
    response = await ann.post(f"/channels/{channel}/messages", {"content": "hello"})
    assert response.status == 200
    assert (await ann.event("MESSAGE_CREATE"))["content"] == "hello"
    grown = await metric(server, "hearth_resident_bytes") - before
    assert grown < MANY * 64 * 1024
    for reader, writer in streams:
        with contextlib.suppress(ConnectionError):
            assert await asyncio.wait_for(reader.read(), 30) == b""
        writer.close()
    assert await metric(server, "hearth_connections_slow_total") == MANY

    async def over() -> bool:
        return await metric(server, "hearth_http_connections") <= 2

    await poll_until(over)
    response = await ann.post(f"/channels/{channel}/messages", {"content": "still"})
    assert response.status == 200
    await ann.close()
    assert server.stop() == 0
    # The link that the first start prints contains the server's own address.
    lines = [line for line in server.log.read_text().splitlines() if "#claim=" not in line]
    log = "\n".join(lines)
    assert "Traceback" not in log
    assert "127.0.0.1" not in log
    assert "slow connections closed body=" in log
    assert len(lines) < 60


@pytest.mark.skipif(shutil.which("openssl") is None, reason="the openssl command is missing")
async def test_half_a_tls_handshake(tmp_path: Path) -> None:
    data = tmp_path / "data"
    created = json.loads(hearth("admin", "--data", data, "cert", "--json").stdout)
    server = Server(
        data,
        HEARTH_HTTP_HEAD_TIMEOUT_S="1",
        HEARTH_TLS_CERTIFICATE=created["certificate"],
        HEARTH_TLS_KEY=created["key"],
    ).start()
    streams: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []
    for number in range(200):
        streams.append(await asyncio.open_connection("127.0.0.1", server.port))
        streams[-1][1].write(
            (b"", b"\x16\x03\x01\x02\x00\x01\x00", b"GET / HTTP/1.1\r\n")[number % 3]
        )
    assert await metric(server, "hearth_homes") >= 0
    for reader, writer in streams:
        with contextlib.suppress(ConnectionError):
            await asyncio.wait_for(reader.read(), 30)
        writer.close()
    # This client finished its handshake and then sends nothing.
    trust = ssl.create_default_context(cafile=created["ca"])
    reader, writer = await asyncio.open_connection("localhost", server.port, ssl=trust)
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        assert await asyncio.wait_for(reader.read(), 30) == b""
    writer.transport.abort()
    assert await asyncio.to_thread(server.stop) == 0
    assert "Traceback" not in server.log.read_text()


class MultiAddressSocket(socket.socket):
    """A listening socket whose clients seem to come from different addresses of one IPv6 /64
    network.
    """

    def accept(self) -> tuple[socket.socket, Any]:
        sock, _ = super().accept()
        return sock, (f"2001:db8::{sock.fileno():x}", 0, 0, 0)


class LimitedServer:
    """An `HttpServer` in this process, with low limits."""

    def __init__(self, most: int = 3, *, free: bool = False, **more: Any) -> None:
        wish = {"head_timeout_s": 0.05, "body_rate_bytes": 1_000_000, **more}
        counts = ConnectionLimiter(most, lambda address: free)
        self.http = HttpServer(self.handle, limiter=counts, **wish)
        self.bodies: list[int] = []
        self.tls: ServerCertificate | None = None
        self.household = False
        self.listener: Listener | None = None
        self.port = 0

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if request.path == "/big":
            return web.Response(body=bytes(64 << 20))
        self.bodies.append(len(await request.read()))
        return web.Response(text="hello")

    async def open(self) -> None:
        (sock,) = bind_sockets(["127.0.0.1:0"], [])
        self.port = sock.getsockname()[1]
        if self.household:
            sock = MultiAddressSocket(fileno=sock.detach())
        self.listener = Listener(self.http, sock, self.tls)
        await self.listener.open()

    async def connect(self, data: bytes = b"") -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        streams = await asyncio.open_connection("127.0.0.1", self.port, limit=1 << 16)
        streams[1].write(data)
        return streams

    async def swept(self, reader: asyncio.StreamReader) -> bytes:
        """Run the cleanup until the server has closed a connection, and return the data that it
        sent.
        """
        reading = asyncio.create_task(reader.read())
        while not reading.done():
            self.http.sweep()
            await asyncio.sleep(0)
        error = reading.exception()
        assert error is None or isinstance(error, ConnectionError)
        return b"" if error else reading.result()

    async def close(self) -> None:
        assert self.listener is not None
        self.listener.close()
        await self.listener.finish_handshakes(0)
        await self.http.shutdown(1)


@pytest.fixture
async def servers() -> AsyncIterator[list[LimitedServer]]:
    """Collect the servers that a test opens, and close them."""
    opened: list[LimitedServer] = []
    yield opened
    for app in opened:
        await app.close()


async def opened(servers: list[LimitedServer], app: LimitedServer) -> LimitedServer:
    servers.append(app)
    await app.open()
    return app


POST = b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n"


async def test_a_slow_request_body_is_rejected(servers: list[LimitedServer]) -> None:
    app = await opened(servers, LimitedServer())
    reader, writer = await app.connect(POST + b"x" * 10)
    await wait_until(
        lambda: any(connection._current_request for connection in app.http.connections)
    )
    assert await app.swept(reader) == b""
    assert (app.http.slow, app.bodies) == (1, [])
    writer.close()


async def test_a_body_fails_if_its_connection_ends_before_the_handler_starts(
    servers: list[LimitedServer],
) -> None:
    app = await opened(servers, LimitedServer(head_timeout_s=3600.0))
    make_request, errors = app.http.request_factory, []

    def drop_connection(message, body, protocol, *more):
        protocol.transport.abort()
        return make_request(message, body, protocol, *more)

    async def read_body(request):
        try:
            await request.read()
        except (ConnectionError, RuntimeError) as error:
            errors.append(error)
        return web.Response()

    app.http.request_factory = drop_connection
    app.http.request_handler = read_body
    _, writer = await app.connect(POST)
    await wait_until(lambda: errors)
    writer.close()
    assert isinstance(errors[0], ConnectionError)


async def test_a_long_but_steady_request_body_is_accepted(servers: list[LimitedServer]) -> None:
    """Only the average speed counts, not the duration."""
    app = await opened(servers, LimitedServer(body_rate_bytes=1, head_timeout_s=3600.0))
    reader, writer = await app.connect(POST)
    for _ in range(100):
        writer.write(b"x" * 1000)
        await writer.drain()
        app.http.sweep()
    assert b"hello" in await reader.readuntil(b"hello")
    assert (app.http.slow, app.bodies) == (0, [100_000])
    writer.close()


async def test_unread_answers_close_the_connection(servers: list[LimitedServer]) -> None:
    app = await opened(servers, LimitedServer())
    reader, writer = await app.connect(b"GET /big HTTP/1.1\r\nHost: x\r\n\r\n")
    while not app.http.slow:
        app.http.sweep()
        await asyncio.sleep(0)
    received = 0
    with contextlib.suppress(ConnectionError):
        while piece := await reader.read(1 << 20):
            received += len(piece)
    assert received < 64 << 20
    writer.close()


async def test_idle_connections_stay_open(servers: list[LimitedServer]) -> None:
    app = await opened(servers, LimitedServer())
    ask = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
    reader, writer = await app.connect(ask)
    await reader.readuntil(b"hello")
    end = asyncio.get_running_loop().time() + 0.2
    while asyncio.get_running_loop().time() < end:
        app.http.sweep()
        await asyncio.sleep(0)
    writer.write(ask)
    await reader.readuntil(b"hello")
    assert app.http.slow == 0
    writer.close()


async def test_connections_per_address_are_limited(servers: list[LimitedServer]) -> None:
    app = await opened(servers, LimitedServer(3, head_timeout_s=3600.0))
    ask = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
    streams = [await app.connect(ask) for _ in range(3)]
    for reader, _ in streams:
        await reader.readuntil(b"hello")
    reader, writer = await app.connect(ask)
    with contextlib.suppress(ConnectionError):
        assert await reader.read() == b""
    writer.close()
    assert app.http.rejected == 1
    assert app.http.limiter.by_key == {"127.0.0.1": 3}
    for _, writer in streams:
        writer.close()
    await wait_until(lambda: not app.http.limiter.by_key)
    reader, writer = await app.connect(ask)
    await reader.readuntil(b"hello")
    writer.close()


@pytest.mark.skipif(shutil.which("openssl") is None, reason="the openssl command is missing")
@pytest.mark.parametrize("household", [False, True])
async def test_tls_handshakes_per_address_are_limited(
    servers: list[LimitedServer], tmp_path: Path, household: bool
) -> None:
    """Unfinished handshakes count too, before the cleanup knows them."""
    done = await asyncio.to_thread(hearth, "admin", "--data", tmp_path / "data", "cert", "--json")
    created = json.loads(done.stdout)
    app = LimitedServer(3, head_timeout_s=3600.0)
    app.household = household
    app.tls = ServerCertificate(Path(created["certificate"]), Path(created["key"]))
    await opened(servers, app)
    silent = [await app.connect() for _ in range(4)]
    ends = [asyncio.create_task(reader.read()) for reader, _ in silent]
    await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
    assert [end.done() for end in ends] == [False, False, False, True]
    assert app.http.rejected == 1
    for _, writer in silent:
        writer.close()
    trust = ssl.create_default_context(cafile=created["ca"])
    listener = app.listener
    assert listener is not None
    await wait_until(lambda: listener.failed_handshakes == 3)
    reader, writer = await asyncio.open_connection("localhost", app.port, ssl=trust)
    writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
    await reader.readuntil(b"hello")
    writer.transport.abort()
    await asyncio.gather(*ends, return_exceptions=True)


async def test_some_addresses_have_no_limit(servers: list[LimitedServer]) -> None:
    app = await opened(servers, LimitedServer(1, free=True, head_timeout_s=3600.0))
    streams = [await app.connect(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n") for _ in range(5)]
    for reader, writer in streams:
        await reader.readuntil(b"hello")
        writer.close()
    assert app.http.limiter.by_key == {}
