"""Snowflake IDs (Discord reference, "Snowflakes"), and the only conversions between IDs and times.

IDs never go back, but a clock does when it is corrected. `created_ms` and `first_id` account for
that, so their callers needn't. See docs/develop/design/jobs.md#corrections.
"""

from bisect import bisect_left
from collections.abc import Sequence

from hearth.core.clock_history import Correction

EPOCH_MS = 1_420_070_400_000
"""Start of 2015: Discord's epoch, so that libraries compute the right creation times."""

MAX_ID = (1 << 63) - 1
"""Greatest possible ID: a signed 64-bit integer."""

_NODE_SHIFT = 12
_TIME_SHIFT = 22
_SEQUENCE_MASK = (1 << _NODE_SHIFT) - 1

CORRECTIONS: list[Correction] = []
"""The corrections of this server's clock, oldest first. Like a time zone, they are process-wide."""


def set_corrections(corrections: Sequence[Correction]) -> None:
    """Replace the corrections that all conversions use."""
    CORRECTIONS[:] = corrections


def raw_id(ms: int) -> int:
    """Return the lowest ID with a timestamp. Use it only for IDs that this server didn't make."""
    return max(ms - EPOCH_MS, 0) << _TIME_SHIFT


def raw_ms(snowflake: int) -> int:
    """Return an ID's timestamp. Use it only for IDs that this server didn't make."""
    return (snowflake >> _TIME_SHIFT) + EPOCH_MS


def first_id(wall_ms: int) -> int:
    """Return the lowest ID of a time in epoch milliseconds."""
    if CORRECTIONS:
        wall_ms = _to_timestamp(wall_ms)
    return max(wall_ms - EPOCH_MS, 0) << _TIME_SHIFT


def created_ms(snowflake: int) -> int:
    """Return the creation time of an ID in epoch milliseconds. Messages have `sent_at_ms`."""
    ms = (snowflake >> _TIME_SHIFT) + EPOCH_MS
    if CORRECTIONS:
        for correction in CORRECTIONS:
            ms = correction.apply(ms)
    return ms


def foreign_time_ms(snowflake: int) -> int | None:
    """Return the time of an imported ID, if `created_ms` would get it wrong."""
    ms = raw_ms(snowflake)
    return None if ms == created_ms(snowflake) else ms


def clock_shift_ms(snowflake: int) -> int:
    """Return what to add to a time that was read with an ID, because the clock was ahead then."""
    ms = raw_ms(snowflake)
    shift_ms = 0
    for correction in CORRECTIONS:
        if correction.covers(ms):
            shift_ms -= correction.step_ms
        ms = correction.apply(ms)
    return shift_ms


def correct_edit_ms(edited_ms: int, snowflake: int) -> int:
    """Return the time of an edit, which is off if it was made while the clock was still ahead."""
    if clock_shift_ms(snowflake) and edited_ms >= raw_ms(snowflake):
        return edited_ms + clock_shift_ms(raw_id(edited_ms))
    return edited_ms


def _to_timestamp(wall_ms: int) -> int:
    for correction in reversed(CORRECTIONS):
        wall_ms = correction.invert(wall_ms)
    return wall_ms


class SnowflakeGenerator:
    """Generates ascending IDs from a 42-bit timestamp, a 10-bit `node` and a 12-bit sequence.

    The first ID is greater than `last`, the greatest stored ID. If the clock stalls or goes back,
    or after 4,096 IDs in a millisecond, the timestamp continues from the last ID. IDs can therefore
    run ahead of the clock.
    """

    __slots__ = ("_last", "_node")

    def __init__(self, node: int, last: int = 0) -> None:
        if not 0 <= node < 1024:
            raise ValueError(f"node must be 0..1023, not {node}")
        self._node = node << _NODE_SHIFT
        self._last = last

    @property
    def last(self) -> int:
        """The greatest ID so far."""
        return self._last

    def advance(self, last: int) -> None:
        """Keep all further IDs above `last`, which another node may have generated."""
        self._last = max(self._last, last)

    def generate(self, wall_ms: int) -> int:
        """Return the next ID at `wall_ms`, in epoch milliseconds."""
        last = self._last
        if CORRECTIONS:
            wall_ms = _to_timestamp(wall_ms)
        now = max(wall_ms - EPOCH_MS, 0)
        last_ms = last >> _TIME_SHIFT
        if now > last_ms:
            snowflake = (now << _TIME_SHIFT) | self._node
        else:
            sequence = (last & _SEQUENCE_MASK) + 1
            if sequence > _SEQUENCE_MASK or (last & (1023 << _NODE_SHIFT)) != self._node:
                last_ms, sequence = last_ms + 1, 0
            snowflake = (last_ms << _TIME_SHIFT) | self._node | sequence
        self._last = snowflake
        return snowflake

    def generate_congruent(self, wall_ms: int, other_id: int, modulus: int) -> int:
        """Return the next ID that equals `other_id` modulo `modulus`, which is at most 4,096."""
        while True:
            first = self.generate(wall_ms)
            snowflake = first + (other_id - first) % modulus
            # Passing the end of the sequence would yield another node's ID.
            self._last = min(snowflake, first | _SEQUENCE_MASK)
            if self._last == snowflake:
                return snowflake


def find_id(ids: Sequence[int], id: object) -> int | None:
    """Return the index of an ID among ascending ones."""
    if not isinstance(id, int):
        return None
    index = bisect_left(ids, id)
    return index if index < len(ids) and ids[index] == id else None
