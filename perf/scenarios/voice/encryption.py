"""Compares an end-to-end encrypted call with the same call unencrypted."""

import asyncio
import os
import tempfile
from collections import defaultdict
from contextlib import AsyncExitStack, ExitStack
from functools import partial
from pathlib import Path

import uvloop
from playwright.async_api import Browser, async_playwright

from hearth.core.voice.ports import FramePolicy
from perf.scenarios.voice.capacity import AUDIO_SLOTS, send_heartbeats
from perf.scenarios.voice.forwarding import AUDIO_BYTES, HearthSfu, run_at_rate
from perf.support.harness import (
    CORES,
    LOAD_CORE,
    BenchmarkError,
    format_spread,
    median,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, ratios, scenario
from tests.support.dave.caller import DaveCaller, until
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.harness import Server
from tests.support.sfu.peer import TestPeer

PARTICIPANTS = 25
MODES = ["required", "off"]
SETTLE_S = 0.8
DRAIN_S = 5.0
"""Audio that waited for its key fills the jitter buffer, which would hide a gap."""

Samples = dict[str, list[float]]
"""One value per round, by mode."""

RAW_MICROPHONE_JS = """() => {
  for (const [key, value] of [['echo', false], ['noise', 'none'], ['gain', false]])
    localStorage.setItem(`hearth.voice.${key}`, JSON.stringify(value));
}"""
"""Speech processing would remove the test tone."""

METER_JS = """() => {
  let clickedAt, receiver, quietMs = 0;
  addEventListener('pointerdown', () => { clickedAt = performance.now(); }, true);
  const { promise, resolve } = Promise.withResolvers();
  window.firstSoundMs = promise;
  async function listen(event) {
    if (event.track.kind !== 'audio') return;
    const { readable } = new MediaStreamTrackProcessor({ track: event.track, maxBufferSize: 200 });
    for await (const chunk of readable) {
      const samples = new Float32Array(chunk.numberOfFrames);
      chunk.copyTo(samples, { planeIndex: 0, format: 'f32-planar' });
      if (samples.some((sample) => sample > 0.05)) {
        receiver = event.receiver;
        resolve(performance.now() - clickedAt);
      } else if (receiver === event.receiver) quietMs += chunk.duration / 1000;
      chunk.close();
    }
  }
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(...args) { super(...args); this.addEventListener('track', listen); }
  };
  window.interruptedMs = async () => {
    const stats = [...(await receiver.getStats()).values()];
    return [quietMs, stats.find(({ type }) => type === 'inbound-rtp').concealedSamples / 48];
  };
}"""
"""Times the first decoded sound, and adds up the silent and the concealed audio after it."""


class BrowserCall:
    """A call of two browsers and a crowd of silent clients."""

    def __init__(self, server: Server, browser: Browser, stack: AsyncExitStack) -> None:
        self._server, self._browser, self._stack = server, browser, stack
        self._owner = server.create_user("speaker")
        stack.push_async_callback(self._owner.close)
        server.create_user("listener")
        self._guild, _ = server.guild("Den", "speaker")
        server.join(self._guild, "listener")
        self._channel = self._accounts = 0
        self._mode = "off"
        self._crowd: list[DaveCaller] = []
        self.frames = {"off": bytes(AUDIO_BYTES)}
        """An audio frame as it is sent in each mode."""

    async def open(self, participants: int) -> None:
        """Connect everyone but the listener."""
        body = {"name": "Kitchen", "type": 2, "voice_encryption": self._mode}
        created = await self._owner.post(f"/guilds/{self._guild}/channels", body)
        self._channel = int(created.body["id"])
        speaker = await Speaker.come(self._browser, self._server, "speaker", 440, RAW_MICROPHONE_JS)
        await speaker.join("Kitchen")
        for _ in range(participants - 2):
            await self._add_caller()

    async def _add_caller(self) -> None:
        self._accounts += 1
        client = self._server.create_user(f"caller{self._accounts}")
        self._server.join(self._guild, client.name)
        caller = DaveCaller(client, self._guild, dave_json=True)
        self._stack.push_async_callback(client.close)
        self._stack.push_async_callback(caller.close)
        await client.connect()
        await caller.join(self._channel, self_deaf=True)
        self._crowd.append(await caller.connect())
        heartbeats = asyncio.create_task(send_heartbeats(client, caller))
        assert caller.reader is not None
        caller.reader.add_done_callback(lambda _: heartbeats.cancel())

    async def _remove_caller(self) -> None:
        await self._crowd.pop(0).join(None)

    async def _settle(self, browsers: int) -> None:
        """Wait until everyone is in the group, or nobody if the call is unencrypted."""
        size = len(self._crowd) + browsers if self._mode == "required" else 0
        await until(lambda: all(len(caller.dave.roster) == size for caller in self._crowd))
        await asyncio.sleep(SETTLE_S)

    async def measure(self, mode: str) -> tuple[float, float]:
        """Return the time to first sound, and the longer gap of a leave and a join, in ms."""
        self._mode = mode
        await self._owner.patch(f"/channels/{self._channel}", {"voice_encryption": mode})
        listener = await Speaker.come(self._browser, self._server, "listener", 880, METER_JS)
        await self._settle(browsers=1)
        await listener.join("Kitchen")
        first_sound_ms = await asyncio.wait_for(listener.page.evaluate("firstSoundMs"), 30)
        await self._settle(browsers=2)
        if mode == "required":
            self.frames[mode] = self._crowd[0].dave.encrypt(self.frames["off"])
        await asyncio.sleep(DRAIN_S)
        gaps_ms: list[float] = []
        for change in (self._remove_caller, self._add_caller):
            before = await listener.page.evaluate("interruptedMs()")
            await change()
            await self._settle(browsers=2)
            after = await listener.page.evaluate("interruptedMs()")
            gaps_ms += [end - start for start, end in zip(before, after, strict=True)]
        await listener.leave()
        await listener.page.context.close()
        return first_sound_ms, max(gaps_ms)


async def measure_browsers(
    server: Server, participants: int, rounds: int
) -> tuple[Samples, Samples, dict[str, bytes]]:
    """Return the times to first sound, the gaps, and a frame of each mode."""
    joins: Samples = defaultdict(list)
    gaps: Samples = defaultdict(list)
    async with (
        async_playwright() as playwright,
        await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS) as browser,
        AsyncExitStack() as stack,
    ):
        call = BrowserCall(server, browser, stack)
        await call.open(participants)
        for order in rotate_order(rounds, MODES):
            for mode in order:
                join_ms, gap_ms = await call.measure(mode)
                progress(f"  {mode}: first sound {join_ms:.0f} ms, gap {gap_ms:.0f} ms")
                joins[mode].append(join_ms)
                gaps[mode].append(gap_ms)
    return joins, gaps, call.frames


async def measure_cpu(frames: dict[str, bytes], participants: int, rounds: int) -> Samples:
    """Return the media server's CPU time per forwarded packet, in µs."""
    policies: dict[str, FramePolicy] = {"required": "encrypted", "off": "plain"}
    rooms: dict[str, list[TestPeer]] = defaultdict(list)
    costs: Samples = defaultdict(list)
    speakers = min(AUDIO_SLOTS, participants)

    def speak(mode: str, number: int) -> None:
        rooms[mode][number % speakers].say(frames[mode], level=20)

    with ExitStack() as stack:
        sfu = HearthSfu(stack)
        for room, mode in enumerate(MODES):
            for number in range(participants):
                peer = TestPeer(keep=False, microphone=number < speakers, audio_slots=AUDIO_SLOTS)
                stack.callback(peer.close)
                rooms[mode].append(await sfu.join(peer, room, frames=policies[mode]))
            await run_at_rate(speakers * 50, 0.5, partial(speak, mode))
        await asyncio.sleep(SETTLE_S)
        for order in rotate_order(rounds, MODES):
            for mode in order:
                cpu_ns, before = sfu.server.cpu_ns(), sum(peer.packets for peer in rooms[mode])
                sent = await run_at_rate(speakers * 50, 2, partial(speak, mode))
                await asyncio.sleep(SETTLE_S)
                received = sum(peer.packets for peer in rooms[mode]) - before
                if received < 0.95 * sent * (participants - 1):
                    raise BenchmarkError(f"{mode}: only {received} copies of {sent} packets")
                costs[mode].append((sfu.server.cpu_ns() - cpu_ns) / 1000 / received)
    return costs


def compare(key: str, samples: Samples, goal: float) -> Result:
    values = ratios(samples["required"], samples["off"])
    return Result(key, format_spread(values), f"≤ {goal}", median(values) <= goal, {**samples})


@scenario("dave.gap", "dave.join", "dave.cpu")
def dave(scale: Scale) -> list[Result]:
    participants = scale.of(PARTICIPANTS, 5)
    os.sched_setaffinity(0, CORES)
    with tempfile.TemporaryDirectory() as directory:
        server = Server(Path(directory) / "data").start()
        try:
            joins, gaps, frames = asyncio.run(measure_browsers(server, participants, scale.rounds))
        finally:
            server.stop()
    os.sched_setaffinity(0, {LOAD_CORE})
    costs = uvloop.run(measure_cpu(frames, participants, scale.rounds))
    gap = f"{format_spread(gaps['required'], 0)}; unencrypted {format_spread(gaps['off'], 0)}"
    return [
        Result("dave.gap", gap, "< 200", max(gaps["required"]) < 200, {**gaps}),
        compare("dave.join", joins, 1.5),
        compare("dave.cpu", costs, 1.1),
    ]
