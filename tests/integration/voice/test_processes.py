"""A separate voice process: it crashes during a call, and text chat continues."""

import asyncio
import os
import signal
from collections.abc import AsyncIterator, Iterator
from typing import Any

import aiohttp
import pytest

from hearth.core.voice.media_messages import MAX_FRAME_BYTES, VIDEO, MediaMessage
from hearth.net.voice.protocol import DISCONNECTED
from hearth.sfu.processes import WATCHDOG_INTERVAL_S
from tests.support.harness import METRICS_HEADERS, Server, is_running, poll_until, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import (
    VoiceGuild,
    browser_hears,
    connect_peer,
    open_voice_guild,
)
from tests.support.websocket_caller import websocket_caller


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server whose media runs in a separate process."""
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_VOICE_PROCESSES="1").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


@pytest.fixture
async def talk(guild_env: GuildEnv) -> AsyncIterator[VoiceGuild]:
    """Create a guild with a voice channel."""
    async with open_voice_guild(guild_env) as created:
        yield created


def carrier(server: Server) -> dict[str, Any]:
    """Return the state of the voice process."""
    (voice,) = server.admin_call("show_stats")["voice"]
    return voice


async def test_websocket_media_does_not_pile_up_for_a_stalled_process(
    talk: VoiceGuild, server: Server
) -> None:
    async with (
        websocket_caller(await talk.bot(), talk.channel) as one,
        websocket_caller(await talk.bot(), talk.channel) as two,
    ):
        await one.reach(two)
        pid = carrier(server)["pid"]
        os.kill(pid, signal.SIGSTOP)
        try:
            for _ in range(3):  # Together more than the backlog at which a process is killed.
                one.video = await one.dial()
                await one.video.request(101, one.user.identity(), 9)
                for _ in range(12):
                    await one.video.send(MediaMessage(VIDEO, payload=bytes(MAX_FRAME_BYTES)))
                await one.video.request(3, {"t": 1}, 6)
            await asyncio.sleep(1.1 * WATCHDOG_INTERVAL_S)
        finally:
            os.kill(pid, signal.SIGCONT)
        assert carrier(server)["pid"] == pid
        await one.reach(two)


async def test_calls_reconnect_after_a_crash_of_the_voice_process(
    talk: VoiceGuild, server: Server
) -> None:
    bot = await talk.inside()
    user, browser = await connect_peer(talk)
    await browser_hears(bot, browser, b"before")
    assert (user.ready["ip"], user.ready["port"]) == ("127.0.0.1", server.port)
    before = carrier(server)
    assert before["pid"] not in (0, server.process and server.process.pid)
    os.kill(before["pid"], signal.SIGKILL)
    # Text chat continues at once, and all participants are asked to connect again.
    await talk.guild_env.say(talk.guild_env.ann, "still here")
    assert await bot.closed() == DISCONNECTED
    assert await user.closed() == DISCONNECTED
    state = await talk.guild_env.ann.get(
        f"/guilds/{talk.guild_env.guild}/voice-states/{bot.client.id}"
    )
    assert state.body["channel_id"] == str(talk.channel)
    for item in (bot, user):
        item.server = await item.client.event("VOICE_SERVER_UPDATE")
    assert bot.udp is not None
    bot.udp.close()
    bot.udp = None
    await bot.connect()
    again, anew = await connect_peer(talk, again=user)
    assert again.ready["port"] == server.port
    await browser_hears(bot, anew, b"after")
    await talk.member(bot, mute=True)
    third = await talk.inside()
    bot.send(b"muted")
    await browser_hears(third, anew, b"mark")
    assert not any(b"muted" in item.payloads for item in anew.received.values())

    async def counted() -> bool:
        """The process reports its number of participants regularly."""
        now = carrier(server)
        return (now["pid"] != before["pid"], now["restarts"], now["peers"]) == (True, 1, 3)

    await poll_until(counted)
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{server.url}/metrics", headers=METRICS_HEADERS) as response,
    ):
        text = await response.text()
    for line in ('hearth_voice_peers{process="0"} 3', 'hearth_voice_restarts_total{process="0"} 1'):
        assert line in text.splitlines()


async def test_a_crash_during_the_first_offer_gives_a_new_token(
    talk: VoiceGuild, server: Server
) -> None:
    user = await talk.bot()
    await user.join(talk.channel)
    await user.dial()
    await user.say(0, user.identity() | {"video": True})
    await user.next(2)
    pid = carrier(server)["pid"]
    os.kill(pid, signal.SIGSTOP)
    await user.say(1, {"protocol": "webrtc", "data": "v=0"})
    await talk.guild_env.say(talk.guild_env.ann, "the offer waits")
    os.kill(pid, signal.SIGKILL)
    assert await user.closed() == DISCONNECTED
    assert (await user.client.event("VOICE_SERVER_UPDATE"))["token"] != user.server["token"]


async def test_the_voice_process_ends_with_the_server(talk: VoiceGuild, server: Server) -> None:
    """Test a normal stop and a crash of the server."""
    await talk.inside()
    pid = carrier(server)["pid"]
    assert server.stop() == 0
    assert not is_running(pid)
    server.start()
    two = await talk.inside()
    assert two.ready["port"] == server.port
    pid = carrier(server)["pid"]
    server.kill()
    await wait_until(lambda: not is_running(pid))
    server.start()
