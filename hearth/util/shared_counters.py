"""Lock-free counters in memory that is shared between processes."""

import mmap
from array import array
from zlib import crc32

SLOTS = 1 << 16
"""Buckets per column. Names with the same checksum share a bucket."""


class SharedCounter:
    """One process's counters by name, with read-only access to the other processes'."""

    def __init__(self, all_columns: memoryview, number: int) -> None:
        self._all = all_columns
        self._start = number * SLOTS

    def clear(self) -> None:
        """Reset this process's counters. Its predecessor may have left values behind."""
        own = self._all[self._start : self._start + SLOTS]
        if any(own):
            own[:] = memoryview(array("I", bytes(4 * SLOTS)))

    def add(self, name: str, delta: int) -> None:
        """Adjust this process's counter for `name`."""
        self._all[self._start + crc32(name.encode()) % SLOTS] += delta

    def sum_of_others(self, name: str) -> int:
        """Return the sum of the other processes' counters for `name`."""
        slot = crc32(name.encode()) % SLOTS
        indexes = range(slot, len(self._all), SLOTS)
        return sum(self._all[index] for index in indexes if index != self._start + slot)


def create_shared_counters(count: int) -> list[SharedCounter]:
    """Return a column for each of `count` processes that this process will fork."""
    memory = memoryview(mmap.mmap(-1, 4 * count * SLOTS)).cast("I")
    return [SharedCounter(memory, number) for number in range(count)]


def create_shared_int() -> memoryview:
    """Return a single counter, at index 0, that is shared with forked children."""
    return memoryview(mmap.mmap(-1, 4)).cast("I")
