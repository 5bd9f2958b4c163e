"""A speech-like test signal, which survives the audio processing that removes steady tones."""

import math
import random
from array import array
from collections.abc import Iterable, Sequence
from typing import Any

import av

SAMPLE_RATE = 48_000
PACKET_SAMPLES = 960
PEAK = 9000
FORMANT_RANGES_HZ = ((300, 800), (900, 2200), (2400, 3400))
RESONANCE = 0.985


def _syllable(rng: random.Random) -> list[int]:
    """Return a breathy vowel with a gliding pitch."""
    length = round(rng.uniform(0.12, 0.3) * SAMPLE_RATE)
    pitch_hz, glide_hz = rng.uniform(100, 220), rng.uniform(-20, 20)
    phases = ((pitch_hz + glide_hz * i / length) * i / SAMPLE_RATE for i in range(length))
    source = [phase % 1 - 0.5 + rng.uniform(-0.2, 0.2) for phase in phases]
    vowel = [0.0] * length
    for low, high in FORMANT_RANGES_HZ:
        angle = math.tau * rng.uniform(low, high) / SAMPLE_RATE
        feedback, last, before = 2 * RESONANCE * math.cos(angle), 0.0, 0.0
        for i, sample in enumerate(source):
            last, before = sample + feedback * last - RESONANCE**2 * before, last
            vowel[i] += last * angle
    gain = PEAK / max(map(abs, vowel))
    return [round(gain * value * math.sin(math.pi * i / length)) for i, value in enumerate(vowel)]


def synthesize(seconds: int) -> "array[int]":
    """Return 16-bit samples of syllables and short pauses that never repeat."""
    rng, samples = random.Random(seconds), array("h")
    while len(samples) < seconds * SAMPLE_RATE:
        samples.extend(_syllable(rng) + [0] * rng.randrange(SAMPLE_RATE // 10))
    return samples[: seconds * SAMPLE_RATE]


def encode(samples: "array[int]") -> list[bytes]:
    """Return Opus packets of 20 ms."""
    encoder: Any = av.CodecContext.create("libopus", "w")
    encoder.sample_rate, encoder.layout, encoder.format = SAMPLE_RATE, "mono", "s16"
    frame = av.AudioFrame(format="s16", layout="mono", samples=len(samples))
    frame.sample_rate = SAMPLE_RATE
    frame.planes[0].update(samples.tobytes())
    return [bytes(packet) for packet in encoder.encode(frame)]


def decode(packets: Iterable[bytes]) -> "array[int]":
    samples = array("h")
    decoder: Any = av.CodecContext.create("libopus", "r")
    decoder.layout = "mono"
    for packet in packets:
        for frame in decoder.decode(av.Packet(packet)):
            samples.frombytes(bytes(frame.planes[0])[: 2 * frame.samples])
    return samples


def energy_db(samples: Sequence[int]) -> float:
    """Return the total energy, which the silence that senders omit doesn't change."""
    return 10 * math.log10(1 + sum(sample * sample for sample in samples))
