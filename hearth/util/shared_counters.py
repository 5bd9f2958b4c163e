"""Numbers that several processes of this machine share, without a lock."""

import mmap
from array import array
from zlib import crc32

SLOTS = 1 << 16
"""Number of places in a column. Names with the same checksum share a place."""


class SharedCounter:
    """The numbers of one process by name, and the sums of all others. Only this process writes."""

    def __init__(self, all_columns: memoryview, number: int) -> None:
        self._all = all_columns
        self._start = number * SLOTS

    def clear(self) -> None:
        """Set all numbers of this process to 0. Its predecessor may have left some."""
        own = self._all[self._start : self._start + SLOTS]
        if any(own):
            own[:] = memoryview(array("I", bytes(4 * SLOTS)))

    def add(self, name: str, delta: int) -> None:
        """Change the number of `name` in this process."""
        self._all[self._start + crc32(name.encode()) % SLOTS] += delta

    def sum_of_others(self, name: str) -> int:
        """Return the sum of all other processes' numbers for `name`."""
        slot = crc32(name.encode()) % SLOTS
        indexes = range(slot, len(self._all), SLOTS)
        return sum(self._all[index] for index in indexes if index != self._start + slot)


def create_shared_counters(count: int) -> list[SharedCounter]:
    """Return a column for each of `count` processes that this process will fork."""
    memory = memoryview(mmap.mmap(-1, 4 * count * SLOTS)).cast("I")
    return [SharedCounter(memory, number) for number in range(count)]


def create_shared_int() -> memoryview:
    """Return one number, at index 0, that this process shares with those that it will fork."""
    return memoryview(mmap.mmap(-1, 4)).cast("I")
