"""Users get compressed events and responses, with the same content as plain ones."""

import asyncio
from typing import Any

from msgspec.json import encode

from hearth.net.gateway.websocket.codec import Payload
from tests.support.harness import Gateway
from tests.support.integration.guilds import GuildEnv
from tests.support.sweeps.compression import exposed_fields


async def test_frequent_events_shrink_to_a_third(guild_env: GuildEnv) -> None:
    """This fails if the dictionary no longer matches the events."""
    ann, bob, channel = guild_env.ann, guild_env.bob, f"/channels/{guild_env.channel}"
    plain = await ann.connect()
    packed = await Gateway.open(guild_env.server, "?compress=deflate-dictionary")
    await packed.send(2, {"token": ann.token, "properties": {}})
    assert exposed_fields(await packed.event("READY")) == set()
    await bob.post(f"{channel}/typing")
    message = await guild_env.say(bob, "Grüße 🔥")
    await bob.put(f"{channel}/messages/{message['id']}/reactions/👍/@me")
    for name in ("TYPING_START", "MESSAGE_CREATE", "MESSAGE_REACTION_ADD"):
        event = await packed.event(name)
        assert event == await plain.event(name)
        payload = Payload.from_json(name, encode(event))
        assert len(payload.pack()[1]) < payload.size / 3
    await packed.close()


async def test_resumed_spares_the_web_client_its_requests(guild_env: GuildEnv) -> None:
    server, gateway = guild_env.server, await guild_env.ann.connect()
    resume = {"token": guild_env.ann.token, "session_id": gateway.session_id}

    async def get_resumed(query: str) -> dict[str, Any]:
        nonlocal gateway
        old, gateway = gateway, await Gateway.open(server, query)
        await gateway.send(6, {**resume, "seq": old.seq})
        resumed = await gateway.event("RESUMED")
        await old.close()
        return resumed

    assert (await get_resumed("")).keys() == {"_trace"}
    assert (await get_resumed("?compress=deflate-dictionary")).keys() == {"_trace", "now"}
    await asyncio.to_thread(server.stop)
    await asyncio.to_thread(server.start)
    assert (await get_resumed("")).keys() == {"_trace"}
    resumed = await get_resumed("?compress=deflate-dictionary")
    assert resumed.keys() == {"_trace", "server"}  # Older pages would misread `now`.
    assert resumed["server"]["config"] == (await guild_env.ann.get("/users/@me/server-config")).body
    await gateway.close()


async def test_pages_are_compressed_for_users_who_accept_gzip(guild_env: GuildEnv) -> None:
    ann, bot = guild_env.ann, guild_env.bot()
    for _ in range(10):
        await guild_env.say(ann, "🔥" * 1900 + " https://chat.example/invite/abcdefgh")
    for limit in (1, 10):  # The second page is compressed in a thread.
        path = f"/channels/{guild_env.channel}/messages?limit={limit}"
        plain = await ann.get(path, headers={"Accept-Encoding": "br, gzip;q=0"})
        assert "Content-Encoding" not in {*plain.headers, *(await bot.get(path)).headers}
        for connection in ("keep-alive", "close"):
            small = await ann.get(path, headers={"Connection": connection})
            assert small.headers["Content-Encoding"] == "gzip"
            assert small.headers["Vary"] == plain.headers["Vary"] == "Accept-Encoding"
            assert small.body == plain.body


async def test_lean_responses_have_no_rate_limit_headers(guild_env: GuildEnv) -> None:
    full = await guild_env.ann.get("/users/@me")
    lean = await guild_env.ann.get("/users/@me", headers={"X-Hearth-Lean": "1"})
    assert "X-RateLimit-Limit" in full.headers
    assert {*lean.headers} == {name for name in full.headers if "RateLimit" not in name}
