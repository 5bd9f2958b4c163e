"""discord.py continues after a disconnect, a restart and a crash, without losing messages."""

import asyncio
from collections.abc import AsyncIterator, Iterator

import aiohttp
import discord
import pytest

from tests.support.conformance.discord_py import (
    RESTART_TIMEOUT_S,
    Bot,
    PyGuildEnv,
    point_library_at,
)
from tests.support.harness import Server
from tests.support.link.tcp import TcpProxy


@pytest.fixture
async def tcp_proxy(server: Server, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[TcpProxy]:
    """A cable to the common server, which discord.py uses from now on."""
    async with TcpProxy(server.port) as laid:
        point_library_at(monkeypatch, laid.url)
        yield laid


@pytest.fixture
async def proxied_guild(server: Server, tcp_proxy: TcpProxy) -> AsyncIterator[PyGuildEnv]:
    """A new guild whose bots use the cable. Its users connect directly."""
    env = PyGuildEnv(server)
    yield env
    await env.close()


@pytest.fixture(scope="module")
def fragile(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A server that tests stop and start."""
    running = Server(tmp_path_factory.mktemp("fragile") / "data").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


@pytest.fixture
async def fragile_env(
    fragile: Server, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[PyGuildEnv]:
    """A new guild on the fragile server."""
    if fragile.process is None:
        fragile.start()
    point_library_at(monkeypatch, fragile.url)
    env = PyGuildEnv(fragile)
    yield env
    await env.close()


async def say(guild_env: PyGuildEnv, numbers: range) -> None:
    """Send numbered messages as a user."""
    for number in numbers:
        await guild_env.say(guild_env.bob, str(number))


async def heard(bot: Bot, most: int, within: float = 8.0) -> list[int]:
    """Return all messages that a bot got, once it has the message `most`."""
    await bot.next_event("message", lambda message: message.content == str(most), within)
    return [int(args[0].content) for name, args in bot.seen if name == "message"]


async def test_a_lost_connection_is_resumed(proxied_guild: PyGuildEnv, tcp_proxy: TcpProxy) -> None:
    bot = await proxied_guild.bot()
    await say(proxied_guild, range(5))
    tcp_proxy.cut()
    await say(proxied_guild, range(5, 10))
    tcp_proxy.reconnect()
    await bot.next_event("resumed")
    await say(proxied_guild, range(10, 15))
    assert await heard(bot, 14) == list(range(15))
    assert bot.names().count("ready") == bot.names().count("connect") == 1
    assert "guild_join" not in bot.names()


async def test_no_message_is_lost_over_several_disconnects(
    proxied_guild: PyGuildEnv, tcp_proxy: TcpProxy
) -> None:
    """Cut the connection several times while messages arrive."""
    bot = await proxied_guild.bot()
    for start in range(0, 100, 20):
        reported = asyncio.create_task(say(proxied_guild, range(start, start + 20)))
        await bot.next_event("message", lambda message, at=start + 7: message.content == str(at))
        tcp_proxy.cut()
        tcp_proxy.reconnect()
        await reported
        await bot.next_event("resumed")
    assert await heard(bot, 99) == list(range(100))
    assert bot.names().count("ready") == 1


async def test_a_late_resume_brings_all_missed_changes(
    proxied_guild: PyGuildEnv, tcp_proxy: TcpProxy
) -> None:
    bot = await proxied_guild.bot()
    path = f"/guilds/{proxied_guild.guild_id}"
    tcp_proxy.cut()
    channel = (await proxied_guild.ann.post(f"{path}/channels", {"name": "new"})).body
    role = (await proxied_guild.ann.post(f"{path}/roles", {"name": "new"})).body
    await proxied_guild.ann.put(f"{path}/members/{proxied_guild.bob.id}/roles/{role['id']}")
    await proxied_guild.ann.delete(f"/channels/{proxied_guild.channel_id}")
    tcp_proxy.reconnect()
    await bot.next_event("resumed")
    guild = proxied_guild.guild(bot)
    assert guild.get_channel(int(channel["id"])) is not None
    assert guild.get_channel(proxied_guild.channel_id) is None
    bob = guild.get_member(proxied_guild.bob.id)
    assert bob is not None
    assert [role.name for role in bob.roles] == ["@everyone", "new"]


async def test_a_session_resumes_after_a_normal_restart(fragile_env: PyGuildEnv) -> None:
    guild_env = fragile_env
    server = guild_env.server
    watcher = await guild_env.bot()
    bot = await guild_env.bot()
    await say(guild_env, range(5))
    assert await asyncio.to_thread(server.stop) == 0
    await asyncio.to_thread(server.start)
    await say(guild_env, range(5, 10))
    for item in (bot, watcher):
        await item.next_event("resumed", within=RESTART_TIMEOUT_S)
    await say(guild_env, range(10, 15))
    for item in (bot, watcher):
        assert await heard(item, 14) == list(range(15))
        assert item.names().count("ready") == item.names().count("connect") == 1
        assert "guild_join" not in item.names()


async def test_no_message_is_lost_over_a_restart(fragile_env: PyGuildEnv) -> None:
    """A user writes until rejected, then repeats unacknowledged messages."""
    guild_env = fragile_env
    server = guild_env.server
    bot = await guild_env.bot()

    async def write() -> None:
        for number in range(60):
            nonce = {"content": str(number), "nonce": str(number), "enforce_nonce": True}
            path = f"/channels/{guild_env.channel_id}/messages"
            while True:
                try:
                    if (await guild_env.bob.post(path, nonce)).status == 200:
                        break
                except aiohttp.ClientError:
                    pass
                await running.wait()

    running = asyncio.Event()
    running.set()
    writing = asyncio.create_task(write())
    await bot.next_event("message", lambda message: message.content == "20")
    running.clear()
    assert await asyncio.to_thread(server.stop) == 0
    await asyncio.to_thread(server.start)
    running.set()
    await writing
    await bot.next_event("resumed", within=RESTART_TIMEOUT_S)
    assert await heard(bot, 59) == list(range(60))


async def test_a_crash_starts_a_new_session(fragile_env: PyGuildEnv) -> None:
    guild_env = fragile_env
    server = guild_env.server
    bot = await guild_env.bot()
    await say(guild_env, range(3))
    assert await heard(bot, 2) == [0, 1, 2]
    await asyncio.to_thread(server.kill)
    await asyncio.to_thread(server.start)
    bot.forget()
    await bot.next_event("ready", within=RESTART_TIMEOUT_S)
    assert "resumed" not in bot.names()
    await say(guild_env, range(3, 6))
    assert await heard(bot, 5) == [3, 4, 5]
    history = [m.content async for m in guild_env.text(bot).history(oldest_first=True)]
    assert history == ["0", "1", "2", "3", "4", "5"]
    await guild_env.text(bot).send("goes on")


async def test_presences_survive_a_restart(fragile_env: PyGuildEnv) -> None:
    guild_env = fragile_env
    game = discord.Game("chess")
    watcher = await guild_env.bot()
    bot = await guild_env.bot(status=discord.Status.idle, activity=game)
    await watcher.next_event("presence_update", lambda _, m: m.id == bot.account.id)
    await asyncio.to_thread(guild_env.server.stop)
    await asyncio.to_thread(guild_env.server.start)
    late = await guild_env.bot()
    for item in (watcher, late):
        seen = guild_env.guild(item).get_member(bot.account.id)
        assert seen is not None
        assert (seen.status, seen.activity) == (discord.Status.idle, game)
    await bot.next_event("resumed", within=RESTART_TIMEOUT_S)
    await watcher.next_event("resumed", within=RESTART_TIMEOUT_S)
    await bot.change_presence(status=discord.Status.dnd)
    # The restart may have caused an update too.
    await watcher.next_event(
        "presence_update",
        lambda _, m: (m.id, m.status) == (bot.account.id, discord.Status.dnd),
    )
