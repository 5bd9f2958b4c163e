"""Media over WebSockets on a real server."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import suppress

import pytest

from hearth.core.voice.media_messages import ACK, MAX_FRAME_BYTES, VIDEO, MediaMessage
from tests.support.harness import Server, poll_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import VoiceGuild, connect_peer, open_voice_guild
from tests.support.websocket_caller import WebSocketCaller, websocket_caller

pytestmark = pytest.mark.usefixtures("clean_log")

Call = tuple[VoiceGuild, WebSocketCaller, WebSocketCaller]
WORKERS = {"HEARTH_SERVER_WORKERS": "2", "HEARTH_VOICE_PROCESSES": "1"}


@pytest.fixture(scope="module", params=[{}, WORKERS], ids=["single", "workers"])
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    running = Server(tmp_path_factory.mktemp("server") / "data", **request.param).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def call(guild_env: GuildEnv) -> AsyncIterator[Call]:
    async with (
        open_voice_guild(guild_env) as talk,
        websocket_caller(await talk.bot(), talk.channel) as one,
        websocket_caller(await talk.bot(), talk.channel) as two,
    ):
        yield talk, one, two


async def test_all_transports_share_a_call(call: Call) -> None:
    talk, one, two = call
    (_, browser), bot = await connect_peer(talk), await talk.inside()

    async def heard() -> bool:
        browser.say(b"webrtc")
        bot.send(b"udp")
        await one.say(b"websocket")
        return {b"webrtc", b"udp"} <= set(one.audio.payloads) and any(
            b"websocket" in stream.payloads for stream in browser.received.values()
        )

    await poll_until(heard)
    while (await bot.hear())[1] != b"websocket":
        pass
    speaking = {"user_id": str(one.user.client.id), "speaking": 1}
    while not speaking.items() <= (await bot.next(5)).items():
        pass
    await one.reach(two, frame_bytes=MAX_FRAME_BYTES)


async def test_moderators_mute_and_disconnect(call: Call) -> None:
    talk, one, two = call
    await one.reach(two)
    await talk.member(one.user, mute=True)
    await one.say(b"muted")
    await one.audio.request(3, {"t": 1}, 6)
    await talk.member(one.user, mute=False)
    await one.reach(two)
    assert b"muted" not in two.audio.payloads
    await talk.member(one.user, channel_id=None)
    assert (await one.audio.close_code, await one.video.close_code) == (4014, 4006)


async def test_only_the_token_replaces_a_socket(call: Call) -> None:
    _, one, two = call
    other = await one.dial()
    wrong = one.user.identity() | {"token": two.user.server["token"]}
    await other.socket.send_json({"op": 101, "d": wrong})
    assert await other.close_code == 4006
    await two.reach(one)
    await one.audio.socket.close(code=4000)
    await one.video.socket.close(code=1000)  # This must not hang up.
    one.audio, one.video = await one.dial(), await one.dial()
    await one.audio.request(7, one.user.identity(), 9)
    await one.video.request(101, one.user.identity(), 9)
    await asyncio.gather(one.reach(two), two.reach(one))


async def test_bad_input_closes_only_its_socket(call: Call) -> None:
    _, one, two = call

    async def reopen() -> None:
        one.video = await one.dial()
        await one.video.request(101, one.user.identity(), 9)

    await one.video.socket.send_bytes(b"short")
    assert await one.video.close_code == 4002
    await reopen()
    await one.video.socket.send_json({"op": 5, "d": {"speaking": 1}})
    assert await one.video.close_code == 4001
    for flood in (MediaMessage(ACK), MediaMessage(VIDEO, payload=bytes(MAX_FRAME_BYTES + 1))):
        await reopen()
        with suppress(ConnectionError):
            while not one.video.close_code.done():
                await one.video.send(flood)
                await asyncio.sleep(0)
        await one.video.close_code
    await reopen()
    await asyncio.gather(one.reach(two), two.reach(one))
