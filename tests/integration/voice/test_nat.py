"""Calls work with `[voice] addresses`, which every server behind NAT or in a container sets."""

from collections.abc import Iterator

import pytest

from tests.support.harness import Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import open_voice_guild


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_VOICE_ADDRESSES="::1,127.0.0.2", HEARTH_VOICE_UDP="127.0.0.2:0")
    yield running.start()
    assert running.stop() == 0


async def test_bots_talk_through_the_first_ipv4_address(guild_env: GuildEnv) -> None:
    async with open_voice_guild(guild_env) as guild:
        listener, speaker = await guild.inside(), await guild.inside()
        assert listener.ready["ip"] == "127.0.0.2"
        await listener.hears(speaker, b"hello")
