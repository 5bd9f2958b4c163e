"""The voice gateway on a slow link: speech between all steps, bursts, and lost sockets."""

import socket
from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest

from tests.support.harness import Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import VoiceGuild, open_voice_guild
from tests.support.sfu.peer import TestPeer
from tests.support.voice_bot import GCM, PacketCipher, VoiceBot

SELECT = {"protocol": "udp", "data": {"mode": GCM}}
SEVERAL = {"HEARTH_VOICE_PROCESSES": "1", "HEARTH_SERVER_WORKERS": "2"}


@pytest.fixture(scope="module", params=[{}, SEVERAL])
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    """Start a server in one process, or in several."""
    running = Server(tmp_path_factory.mktemp("server") / "data", **request.param).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def talk(guild_env: GuildEnv) -> AsyncIterator[VoiceGuild]:
    """Create a guild with a voice channel."""
    async with open_voice_guild(guild_env) as created:
        yield created


async def burst(bot: VoiceBot, *messages: tuple[int, Any]) -> None:
    """Deliver messages at once, as TCP does after a retransmission."""
    sock = bot.socket.get_extra_info("socket")
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    for message in messages:
        await bot.say(*message)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)


async def redial(bot: VoiceBot) -> None:
    """Lose the socket with all unread messages, and open another."""
    await bot.socket.close(code=4900)
    bot.untold.clear()
    await bot.dial()


@pytest.mark.parametrize(
    "steps",
    [
        "identify discover select key",
        "identify select key discover",
        "identify resume discover select key",
        "identify discover resume select key",
        "identify discover select resume key",
        "identify discover select key resume",
        "move identify discover select key",
        "identify discover move identify discover select key",
        "identify discover select key move identify select discover key",
    ],
)
async def test_a_bot_hears_speech_that_goes_on_during_its_handshake(talk: VoiceGuild, steps: str):
    speaker, witness, bot = await talk.inside(), await talk.inside(), await talk.bot()
    await bot.join(await talk.make() if "move" in steps else talk.channel)
    for step in steps.split():
        if step == "identify":
            await bot.dial()
            await bot.say(0, bot.identity())
            bot.ready = await bot.next(2)
        elif step == "discover":
            bot.drain()
            await bot.discover()
        elif step == "select":
            await bot.say(1, SELECT)
            bot.untold.append({"op": 4, "d": await bot.next(4)})  # A resume loses it.
        elif step == "key":
            bot.crypt = PacketCipher(GCM, bytes((await bot.next(4))["secret_key"]))
        elif step == "resume":
            await redial(bot)
            await bot.say(7, {**bot.identity(), "seq_ack": 1})
            await bot.next(9)
        else:
            await talk.member(bot, channel_id=str(talk.channel))
            await bot.wait_for_server()
        await speaker.hears(witness, step.encode())
    await speaker.hears(bot, b"there")
    await bot.hears(speaker, b"back")
    assert (await bot.next(5))["ssrc"] == speaker.ready["ssrc"]


async def test_messages_in_one_burst_keep_their_order(talk: VoiceGuild) -> None:
    user, browser = await talk.bot(), TestPeer(camera=("",))
    talk.browsers.append(browser)
    await user.join(talk.channel)
    await user.dial()
    await burst(
        user,
        (0, {**user.identity(), "video": True}),
        (1, {"protocol": "webrtc", "data": browser.offer()}),
        (12, {"streams": [{"type": "screen", "mid": browser.sent_mids["video"]}]}),
    )
    assert [stream["type"] for stream in (await user.next(12, 40))["streams"]] == ["screen"]


async def test_a_resume_without_a_number_does_not_replay_the_handshake(talk: VoiceGuild) -> None:
    bot = await talk.inside()
    await redial(bot)
    other = await talk.inside()
    await burst(bot, (7, bot.identity()), (5, {"speaking": 1}))
    await bot.next(9)
    assert [message["op"] for message in bot.untold] == [11, 5]
    assert [(await other.next(5))["speaking"] for _ in range(2)] == [0, 1]


async def test_only_pycord_gets_ssrc_zero_before_somebody_leaves(talk: VoiceGuild) -> None:
    leaver, other, pycord = await talk.inside(), await talk.inside(), await talk.bot()
    pycord.user_agent = "DiscordBot (https://pycord.dev, 2.8.1) Python/3.11 aiohttp/3.13"
    await pycord.join(talk.channel)
    await pycord.connect()
    await leaver.join(None)
    for bot, ssrc in ((pycord, 0), (other, leaver.ready["ssrc"])):
        gone = (await bot.next(13))["user_id"]
        ssrcs = {item["d"]["user_id"]: item["d"]["ssrc"] for item in bot.untold if item["op"] == 5}
        assert ssrcs[gone] == ssrc
