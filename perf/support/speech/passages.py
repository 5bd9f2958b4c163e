"""Recorded speech from Debian's Asterisk prompts. perf/README.md has the credits and licenses."""

from array import array
from pathlib import Path

import av

from perf.support.harness import BenchmarkError
from perf.support.tunnel.tones import SAMPLE_RATE

PROMPTS = Path("/usr/share/asterisk/sounds")
VOICES = (
    "en_US_f_Allison",
    "it_IT_m_Carlo",
    "fr_CA_f_June",
    "ru_RU_f_IvrvoiceRU",
    "es_MX_f_Allison",
)
SPEECH_S = 5
PASSAGE_S = 6
"""The speech and the pause after it, which is long enough for the voice gate to close."""
G722_BYTES_PER_S = 8000


def _decode(path: Path) -> "array[int]":
    samples = array("h")
    with av.open(str(path), format="g722") as container:
        for frame in container.decode(audio=0):
            samples.frombytes(bytes(frame.planes[0])[: 2 * frame.samples])
    return samples


def find_prompts(voice: str) -> list[Path]:
    paths = sorted((PROMPTS / voice).glob("*.g722"))
    long = [path for path in paths if path.stat().st_size > SPEECH_S * G722_BYTES_PER_S]
    if not long:
        raise BenchmarkError(f"install asterisk-core-sounds-{voice[:2]}-g722: see perf/README.md")
    return long


def load(count: int) -> "array[int]":
    """Return the samples of different passages, in which the voices take turns."""
    samples = array("h")
    for number in range(count):
        prompts = find_prompts(VOICES[number % len(VOICES)])
        # Each language has the same prompts, so the voices take different ones.
        samples += _decode(prompts[number % len(prompts)])[: SPEECH_S * SAMPLE_RATE]
        samples += array("h", [0]) * ((PASSAGE_S - SPEECH_S) * SAMPLE_RATE)
    return samples
