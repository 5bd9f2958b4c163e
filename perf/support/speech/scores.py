"""Compares what a speaker played with what the microphone picked up."""

import shutil
import subprocess
import tempfile
import wave
from array import array
from itertools import groupby
from operator import mul
from pathlib import Path

from perf.support.harness import BenchmarkError, cache_dir, progress
from perf.support.tunnel.tones import SAMPLE_RATE

PESQ_VERSION = "0.2.0"
FRAME_MS = 2
MAX_DELAY_MS = 800
AUDIBLE = 300
"""The lowest peak of a frame that counts as sound."""


def install_scorer() -> Path:
    """Build the Rust crate `pesq` into the cache, unless it's there. Return its program."""
    root = cache_dir() / f"pesq-{PESQ_VERSION}"
    program = root / "bin/pesq-cli"
    if not program.exists():
        if shutil.which("cargo") is None:
            raise BenchmarkError("install Rust's cargo: see perf/README.md")
        progress("  building the PESQ scorer")
        options = ["--quiet", "--locked", "--version", PESQ_VERSION, "--root", str(root)]
        subprocess.run(["cargo", "install", *options, "pesq"], check=True)
    return program


def pesq(spoken: "array[int]", played: "array[int]") -> float:
    """Return the wideband score (ITU-T P.862.2), from about 1 to 4.6."""
    with tempfile.TemporaryDirectory() as directory:
        paths = [f"{directory}/spoken.wav", f"{directory}/played.wav"]
        for path, samples in zip(paths, (spoken, played), strict=True):
            with wave.open(path, "wb") as file:
                file.setparams((1, 2, SAMPLE_RATE, 0, "NONE", ""))
                file.writeframes(samples.tobytes())
        return float(subprocess.check_output([install_scorer(), *paths, "--wb"]))


def _envelope(samples: "array[int]") -> list[int]:
    size = SAMPLE_RATE * FRAME_MS // 1000
    return [max(samples[start : start + size]) for start in range(0, len(samples), size)]


def delay_ms(spoken: "array[int]", played: "array[int]") -> int:
    """Return the shift at which the two recordings' loudness matches best."""
    sent = _envelope(spoken)
    mean = sum(sent) // len(sent)
    centered = [peak - mean for peak in sent]
    heard = _envelope(played)
    shifts = range(MAX_DELAY_MS // FRAME_MS)
    return FRAME_MS * max(shifts, key=lambda shift: sum(map(mul, centered, heard[shift:])))


def longest_silence_s(played: "array[int]") -> float:
    runs = groupby(_envelope(played), lambda peak: peak < AUDIBLE)
    frames = max((len(list(run)) for is_silent, run in runs if is_silent), default=0)
    return frames * FRAME_MS / 1000
