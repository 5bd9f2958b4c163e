"""Details of the gateway that unmodified client libraries need."""

import json
import zlib
from typing import Any

import aiohttp
import pytest
import zstandard

from tests.support.harness import Gateway, Server
from tests.support.integration.guilds import GuildEnv

# Gateway addresses


@pytest.mark.low_thresholds
async def test_each_host_gets_its_own_gateway_url(guild_env: GuildEnv) -> None:
    for host in "a.test", "b.test", "c.test", "a.test":
        response = await guild_env.ann.get("/gateway", headers={"Host": host})
        assert response.body == {"url": f"ws://{host}/gateway"}


async def test_gateway_urls_have_no_query(guild_env: GuildEnv) -> None:
    # discord.js, eris and JDA append their query with "?".
    bot = guild_env.bot()
    wanted = guild_env.server.url.replace("http", "ws", 1) + "/gateway"
    assert (await guild_env.ann.get("/gateway")).body == {"url": wanted}
    found = (await bot.get("/gateway/bot")).body
    assert found["url"] == wanted
    assert found["shards"] == 1
    assert found["session_start_limit"].keys() == {
        "total",
        "remaining",
        "reset_after",
        "max_concurrency",
    }
    gateway = await bot.connect()
    ready = next(d for _, t, d in gateway.dispatches if t == "READY")
    assert ready["resume_gateway_url"] == wanted


@pytest.mark.parametrize("path", ["/gateway", "/gateway/"])
async def test_the_gateway_has_two_paths(guild_env: GuildEnv, path: str) -> None:
    async with (
        aiohttp.ClientSession() as http,
        http.ws_connect(f"{guild_env.server.url}{path}?v=10&encoding=json") as socket,
    ):
        hello = await socket.receive_json()
    assert hello["op"] == 10
    assert hello["d"]["heartbeat_interval"] == 41250


async def test_gateway_requests_without_an_upgrade_are_rejected(guild_env: GuildEnv) -> None:
    async with (
        aiohttp.ClientSession() as http,
        http.get(guild_env.server.url + "/gateway") as response,
    ):
        assert response.status == 426


# IDENTIFY and RESUME


async def test_a_client_without_a_session_can_only_identify(guild_env: GuildEnv) -> None:
    """discord.py resumes with null after a connection that ended before READY."""
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(6, {"token": guild_env.ann.token, "session_id": None, "seq": None})
    assert (await gateway.other(9))["d"] is False
    await gateway.send(2, {"token": guild_env.ann.token, "properties": {}})
    await gateway.event("READY")
    await gateway.close()


@pytest.mark.parametrize("prefix", ["", "Bot "])
async def test_gateway_tokens_can_have_a_prefix(guild_env: GuildEnv, prefix: str) -> None:
    # eris and oceanic send "Bot tok". The other libraries send only the token.
    bot = guild_env.bot()
    gateway = await bot.connect(token=prefix + bot.token)
    seq = gateway.seq
    gateway.cut()
    again = await Gateway.open(guild_env.server)
    await again.send(6, {"token": prefix + bot.token, "session_id": gateway.session_id, "seq": seq})
    resumed = await again.event("RESUMED")
    # discord.py adds a key to this object, and fails if it is null.
    assert isinstance(resumed, dict)
    assert again.dispatches[0][0] == seq + 1
    await again.close()


async def test_the_identify_of_discord_py_works(guild_env: GuildEnv) -> None:
    # discord.py sends a heartbeat before IDENTIFY, `compress` on a compressed stream, and `game` in
    # presences.
    bot = guild_env.bot()
    await guild_env.ann.connect()
    gateway = await Gateway.open(guild_env.server, "?v=10&encoding=json&compress=zstd-stream")
    await gateway.send(1, None)
    await gateway.other(11)
    game = {"name": "chess", "type": 0}
    await gateway.send(
        2,
        {
            "token": bot.token,
            "properties": {"os": "linux", "browser": "discord.py", "device": "discord.py"},
            "compress": True,
            "large_threshold": 250,
            "intents": 513,
            "presence": {"status": "idle", "game": game, "since": 0, "afk": False},
        },
    )
    assert (await gateway.event("READY"))["user"]["id"] == str(bot.id)
    event = await guild_env.ann.event("PRESENCE_UPDATE")
    while event["user"]["id"] != str(bot.id):
        event = await guild_env.ann.event("PRESENCE_UPDATE")
    assert (event["status"], event["activities"]) == ("idle", [game])
    await gateway.close()


async def open_raw(server: Server, query: str) -> tuple[Any, Any]:
    http = aiohttp.ClientSession()
    return http, await http.ws_connect(f"{server.url}/gateway?v=10&encoding=json{query}")


async def receive_until(socket: Any, name: str, decode: Any) -> list[dict[str, Any]]:
    payloads: list[dict[str, Any]] = []
    while not payloads or payloads[-1]["t"] != name:
        payloads.append(decode(await socket.receive(timeout=20)))
    return payloads


async def test_a_zstd_connection_is_one_compressed_stream(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    http, socket = await open_raw(guild_env.server, "&compress=zstd-stream")
    stream = zstandard.ZstdDecompressor().decompressobj()

    def decompressed(message: aiohttp.WSMessage) -> dict[str, Any]:
        assert message.type == aiohttp.WSMsgType.BINARY
        return json.loads(stream.decompress(message.data))

    wish = {"token": bot.token, "properties": {}, "intents": 1 | 512 | 32768, "compress": True}
    await socket.send_json({"op": 2, "d": wish})
    payloads = await receive_until(socket, "GUILD_CREATE", decompressed)
    assert [payload["t"] for payload in payloads] == [None, "READY", "GUILD_CREATE"]
    for text in ("x", "y" * 2000, "x"):
        await guild_env.say(guild_env.ann, text)
        payloads += await receive_until(socket, "MESSAGE_CREATE", decompressed)
        assert payloads[-1]["d"]["content"] == text
    await socket.send_json({"op": 1, "d": payloads[-1]["s"]})
    assert decompressed(await socket.receive(timeout=20))["op"] == 11
    numbers = [payload["s"] for payload in payloads if payload["op"] == 0]
    assert numbers == list(range(1, len(numbers) + 1))
    await socket.close()
    await http.close()


async def test_a_session_can_resume_with_another_compression(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    gateway = await Gateway.open(guild_env.server, "?v=10&encoding=json&compress=zstd-stream")
    wish = {"token": bot.token, "properties": {}, "intents": 1 | 512 | 32768}
    await gateway.send(2, wish)
    ready = await gateway.event("READY")
    await gateway.event("GUILD_CREATE")
    for number, query in enumerate(
        ("&compress=zlib-stream", "", "&compress=deflate-dictionary", "&compress=zstd-stream")
    ):
        seq = gateway.seq
        gateway.cut()
        await guild_env.say(guild_env.ann, str(number))
        again = await Gateway.open(guild_env.server, "?v=10&encoding=json" + query)
        await again.send(6, {"token": bot.token, "session_id": ready["session_id"], "seq": seq})
        await again.event("RESUMED")
        assert (await again.event("MESSAGE_CREATE"))["content"] == str(number)
        assert [s for s, _, _ in again.dispatches] == [seq + 1, seq + 2]
        await gateway.close()
        gateway = again
    await gateway.close()


async def test_compressed_payloads_are_separate_binary_messages(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    http, socket = await open_raw(guild_env.server, "")

    def whole(message: aiohttp.WSMessage) -> dict[str, Any]:
        if message.type == aiohttp.WSMsgType.TEXT:
            payload = json.loads(message.data)
            assert payload["op"] != 0
            return payload
        return json.loads(zlib.decompress(message.data))

    wish = {"token": bot.token, "properties": {}, "intents": 1 | 512 | 32768, "compress": True}
    await socket.send_json({"op": 2, "d": wish})
    payloads = await receive_until(socket, "GUILD_CREATE", whole)
    for text in ("x", "y" * 2000):
        await guild_env.say(guild_env.ann, text)
        payloads += await receive_until(socket, "MESSAGE_CREATE", whole)
        assert payloads[-1]["d"]["content"] == text
    numbers = [payload["s"] for payload in payloads if payload["op"] == 0]
    assert numbers == list(range(1, len(numbers) + 1))
    await socket.close()
    await http.close()


async def test_a_zlib_connection_is_one_compressed_stream(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    http, socket = await open_raw(guild_env.server, "&compress=zlib-stream")
    stream = zlib.decompressobj()

    def inflated(message: aiohttp.WSMessage) -> dict[str, Any]:
        assert message.type == aiohttp.WSMsgType.BINARY
        # Clients collect data until these four bytes arrive.
        assert message.data.endswith(b"\x00\x00\xff\xff")
        return json.loads(stream.decompress(message.data))

    wish = {"token": bot.token, "properties": {}, "intents": 1 | 512 | 32768, "compress": True}
    await socket.send_json({"op": 2, "d": wish})
    payloads = await receive_until(socket, "GUILD_CREATE", inflated)
    for text in ("x", "y" * 2000):
        await guild_env.say(guild_env.ann, text)
        payloads += await receive_until(socket, "MESSAGE_CREATE", inflated)
        assert payloads[-1]["d"]["content"] == text
    await socket.send_json({"op": 1, "d": payloads[-1]["s"]})
    assert inflated(await socket.receive(timeout=20))["op"] == 11
    numbers = [payload["s"] for payload in payloads if payload["op"] == 0]
    assert numbers == list(range(1, len(numbers) + 1))
    await socket.close()
    await http.close()


async def test_the_sequence_number_can_be_padded_with_spaces(guild_env: GuildEnv) -> None:
    # Sessions share frames, so that `s` always takes ten characters. JSON allows the spaces.
    bot = guild_env.bot()
    http, socket = await open_raw(guild_env.server, "")
    await socket.send_json({"op": 2, "d": {"token": bot.token, "properties": {}, "intents": 1}})
    hello = await socket.receive_str(timeout=20)
    assert json.loads(hello)["s"] is None
    assert json.loads(hello)["t"] is None
    ready = await socket.receive_str(timeout=20)
    assert ready.startswith('{"s":         1,"op":0,"t":"READY","d":{')
    assert json.loads(ready)["s"] == 1
    await socket.close()
    await http.close()
