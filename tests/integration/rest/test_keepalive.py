"""HTTP connections: pipelining, idling, clients that leave, and shutdown."""

import asyncio
import json
from collections.abc import AsyncIterator

import pytest
from aiohttp import web

from hearth.net.listeners import Listener, bind_sockets
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.rest.responses import ApiResponse
from tests.support.harness import wait_until
from tests.support.integration.guilds import GuildEnv

Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]


def request(method: str, path: str, body: bytes = b"", *lines: str) -> bytes:
    extra = ["Content-Type: application/json", f"Content-Length: {len(body)}"] if body else []
    return (
        "\r\n".join([f"{method} {path} HTTP/1.1", "Host: x", *extra, *lines, "", ""]).encode()
        + body
    )


async def response(reader: asyncio.StreamReader) -> tuple[int, dict[str, str], bytes]:
    async with asyncio.timeout(30):
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        headers = dict(line.split(": ", 1) for line in lines)
        body = await reader.readexactly(int(headers.get("Content-Length", 0)))
    return int(first.split()[1]), headers, body


# The API


async def test_errors_leave_the_connection_usable(guild_env: GuildEnv) -> None:
    token, messages = (
        f"Authorization: {guild_env.ann.token}",
        f"/api/v10/channels/{guild_env.channel}/messages",
    )
    id = (
        await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", {"content": "hi"})
    ).body["id"]
    requested = [
        (200, request("GET", f"{messages}?limit=1", b"", token)),
        (200, request("GET", "/api/v10/gateway")),
        (200, request("GET", "/api/v10/users/@me", b"", token)),
        (204, request("PUT", f"{messages}/{id}/reactions/%F0%9F%91%8D/@me", b"", token)),
        (400, request("GET", f"{messages}?limit=x", b"", token)),
        (400, request("GET", f"{messages}/x", b"", token)),
        (400, request("POST", messages, b"{", token)),
        (400, request("POST", messages, b"", token)),
        (400, request("POST", messages, b"{}", token, "X-Audit-Log-Reason: %ff")),
        (401, request("GET", f"{messages}/x")),
        (404, request("GET", f"{messages}/1", b"", token)),
    ]
    reader, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
    for status, data in requested:
        writer.write(data)
        assert (await response(reader))[0] == status
    writer.close()


async def test_a_message_is_stored_if_its_client_leaves(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    _, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
    path, body = f"/api/v10/channels/{guild_env.channel}/messages", b'{"content":"bye"}'
    writer.write(request("POST", path, body, f"Authorization: {guild_env.ann.token}"))
    writer.close()
    assert (await guild_env.bob.event("MESSAGE_CREATE"))["content"] == "bye"


# The connection


class EchoServer:
    """An `HttpServer` in this process. Its answers repeat the path and the body."""

    def __init__(self) -> None:
        counts = ConnectionLimiter(3, lambda address: False)
        self.http = HttpServer(self.handle, limiter=counts, head_timeout_s=0.05, body_rate_bytes=1)
        self.bodies: list[str] = []
        self.taken: list[str] = []
        self.may_answer = asyncio.Event()
        self.may_answer.set()
        (sock,) = bind_sockets(["127.0.0.1:0"], [])
        self.port = sock.getsockname()[1]
        self.listener = Listener(self.http, sock, None)
        self.writers: list[asyncio.StreamWriter] = []

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        self.taken.append(path := request.path)
        await self.may_answer.wait()
        self.bodies.append(text := await request.text())
        body = json.dumps([path, "x" * (24 << 20) if path == "/api/big" else text]).encode()
        return ApiResponse(200, body, closes_connection=path == "/api/last").to_aiohttp(request)

    async def ask(self, path: str, body: bytes = b"") -> Streams:
        """Send a request on a new connection, and wait until its call has begun."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        self.writers.append(writer)
        writer.write(request("POST", path, body))
        await wait_until(lambda: path in self.taken)
        return reader, writer


@pytest.fixture
async def echo_server() -> AsyncIterator[EchoServer]:
    created = EchoServer()
    await created.listener.open()
    yield created
    for writer in created.writers:
        writer.transport.abort()
    await wait_until(lambda: not created.http.clients())
    assert created.http.limiter.by_key == {}
    created.listener.close()


async def said(reader: asyncio.StreamReader) -> list[str]:
    return json.loads((await response(reader))[2])


async def send_separately(
    echo_server: EchoServer, writer: asyncio.StreamWriter, data: bytes
) -> None:
    """Send data and wait until the server has read it, so that later data arrives separately."""
    (handler,) = echo_server.http.connections
    handler._received_at = 0.0
    writer.write(data)
    await wait_until(lambda: handler._received_at)


SMUGGLED = request("GET", "/api/smuggled")


@pytest.mark.parametrize(
    "outer",
    [
        b"GET /api/outer HTTP/1.1\r\nX: " + SMUGGLED,
        request("POST", "/api/outer", SMUGGLED),
        request("POST", "/api/outer", b"", "Transfer-Encoding: chunked")
        + b"%x\r\n%b\r\n0\r\n\r\n" % (len(SMUGGLED), SMUGGLED),
    ],
    ids=["header", "body", "chunk"],
)
async def test_part_of_a_request_is_never_a_request(echo_server: EchoServer, outer: bytes) -> None:
    reader, writer = await echo_server.ask("/api/1")
    await said(reader)
    for part in filter(None, outer.partition(SMUGGLED)):
        await send_separately(echo_server, writer, part)
    assert (await said(reader))[0] == "/api/outer"
    assert echo_server.taken == ["/api/1", "/api/outer"]


@pytest.mark.parametrize("count", [1, 3])
async def test_early_requests_wait_for_their_turn(echo_server: EchoServer, count: int) -> None:
    echo_server.may_answer.clear()
    reader, writer = await echo_server.ask("/api/first")
    writer.write(b"".join(request("GET", f"/api/{n}") for n in range(count)))
    (caller,) = echo_server.http.connections
    await wait_until(lambda: caller._messages)
    assert echo_server.taken == ["/api/first"]
    echo_server.may_answer.set()
    assert await said(reader) == ["/api/first", ""]
    for n in range(count):
        assert await said(reader) == [f"/api/{n}", ""]


async def test_no_call_runs_while_an_answer_is_unread(echo_server: EchoServer) -> None:
    reader, writer = await echo_server.ask("/api/big")
    writer.write(request("GET", "/api/next"))
    (caller,) = echo_server.http.connections
    await wait_until(lambda: caller._messages and caller.writing_paused)
    assert echo_server.taken == ["/api/big"]
    assert (await said(reader))[0] == "/api/big"
    assert await said(reader) == ["/api/next", ""]


async def test_a_client_that_reads_nothing_is_cut(echo_server: EchoServer) -> None:
    await echo_server.ask("/api/big")
    await wait_until(lambda: echo_server.http.sweep() or not echo_server.http.connections)
    assert echo_server.http.slow == 1


async def test_a_connection_is_closed_after_idling_but_not_during_a_call(
    echo_server: EchoServer,
) -> None:
    echo_server.http._kwargs["keepalive_timeout"] = 0.01
    echo_server.may_answer.clear()
    reader, _ = await echo_server.ask("/api/1")
    await asyncio.sleep(0.05)
    echo_server.may_answer.set()
    await said(reader)
    assert await reader.read() == b""


async def test_half_a_later_head_is_cut(echo_server: EchoServer) -> None:
    reader, writer = await echo_server.ask("/api/1")
    await said(reader)
    writer.write(b"GET /api")
    await wait_until(lambda: echo_server.http.sweep() or echo_server.http.slow)


async def test_the_last_answer_ends_the_connection(echo_server: EchoServer) -> None:
    reader, _ = await echo_server.ask("/api/last")
    assert (await response(reader))[1]["Connection"] == "close"
    assert await reader.read() == b""


@pytest.mark.parametrize("ends_in_time", [True, False])
async def test_a_server_that_stops_waits_for_its_calls(
    echo_server: EchoServer, ends_in_time: bool
) -> None:
    echo_server.may_answer.clear()
    reader, _ = await echo_server.ask("/api/1")
    (caller,) = echo_server.http.connections
    stopping = asyncio.create_task(echo_server.http.shutdown(30 if ends_in_time else 0.01))
    if ends_in_time:
        await wait_until(lambda: caller._force_close)
        echo_server.may_answer.set()
        assert await said(reader) == ["/api/1", ""]
    await stopping
    assert await reader.read() == b""


async def test_a_server_that_stops_waits_for_a_call_whose_client_has_left(
    echo_server: EchoServer,
) -> None:
    echo_server.may_answer.clear()
    _, writer = await echo_server.ask("/api/1", b"[1]")
    writer.transport.abort()
    await wait_until(lambda: not echo_server.http.limiter.by_key)
    asyncio.get_running_loop().call_later(0.05, echo_server.may_answer.set)
    await echo_server.http.shutdown(30)
    assert echo_server.bodies == ["[1]"]


async def test_a_server_that_stops_waits_until_a_long_answer_is_read(
    echo_server: EchoServer,
) -> None:
    reader, _ = await echo_server.ask("/api/big")
    stopping = asyncio.create_task(echo_server.http.shutdown(30))
    assert not (await asyncio.wait([stopping], timeout=0.1))[0]
    assert (await said(reader))[0] == "/api/big"
    await stopping
