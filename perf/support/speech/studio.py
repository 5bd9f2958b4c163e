"""Speaks into the virtual microphone, and measures what each listener hears and sees."""

import asyncio
import statistics
from array import array
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from perf.support.harness import BenchmarkError
from perf.support.speech import passages, scores
from perf.support.tunnel import sound_card, tones

DEVICES = ("microphone", "chromium", "firefox", "janus", "bare", "talker")
FRAME_BYTES = 2 * len(DEVICES)
PICTURE_INTERVAL_S = 0.25

Listeners = Mapping[str, Callable[[str], Awaitable[Any]]]
"""A speaker's name → a function that runs JavaScript in the page that plays on it."""


class Hearing(msgspec.Struct):
    """One listener's figures. The lists have a value for each passage."""

    delays_ms: list[int]
    scores: list[float]
    concealed_percent: float | None
    """None on the WebSocket, where the browser doesn't count it."""
    picture_delay_ms: float | None

    @property
    def delay_ms(self) -> float:
        return statistics.median(self.delays_ms)

    @property
    def score(self) -> float:
        return statistics.mean(self.scores)


class Take(NamedTuple):
    """One listener's recording. Scoring it would disturb the calls, so that happens after them."""

    spoken: "array[int]"
    played: "array[int]"
    passage_count: int
    concealed_percent: float | None
    picture_delay_ms: float | None

    def score(self) -> Hearing:
        size = passages.PASSAGE_S * tones.SAMPLE_RATE
        parts = [slice(number * size, (number + 1) * size) for number in range(self.passage_count)]
        return Hearing(
            [scores.delay_ms(self.spoken[part], self.played[part]) for part in parts],
            [scores.pesq(self.spoken[part], self.played[part]) for part in parts],
            self.concealed_percent,
            self.picture_delay_ms,
        )


def _concealed_percent(before: dict[str, int], after: dict[str, int]) -> float | None:
    if not after:
        return None
    concealed = after["concealedSamples"] - before["concealedSamples"]
    return 100 * concealed / (after["totalSamplesReceived"] - before["totalSamplesReceived"])


async def _watch(listeners: Listeners, delays: dict[str, list[float]]) -> None:
    while True:
        for name, run in listeners.items():
            if (delay := await run("() => pictureDelayMs()")) is not None:
                delays[name].append(delay)
        await asyncio.sleep(PICTURE_INTERVAL_S)


class Studio:
    """The sound card's recording so far. `read` must run in a task."""

    def __init__(self, directory: Path) -> None:
        self._signal = directory / "signal.raw"
        self._recorded = bytearray()

    async def read(self, stream: asyncio.StreamReader) -> None:
        while data := await stream.read(1 << 16):
            self._recorded += data

    async def record(self, signal: "array[int]") -> "dict[str, array[int]]":
        """Play a signal. Return each device's samples, from the signal's beginning on."""
        self._signal.write_bytes(signal.tobytes())
        start = len(self._recorded) // FRAME_BYTES * FRAME_BYTES
        with sound_card.play(self._signal) as player:
            await asyncio.to_thread(player.child.wait)
        end = len(self._recorded) // FRAME_BYTES * FRAME_BYTES
        samples = array("h", self._recorded[start:end])
        microphone = samples[:: len(DEVICES)]
        lead_in = _first_sound(microphone) - _first_sound(signal)
        del samples[: max(0, lead_in) * len(DEVICES)]
        return {name: samples[number :: len(DEVICES)] for number, name in enumerate(DEVICES)}

    async def speak(
        self, count: int, listeners: Listeners, *, has_video: bool = False
    ) -> dict[str, Take]:
        """Speak `count` passages, and return what each listener got."""
        pictures: dict[str, list[float]] = {name: [] for name in listeners}
        before = {name: await run("() => audioCounters()") for name, run in listeners.items()}
        watcher = asyncio.create_task(_watch(listeners if has_video else {}, pictures))
        recorded = await self.record(passages.load(count))
        watcher.cancel()
        after = {name: await run("() => audioCounters()") for name, run in listeners.items()}
        takes: dict[str, Take] = {}
        for name in listeners:
            if max(recorded[name]) < scores.AUDIBLE or (has_video and not pictures[name]):
                raise BenchmarkError(f"{name} got no sound or no picture")
            takes[name] = Take(
                recorded["microphone"],
                recorded[name],
                count,
                _concealed_percent(before[name], after[name]),
                statistics.median(pictures[name]) if has_video else None,
            )
        return takes


def _first_sound(samples: "array[int]") -> int:
    return next(index for index, sample in enumerate(samples) if sample > scores.AUDIBLE)
