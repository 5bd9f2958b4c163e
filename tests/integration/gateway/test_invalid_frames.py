"""Invalid gateway frames, and clients that disconnect or never read."""

import asyncio
import json
import re
import socket
import sqlite3
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.users.auth.tokens import issue_token
from hearth.net.gateway.connection import Gateway as Sockets
from hearth.net.gateway.connection import GatewayConnection
from hearth.net.gateway.session import MAX_EVENTS, STALL_TIMEOUT_S
from tests.support.actions.app import ANN, AppHarness
from tests.support.harness import Gateway, Server
from tests.support.integration.guilds import GuildEnv

pytestmark = pytest.mark.usefixtures("clean_log")

PAGE = 16_384
MASK = b"\x01\x02\x03\x04"


def frame(opcode: int, payload: bytes, *, first: int = 0x80, masked: bool = True) -> bytes:
    """Return a client's frame. `first` holds the other bits of its first byte."""
    size = len(payload)
    head = bytes([first | opcode])
    if size < 126:
        head += bytes([size | 0x80 * masked])
    else:
        head += bytes([126 | 0x80 * masked]) + size.to_bytes(2)
    if not masked:
        return head + payload
    return head + MASK + bytes(byte ^ MASK[i % 4] for i, byte in enumerate(payload))


async def talk(server: Server, data: bytes, query: str = "?v=10&encoding=json") -> int | None:
    """Send raw bytes after a handshake, and return the server's close code."""
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    writer.write(
        f"GET /gateway{query} HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n".encode()
        + data
    )
    try:
        received = await asyncio.wait_for(reader.read(), 20)
    finally:
        writer.close()
    assert b"Traceback" not in received
    body = received[received.index(b"\r\n\r\n") + 4 :]
    while body:
        size, start = body[1], 2
        if size == 126:
            size, start = int.from_bytes(body[2:4]), 4
        if body[0] & 0x0F == 8:
            return int.from_bytes(body[start : start + 2])
        body = body[start + size :]
    return None


def text(payload: Any) -> bytes:
    """Return a text frame with JSON."""
    return frame(1, json.dumps(payload).encode())


SILENT: dict[str, tuple[bytes, int]] = {
    "binary garbage": (frame(2, b"\x00\xff\x83garbage"), 4002),
    "not JSON": (frame(1, b"hello"), 4002),
    "no object": (frame(1, b"[1, 2]"), 4002),
    "no opcode": (text({"d": 1}), 4002),
    "an opcode that is no number": (text({"op": "1", "d": 1}), 4002),
    "deep nesting": (frame(1, b'{"op":1,"d":' + b"[" * 6000), 4002),
    "an empty message": (frame(1, b""), 4002),
    "not UTF-8": (frame(1, b'{"op":1,"d":"\xff"}'), 4002),
    "too big": (frame(1, b'{"op":1,"d":"' + b"x" * PAGE + b'"}'), 4002),
    "too big in pieces": (
        frame(1, b"x" * 9000, first=0) + frame(0, b"x" * 9000, first=0),
        4002,
    ),
    "not masked": (frame(1, b'{"op":1,"d":null}', masked=False), 4002),
    "a reserved bit": (frame(1, b'{"op":1,"d":null}', first=0xC0), 4002),
    "a reserved opcode": (frame(3, b""), 4002),
    "a control frame in pieces": (frame(9, b"", first=0), 4002),
    "a long control frame": (frame(9, b"x" * 126), 4002),
    "a continuation of nothing": (frame(0, b"x"), 4002),
    "an unknown opcode": (text({"op": 99, "d": None}), 4001),
    "a server's opcode": (text({"op": 10, "d": None}), 4001),
    "a command before IDENTIFY": (text({"op": 3, "d": {"status": "idle"}}), 4003),
    "a request before IDENTIFY": (text({"op": 8, "d": {"guild_id": "1"}}), 4003),
    "IDENTIFY that is none": (text({"op": 2, "d": "me"}), 4002),
    "IDENTIFY without a token": (text({"op": 2, "d": {"properties": {}}}), 4002),
    "a bad token": (text({"op": 2, "d": {"token": "no", "properties": {}}}), 4004),
    "RESUME with a bad token": (
        text({"op": 6, "d": {"token": "no", "session_id": "x", "seq": 1}}),
        4004,
    ),
    "a sequence that is none": (text({"op": 1, "d": "x"}), 4002),
}


@pytest.mark.parametrize("name", SILENT)
async def test_invalid_frames_before_identify_close_the_connection(
    server: Server, name: str
) -> None:
    data, code = SILENT[name]
    assert await talk(server, data) == code


@pytest.mark.parametrize(
    ("query", "code"),
    [("?v=6", 4012), ("?v=11", 4012), ("?v=ten", 4012), ("?v=10&encoding=etf", 4002)],
)
async def test_invalid_gateway_urls_are_rejected(server: Server, query: str, code: int) -> None:
    assert await talk(server, b"", query) == code


@pytest.mark.parametrize(
    ("payload", "code"),
    [
        ({"op": 2, "d": {"token": "TOKEN", "properties": {}}}, 4005),
        ({"op": 6, "d": {"token": "TOKEN", "session_id": "x", "seq": 1}}, 4005),
        ({"op": 1, "d": 9999}, 4007),
        ({"op": 8, "d": {"guild_id": {}}}, 4002),
        ({"op": 77, "d": None}, 4001),
    ],
)
async def test_invalid_frames_after_identify_close_the_connection(
    guild_env: GuildEnv, payload: dict[str, Any], code: int
) -> None:
    gateway = await guild_env.bob.connect()
    known = json.dumps(payload).replace("TOKEN", guild_env.bob.token)
    await gateway.socket.send_str(known)
    assert await gateway.closed() == code


async def test_resuming_with_a_future_sequence_number_is_rejected(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    session = gateway.session_id
    gateway.cut()
    again = await Gateway.open(guild_env.server)
    await again.send(6, {"token": guild_env.bob.token, "session_id": session, "seq": 9999})
    assert await again.closed() == 4007
    await again.close()


@pytest.mark.parametrize("session", ["", "unknown", "x" * 4000, "\x00"])
async def test_resuming_an_unknown_session_is_rejected(guild_env: GuildEnv, session: str) -> None:
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(6, {"token": guild_env.bob.token, "session_id": session, "seq": 0})
    assert (await gateway.other(9))["d"] is False
    await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
    await gateway.event("READY")
    await gateway.close()


@pytest.mark.parametrize(
    ("wish", "code"),
    [
        ({"intents": 1 << 40}, 4013),
        ({"intents": -1}, 4013),
        ({}, 4013),
        ({"intents": 1, "shard": [2, 2]}, 4010),
        ({"intents": 1, "shard": [0, 0]}, 4010),
        ({"intents": 1, "shard": [-1, 1]}, 4010),
    ],
)
async def test_invalid_identifies_of_bots_are_rejected(
    guild_env: GuildEnv, wish: dict[str, Any], code: int
) -> None:
    bot = guild_env.bot()
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(2, {"token": bot.token, "properties": {}, **wish})
    assert await gateway.closed() == code
    await gateway.close()


async def test_privileged_intents_must_be_enabled_for_the_application(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    # Owners cannot switch these intents yet, so the test changes the database.
    connection = sqlite3.connect(guild_env.server.data / "metadata.db")
    with connection:
        connection.execute("UPDATE applications SET flags = 0 WHERE bot_id = ?", (bot.id,))
    connection.close()
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(2, {"token": bot.token, "properties": {}, "intents": 1 << 15})
    assert await gateway.closed() == 4014
    await gateway.close()
    await bot.connect(intents=1 << 9)


@pytest.mark.parametrize(("flags", "content"), [(1 << 19, "ping"), (0, "")])
async def test_version_9_gives_message_content_by_the_flags_of_the_application(
    guild_env: GuildEnv, flags: int, content: str
) -> None:
    bot = guild_env.bot()
    connection = sqlite3.connect(guild_env.server.data / "metadata.db")
    with connection:
        connection.execute("UPDATE applications SET flags = ? WHERE bot_id = ?", (flags, bot.id))
    connection.close()
    gateway = bot.gateway = await Gateway.open(guild_env.server, "?v=9&encoding=json")
    await gateway.send(2, {"token": bot.token, "properties": {}, "intents": 1 << 9})
    await gateway.event("READY")
    await guild_env.say(guild_env.ann, "ping")
    assert (await gateway.event("MESSAGE_CREATE"))["content"] == content


async def test_a_flood_of_messages_closes_the_connection(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", scale=1.0).start()
    try:
        assert await talk(server, text({"op": 1, "d": None}) * 121) == 4008
        assert await talk(server, text({"op": 1, "d": None}) * 120 + frame(8, b"\x03\xe8")) == 1000
    finally:
        assert server.stop() == 0


async def test_clients_can_disconnect_at_any_moment(guild_env: GuildEnv) -> None:
    """Send half a handshake, half a frame and half a request, and disconnect while READY is being
    built.
    """
    half = [
        b"GET /gateway?v=10 HTTP/1.1\r\nHost: x\r\nUpgr",
        b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
        b'Content-Length: 99\r\n\r\n{"login"',
        b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\na",
    ]
    for data in half:
        _, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
        writer.write(data)
        await writer.drain()
        writer.transport.abort()
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(2, {"token": guild_env.bob.token, "properties": {}})
    gateway.cut()
    await gateway.close()
    await guild_env.bob.connect()


# Clients that never read


def _resident_kib(server: Server) -> int:
    assert server.process is not None
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    found = re.search(r"RssAnon:\s+(\d+)", status)
    assert found is not None
    return int(found[1])


async def test_a_client_that_never_reads_is_disconnected(guild_env: GuildEnv) -> None:
    """Other clients get all events, and memory stays limited."""
    cat = guild_env.member("cat")
    reading = await cat.connect()
    deaf = socket.socket()
    deaf.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    deaf.connect(("127.0.0.1", guild_env.server.port))
    deaf.sendall(
        b"GET /gateway?v=10 HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n"
        + text({"op": 2, "d": {"token": guild_env.bob.token, "properties": {}}})
    )
    # When its user is shown as online, the client receives messages.
    while (await reading.event("PRESENCE_UPDATE"))["user"]["id"] != str(guild_env.bob.id):
        pass
    before = _resident_kib(guild_env.server)
    number = MAX_EVENTS + 600
    content = "—" * 2000  # 6,000 bytes without a word for the search index
    path = f"/channels/{guild_env.channel}/messages"

    async def say(count: int) -> None:
        for _ in range(count):
            assert (await guild_env.ann.post(path, {"content": content})).status == 200

    await asyncio.gather(*(say(number // 8) for _ in range(8)))
    # The socket still holds unread data, so that the test cannot see its end here.
    cut = re.compile(r" info \S+: (send buffer overrun session|connection stalled unsent_bytes)=")
    for _ in range(600):
        if cut.search(guild_env.server.log.read_text()):
            break
        await asyncio.sleep(0.05)
    else:
        raise AssertionError("the deaf client was not cut")
    deaf.close()
    for _ in range(number):
        await reading.event("MESSAGE_CREATE")
    # The server keeps up to 4 MiB for the client. The rest is for caches, the reader and data in
    # transit.
    grown = _resident_kib(guild_env.server) - before
    assert grown < 64 * 1024


class _Transport(asyncio.Transport):
    """A transport that stores written data, but never sends any."""

    def __init__(self) -> None:
        super().__init__()
        self.written = b""
        self.aborted = False
        self.news = asyncio.Event()

    def write(self, data: Any) -> None:
        self.written += bytes(data)
        self.news.set()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def get_write_buffer_size(self) -> int:
        return 0

    def is_closing(self) -> bool:
        return self.aborted

    def pause_reading(self) -> None:
        pass

    def resume_reading(self) -> None:
        pass

    def abort(self) -> None:
        self.aborted = True


async def test_a_stalled_connection_is_cut_after_twenty_seconds() -> None:
    app = await AppHarness.build(1)
    runtime = app.leader
    gateway = Sockets(runtime, scale=1.0)
    transport = _Transport()
    connection = GatewayConnection(gateway, transport, {}, "ws://x")
    token = await issue_token(runtime, runtime.user(ANN), "password")
    connection.data_received(text({"op": 2, "d": {"token": token, "properties": {}}}))
    while b"READY" not in transport.written:
        transport.news.clear()
        await asyncio.wait_for(transport.news.wait(), 20)
    session = connection.session
    assert session is not None
    connection.pause_writing()
    app.clock.seconds += STALL_TIMEOUT_S - 1
    connection.check(app.clock.now())
    assert not transport.aborted
    connection.resume_writing()
    connection.pause_writing()
    app.clock.seconds += STALL_TIMEOUT_S + 1
    connection.check(app.clock.now())
    assert transport.aborted
    connection.connection_lost(None)
    assert session.id in gateway.sessions  # the session can still be resumed
    await app.close()
