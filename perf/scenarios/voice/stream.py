"""Streams a game to ten viewers: its cost against Janus, and how it holds up on poor links."""

import asyncio
import gc
import math
import os
import shutil
import time
from collections.abc import AsyncGenerator
from contextlib import ExitStack, asynccontextmanager
from typing import Literal, NamedTuple

import uvloop

from perf.scenarios.voice.forwarding import HearthSfu, Janus
from perf.support.harness import (
    LOAD_CORE,
    BenchmarkError,
    format_spread,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, ratios, scenario
from perf.support.stream.clients import Streamer, Viewer
from perf.support.stream.clip import BITRATE, CLIP_S, FRAME_RATE, load_clip
from tests.support.link.path import NetworkPath

VIEWERS = 10
ROUND_TRIP_S, LOSS, DEADLINE_S = 0.04, 0.01, 0.1
POOR_LINK_BITRATE = 1e6
STATUS_INTERVAL_S = 1.0
SERVER_LINK_BITRATE, UPLOAD_LIMIT_BITRATE = 20e6, 18e6
SHORT_QUEUE_S, UPLINK_FRAME_DEADLINE_S = 0.02, 2.0

UplinkCase = Literal["ceiling", "long", "short", "halved", "fast"]


class UplinkPeriod(NamedTuple):
    """A part of a run behind one uplink, with the limit and the sender's bitrate at its end."""

    began: float
    ended: float
    frames: range
    blamed_s: int
    """The seconds in which a viewer was told that its own link is at fault, summed."""
    limit: float
    bitrate: float


class Stream:
    """One sender and its viewers on a media server."""

    def __init__(self, sfu: HearthSfu | Janus, *, has_own_addresses: bool = False) -> None:
        self.sfu = sfu
        self.host = sfu.host if isinstance(sfu, Janus) else "127.0.0.1"
        self.sender = Streamer(load_clip(), self.host)
        self.viewers = [
            Viewer(number, f"127.0.1.{number}" if has_own_addresses else self.host)
            for number in range(1, VIEWERS + 1)
        ]
        self.peers = [self.sender, *self.viewers]
        self.was_lowered = False
        self._status_at = 0.0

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
        first, end = len(self.sender.sent_at), time.monotonic() + seconds
        while (now := time.monotonic()) < end:
            for peer in self.peers:
                peer.poll(time.monotonic())
            if (
                adapts
                and now >= self._status_at + STATUS_INTERVAL_S
                and isinstance(self.sfu, HearthSfu)
            ):
                self._status_at = now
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
async def open_stream(name: str, *, has_own_addresses: bool = False) -> AsyncGenerator[Stream]:
    with ExitStack() as stack:
        sfu = Janus(stack, "h264") if name == "janus" else HearthSfu(stack)
        stream = Stream(sfu, has_own_addresses=has_own_addresses)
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
        results.append(Result("stream.janus", format_spread(shares), "", None))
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


class UplinkRun:
    """A stream whose viewers all start at once, behind one simulated uplink."""

    def __init__(self, stream: Stream, sfu: HearthSfu) -> None:
        self.stream = stream
        self.sfu = sfu
        self.link = NetworkPath(0)
        self.link.rate = SERVER_LINK_BITRATE
        self.judged = stream.viewers

    async def start(self) -> None:
        """Talk for a second, and then let everybody watch."""
        for peer in self.stream.peers:
            peer.set_link(ROUND_TRIP_S, 0)
            peer.server_link = self.link
        self.stream.sender.talks = True
        await self.stream.run(1)
        self.stream.watch(self.stream.viewers)

    async def measure(self, seconds: int) -> UplinkPeriod:
        """Continue the stream, and return how the worst viewer fares."""
        stream, blamed = self.stream, 0
        began, first_frame = time.monotonic(), len(stream.sender.sent_at)
        for _ in range(seconds):
            await stream.run(1)
            for viewer in self.judged:
                reply = self.sfu.ask(command="status", user=stream.peers.index(viewer) + 1)
                blamed += any(status["limit"] == "viewer_link" for status in reply["streams"])
        ended, frames = time.monotonic(), range(first_frame, len(stream.sender.sent_at))
        limit = self.sfu.ask(command="uplink")["limit"]
        return UplinkPeriod(began, ended, frames, blamed, limit, stream.sender.bitrate)

    def summarize(self, period: UplinkPeriod) -> dict[str, float]:
        """Return a period's figures, once its last packets have had time to arrive."""
        sent = [at for at in self.stream.sender.audio_sent_at if period.began <= at < period.ended]
        heard = min(
            sum(viewer.audio_delays_s.get(at, math.inf) <= DEADLINE_S for at in sent)
            for viewer in self.judged
        )
        frames = min(
            self.stream.count_frames(viewer, period.frames, UPLINK_FRAME_DEADLINE_S)
            for viewer in self.judged
        )
        return {
            "audio": 100 * (1 - heard / len(sent)),
            "fps": frames / (period.ended - period.began),
            "blamed_s": period.blamed_s,
            "limit": period.limit if period.limit < math.inf else 0,
            "bitrate": period.bitrate,
        }


async def measure_uplink(case: UplinkCase, scale: Scale) -> Result:
    """Ten viewers want four times the server's upload, unless the server is fast."""
    async with open_stream("hearth", has_own_addresses=True) as stream:
        assert isinstance(stream.sfu, HearthSfu)
        run = UplinkRun(stream, stream.sfu)
        if case == "ceiling":
            stream.sfu.ask(command="limit", bitrate=UPLOAD_LIMIT_BITRATE)
        elif case == "short":
            run.link.queue_s = SHORT_QUEUE_S
        elif case == "fast":
            run.link.rate, run.judged = 0, stream.viewers[2:]
            for poor in stream.viewers[:2]:
                poor.down.rate = POOR_LINK_BITRATE
        await run.start()
        periods = [await run.measure(scale.of(15, 5))]
        if case == "halved":
            run.link.rate /= 2
            periods.append(await run.measure(scale.of(30, 5)))
            run.link.rate *= 2
            periods.append(await run.measure(scale.of(20, 5)))
        elif case in ("long", "short"):
            periods.append(await run.measure(scale.of(20, 5)))
        await stream.run(UPLINK_FRAME_DEADLINE_S)
        return judge_uplink(case, [run.summarize(period) for period in periods], stream.was_lowered)


def judge_uplink(case: UplinkCase, periods: list[dict[str, float]], was_lowered: bool) -> Result:
    detail = {"periods": periods}
    audio = [period["audio"] for period in periods]
    frame_rate = min(period["fps"] for period in periods)
    if case == "ceiling":
        if frame_rate < 30:
            raise BenchmarkError("the upload limit stopped a viewer's video")
        return Result("stream.audio", f"{audio[0]:.1f}", "< 1", audio[0] < 1, detail)
    is_met = max(audio) < 3 and frame_rate >= 50 and not any(each["blamed_s"] for each in periods)
    if case == "fast":
        text = f"{periods[0]['bitrate'] / 1e6:.0f} Mbit/s at {frame_rate:.0f} FPS"
        return Result("stream.uplink_fast", text, "unchanged", is_met and not was_lowered, detail)
    if case == "halved":
        is_met &= periods[2]["limit"] > 1.3 * periods[1]["limit"]
    first, *later = periods
    text = (
        f"{first['audio']:.1f}% at {first['fps']:.0f} FPS /"
        f" {max(audio[1:]):.1f}% at {min(period['fps'] for period in later):.0f} FPS"
    )
    return Result(f"stream.uplink_{case}", text, "< 3% at ≥ 50 FPS", is_met, detail)


@scenario(
    "stream.janus",
    "stream.cpu",
    "stream.loss",
    "stream.loss_both",
    "stream.poor_link",
    "stream.join",
    "stream.audio",
    rounds=3,
)
def stream(scale: Scale) -> list[Result]:
    os.sched_setaffinity(0, {LOAD_CORE})
    return [
        *compare_cpu(scale.rounds),
        *uvloop.run(measure_links(scale)),
        uvloop.run(measure_uplink("ceiling", scale)),
    ]


@scenario("stream.uplink_long", "stream.uplink_short", "stream.uplink_halved", "stream.uplink_fast")
def stream_uplink(scale: Scale) -> list[Result]:
    os.sched_setaffinity(0, {LOAD_CORE})
    cases: list[UplinkCase] = ["long", "short", "halved", "fast"]
    return [uvloop.run(measure_uplink(case, scale)) for case in cases]
