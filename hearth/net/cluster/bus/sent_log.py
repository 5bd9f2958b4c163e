"""Keeps what a leader has recently published, for subscribers whose broker has lost it."""

import time
from collections import deque
from collections.abc import Sequence, Set
from math import inf

from msgspec import Struct

from hearth.core.ports.broker import Position, Publication, Topic

MAX_SEGMENTS = 60
"""Each has one second's entries. An outage adds none, so it can last any time."""

MAX_BYTES = 32 << 20

_OVERHEAD_BYTES = 300
"""The approximate memory of an empty entry."""

SentEntries = list[tuple[Position, bytes]]


class LostStream(Struct, array_like=True):
    """A subscriber's place in a stream that `generation` has replaced."""

    topic: Topic
    after: Position
    generation: int
    age_s: float
    """Older entries have all arrived."""


class _Segment(Struct):
    ends_at: float
    entries: dict[Topic, SentEntries] = {}
    size_bytes: int = 0


class SentLog:
    """The entries that the broker has acknowledged."""

    def __init__(self) -> None:
        self._segments = deque[_Segment]()
        self._size_bytes = 0
        self._trimmed_until = -inf

    def add(self, entry: Publication, position: Position) -> None:
        """Keep an entry, and evict the oldest."""
        now, segments = time.monotonic(), self._segments
        if not segments or now > segments[-1].ends_at:
            segments.append(_Segment(now + 1.0))
        size_bytes = len(entry.data) + _OVERHEAD_BYTES
        segments[-1].entries.setdefault(entry.topic, []).append((position, entry.data))
        segments[-1].size_bytes += size_bytes
        self._size_bytes += size_bytes
        while len(segments) > MAX_SEGMENTS or self._size_bytes > MAX_BYTES:
            oldest = segments.popleft()
            self._size_bytes -= oldest.size_bytes
            self._trimmed_until = oldest.ends_at

    def ends(self, topics: Set[Topic]) -> dict[tuple[Topic, int], int]:
        """Return the last offset that this leader has in each generation of some topics."""
        return {
            (topic, position.generation): position.offset
            for segment in self._segments
            for topic in segment.entries.keys() & topics
            for position, _ in segment.entries[topic]
        }

    def find(self, streams: Sequence[LostStream]) -> list[SentEntries | None]:
        """Return what each stream's subscriber may lack, or None if some of it is evicted."""
        now = time.monotonic()
        known = {each.topic: each for each in streams if now - each.age_s > self._trimmed_until}
        found: dict[Topic, SentEntries] = {topic: [] for topic in known}
        for segment in self._segments:
            for topic in known.keys() & segment.entries.keys():
                stream = known[topic]
                for position, data in segment.entries[topic]:
                    if position.generation == stream.after.generation:
                        is_missed = position.offset > stream.after.offset
                    else:  # The broker may have lost the stream twice.
                        is_recent = segment.ends_at > now - stream.age_s
                        is_missed = is_recent and position.generation != stream.generation
                    if is_missed:
                        found[topic].append((position, data))
        return [found.get(stream.topic) for stream in streams]
