"""Shows that a supervisor runs on a data directory, also between two of its leaders.

The supervisor holds a shared lock on the directory itself. Its children inherit that lock, which
therefore lasts through the supervisor's re-exec. Others can test it without taking it.
"""

import fcntl
import os
import struct
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

_F_OFD_GETLK, _F_OFD_SETLK = 36, 37
"""See fcntl(2). Some builds of Python lack these constants."""

_FLOCK = struct.Struct("hhqqi4x")
"""A lock's type, whence, start, length and PID."""

_own_directories: set[Path] = set()


@contextmanager
def supervising(data: Path) -> Generator[None]:
    """Make `is_supervised` true during the block, except for this process and its forks."""
    with _open_directory(data) as descriptor:
        with suppress(OSError):  # Without it, the leader's lock still protects the data.
            fcntl.fcntl(descriptor, _F_OFD_SETLK, _FLOCK.pack(fcntl.F_RDLCK, 0, 0, 0, 0))
        _own_directories.add(data.resolve())
        try:
            yield
        finally:
            _own_directories.clear()


def is_supervised(data: Path) -> bool:
    """Return whether a server with workers, other than this process's own, runs on `data`."""
    if data.resolve() in _own_directories:
        return False
    with suppress(OSError), _open_directory(data) as descriptor:
        holder = fcntl.fcntl(descriptor, _F_OFD_GETLK, _FLOCK.pack(fcntl.F_WRLCK, 0, 0, 0, 0))
        return _FLOCK.unpack(holder)[0] != fcntl.F_UNLCK
    return False


@contextmanager
def _open_directory(path: Path) -> Generator[int]:
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)
