"""Keeps the message log's memory map from growing into most of the process's resident memory.

A page fault also maps the neighboring pages, so a few scattered reads would map the whole file.
Released pages stay in the kernel's page cache, and the next read maps them again without I/O.
Without /proc, nothing is released.

Releasing pages lowers RSS and PSS, but not a cgroup's `memory.current`.
"""

import ctypes
import mmap
import os
from contextlib import suppress
from pathlib import Path

MAX_GROWTH_BYTES = 24 << 20
CHECK_INTERVAL_S = 1.0


def resident_file_bytes() -> int:
    """Return how much of all mapped files is resident in this process."""
    try:
        with open("/proc/self/statm", "rb") as statm:
            return int(statm.read().split()[2]) * mmap.PAGESIZE
    except OSError:
        return 0


class FileMapping:
    """This process's read-only, shared mapping of a file. py-lmdb does not expose its address."""

    def __init__(self, file: Path) -> None:
        self._ranges: list[tuple[int, int]] = []
        self._baseline_bytes = resident_file_bytes()
        name = os.fsencode(file.resolve())
        with suppress(OSError):
            for line in Path("/proc/self/maps").read_bytes().split(b"\n"):
                fields = line.split(maxsplit=5)
                if fields[5:] == [name] and fields[1] == b"r--s":
                    start, end = (int(address, 16) for address in fields[0].split(b"-"))
                    self._ranges.append((start, end - start))

    def has_grown(self) -> bool:
        """Return whether a release is due. Other files count too: exact figures are expensive."""
        return resident_file_bytes() - self._baseline_bytes > MAX_GROWTH_BYTES

    def release(self) -> None:
        """Drop the resident pages. Reads may continue, but the file must stay mapped throughout."""
        madvise = ctypes.CDLL(None).madvise
        for start, length in self._ranges:
            madvise(ctypes.c_void_p(start), ctypes.c_size_t(length), mmap.MADV_DONTNEED)
        self._baseline_bytes = resident_file_bytes()
