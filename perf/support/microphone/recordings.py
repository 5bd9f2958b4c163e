"""Voices and noises from Debian's packages. perf/README.md has the credits and licenses."""

import random
import subprocess
import tempfile
from array import array
from collections.abc import Iterable
from itertools import accumulate
from math import sqrt
from operator import add, mul
from pathlib import Path
from typing import TypeAlias

import av
import av.filter

from perf.support.harness import cache_dir, progress
from perf.support.speech.passages import SPEECH_S, VOICES, find_prompts

RATE = 48_000
PROMPTS_PER_VOICE = 3
WHISPER_FILTERS = (
    "afftfilt=win_size=256:real='hypot(re,im)*cos(random(0)*2*PI)':imag='hypot(re,im)*sin(random(0)*2*PI)'",
    "highpass=600",
)
"""Random phases in short windows remove the pitch, and whispers have little bass."""

Sound: TypeAlias = "array[float]"


def _unpack(package: str) -> Path:
    """Return a package's /usr/share from the cache. Installing it would add programs too."""
    root = cache_dir() / "recordings" / package
    if not root.exists():
        progress(f"  downloading {package}")
        root.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=root.parent) as directory:
            subprocess.run(["apt-get", "-qq", "download", package], cwd=directory, check=True)
            unpacked = Path(directory) / "files"
            subprocess.run(["dpkg", "-x", *Path(directory).glob("*.deb"), unpacked], check=True)
            unpacked.rename(root)
    return root / "usr/share"


def apply_filters(frames: Iterable[av.AudioFrame], *filters: str, rate: int = RATE) -> Sound:
    """Return frames as mono samples, after FFmpeg's filters."""
    inputs = list(frames)
    first = inputs[0]
    graph = av.filter.Graph()
    source = graph.add_abuffer(
        sample_rate=first.sample_rate, format=first.format.name, layout=first.layout.name
    )
    last = f"aformat=sample_fmts=flt:sample_rates={rate}:channel_layouts=mono"
    nodes = [graph.add(*each.split("=", 1)) for each in (*filters, last)]
    graph.link_nodes(source, *nodes, graph.add("abuffersink")).configure()
    for frame in (*inputs, None):
        graph.push(frame)
    samples = array("f")
    while True:
        try:
            output = graph.pull()
        except EOFError:
            return samples
        assert isinstance(output, av.AudioFrame)
        samples.frombytes(bytes(output.planes[0])[: samples.itemsize * output.samples])


def _read(path: Path, *filters: str) -> Sound:
    with av.open(str(path)) as container:
        return apply_filters(container.decode(audio=0), *filters)


def _join(paths: Iterable[Path]) -> Sound:
    return sum(map(_read, sorted(paths)), array("f"))


def power(sound: Sound) -> float:
    return sum(map(mul, sound, sound)) / len(sound)


def at_level(sound: Sound, db: float) -> Sound:
    gain = 10 ** (db / 20) / sqrt(power(sound))
    return array("f", map(gain.__mul__, sound))


def mix(sound: Sound, other: Sound) -> Sound:
    """Add `other` to a sound, in a loop if it is shorter."""
    return array("f", map(add, sound, other * (len(sound) // len(other) + 1)))


def _prompts(first: int, count: int) -> list[Path]:
    # Each language has the same prompts, so the voices take different ones.
    numbers = range(first, first + count)
    return [find_prompts(VOICES[number % len(VOICES)])[number] for number in numbers]


def speech() -> list[Sound]:
    """Return 22 passages: 15 from studios, and seven from ordinary rooms and microphones."""
    sphinx = _unpack("pocketsphinx-testdata") / "pocketsphinx/test/data"
    codec2 = _read(_unpack("codec2-examples") / "codec2/raw/speech_orig_16k.wav")
    passages = [
        *map(_read, _prompts(0, PROMPTS_PER_VOICE * len(VOICES))),
        *(_read(next(sphinx.glob(f"librivox/*-{part}.wav"))) for part in ("0870", "0890", "0920")),
        _join(sphinx.glob("cards/*.wav")),
        _join(_unpack("alsa-utils").glob("sounds/alsa/*_*.wav")),
        codec2,
        codec2[len(codec2) // 2 :],
    ]
    return [passage[: SPEECH_S * RATE] for passage in passages]


def whispers() -> list[Sound]:
    """Return synthetic whispers, which are made from spoken passages."""
    return [
        _read(path, "aresample=48000", *WHISPER_FILTERS)[: SPEECH_S * RATE]
        for path in _prompts(0, 5)
    ]


def _scratch(*patterns: str) -> list[Sound]:
    sounds = _unpack("scratch") / "scratch/Media/Sounds"
    paths = sorted(path for pattern in patterns for path in sounds.glob(pattern))
    return [_read(path)[: SPEECH_S * RATE] for path in paths]


def laughter() -> list[Sound]:
    return _scratch("Human/Laugh-*")


def singing() -> list[Sound]:
    return _scratch("Vocals/Sing*", "Vocals/Oooo*", "Vocals/Got-*")


def music() -> list[Sound]:
    return _scratch("Music Loops/Guitar*", "Music Loops/Medieval*", "Music Loops/Xylo1*")


def typing(seconds: int) -> Sound:
    """Return recordings of single keys, pressed and released at random intervals."""
    keys = [_read(path) for path in sorted(_unpack("bucklespring-data").glob("buckle/wav/*.wav"))]
    chance = random.Random(1)
    sound = array("f", [0.0]) * (seconds * RATE)
    start = 0
    while start < len(sound):
        key = chance.choice(keys)
        span = slice(start, start + len(key))
        sound[span] = mix(sound[span], key)
        start += int(chance.uniform(0.05, 0.2) * RATE)
    return sound


def fan(seconds: int) -> Sound:
    """Return a synthetic fan: white noise through a low-pass filter."""
    chance = random.Random(1)
    white = (chance.gauss() for _ in range(seconds * RATE))
    return array("f", accumulate(white, lambda previous, sample: 0.95 * previous + sample))


def other_voices() -> Sound:
    """Return three people who talk at once, with other words than those of `speech`."""
    paths = _prompts(PROMPTS_PER_VOICE * len(VOICES), 3 * len(VOICES))
    first, second, third = (at_level(_join(paths[start :: len(VOICES)]), 0) for start in (1, 2, 3))
    return mix(mix(first, second), third)
