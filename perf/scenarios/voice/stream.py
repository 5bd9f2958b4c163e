"""Streams a game to ten viewers: its cost against Janus, and how it holds up on poor links."""

import asyncio
import gc
import math
import os
import shutil
import time
from collections.abc import AsyncGenerator
from contextlib import ExitStack, asynccontextmanager

import uvloop

from perf.scenarios.voice.forwarding import HearthSfu, Janus
from perf.support.harness import (
    LOAD_CORE,
    BenchmarkError,
    format_spread,
    median,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, ratios, scenario
from perf.support.stream.clients import Streamer, Viewer
from perf.support.stream.clip import BITRATE, CLIP_S, FRAME_RATE, load_clip
from tests.support.sfu.network import NetworkPath

VIEWERS = 10
ROUND_TRIP_S, LOSS, DEADLINE_S = 0.04, 0.01, 0.1
POOR_LINK_BITRATE = 1e6
SERVER_LINK_BITRATE, UPLOAD_LIMIT_BITRATE = 20e6, 18e6


class Stream:
    """One sender and its viewers on a media server."""

    def __init__(self, sfu: HearthSfu | Janus) -> None:
        self.sfu = sfu
        self.host = sfu.host if isinstance(sfu, Janus) else "127.0.0.1"
        self.sender = Streamer(load_clip(), self.host)
        self.viewers = [Viewer(number + 1, self.host) for number in range(VIEWERS)]
        self.peers = [self.sender, *self.viewers]
        self.was_lowered = False

    async def connect(self) -> None:
        """Connect everyone. On Hearth, nobody watches yet."""
        await self.sfu.open()
        if isinstance(self.sfu, Janus):
            feed = await self.sfu.publish(self.sender)
            await asyncio.sleep(1)  # Janus lists the feed a moment after the handshake.
            for viewer in self.viewers:
                await self.sfu.subscribe([feed], viewer)
            return
        for peer in self.peers:
            await self.sfu.join(peer, frames="encrypted")
        self.sfu.ask(command="share", user=1)

    def watch(self, viewers: list[Viewer]) -> None:
        """Subscribe viewers to the screen."""
        if isinstance(self.sfu, HearthSfu):
            for viewer in viewers:
                self.sfu.ask(command="watch", user=self.peers.index(viewer) + 1)

    async def run(self, seconds: float, *, adapts: bool = True) -> range:
        """Stream, and return the numbers of the frames that were sent."""
        first, status_at = len(self.sender.sent_at), time.monotonic()
        end = status_at + seconds
        while (now := time.monotonic()) < end:
            for peer in self.peers:
                peer.poll(time.monotonic())
            if adapts and now >= status_at + 1 and isinstance(self.sfu, HearthSfu):
                status_at = now
                for status in self.sfu.ask(command="status", user=1)["streams"]:
                    self.sender.bitrate = min(BITRATE, status["max_bitrate"] or BITRATE)
                    self.was_lowered |= self.sender.bitrate < BITRATE
            await asyncio.sleep(0)
        frames = range(first, len(self.sender.sent_at))
        if seconds >= CLIP_S and len(frames) < 0.95 * FRAME_RATE * seconds:
            raise BenchmarkError("the load fell behind: it needs a core of its own")
        return frames

    def count_frames(self, viewer: Viewer, frames: range, deadline_s: float = DEADLINE_S) -> int:
        """Return how many of the frames a viewer could decode in time."""
        sent_at, decodable_at = self.sender.sent_at, viewer.decodable_at
        return sum(decodable_at.get(n, math.inf) - sent_at[n] <= deadline_s for n in frames)


@asynccontextmanager
async def open_stream(name: str) -> AsyncGenerator[Stream]:
    with ExitStack() as stack:
        stream = Stream(Janus(stack, "h264") if name == "janus" else HearthSfu(stack))
        gc.disable()  # The generator's pauses would count as late frames.
        try:
            await stream.connect()
            yield stream
        finally:
            gc.enable()
            for peer in stream.peers:
                peer.close()
            await stream.sfu.close()


async def measure_cpu(name: str) -> float:
    """Return the percentage of a core that one loop of the clip takes."""
    async with open_stream(name) as stream:
        stream.watch(stream.viewers)
        await stream.run(1.5)
        before = stream.sfu.server.cpu_ns()
        frames = await stream.run(CLIP_S, adapts=False)
        percent = (stream.sfu.server.cpu_ns() - before) / CLIP_S / 1e7
        await stream.run(0.3)
        fewest = min(stream.count_frames(viewer, frames, 1) for viewer in stream.viewers)
        progress(f"  {name}: {percent:.1f}% of a core, {fewest} of {len(frames)} frames")
        if fewest < 0.99 * len(frames):
            raise BenchmarkError(f"{name} lost frames on a perfect link")
        return percent


def compare_cpu(rounds: int) -> list[Result]:
    names = ["hearth", "janus"] if shutil.which("janus") else ["hearth"]
    cpu: dict[str, list[float]] = {name: [] for name in names}
    for order in rotate_order(rounds, names):
        for name in order:
            cpu[name].append(uvloop.run(measure_cpu(name)))
    results = [Result("stream.cpu", format_spread(cpu["hearth"], 0), "", None, {**cpu})]
    if "janus" in cpu:
        shares = ratios(cpu["hearth"], cpu["janus"])
        results.append(
            Result("stream.janus", format_spread(shares), "≤ 0.5", median(shares) <= 0.5)
        )
    return results


async def measure_joins(stream: Stream) -> Result:
    """Each viewer joins right after the previous one's keyframe, which is the worst time."""
    waits: list[float] = []
    for viewer in stream.viewers:
        began = time.monotonic()
        await stream.run(ROUND_TRIP_S / 2)
        stream.watch([viewer])
        while not viewer.decodable_at:
            if time.monotonic() - began > 10:
                raise BenchmarkError("a viewer got no picture")
            await stream.run(0.01)
        waits.append(min(viewer.decodable_at.values()) - began)
    return Result("stream.join", f"{max(waits):.2f}", "≤ 1", max(waits) <= 1, {"seconds": waits})


async def measure_loss(stream: Stream, seconds: float, *, at_sender: bool) -> Result:
    stream.sender.set_link(ROUND_TRIP_S * at_sender, LOSS * at_sender)
    for viewer in stream.viewers:
        viewer.set_link(ROUND_TRIP_S, LOSS)
    await stream.run(1)
    frames = await stream.run(seconds)
    await stream.run(2 * DEADLINE_S)
    shares = [100 * stream.count_frames(viewer, frames) / len(frames) for viewer in stream.viewers]
    worst, detail = min(shares), {"percent": shares}
    if at_sender:
        return Result("stream.loss_both", f"{worst:.1f}", "", None, detail)
    return Result("stream.loss", f"{worst:.1f}", "≥ 99", worst >= 99, detail)


async def measure_poor_link(stream: Stream, seconds: float) -> Result:
    poor, *others = stream.viewers
    rates: list[float] = []
    keyframes = stream.sender.requested_keyframes
    for bitrate, duration_s in ((0, CLIP_S), (POOR_LINK_BITRATE, seconds)):
        poor.down.rate = bitrate
        frames = await stream.run(duration_s)
        await stream.run(2 * DEADLINE_S)
        rates.append(min(stream.count_frames(viewer, frames) for viewer in others) / duration_s)
    before, after = map(round, rates)
    keyframes = stream.sender.requested_keyframes - keyframes
    assert isinstance(stream.sfu, HearthSfu)
    (status,) = stream.sfu.ask(command="status", user=2)["streams"]
    detail = {"fps": rates, "keyframes": keyframes, "limit": status["limit"]}
    is_unharmed = after >= before and not stream.was_lowered and keyframes <= seconds / CLIP_S
    is_met = is_unharmed and status["limit"] == "viewer_link"
    return Result("stream.poor_link", f"{before} / {after}", "unchanged", is_met, detail)


async def measure_links(scale: Scale) -> list[Result]:
    async with open_stream("hearth") as stream:
        for peer in stream.peers:
            peer.set_link(ROUND_TRIP_S, 0)
        await stream.run(1)
        results = [
            await measure_joins(stream),
            await measure_loss(stream, scale.of(20, 3), at_sender=False),
            await measure_loss(stream, scale.of(10, 3), at_sender=True),
        ]
        for peer in stream.peers:
            peer.set_link(ROUND_TRIP_S, 0)
        return [*results, await measure_poor_link(stream, scale.of(30, 6))]


async def measure_full_upload(seconds: float, *, is_limited: bool) -> Result:
    """All viewers start at once, and want four times the server's upload."""
    async with open_stream("hearth") as stream:
        assert isinstance(stream.sfu, HearthSfu)
        if is_limited:
            stream.sfu.ask(command="limit", bitrate=UPLOAD_LIMIT_BITRATE)
        link = NetworkPath(0)
        link.rate = SERVER_LINK_BITRATE
        for peer in stream.peers:
            peer.set_link(ROUND_TRIP_S, 0)
            peer.server_link = link
        for is_measured in (False, True):
            stream.sender.audio_packets, stream.sender.talks = 0, True
            for viewer in stream.viewers:
                viewer.audio_delays_s.clear()
            stream.watch(stream.viewers if is_measured else [])
            await stream.run(seconds if is_measured else 1)
            stream.sender.talks = False
            await stream.run(2 * DEADLINE_S)
        heard = min(sum(s <= DEADLINE_S for s in each.audio_delays_s) for each in stream.viewers)
        percent = 100 * (1 - heard / stream.sender.audio_packets)
        frame_rates = [len(viewer.decodable_at) / seconds for viewer in stream.viewers]
        detail = {"fps": frame_rates, "bitrate": stream.sender.bitrate}
        if not is_limited:
            return Result("stream.audio_unlimited", f"{percent:.0f}", "", None, detail)
        if min(frame_rates) < 30:
            raise BenchmarkError("the upload limit stopped a viewer's video")
        return Result("stream.audio", f"{percent:.1f}", "< 1", percent < 1, detail)


@scenario(
    "stream.janus",
    "stream.cpu",
    "stream.loss",
    "stream.loss_both",
    "stream.poor_link",
    "stream.join",
    "stream.audio",
    "stream.audio_unlimited",
    rounds=3,
)
def stream(scale: Scale) -> list[Result]:
    os.sched_setaffinity(0, {LOAD_CORE})
    return [
        *compare_cpu(scale.rounds),
        *uvloop.run(measure_links(scale)),
        uvloop.run(measure_full_upload(scale.of(15, 5), is_limited=True)),
        uvloop.run(measure_full_upload(scale.of(15, 5), is_limited=False)),
    ]
