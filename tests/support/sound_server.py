"""Runs a real PulseAudio or PipeWire on a private socket, plays tones and measures them."""

import asyncio
import cmath
import math
import subprocess
from array import array
from collections.abc import Sequence
from pathlib import Path

from tests.support.companion import Desktop, Program
from tests.support.harness import WAIT_TIMEOUT_S, poll_until, wait_until

SAMPLE_RATE = 48_000
FORMAT = (
    "--raw",
    "--format=float32ne",
    f"--rate={SAMPLE_RATE}",
    "--channels=2",
    "--latency-msec=100",
)
AUDIBLE_DB = -30
INAUDIBLE_DB = -75
MICROPHONE_HZ = 1200

NO_HARDWARE = {
    "main.lua.d/89-test.lua": """alsa_monitor.enabled = false
        v4l2_monitor.enabled = false
        libcamera_monitor.enabled = false""",
    "bluetooth.lua.d/89-test.lua": "bluez_monitor.enabled = false",
    "wireplumber.conf.d/test.conf": """wireplumber.profiles = { main = {
        hardware.audio = disabled, hardware.bluetooth = disabled, hardware.video-capture = disabled
    } }""",
}
"""Keeps WirePlumber away from the machine's devices. Version 0.5 reads only the last file."""


def level_db(samples: Sequence[float], hertz: float) -> float:
    """Return a tone's level. A Hann window keeps louder tones out of it."""
    count = len(samples)
    total = sum(
        sample
        * (1 - math.cos(math.tau * i / count))
        * cmath.rect(1, math.tau * hertz * i / SAMPLE_RATE)
        for i, sample in enumerate(samples)
    )
    return 20 * math.log10(2 * abs(total) / count + 1e-10)


def _disable_hardware(desktop: Desktop) -> None:
    for name, text in NO_HARDWARE.items():
        file = Path(desktop.env["HOME"], ".config/wireplumber", name)
        file.parent.mkdir(parents=True)
        file.write_text(text)


class SoundServer:
    """Has the outputs `speakers` and `headphones`, and a `microphone` that picks up a tone."""

    def __init__(self, desktop: Desktop) -> None:
        self._desktop = desktop

    async def start(self, kind: str) -> None:
        desktop = self._desktop
        if kind == "pulseaudio":
            modules = "-Lmodule-native-protocol-unix", "-Lmodule-stream-restore"
            desktop.start("pulseaudio", "-n", "--exit-idle-time=-1", *modules)
        else:
            desktop.start("pipewire")
            await wait_until((desktop.runtime_dir / "pipewire-0").exists)
            _disable_hardware(desktop)
            desktop.start("wireplumber")
            desktop.start("pipewire-pulse")
        await wait_until((desktop.runtime_dir / "pulse/native").exists)
        for sink in ("speakers", "headphones", "room"):
            await self.pactl(f"load-module module-null-sink sink_name={sink} norewinds=1")
        await self.pactl(
            "load-module module-remap-source source_name=microphone master=room.monitor"
        )

        async def has_defaults() -> bool:
            # PipeWire's session manager may still be starting.
            try:
                await self.pactl("set-default-sink speakers")
                await self.pactl("set-default-source microphone")
            except AssertionError:
                return False
            return await self.pactl("get-default-source") == "microphone"

        await asyncio.wait_for(poll_until(has_defaults), WAIT_TIMEOUT_S)
        self.play("Voice", MICROPHONE_HZ, MICROPHONE_HZ, "--device=room")

    async def pactl(self, command: str) -> str:
        return (await self._desktop.run("pactl", *command.split())).strip()

    async def find_captures(self, source: str) -> list[str]:
        """Return the IDs of the streams that record a source."""
        sources = map(str.split, (await self.pactl("list short sources")).splitlines())
        (source_id,) = (id for id, name, *_ in sources if name == source)
        captures = map(str.split, (await self.pactl("list short source-outputs")).splitlines())
        return [id for id, recorded_id, *_ in captures if recorded_id == source_id]

    async def move_capture(self, source: str, target: str) -> None:
        """Move a source's only recorder to another source, without telling it."""
        (capture_id,) = await self.find_captures(source)
        await self.pactl(f"move-source-output {capture_id} {target}")

    def play(self, name: str, left_hz: int, right_hz: int, *options: str) -> Program:
        """Start a program that plays a tone at -12 dB on each channel, for five minutes."""
        second = array("f")
        for i in range(SAMPLE_RATE):
            second.extend(
                math.sin(math.tau * hz * i / SAMPLE_RATE) / 4 for hz in (left_hz, right_hz)
            )
        file = self._desktop.runtime_dir / f"{left_hz}-{right_hz}.raw"
        file.write_bytes(second.tobytes())
        loop = (
            'file=$1; shift; exec pacat "$@" < <(for i in {1..300}; do cat "$file" || break; done)'
        )
        command = "-c", loop, "bash", str(file), f"--client-name={name}", *FORMAT, *options
        return self._desktop.start("bash", *command)

    async def _record(self, source: str) -> "array[float]":
        """Return a fifth of a second, after as much for the recording to settle."""
        length_bytes = SAMPLE_RATE * 2 * 4 // 5
        recorder = await asyncio.create_subprocess_exec(
            "parec", f"--device={source}", *FORMAT, stdout=subprocess.PIPE, env=self._desktop.env
        )
        try:
            await recorder.stdout.readexactly(length_bytes)
            return array("f", await recorder.stdout.readexactly(length_bytes))
        finally:
            recorder.kill()
            await recorder.communicate()

    async def carries(self, source: str, left: set[int], right: set[int], others: set[int]) -> None:
        """Wait until each channel of a source has its tones, and none of the remaining ones."""
        levels: list[dict[int, float]] = []

        def is_right(channel: dict[int, float], wanted: set[int]) -> bool:
            return all(
                level > AUDIBLE_DB if hertz in wanted else level < INAUDIBLE_DB
                for hertz, level in channel.items()
            )

        try:
            async with asyncio.timeout(WAIT_TIMEOUT_S):
                while not levels or not all(map(is_right, levels, (left, right))):
                    samples = await self._record(source)
                    levels = [
                        {
                            hertz: level_db(samples[channel::2], hertz)
                            for hertz in left | right | others
                        }
                        for channel in (0, 1)
                    ]
        except TimeoutError:
            raise AssertionError(f"{source} has {levels}, not {left} and {right}") from None
