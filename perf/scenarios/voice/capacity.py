"""Measures calls: capacity per core, memory per user, join time, and the effect on chat."""

from __future__ import annotations

import asyncio
import os
import struct
import tempfile
import time
from contextlib import AsyncExitStack, ExitStack
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import uvloop
from playwright.async_api import async_playwright

from perf.scenarios.voice.forwarding import (
    AUDIO_BYTES,
    FRAME_PACKETS,
    FRAMES_PER_S,
    KEYFRAME,
    SETTLE_S,
    VIDEO_BYTES,
    HearthSfu,
    run_at_rate,
)
from perf.support import servers
from perf.support.harness import (
    LOAD_CORE,
    BenchmarkError,
    LoadGenerator,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support import harness as test_harness
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.video import remb
from tests.support.voice_bot import VoiceBot

LISTENERS = 60
"""Users in the room in which more and more talk."""

COUNTING_LISTENERS = 2
"""Only these listeners decrypt and count their packets.

The kernel drops the rest, because one core of Python cannot decrypt as much as one core sends.
"""

VIDEO_PAYLOAD = os.urandom(VIDEO_BYTES - 15)

BUSY_PERCENT = 60
"""A busy server, in percent of its core."""

AUDIO_SLOTS, VIDEO_SLOTS = 8, 4
"""The slots that the web client requests when it joins."""


class StepResult:
    """The results of one load."""

    def __init__(self, out: float, core: float, lost: int) -> None:
        self.out = out
        self.core = core
        self.lost = lost

    def __str__(self) -> str:
        return f"{self.out:.0f} a second out, core {self.core:.0f} %, lost {self.lost}"


def summarize_ramp(name: str, steps: list[StepResult]) -> list[Result]:
    """Return the highest rate without loss, and the loss at 60 % of the core."""
    whole = [step for step in steps if not step.lost]
    limit = max((step.out for step in whole), default=0.0)
    calm = [step for step in steps if step.core <= BUSY_PERCENT]
    if not calm:
        raise BenchmarkError("already the least load took more than 60 % of the core")
    goal = 160_000 if name == "audio" else 120_000
    detail = {"steps": [[step.out, step.core, step.lost] for step in steps]}
    at = calm[-1]
    return [
        Result(
            f"capacity.{name}",
            f"{limit:.0f}",
            f"≥ {goal}",
            limit >= goal,
            detail,
        ),
        Result(
            f"capacity.{name}.lost",
            str(at.lost),
            "0",
            at.lost == 0,
        ),
    ]


async def measure_step(
    server: Server, heard: list[TestPeer], fan: int, each: int, rate: float, seconds: float, do: Any
) -> StepResult:
    """Measure one load level.

    `rate` packets per second go to `fan` users, and each peer in `heard` gets one in `each`.
    """
    await run_at_rate(rate, 1.5, do)
    await asyncio.sleep(SETTLE_S)
    before = [peer.packets for peer in heard]
    cpu, clock = server.cpu_ns(), time.monotonic()
    sent = await run_at_rate(rate, seconds, do)
    core = (server.cpu_ns() - cpu) / 1e7 / (time.monotonic() - clock)
    await asyncio.sleep(0.5)
    got = sum(peer.packets - old for peer, old in zip(heard, before, strict=True))
    return StepResult(sent * fan / seconds, core, round(sent * len(heard) / each) - got)


async def ramp_audio(seconds: float, most: int) -> list[StepResult]:
    """Ramp up the number of speakers in one room."""
    with ExitStack() as stack:
        room = HearthSfu(stack)
        users: list[TestPeer] = []
        try:
            for number in range(most):
                peer = TestPeer(keep=False, audio_slots=most - 1)
                users.append(await room.join(peer))
                if number >= COUNTING_LISTENERS:
                    peer.deafen()
            body = os.urandom(AUDIO_BYTES)
            steps: list[StepResult] = []
            for talking in range(most // 8, most - COUNTING_LISTENERS, most // 16 or 1):
                # The users who count packets do not talk, so they receive everything.
                speakers = users[COUNTING_LISTENERS : COUNTING_LISTENERS + talking]

                def speak(number: int, speakers: list[TestPeer] = speakers) -> None:
                    speakers[number % len(speakers)].say(body, level=20)

                rate = talking * 50.0
                done = await measure_step(
                    room.server, users[:COUNTING_LISTENERS], most - 1, 1, rate, seconds, speak
                )
                progress(f"  {talking} talk: {done}")
                steps.append(done)
                if done.lost > done.out * seconds / 100:
                    break
            return steps
        finally:
            for peer in users:
                peer.close()


def send_video(camera: TestPeer, number: int) -> None:
    """Send one packet of a video with a keyframe each second."""
    frame, part = divmod(number, FRAME_PACKETS)
    image = struct.pack(">HB", 0x8000 | frame & 0x7FFF, frame & 0xFF)
    start = (b"\x90\xc0" if part == 0 else b"\x80\xc0") + image
    key = KEYFRAME if frame % FRAMES_PER_S == 0 else bytes([1] * 10)
    camera.show("", start + key + VIDEO_PAYLOAD, frame * 3000, marker=part == FRAME_PACKETS - 1)


async def ramp_video(seconds: float, rooms: int, viewers: int) -> list[StepResult]:
    """Ramp up the number of rooms, each with one camera and its viewers."""
    with ExitStack() as stack:
        room = HearthSfu(stack)
        everybody: list[TestPeer] = []
        created: list[tuple[TestPeer, TestPeer]] = []
        numbers = [count() for _ in range(rooms)]

        try:
            steps: list[StepResult] = []
            for n in range(rooms):
                camera = TestPeer(keep=False, microphone=False, audio_slots=0, camera=("",))
                everybody.append(await room.join(camera, n + 1))
                for number in range(viewers):
                    seen = TestPeer(keep=False, microphone=False, audio_slots=0, video_slots=1)
                    everybody.append(await room.join(seen, n + 1))
                    if number == 0:
                        created.append((camera, seen))
                    else:
                        seen.deafen()

                def all_show(number: int) -> None:
                    at = number % len(created)
                    send_video(created[at][0], next(numbers[at]))

                heard = [seen for _, seen in created]
                rate = float(FRAMES_PER_S * FRAME_PACKETS * len(created))
                done = await measure_step(
                    room.server, heard, viewers, len(created), rate, seconds, all_show
                )
                progress(f"  {n + 1} cameras: {done}")
                steps.append(done)
                if done.lost > done.out * seconds / 100:
                    break
            return steps
        finally:
            for peer in everybody:
                peer.close()


@scenario("capacity.audio", "capacity.audio.lost", "capacity.video", "capacity.video.lost")
def capacity(scale: Scale) -> list[Result]:
    os.sched_setaffinity(0, {LOAD_CORE})
    seconds = float(scale.of(4, 1))
    audio = uvloop.run(ramp_audio(seconds, scale.of(LISTENERS, 16)))
    video = uvloop.run(ramp_video(seconds, scale.of(12, 2), scale.of(50, 6)))
    return [*summarize_ramp("audio", audio), *summarize_ramp("video", video)]


# ---- with the whole server ----


HEARTBEAT_INTERVAL_S = 10.0
"""The interval of heartbeats, shorter than both gateways require."""


async def send_heartbeats(client: test_harness.Client, voice: VoiceBot) -> None:
    """Send the heartbeats of both gateways."""
    assert client.gateway is not None
    while True:
        await asyncio.sleep(HEARTBEAT_INTERVAL_S)
        await client.gateway.send(1, client.gateway.seq)
        await voice.say(3, {"t": 1, "seq_ack": -1})


async def join_voice(
    stack: AsyncExitStack, client: test_harness.Client, guild: int, channel: int, **peer: Any
) -> TestPeer:
    """Connect a user to a voice channel: gateway, voice gateway and media."""
    return await _connect(stack, VoiceBot(client, guild), channel, **peer)


async def _connect(stack: AsyncExitStack, voice: VoiceBot, channel: int, **peer: Any) -> TestPeer:
    client = voice.client
    await client.connect()
    stack.push_async_callback(voice.close)
    await voice.join(channel)
    await voice.dial()
    await voice.say(0, {**voice.identity(), "video": True, "streams": []})
    await voice.next(2)
    media = TestPeer(keep=False, **peer)
    stack.callback(media.close)
    offer = {"protocol": "webrtc", "type": "offer", "rev": 1, "data": media.offer()}
    await voice.say(1, {**offer, "rtc_connection_id": "x"})
    media.answered((await voice.next(4, 15))["sdp"])
    await asyncio.wait_for(media.connected.wait(), 15)
    beating = asyncio.create_task(send_heartbeats(client, voice))
    stack.callback(beating.cancel)
    return media


class VoiceGuild:
    """A running Hearth with a voice channel."""

    def __init__(self, server: Server, made: Any) -> None:
        url = f"http://{server.host}:{server.port}"
        self.server = server
        self.made = made
        self.api = cast(
            test_harness.Server, SimpleNamespace(url=url, scheme="http", port=server.port)
        )
        self.tokens = Path(made.tokens).read_text().split()
        self.channel = 0
        self.gateways: list[VoiceBot] = []
        """The voice gateway connections, in the order of joining."""

    async def open(self) -> None:
        """Create the voice channel."""
        owner = test_harness.Client(self.api, 0, self.made.owner_token, name="owner")
        body = {"name": "talk", "type": 2}
        response = await owner.post(f"/guilds/{self.made.guild}/channels", body)
        if response.status != 201:
            raise BenchmarkError(f"no voice channel: {response.body}")
        self.channel = int(response.body["id"])
        await owner.close()

    async def join(self, stack: AsyncExitStack, number: int, **peer: Any) -> TestPeer:
        """Let a member join."""
        client = test_harness.Client(
            self.api, self.made.users[number], self.tokens[number], name=f"m{number}"
        )
        stack.push_async_callback(client.close)
        self.gateways.append(voice := VoiceBot(client, self.made.guild))
        return await _connect(stack, voice, self.channel, **peer)


@scenario("participant.rss", "voice.rss")
def participant(scale: Scale) -> list[Result]:
    users = scale.of(200, 10)
    seeded = seed_guild(users + 1)

    async def measured(server: Server) -> tuple[float, float]:
        guild = VoiceGuild(server, seeded)
        await guild.open()
        async with AsyncExitStack() as stack:
            await guild.join(stack, 0, audio_slots=AUDIO_SLOTS, video_slots=VIDEO_SLOTS)
            await asyncio.sleep(3)
            loaded = server.rss_bytes()
            for number in range(1, users + 1):
                await guild.join(stack, number, audio_slots=AUDIO_SLOTS, video_slots=VIDEO_SLOTS)
            await asyncio.sleep(10)
            return (server.rss_bytes() - loaded) / users / 1024, loaded / 1e6

    with servers.hearth(seeded.data) as server:
        item, loaded = asyncio.run(measured(server))
    return [
        Result(
            "participant.rss",
            f"{item:.0f}",
            "≤ 400",
            item <= 400,
        ),
        Result("voice.rss", f"{loaded:.1f}", "< 130", loaded < 130),
    ]


MAX_PACKETS_PER_S = 3000
"""The highest rate of incoming packets. One core forwards fewer to a hundred users."""


BANDWIDTH_BPS = 40e6
"""More bandwidth than the whole call needs."""


async def report_bandwidth(voices: list[TestPeer]) -> None:
    """Report enough bandwidth for users who do not read their packets."""
    while True:
        for voice in voices:
            voice.send_rtcp(remb(1, BANDWIDTH_BPS))
        await asyncio.sleep(1)


@scenario("beside")
def chat_during_call(scale: Scale) -> list[Result]:
    """Measure chat while the media server uses half of the core."""
    users, online, seconds = scale.of(100, 6), scale.of(100, 10), scale.of(10, 2)
    seeded = seed_guild(users + online)
    acks: dict[str, list[float]] = {"with": [], "without": []}
    cores: list[float] = []

    async def measured(server: Server, load: LoadGenerator) -> None:
        guild = VoiceGuild(server, seeded)
        await guild.open()
        loop = asyncio.get_running_loop()
        async with AsyncExitStack() as stack:
            voices = [
                await guild.join(
                    stack,
                    online + n,
                    audio_slots=AUDIO_SLOTS,
                    video_slots=VIDEO_SLOTS,
                    camera=("",) if n < VIDEO_SLOTS else None,
                )
                for n in range(users)
            ]
            for voice in voices:
                voice.deafen()
            taking = asyncio.create_task(report_bandwidth(voices))
            stack.callback(taking.cancel)
            body = os.urandom(AUDIO_BYTES)
            # All audible users talk, and video comes on top.
            sounds = 50 * AUDIO_SLOTS
            rate = sounds
            frames = [count() for _ in range(VIDEO_SLOTS)]
            run: dict[str, Any] = {"requests": seeded.posts, "conns": 4, "size": 400}
            chat: dict[str, Any] = {"rate": 20, "seconds": seconds, "expect": online, **run}

            def send(number: int) -> None:
                turn = number * sounds // rate
                if turn != (number + 1) * sounds // rate:
                    voices[-1 - turn % min(AUDIO_SLOTS, users)].say(body, level=20)
                else:
                    at = number % VIDEO_SLOTS
                    send_video(voices[at], next(frames[at]))

            for _ in range(scale.rounds):
                # Find the amount of video that uses half of the core at this moment, because the
                # speed of machines varies.
                rate, core = sounds, 0.0
                while core < 50 and rate < MAX_PACKETS_PER_S:
                    if core:
                        rate = min(MAX_PACKETS_PER_S, max(rate + 50, int(rate * 51 / core)))
                    cpu, clock = server.cpu_ns(), time.monotonic()
                    await run_at_rate(rate, 2, send)
                    core = (server.cpu_ns() - cpu) / 1e7 / (time.monotonic() - clock)
                for kind in acks:
                    requested = loop.run_in_executor(None, lambda: load.run(**chat))
                    cpu = server.cpu_ns()
                    begun = time.monotonic()
                    while kind == "with" and not requested.done():
                        await run_at_rate(rate, 0.5, send)
                    if kind == "with":
                        cores.append((server.cpu_ns() - cpu) / 1e7 / (time.monotonic() - begun))
                    acks[kind].append((await requested)["ack"]["p99"])
                progress(
                    f"  {rate} packets in, core {cores[-1]:.0f} %: {acks['with'][-1]:.1f} ms, "
                    f"without {acks['without'][-1]:.1f} ms"
                )

    # Keep the load generator off the server's core.
    os.sched_setaffinity(0, {LOAD_CORE})
    with servers.hearth(seeded.data) as server, LoadGenerator(server) as load:
        load.open(online, seeded.tokens)
        asyncio.run(measured(server, load))
    if median(cores) < 45 and not scale.quick:
        raise BenchmarkError(f"calls took only {median(cores):.0f} % of the core")
    text = f"{format_spread(acks['with'], 1)}; core {median(cores):.0f} %; "
    return [
        Result(
            "beside",
            f"{text}without calls {format_spread(acks['without'], 1)}",
            "< 50",
            median(acks["with"]) < 50,
            {**acks, "cores": cores},
        )
    ]


JOIN_ROUNDS = 12

TIME_TO_AUDIO_JS = """() => new Promise((done) => {
  let pressed = 0;
  const press = () => { pressed ||= performance.now(); };
  document.addEventListener('pointerdown', press, { capture: true, once: true });
  const look = () => {
    if (pressed && tones().length) done(performance.now() - pressed);
    else setTimeout(look, 5);
  };
  look();
})"""
"""JavaScript: the time from the next click until someone is audible, in ms."""


@scenario("join")
def join(scale: Scale) -> list[Result]:
    """Let one browser talk while the other joins and leaves."""

    async def measured(server: test_harness.Server) -> list[float]:
        owner = server.create_user("ann", test_harness.PASSWORD)
        server.create_user("bob", test_harness.PASSWORD)
        guild, _ = server.guild("Den", "ann")
        server.join(guild, "bob")
        body = {"name": "Kitchen", "type": 2}
        channel = (await owner.post(f"/guilds/{guild}/channels", body)).body["id"]
        await owner.close()
        assert channel
        found: list[float] = []
        async with async_playwright() as playwright:
            browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
            ann = await Speaker.come(browser, server, "ann", 440)
            bob = await Speaker.come(browser, server, "bob", 880)
            await ann.join("Kitchen")
            for _ in range(scale.of(JOIN_ROUNDS, 2)):
                heard = asyncio.create_task(bob.page.evaluate(TIME_TO_AUDIO_JS))
                await bob.join("Kitchen")
                found.append(await asyncio.wait_for(heard, 30))
                await bob.leave()
                await ann.hears()
            await browser.close()
        return found

    with tempfile.TemporaryDirectory() as place:
        server = test_harness.Server(Path(place) / "data").start()
        try:
            found = asyncio.run(measured(server))
        finally:
            server.stop()
    return [
        Result(
            "join",
            format_spread(found, 0),
            "< 800",
            median(found) < 800,
            {"ms": found},
        )
    ]
