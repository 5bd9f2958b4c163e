"""A virtual sound card: a microphone that picks up the test signal, and a speaker per browser.

The devices are channels of one PulseAudio null sink, so their recordings share a sample clock.
"""

import asyncio
import os
import time
from array import array
from bisect import bisect_left
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

from perf.support.harness import CORES, PinnedProcess
from perf.support.tunnel import tones
from tests.support.harness import START_TIMEOUT_S, wait_until

CHANNELS = ("microphone", "chromium", "firefox")
RAW = ("--raw", "--format=s16ne", f"--rate={tones.SAMPLE_RATE}")
SIGNAL_LOOPS = 150
"""Twelve minutes, which outlasts any run."""


class Recording:
    """The classified frames of every device so far."""

    def __init__(self) -> None:
        self.frames: dict[str, list[int | None]] = {name: [] for name in CHANNELS}
        self._walls: list[float] = []

    @property
    def position_ms(self) -> int:
        return len(self._walls) * tones.FRAME_MS

    def seconds_to_sound(self, device: str, wall: float) -> float | None:
        """Return the time from `wall` to a device's next tone, if it has played one yet."""
        first = bisect_left(self._walls, wall)
        played = tones.find_tones(self.frames[device][first:])
        return self._walls[first + played[0].start_ms // tones.FRAME_MS] - wall if played else None

    async def read(self, stream: asyncio.StreamReader) -> None:
        while True:
            samples = array("h", await stream.readexactly(2 * tones.FRAME_SAMPLES * len(CHANNELS)))
            self._walls.append(time.time())
            for channel, frames in enumerate(self.frames.values()):
                frames.append(tones.classify(samples[channel :: len(CHANNELS)]))


@asynccontextmanager
async def start_pulseaudio(directory: Path, devices: list[str]) -> AsyncGenerator[None]:
    """Start a private PulseAudio for this process's children. `PULSE_SINK` selects a speaker."""
    socket = directory / "pulse.sock"
    os.environ.update(PULSE_SERVER=f"unix:{socket}", PULSE_SOURCE="input")
    modules = [*devices, f"native-protocol-unix socket={socket} auth-anonymous=1"]
    command = ["pulseaudio", "-n", "--exit-idle-time=-1", "--log-level=error"]
    command += [f"--load=module-{module}" for module in modules]
    with PinnedProcess(command, *CORES):
        await asyncio.wait_for(wait_until(socket.exists), START_TIMEOUT_S)
        yield


@asynccontextmanager
async def record_devices(
    directory: Path, names: Sequence[str]
) -> AsyncGenerator[asyncio.StreamReader]:
    """Create a microphone with the first name and speakers with the others. Yield their samples."""
    channels = {name: f"aux{number}" for number, name in enumerate(names)}
    channel_map = ",".join(channels.values())
    mono = "channels=1 channel_map=mono remix=no master_channel_map"
    modules = [
        f"null-sink sink_name=card rate=48000 channel_map={channel_map} norewinds=1",
        *(f"remap-sink sink_name={name} master=card {mono}={at}" for name, at in channels.items()),
        f"remap-source source_name=input master=card.monitor {mono}={channels[names[0]]}",
    ]
    async with AsyncExitStack() as stack:
        await stack.enter_async_context(start_pulseaudio(directory, modules))
        recorder = await asyncio.create_subprocess_exec(
            *("parec", *RAW, "--device=card.monitor", "--latency-msec=20"),
            *(f"--channels={len(names)}", f"--channel-map={channel_map}"),
            stdout=asyncio.subprocess.PIPE,
        )
        stack.push_async_callback(recorder.communicate)
        stack.callback(recorder.terminate)
        assert recorder.stdout is not None
        yield recorder.stdout


def play(signal: Path) -> PinnedProcess:
    """Play a file of raw samples into the microphone."""
    command = ["pacat", *RAW, "--channels=1", "--device=microphone", str(signal)]
    return PinnedProcess(command, *CORES)


@asynccontextmanager
async def open_sound_card(directory: Path) -> AsyncGenerator[Recording]:
    """Play the test signal into the microphone, and record all devices."""
    signal = directory / "signal.raw"
    signal.write_bytes(tones.synthesize().tobytes() * SIGNAL_LOOPS)
    async with record_devices(directory, CHANNELS) as samples:
        recording = Recording()
        reader = asyncio.create_task(recording.read(samples))
        try:
            with play(signal):
                yield recording
        finally:
            reader.cancel()
            await asyncio.wait([reader])
