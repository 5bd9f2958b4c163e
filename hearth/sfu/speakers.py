"""Voice activity detection and loudest-speaker selection (RFC 6464 levels). Sans-I/O."""

from collections.abc import Container, Hashable, Iterable
from typing import TypeVar

SPEECH_LEVEL = 50
"""The speech threshold, in -dBov. Breathing and fan noise are quieter."""

_HANGOVER_S = 0.35
"""Shorter pauses still count as speech."""

_DECAY = 0.8
"""The loudness smoothing factor per 50 ms tick."""

_HYSTERESIS_DB = 6.0
"""How many dB louder a user must be to replace another user."""

Key = TypeVar("Key", bound=Hashable)


class VoiceActivity:
    """The voice activity of one microphone."""

    def __init__(self) -> None:
        self.speaking = False
        self.score = 0.0
        """Smoothed loudness above silence, in dB."""
        self.spoke_at = float("-inf")

    def update(self, peak: int, now: float) -> bool:
        """Update the state, and return whether `speaking` changed.

        `peak` is the loudest level since the last tick, or 127 if nothing arrived.
        """
        self.score = max(127.0 - peak, self.score * _DECAY)
        if peak <= SPEECH_LEVEL:
            self.spoke_at = now
        speaking = now - self.spoke_at < _HANGOVER_S
        changed = speaking != self.speaking
        self.speaking = speaking
        return changed


def select_loudest(
    voices: Iterable[tuple[Key, VoiceActivity]],
    limit: int,
    before: set[Key],
    priority: Container[Key] = (),
) -> set[Key]:
    """Pick `limit` speakers. Only a clearly louder user displaces one from `before`.

    Those in `priority` come first while they speak, because listeners duck everyone else for them.
    """

    def rank(entry: tuple[Key, VoiceActivity]) -> tuple[bool, float, float]:
        key, voice = entry
        score = voice.score + (_HYSTERESIS_DB if key in before else 0.0)
        return voice.speaking and key in priority, score, voice.spoke_at

    return {key for key, _ in sorted(voices, key=rank, reverse=True)[:limit]}
