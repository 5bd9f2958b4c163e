"""Calls work with `[voice] addresses`, which every server behind NAT or in a container sets."""

from collections.abc import Iterator

import pytest

from tests.support.harness import Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.maintenance import change_settings
from tests.support.integration.voice import open_voice_guild


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_VOICE_UDP="127.0.0.2:0", HEARTH_VOICE_SAME_ADDRESS="false")
    yield running.start()
    assert running.stop() == 0


async def test_calls_follow_the_addresses_in_the_console(
    server: Server, guild_env: GuildEnv
) -> None:
    change_settings(server, {"voice.addresses": ["::1", "127.0.0.2"]})
    async with open_voice_guild(guild_env) as guild:
        listener, speaker = await guild.inside(), await guild.inside()
        assert listener.ready["ip"] == "127.0.0.2"
        speaker.send(b"first")  # Without `same_address`, a bot must send before it hears.
        await listener.hears(speaker, b"hello")

        change_settings(server, {"voice.addresses": ["http://localhost/"], "voice.public_port": 9})
        routes = (await guild_env.ann.post("/voice/check")).body["routes"]
        assert [(route["host"], route["port"]) for route in routes] == [("127.0.0.1", 9)] * 2
        assert await speaker.closed() == 4014
        speaker.server = await speaker.client.event("VOICE_SERVER_UPDATE")
        await speaker.dial()
        await speaker.say(0, speaker.identity())
        ready = await speaker.next(2)
        assert (ready["ip"], ready["port"]) == ("127.0.0.1", 9)
