"""A bot whose session was lost with its worker keeps its call."""

import os
import signal
from collections.abc import AsyncIterator, Iterator

import pytest

from tests.support.harness import Client, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.workers import connections
from tests.support.voice_bot import VoiceBot

ADMINISTRATOR = 1 << 3


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with two workers."""
    running = Server(tmp_path_factory.mktemp("calls") / "data", HEARTH_SERVER_WORKERS="2").start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def guild_env(server: Server) -> AsyncIterator[GuildEnv]:
    env = GuildEnv(server)
    yield env
    for client in env.clients:
        await client.close()


def worker_of(client: Client) -> int:
    assert client.gateway is not None
    held = connections(client.server, client.gateway.socket.get_extra_info("sockname")[1])
    return max(held, key=held.__getitem__)


async def in_call(guild_env: GuildEnv) -> tuple[VoiceBot, int]:
    """Return a bot that has a voice token, and its channel."""
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/channels", {"name": "talk", "type": 2}
    )
    await guild_env.ann.close()
    bot, channel = VoiceBot(guild_env.bot(ADMINISTRATOR), guild_env.guild), int(created.body["id"])
    await bot.client.connect()
    await bot.join(channel)
    return bot, channel


async def crash_and_return(bot: VoiceBot) -> None:
    os.kill(worker_of(bot.client), signal.SIGKILL)
    assert bot.client.gateway is not None
    await bot.client.gateway.closed()
    await bot.client.close()
    await bot.client.connect()


async def test_the_new_session_gets_the_call(guild_env: GuildEnv) -> None:
    bot, channel = await in_call(guild_env)
    before = bot.state
    await crash_and_return(bot)
    await bot.wait_for_server()
    assert (bot.state["channel_id"], bot.state["session_id"]) == (
        str(channel),
        before["session_id"],
    )
    await bot.connect()
    await bot.join(None)
    assert (await bot.own_state())["channel_id"] is None
    await bot.close()


async def test_a_bot_that_has_forgotten_its_call_can_join_with_other_flags(
    guild_env: GuildEnv,
) -> None:
    bot, channel = await in_call(guild_env)
    await crash_and_return(bot)
    await bot.wait_for_server()
    await bot.join(channel, self_deaf=True)
    assert bot.state["self_deaf"]
    await bot.connect()
    await bot.close()


async def test_a_second_session_leaves_the_call_to_the_first(guild_env: GuildEnv) -> None:
    bot, channel = await in_call(guild_env)
    twin = Client(guild_env.server, bot.client.id, bot.client.token, name="twin", bot=True)
    guild_env.clients.append(twin)
    await twin.connect()
    while worker_of(twin) == worker_of(bot.client):
        await twin.close()
        await twin.connect()
    for _ in range(3):
        await bot.join(channel)
        await twin.event("VOICE_STATE_UPDATE")
    assert twin.gateway is not None
    assert "VOICE_SERVER_UPDATE" not in twin.gateway.names()
