"""Ordinary calls are answered without aiohttp, and no client can tell the difference."""

import asyncio
import json
import random
from collections.abc import AsyncIterator
from typing import Any

import pytest
from aiohttp import web
from aiohttp.base_protocol import BaseProtocol
from aiohttp.http import HttpRequestParser

from hearth.net.listeners import Listener, bind_sockets
from hearth.net.rest.fast_connection import KEEPALIVE_TIMEOUT_S
from hearth.net.rest.fast_parser import parse_fast_request
from hearth.net.rest.http_server import FAST_PATH_STREAK, ConnectionLimiter, HttpServer
from hearth.net.rest.responses import ApiResponse
from tests.support.harness import wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.sizes import size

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


# The reader

POST = request("POST", "/api/v10/channels/1/messages", b'{"content":"hi"}', "Authorization: a b")
USUAL = [
    POST,
    request("GET", "/api/channels/1/messages?limit=5&q=a+b%20c", b"", "Connection: keep-alive"),
    request("PUT", "/api/v9/reactions/%F0%9F%91%8D/@me", b"", "content-length: 0", "X-Y: a: b"),
]
UNUSUAL = {
    "half a head": POST[:30],
    "half a body": POST[:-1],
    "more than the body": POST + b"\r\n",
    "two requests": POST + POST,
    "two lengths": POST.replace(b"Host", b"content-length: 16\r\nHost"),
    "a padded length": POST.replace(b": 16", b": 016"),
    "a length and chunks": POST.replace(b"Host", b"Transfer-Encoding: chunked\r\nHost"),
    "a space before the colon": POST.replace(b"Length:", b"Length :"),
    "a folded line": POST.replace(b"a b", b"a\r\n b"),
    "a bare line feed": POST.replace(b"a b", b"a\nX: b"),
    "no version": POST.replace(b" HTTP/1.1\r\n", b"\n"),
    "another protocol": POST.replace(b"HTTP/", b"RTSP/"),
    "a bare carriage return": POST.replace(b"a b", b"\rxTransfer-Encoding: chunked"),
    "a trailing tab": POST.replace(b"a b", b"a\t"),
    "a trailing space": POST.replace(b"a b", b"a "),
    "a repeated header": POST.replace(b"Host", b"Host: x\r\nHost"),
    "an upgrade": POST.replace(b"Host", b"Connection: upgrade\r\nUpgrade: h2c\r\nHost"),
    "no host": POST.replace(b"Host: x\r\n", b""),
    "HTTP/1.0": POST.replace(b"1.1", b"1.0"),
    "the last request": POST.replace(b"Host", b"Connection: close\r\nHost"),
    "an expectation": POST.replace(b"Host", b"Expect: 100-continue\r\nHost"),
    "compression": POST.replace(b"Host", b"Content-Encoding: gzip\r\nHost"),
    "a form": POST.replace(b"application/json", b"multipart/form-data"),
    "no ASCII": POST.replace(b"a b", "ä".encode()),
    "a long head": POST.replace(b"a b", b"a" * 5000),
    "a page": request("GET", "/channels/1"),
}


def test_only_the_usual_form_is_ordinary() -> None:
    assert all(parse_fast_request(data, "", "http") for data in USUAL)
    assert [name for name, data in UNUSUAL.items() if parse_fast_request(data, "", "http")] == []


async def test_aiohttp_reads_every_ordinary_request_alike() -> None:
    rng, loop, taken = random.Random(15), asyncio.get_running_loop(), 0
    pieces = [*(bytes([item]) for item in b" \t\r\n\0\x7f\xff:;,.%?#/+-=&@~*_019aZ"), b"\r\n", b""]
    for _ in range(size(10_000, 1_000_000)):
        data = rng.choice(USUAL)
        for _ in range(rng.randint(1, 3)):
            at = rng.randrange(len(data))
            data = data[:at] + rng.choice(pieces) + data[at + rng.randrange(2) :]
        if (ours := parse_fast_request(data, "", "http")) is None:
            continue
        taken += 1
        protocol = Reading(loop)
        # The second request shows that the first one has ended at the same byte.
        ((theirs, body), (following, _)), _, _ = protocol.parser.feed_data(data + POST)
        assert (ours.method, ours.path) == (theirs.method, theirs.url.path), data
        assert ours.query_text == theirs.url.raw_query_string, data
        assert (ours.rel_url.query, ours.headers) == (theirs.url.query, theirs.headers), data
        assert (ours.body, theirs.should_close) == (body.read_nowait(), False), data
        assert following.path == "/api/v10/channels/1/messages"
    assert taken > 500


class Reading(BaseProtocol):
    """The least that aiohttp's parser needs."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.parser = HttpRequestParser(self, loop, 1 << 16)
        super().__init__(loop, self.parser)


# The API


async def test_both_ways_give_the_same_answers(guild_env: GuildEnv) -> None:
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
    ordinary, other = [
        await asyncio.open_connection("127.0.0.1", guild_env.server.port) for _ in "ab"
    ]
    for status, data in requested:
        assert parse_fast_request(data, "", "http") is not None
        answers = []
        padded = data.replace(b"Host: ", b"Host:  ")
        assert parse_fast_request(padded, "", "http") is None
        for (reader, writer), sent in (ordinary, data), (other, padded):
            writer.write(sent)
            reported, headers, body = await response(reader)
            answers.append((reported, sorted(headers), body))
        assert answers[0] == answers[1]
        assert answers[0][0] == status
    for _, writer in (ordinary, other):
        writer.close()


async def test_a_message_is_stored_if_its_client_leaves(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    _, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
    path, body = f"/api/v10/channels/{guild_env.channel}/messages", b'{"content":"bye"}'
    writer.write(request("POST", path, body, f"Authorization: {guild_env.ann.token}"))
    writer.close()
    assert (await guild_env.bob.event("MESSAGE_CREATE"))["content"] == "bye"


# The connection


class ParserServer:
    """An `HttpServer` in this process. Its answers name the path and the way that they took."""

    def __init__(self) -> None:
        counts = ConnectionLimiter(3, lambda address: False)
        self.http = HttpServer(self.handle, limiter=counts, head_timeout_s=0.05, body_rate_bytes=1)
        self.http.fast_path = self.take
        self.taken: list[str] = []
        self.may_answer = asyncio.Event()
        self.may_answer.set()
        (sock,) = bind_sockets(["127.0.0.1:0"], [])
        self.port = sock.getsockname()[1]
        self.listener = Listener(self.http, sock, None)
        self.writers: list[asyncio.StreamWriter] = []

    async def handle(self, request: web.BaseRequest) -> web.Response:
        return web.json_response(["aiohttp", request.path, await request.text()])

    def take(self, data: bytes, peer: str, scheme: str) -> Any:
        found = parse_fast_request(data, peer, scheme)
        return None if found is None else self.answer(found.path)

    async def answer(self, path: str) -> ApiResponse:
        self.taken.append(path)
        await self.may_answer.wait()
        filler = "x" * (24 << 20) if path == "/api/big" else ""
        body = json.dumps(["ordinary", path, filler]).encode()
        return ApiResponse(200, body, closes_connection=path == "/api/last")

    async def ask(self, path: str) -> Streams:
        """Send a request on a new connection, and wait until its call has begun."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        self.writers.append(writer)
        writer.write(request("GET", path))
        await wait_until(lambda: path in self.taken)
        return reader, writer


@pytest.fixture
async def parser_server() -> AsyncIterator[ParserServer]:
    created = ParserServer()
    await created.listener.open()
    yield created
    for writer in created.writers:
        writer.transport.abort()
    await wait_until(lambda: not created.http.clients())
    assert created.http.limiter.by_key == {}
    created.listener.close()


async def said(reader: asyncio.StreamReader) -> list[str]:
    return json.loads((await response(reader))[2])


async def test_an_unusual_request_gives_the_connection_to_aiohttp(
    parser_server: ParserServer,
) -> None:
    reader, writer = await parser_server.ask("/api/1")
    assert await said(reader) == ["ordinary", "/api/1", ""]
    data = request("POST", "/api/2", b"[1]")
    writer.write(data[:-1])
    await wait_until(lambda: parser_server.http.connections)
    writer.write(data[-1:] + request("GET", "/api/3"))
    assert await said(reader) == ["aiohttp", "/api/2", "[1]"]
    assert await said(reader) == ["aiohttp", "/api/3", ""]
    assert parser_server.http.limiter.by_key == {"127.0.0.1": 1}


async def send_to_aiohttp(
    parser_server: ParserServer, writer: asyncio.StreamWriter, data: bytes
) -> None:
    """Send data and wait until the server has read it, so that later data arrives separately."""
    (handler,) = parser_server.http.connections
    handler._received_at = 0.0
    writer.write(data)
    await wait_until(lambda: handler._received_at)


async def load_page(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Move the connection to aiohttp, and stop one call short of a full streak."""
    writer.write(request("GET", "/page"))
    assert await said(reader) == ["aiohttp", "/page", ""]
    for _ in range(FAST_PATH_STREAK - 1):
        writer.write(request("GET", "/api/streak"))
        assert await said(reader) == ["aiohttp", "/api/streak", ""]


async def test_api_calls_return_to_the_fast_path_after_a_page(parser_server: ParserServer) -> None:
    reader, writer = await parser_server.ask("/api/1")
    await said(reader)
    for _ in range(3):
        await load_page(reader, writer)
        writer.write(request("GET", "/api/1"))
        assert await said(reader) == ["aiohttp", "/api/1", ""]
        await wait_until(
            lambda: all(handler._is_idle() for handler in parser_server.http.connections)
        )
        writer.write(request("GET", "/api/2", b"", 'sec-ch-ua: "A";v="1"', "Via: 1.1 Caddy"))
        assert await said(reader) == ["ordinary", "/api/2", ""]
        await wait_until(lambda: not parser_server.http.connections)
        assert parser_server.http.limiter.by_key == {"127.0.0.1": 1}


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
async def test_part_of_a_request_never_takes_the_fast_path(
    parser_server: ParserServer, outer: bytes
) -> None:
    reader, writer = await parser_server.ask("/api/1")
    await said(reader)
    await load_page(reader, writer)
    for part in filter(None, outer.partition(SMUGGLED)):
        await send_to_aiohttp(parser_server, writer, part)
    assert (await said(reader))[:2] == ["aiohttp", "/api/outer"]
    assert parser_server.taken == ["/api/1"]


@pytest.mark.parametrize(("count", "way"), [(1, "ordinary"), (3, "aiohttp")])
async def test_early_requests_wait_for_their_turn(
    parser_server: ParserServer, count: int, way: str
) -> None:
    parser_server.may_answer.clear()
    reader, writer = await parser_server.ask("/api/first")
    writer.write(b"".join(request("GET", f"/api/{n}") for n in range(count)))
    (caller,) = parser_server.http.fast_connections
    await wait_until(lambda: caller._buffer)
    assert parser_server.taken == ["/api/first"]
    parser_server.may_answer.set()
    assert await said(reader) == ["ordinary", "/api/first", ""]
    for n in range(count):
        assert await said(reader) == [way, f"/api/{n}", ""]


async def test_no_call_runs_while_an_answer_is_unread(parser_server: ParserServer) -> None:
    reader, writer = await parser_server.ask("/api/big")
    writer.write(request("GET", "/api/next"))
    (caller,) = parser_server.http.fast_connections
    await wait_until(lambda: caller._buffer and caller.running is None)
    assert parser_server.taken == ["/api/big"]
    assert (await said(reader))[1] == "/api/big"
    assert await said(reader) == ["ordinary", "/api/next", ""]


async def test_a_client_that_reads_nothing_is_cut(parser_server: ParserServer) -> None:
    await parser_server.ask("/api/big")
    await wait_until(lambda: parser_server.http.sweep() or not parser_server.http.fast_connections)
    assert parser_server.http.slow == 1


async def test_a_connection_is_closed_after_idling_but_not_during_a_call(
    parser_server: ParserServer,
) -> None:
    parser_server.may_answer.clear()
    reader, _ = await parser_server.ask("/api/1")
    (caller,), now = parser_server.http.fast_connections, asyncio.get_running_loop().time
    assert caller.timeout_reason(now() + 2 * KEEPALIVE_TIMEOUT_S) is None
    parser_server.may_answer.set()
    await said(reader)
    assert caller.timeout_reason(now() + KEEPALIVE_TIMEOUT_S - 5) is None
    assert not caller._transport.is_closing()
    assert caller.timeout_reason(now() + KEEPALIVE_TIMEOUT_S + 1) is None
    assert await reader.read() == b""


async def test_half_a_later_head_is_cut(parser_server: ParserServer) -> None:
    reader, writer = await parser_server.ask("/api/1")
    await said(reader)
    writer.write(b"GET /api")
    await wait_until(lambda: parser_server.http.sweep() or parser_server.http.slow)


async def test_the_last_answer_ends_the_connection(parser_server: ParserServer) -> None:
    reader, _ = await parser_server.ask("/api/last")
    assert (await response(reader))[1]["Connection"] == "close"
    assert await reader.read() == b""


@pytest.mark.parametrize("ends_in_time", [True, False])
async def test_a_server_that_stops_waits_for_its_calls(
    parser_server: ParserServer, ends_in_time: bool
) -> None:
    parser_server.may_answer.clear()
    reader, _ = await parser_server.ask("/api/1")
    (caller,) = parser_server.http.fast_connections
    stopping = asyncio.create_task(parser_server.http.shutdown(30 if ends_in_time else 0.01))
    if ends_in_time:
        await wait_until(lambda: not caller._transport.is_reading())
        parser_server.may_answer.set()
        assert await said(reader) == ["ordinary", "/api/1", ""]
    await stopping
    assert await reader.read() == b""


async def test_a_server_that_stops_waits_for_a_call_whose_client_has_left(
    parser_server: ParserServer,
) -> None:
    parser_server.may_answer.clear()
    _, writer = await parser_server.ask("/api/1")
    (caller,) = parser_server.http.fast_connections
    call = caller.running
    writer.transport.abort()
    await wait_until(lambda: not parser_server.http.limiter.by_key)
    asyncio.get_running_loop().call_later(0.05, parser_server.may_answer.set)
    await parser_server.http.shutdown(30)
    assert call.result() is None


async def test_a_server_that_stops_waits_until_a_long_answer_is_read(
    parser_server: ParserServer,
) -> None:
    reader, _ = await parser_server.ask("/api/big")
    stopping = asyncio.create_task(parser_server.http.shutdown(30))
    assert not (await asyncio.wait([stopping], timeout=0.1))[0]
    assert (await said(reader))[1] == "/api/big"
    await stopping
