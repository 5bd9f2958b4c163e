"""Snowflake IDs (Discord reference, "Snowflakes")."""

from bisect import bisect_left
from collections.abc import Sequence

EPOCH_MS = 1_420_070_400_000
"""Start of 2015: Discord's epoch, so that libraries compute the right creation times."""

MAX_ID = (1 << 63) - 1
"""Greatest possible ID: a signed 64-bit integer."""

_NODE_SHIFT = 12
_TIME_SHIFT = 22
_SEQUENCE_MASK = (1 << _NODE_SHIFT) - 1


def first_id(wall_ms: int) -> int:
    """Return the lowest ID of a millisecond, given as epoch time."""
    return max(wall_ms - EPOCH_MS, 0) << _TIME_SHIFT


def created_ms(snowflake: int) -> int:
    """Return the creation time of an ID in epoch milliseconds."""
    return (snowflake >> _TIME_SHIFT) + EPOCH_MS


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
