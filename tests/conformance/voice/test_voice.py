"""discord.py and @discordjs/voice in one voice channel hear each other."""

import asyncio
import os
import signal
from collections.abc import AsyncIterator
from itertools import pairwise
from typing import Any

import aiohttp
import discord
import pytest

from hearth.net.gateway.connection import OFFLINE_DELAY_S
from tests.support.conformance.voice import (
    CONNECT_S,
    PATIENCE_S,
    PLAY_JS,
    AudioRecorder,
    Frames,
    Room,
    Tone,
    connect_both,
    heard,
    play,
    until,
    wait_for_audio,
)
from tests.support.harness import poll_until
from tests.support.integration.workers import connections, leader_pid

MANY, LEAST = 100, 95


async def test_both_bots_hear_every_frame(room: Room) -> None:
    bot, client, ear, node = await connect_both(room)
    await asyncio.gather(
        play(client, Frames("python", MANY)), room.run(node, PLAY_JS, mark="node", many=MANY)
    )
    # On a busy machine a socket can overflow. Otherwise no frame is lost.
    await until(lambda: len(ear.numbers("node")) >= LEAST)

    async def arrived() -> bool:
        return len(await heard(room, node, bot, "python")) >= LEAST

    async with asyncio.timeout(PATIENCE_S):
        await poll_until(arrived)
    assert ear.bad == 0
    for numbers in (ear.numbers("node"), await heard(room, node, bot, "python")):
        assert len(numbers) >= LEAST
        assert numbers == sorted({*numbers})


async def test_a_tone_is_transmitted_correctly(room: Room) -> None:
    if not discord.opus.is_loaded() and not discord.opus._load_default():
        pytest.skip("libopus is not installed")
    bot, client, _, node = await connect_both(room)
    assert bot.user is not None
    await play(client, Tone(440, 50))
    code = "return globalThis.heard.filter(([u]) => u === values.user).map(([, text]) => text);"
    packets: list[bytes] = []
    async with asyncio.timeout(PATIENCE_S):
        # The last packets can still be on their way.
        while sum(len(packet) > 10 for packet in packets) < 45:
            result = await room.run(node, code, user=str(bot.user.id))
            packets = [item.encode("latin1") for item in result]
    decoder = discord.opus.Decoder()
    pcm = b"".join(decoder.decode(item, fec=False) for item in packets[-55:-5] if len(item) > 10)
    assert crossings_per_s(pcm) == pytest.approx(440, abs=10)


def crossings_per_s(pcm: bytes) -> float:
    """Return how often the left channel of 48 kHz stereo crosses zero upwards per second."""
    left = memoryview(pcm).cast("h")[::2].tolist()
    left = left[len(left) // 4 :]
    ups = sum(1 for one, other in pairwise(left) if one < 0 <= other)
    return ups * 48_000 / len(left)


async def test_a_moved_bot_reconnects_by_itself(room: Room) -> None:
    bot, client, ear, node = await connect_both(room)
    guild = bot.get_guild(room.guild)
    assert guild is not None
    other = await guild.create_voice_channel("other")
    for user in (bot.user, discord.Object(int(room.account.id))):
        assert user is not None
        await guild.get_member(user.id).move_to(other)  # type: ignore[union-attr]
    await until(lambda: client.is_connected() and client.channel.id == other.id)
    await wait_for_audio(room, node, bot, client, ear, "second")
    assert {member.id for member in other.members} == {bot.user.id, room.account.id}  # type: ignore[union-attr]


async def test_a_moderator_can_mute_a_bot(room: Room) -> None:
    bot, _, ear, node = await connect_both(room)
    assert bot.user is not None
    code = "await guild.members.me.voice.setMute(values.on);"
    await room.run(node, code, on=True)
    ear.heard.clear()
    await room.run(node, PLAY_JS, mark="muted", many=10)
    await room.run(node, code, on=False)
    for _ in range(10):
        await room.run(node, PLAY_JS, mark="heard", many=5)
        if ear.numbers("heard"):
            break
    assert ear.numbers("heard")
    assert ear.numbers("muted") == []


async def test_bots_can_leave_the_channel(room: Room) -> None:
    bot, client, _, node = await connect_both(room)
    channel = room.voice_channel(bot)
    await room.run(node, "globalThis.connection.destroy();")
    await until(lambda: [member.id for member in channel.members] == [bot.user.id])  # type: ignore[union-attr]
    await client.disconnect()
    await until(lambda: channel.members == [])


async def test_both_bots_reconnect_after_crashes_and_restarts(
    room: Room, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Kill the voice process, and then restart the whole server normally."""
    server: Any = room.server
    await asyncio.to_thread(server.stop)
    monkeypatch.setitem(server.env, "HEARTH_VOICE_PROCESSES", "1")
    await asyncio.to_thread(server.start)
    bot, client, ear, node = await connect_both(room)
    (voice,) = (await asyncio.to_thread(server.admin_call, "show_stats"))["voice"]
    os.kill(voice["pid"], signal.SIGKILL)
    await wait_for_audio(room, node, bot, client, ear, "killed")
    await asyncio.to_thread(server.stop)
    await asyncio.to_thread(server.start)
    await bot.next_event("resumed")
    ready = """
      const v = await voice();
      await v.entersState(globalThis.connection, v.VoiceConnectionStatus.Ready, 40_000);
    """
    await room.run(node, ready)
    await wait_for_audio(room, node, bot, client, ear, "back")


@pytest.fixture
async def workers(room: Room, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Room]:
    """Give the server of the room eight workers, so that most connections have their own."""
    await asyncio.to_thread(room.server.stop)
    monkeypatch.setitem(room.server.env, "HEARTH_SERVER_WORKERS", "8")
    await asyncio.to_thread(room.server.start)
    yield room
    await room.close()
    await asyncio.to_thread(room.server.stop)


@pytest.mark.timeout(300)
async def test_bots_go_on_after_a_crash_of_the_owner(workers: Room) -> None:
    bot, client, ear, node = await connect_both(workers)
    before = client.token
    os.kill(leader_pid(workers.server), signal.SIGKILL)
    await until(lambda: client.token != before)
    await wait_for_audio(workers, node, bot, client, ear, "killed")
    # As in a reload, the worker that relays the voice socket retires.
    before = client.token
    os.kill(_worker_of(workers, client.ws.ws), signal.SIGTERM)
    await until(lambda: client.token != before)
    await wait_for_audio(workers, node, bot, client, ear, "moved")


def _worker_of(room: Room, socket: aiohttp.ClientWebSocketResponse) -> int:
    held = connections(room.server, socket.get_extra_info("sockname")[1])
    return max(held, key=held.__getitem__)


@pytest.mark.timeout(300)
async def test_bots_stay_in_their_call_after_a_new_log_in(workers: Room) -> None:
    """All workers crash but one. discord.py gives a call up whose voice socket ends too."""
    room = workers
    bot, client, ear, node = await connect_both(room)
    while _worker_of(room, client.ws.ws) == _worker_of(room, bot.ws.socket):
        await client.disconnect()
        client = await room.voice_channel(bot).connect(timeout=CONNECT_S)
        ear = AudioRecorder(client)
    spared = leader_pid(room.server), _worker_of(room, client.ws.ws)
    for pid in {*connections(room.server)} - {*spared}:
        os.kill(pid, signal.SIGKILL)
    await bot.next_event("ready")
    # The calls of lost sessions end after this time.
    await asyncio.sleep(OFFLINE_DELAY_S + 1)
    await wait_for_audio(room, node, bot, client, ear, "killed")
    assert len(room.voice_channel(bot).members) == 2
    # The recipe of docs/bots/voice.md.
    await asyncio.wait_for(client.disconnect(force=True), 1)
    client = await room.voice_channel(bot).connect(timeout=CONNECT_S)
    await wait_for_audio(room, node, bot, client, AudioRecorder(client), "again")
