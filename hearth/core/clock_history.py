"""The jumps of the server's clock, and what they mean for times that it has read before."""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import astuple

TOLERANCE_MS = 30_000
"""A smaller jump is ignored. IDs just wait for the clock."""

SLOWDOWN = 16
"""After a correction, the timestamp of IDs runs this much slower until the clock has reached it."""

MAX_GAPS = 16
MAX_GAP_AGE_MS = 30 * 86_400_000
"""An older gap isn't blamed for a correction, unless their lengths match."""

MIN_DOWNTIME_MS = 600_000
"""How much two jumps may always differ and still match, because each may include a restart."""


class Gap(Struct, frozen=True):
    """Time that the server didn't see: downtime, or a jump ahead. The first begins at 0."""

    from_ms: int
    to_ms: int

    @property
    def length_ms(self) -> int:
        """How far the clock has moved."""
        return self.to_ms - self.from_ms


class Correction(Struct, frozen=True):
    """The clock was set back from `from_ms` to `to_ms`, and had been ahead since `since_ms`.

    It maps the timestamps of IDs, which can't go back, to the corrected clock.
    """

    since_ms: int
    from_ms: int
    to_ms: int
    is_final: bool = False
    """Whether the clock had jumped ahead by as much. Otherwise it may be behind now."""

    @property
    def step_ms(self) -> int:
        """How far the clock was ahead."""
        return self.from_ms - self.to_ms

    @property
    def end_ms(self) -> int:
        """The time at which the clock reaches the IDs."""
        return self.from_ms + self.step_ms // (SLOWDOWN - 1)

    def covers(self, ms: int) -> bool:
        """Return whether the clock read this time while it was ahead."""
        return self.since_ms <= ms <= self.from_ms

    def apply(self, ms: int) -> int:
        """Return the time that an ID's timestamp stands for."""
        if self.covers(ms):
            return ms - self.step_ms
        if self.from_ms < ms <= self.end_ms:
            return self.to_ms + (ms - self.from_ms - 1) * SLOWDOWN
        return ms

    def invert(self, ms: int) -> int:
        """Return the timestamp of the IDs of a time."""
        if self.since_ms - self.step_ms <= ms < self.to_ms:
            return ms + self.step_ms
        if self.to_ms <= ms < self.end_ms:
            return self.from_ms + 1 + (ms - self.to_ms) // SLOWDOWN
        return ms


class ClockHistory(Struct, frozen=True):
    """All corrections, and the latest gaps after the last one."""

    corrections: tuple[Correction, ...] = ()
    gaps: tuple[Gap, ...] = ()

    def with_step_back(self, from_ms: int, to_ms: int, margin_ms: int = 0) -> "ClockHistory":
        """Add a correction. The clock went wrong in the gap that best explains it.

        Without such a gap, only times that are more than `margin_ms` ahead are known to be wrong.
        """
        step_ms = from_ms - to_ms
        long_enough = [gap for gap in self.gaps if gap.length_ms >= step_ms - TOLERANCE_MS]
        matching = [gap for gap in long_enough if _matches(gap, step_ms)]
        recent = [gap for gap in long_enough if gap.to_ms > from_ms - MAX_GAP_AGE_MS]
        suspects = matching or recent
        since_ms = suspects[-1].to_ms if suspects else to_ms + margin_ms
        correction = Correction(since_ms, from_ms, to_ms, is_final=bool(matching))
        return ClockHistory((*self.corrections, correction))

    def with_gap(self, gap: Gap, *, is_restart: bool) -> "ClockHistory":
        """Add a gap. If it reverses the last correction, that was a clock which fell behind."""
        if self.corrections and not (last := self.corrections[-1]).is_final:
            is_soon = not is_restart and gap.from_ms < last.end_ms
            if _matches(gap, last.step_ms) or (is_soon and gap.length_ms > last.step_ms):
                return ClockHistory(self.corrections[:-1])
        return ClockHistory(self.corrections, (*self.gaps, gap)[-MAX_GAPS:])

    def to_numbers(self) -> list[int]:
        """Return the stored form."""
        rows = (*self.corrections, *self.gaps)
        return [len(self.corrections), *(int(value) for row in rows for value in astuple(row))]

    @classmethod
    def from_numbers(cls, numbers: Sequence[int]) -> "ClockHistory":
        """Read the stored form."""
        if not numbers:
            return cls()
        end = 1 + 4 * numbers[0]
        corrections = (
            Correction(numbers[i], numbers[i + 1], numbers[i + 2], bool(numbers[i + 3]))
            for i in range(1, end, 4)
        )
        gaps = (Gap(numbers[i], numbers[i + 1]) for i in range(end, len(numbers), 2))
        return cls(tuple(corrections), tuple(gaps))


def _matches(gap: Gap, step_ms: int) -> bool:
    return -TOLERANCE_MS <= gap.length_ms - step_ms <= max(step_ms // 10, MIN_DOWNTIME_MS)
