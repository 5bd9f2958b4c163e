"""An unmodified discord.js logs in, sends messages, and continues after a disconnect."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from tests.support.conformance.discord_js import JsGuildEnv
from tests.support.harness import Server, SocketActivatedServer
from tests.support.link.tcp import TcpProxy


async def test_login_fills_the_caches(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    caches = await node.do("caches", **guild_env.at)
    assert caches["name"] == "Den"
    assert caches["owner"] == str(guild_env.ann.id)
    assert caches["available"]
    assert caches["memberCount"] == 3
    assert caches["channels"] == ["General", "Text Channels", "Voice Channels", "general"]
    assert caches["roles"] == ["@everyone", guild_env.account.name]
    assert caches["admin"]
    assert await node.do("application") == str(guild_env.ann.id)
    everybody = {str(item.id) for item in (guild_env.ann, guild_env.bob, guild_env.account)}
    assert set(await node.do("members", **guild_env.at)) == everybody
    one = await node.do("members", **guild_env.at, options={"user": [str(guild_env.bob.id)]})
    assert one == [str(guild_env.bob.id)]
    named = await node.do(
        "members", **guild_env.at, options={"query": guild_env.bob.name, "limit": 1}
    )
    assert named == [str(guild_env.bob.id)]


async def test_echo_reply_edit_and_delete(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    await node.do("echo")
    requested = await guild_env.say(guild_env.bob, "echo this")
    event = await node.event("messageCreate", id=requested)
    assert (event["content"], event["author"]) == ("echo this", str(guild_env.bob.id))
    echo = await node.event("messageCreate", author=str(guild_env.account.id))
    assert echo["content"] == "echo this"
    reply = await node.do("reply", **guild_env.at, message=requested, body="a reply")
    assert (reply["reference"], reply["mentions"]) == (requested, [str(guild_env.bob.id)])
    body = {"content": "edited", "embeds": [{"title": "An embed", "color": 255}]}
    edited = await node.do("edit", **guild_env.at, message=reply["id"], body=body)
    assert (edited["content"], edited["embeds"]) == ("edited", ["An embed"])
    assert edited["edited"]
    event = await node.event("messageUpdate", id=reply["id"])
    assert (event["before"], event["content"]) == ("a reply", "edited")
    assert await node.do("history", **guild_env.at, limit=10) == [
        "edited",
        "echo this",
        "echo this",
    ]
    assert await node.do("history", **guild_env.at, limit=1, after=requested) == ["echo this"]
    await node.do("delete", **guild_env.at, message=reply["id"])
    assert (await node.event("messageDelete", id=reply["id"]))["content"] == "edited"


async def test_rejections_carry_their_codes(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    refused = await node.ask("send", guild=str(guild_env.guild), channel="1", body="x")
    assert (refused["error"]["code"], refused["error"]["status"]) == (10003, 404)
    requested = await guild_env.say(guild_env.bob, "mine")
    refused = await node.ask("edit", **guild_env.at, message=requested, body="yours")
    assert (refused["error"]["code"], refused["error"]["status"]) == (50005, 403)
    refused = await node.ask("send", **guild_env.at, body={"embeds": [{"title": "x" * 257}]})
    assert (refused["error"]["code"], refused["error"]["status"]) == (50035, 400)
    refused = await node.ask("kick", **guild_env.at, user=str(guild_env.ann.id))
    assert (refused["error"]["code"], refused["error"]["status"]) == (50013, 403)


async def test_channels_roles_and_members(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    body = {"name": "plans", "type": 0, "topic": "What next", "rateLimitPerUser": 5}
    channel = await node.do("channel", **guild_env.at, body=body)
    await node.event("channelCreate", id=channel, name="plans")
    denied = await node.do(
        "overwrite", channel=channel, target=str(guild_env.guild), body={"SendMessages": False}
    )
    assert denied == [[str(guild_env.guild), ["SendMessages"]]]
    await node.do("remove", channel=channel)
    await node.event("channelDelete", id=channel)
    role = await node.do("role", **guild_env.at, body={"name": "crew", "reason": "crew"})
    held = await node.do("give", **guild_env.at, user=str(guild_env.bob.id), role=role)
    assert set(held) == {str(guild_env.guild), role}
    event = await node.event("guildMemberUpdate", id=str(guild_env.bob.id))
    assert set(event["roles"]) == {str(guild_env.guild), role}
    assert await node.do("timeout", **guild_env.at, user=str(guild_env.bob.id), ms=60_000)
    await node.do("kick", **guild_env.at, user=str(guild_env.bob.id))
    guild_env.server.join(guild_env.guild, guild_env.bob.name)
    await node.event("guildMemberAdd", id=str(guild_env.bob.id))


async def test_typing_and_presence(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    await guild_env.bob.post(f"/channels/{guild_env.channel}/typing")
    await node.event("typingStart", user=str(guild_env.bob.id))
    await guild_env.bob.connect()
    await node.event("presenceUpdate", user=str(guild_env.bob.id), status="online")
    body = {"status": "dnd", "activities": [{"name": "chess"}]}
    assert await node.do("presence", body=body) == "dnd"
    while (told := await guild_env.bob.event("PRESENCE_UPDATE"))["status"] != "dnd":
        assert told["user"]["id"] in (str(guild_env.account.id), str(guild_env.bob.id))
    assert told["activities"][0]["name"] == "chess"


async def test_a_lost_connection_is_resumed(guild_env: JsGuildEnv) -> None:
    async with TcpProxy(guild_env.server.port) as tcp_proxy:
        node = await guild_env.node(tcp_proxy.url, own_process=True)
        for number in range(5):
            await guild_env.say(guild_env.bob, str(number))
        await node.event("messageCreate", content="4")
        tcp_proxy.cut()
        for number in range(5, 10):
            await guild_env.say(guild_env.bob, str(number))
        tcp_proxy.reconnect()
        resumed = await node.event("shardResume")
        assert resumed["replayed"] >= 5
        for number in range(10, 15):
            await guild_env.say(guild_env.bob, str(number))
        await node.event("messageCreate", content="14")
        reported = [received["content"] for received in node.events("messageCreate")]
        assert reported == [str(number) for number in range(15)]
        assert len(node.events("shardReady")) == 1
        await node.end()


@pytest.fixture
async def socket_activated_env(tmp_path: Path) -> AsyncIterator[JsGuildEnv]:
    """A guild on a server whose listening socket stays open during a restart."""
    server = SocketActivatedServer(tmp_path / "data").start()
    env = JsGuildEnv(server)
    yield env
    await env.close()
    if server.process is not None:
        assert server.stop() == 0
    server.socket.close()


async def test_a_session_resumes_after_a_normal_restart(socket_activated_env: JsGuildEnv) -> None:
    """discord.js ends its session if a connection is rejected, so the socket stays open."""
    guild_env = socket_activated_env
    node = await guild_env.node()
    for number in range(5):
        await guild_env.say(guild_env.bob, str(number))
    await node.event("messageCreate", content="4")
    assert await asyncio.to_thread(guild_env.server.stop) == 0
    await asyncio.to_thread(guild_env.server.start)
    for number in range(5, 10):
        await guild_env.say(guild_env.bob, str(number))
    await node.event("shardResume")
    for number in range(10, 15):
        await guild_env.say(guild_env.bob, str(number))
    await node.event("messageCreate", content="14")
    reported = [received["content"] for received in node.events("messageCreate")]
    assert reported == [str(number) for number in range(15)]
    assert len(node.events("shardReady")) == 1
    assert (await node.do("send", **guild_env.at, body="goes on"))["content"] == "goes on"


async def test_a_restart_that_rejects_connections_starts_a_new_session(
    guild_env: JsGuildEnv,
) -> None:
    """Missed messages are in the channel's history."""
    node = await guild_env.node(own_process=True)
    await node.event("shardReady")
    assert await asyncio.to_thread(guild_env.server.stop) == 0
    for _ in range(2):  # the second message is sent after the first refused connection
        await node.event("shardReconnecting")
    await asyncio.to_thread(guild_env.server.start)
    await guild_env.say(guild_env.bob, "meanwhile")
    await node.event("shardReady")
    await guild_env.say(guild_env.bob, "after")
    await node.event("messageCreate", content="after")
    assert await node.do("history", **guild_env.at, limit=5) == ["after", "meanwhile"]


async def test_a_crash_starts_a_new_session(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node(own_process=True)
    await node.event("shardReady")
    await guild_env.say(guild_env.bob, "before")
    await node.event("messageCreate", content="before")
    await asyncio.to_thread(guild_env.server.kill)
    await asyncio.to_thread(guild_env.server.start)
    await node.event("shardReady")
    await guild_env.say(guild_env.bob, "after")
    await node.event("messageCreate", content="after")
    assert await node.do("history", **guild_env.at, limit=5) == ["after", "before"]


async def test_many_requests_over_the_limit_all_succeed(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", scale=1).start()
    guild_env = JsGuildEnv(server)
    try:
        node = await guild_env.node()
        messages = [
            await guild_env.say(who, "x")
            for who in (guild_env.ann, guild_env.bob)
            for _ in range(5)
        ]
        assert await node.do("storm", **guild_env.at, messages=messages) > 0
        assert await node.do("history", **guild_env.at, limit=5) == []
    finally:
        await guild_env.close()
        assert server.stop() == 0
