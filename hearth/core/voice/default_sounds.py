"""The default soundboard sounds, synthesized from a few notes on first use."""

import struct
from functools import cache
from math import exp, sin, tau
from typing import NamedTuple

from hearth.core.voice.soundboard import Sound

SAMPLE_RATE = 16_000

_PEAK = 14_000
"""The loudest sample, of 32,767."""


class _Note(NamedTuple):
    """A note that fades out. `overtones` is the number of sine waves: more of them sound harder."""

    start_s: float
    length_s: float
    hertz: float
    overtones: int = 2


_SOUNDS: tuple[tuple[str, str, tuple[_Note, ...]], ...] = (
    ("ding", "🔔", (_Note(0, 1.0, 1319),)),
    ("doorbell", "🚪", (_Note(0, 0.7, 659), _Note(0.35, 0.9, 523))),
    (
        "fanfare",
        "🎺",
        (
            _Note(0, 0.2, 392, 4),
            _Note(0.13, 0.2, 523, 4),
            _Note(0.26, 0.2, 659, 4),
            _Note(0.39, 0.8, 784, 4),
        ),
    ),
    ("buzzer", "❌", (_Note(0, 0.25, 147, 6), _Note(0.2, 0.6, 110, 6))),
    ("coin", "🪙", (_Note(0, 0.12, 880, 3), _Note(0.08, 0.5, 1397, 3))),
    (
        "oh no",
        "😢",
        (_Note(0, 0.35, 294, 4), _Note(0.3, 0.35, 277, 4), _Note(0.6, 0.8, 262, 4)),
    ),
)
"""Names, emojis and notes. The position is the ID, so append new sounds."""

DEFAULT_SOUNDS = {
    id: Sound(id=id, guild_id=0, name=name, emoji_name=emoji)
    for id, (name, emoji, _) in enumerate(_SOUNDS, 1)
}


@cache
def render_default_sound(sound_id: int) -> bytes:
    """Return a default sound as a WAV file."""
    notes = _SOUNDS[sound_id - 1][2]
    samples = [0.0] * (1 + int(max(note.start_s + note.length_s for note in notes) * SAMPLE_RATE))
    for note in notes:
        first, count = int(note.start_s * SAMPLE_RATE), int(note.length_s * SAMPLE_RATE)
        for i in range(count):
            # Fade in and out to avoid clicks.
            loudness = min(1, i / 64) * exp(-2 * i / count) * (1 - i / count)
            phase = tau * note.hertz * i / SAMPLE_RATE
            wave = sum(sin(n * phase) / n for n in range(1, note.overtones + 1))
            samples[first + i] += loudness * wave
    scale = _PEAK / max(map(abs, samples))
    data = struct.pack(f"<{len(samples)}h", *(round(sample * scale) for sample in samples))
    form = struct.pack(
        "<IHHIIHH", 16, 1, 1, SAMPLE_RATE, 2 * SAMPLE_RATE, 2, 16
    )  # PCM, mono, 16 bits
    body = b"WAVEfmt " + form + b"data" + struct.pack("<I", len(data)) + data
    return b"RIFF" + struct.pack("<I", len(body)) + body
