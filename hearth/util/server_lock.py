"""Shows that a server runs on a data directory, also while none of its processes has the data open.

`hearth serve` holds a shared lock on the directory itself, which others can test without taking it.
The lock lasts through a reload because the workers inherit it, and through a restart by `pass_on`.
"""

import fcntl
import os
import struct
from contextlib import suppress
from pathlib import Path

_F_OFD_GETLK, _F_OFD_SETLK = 36, 37
"""See fcntl(2). Some builds of Python lack these constants."""

_FLOCK = struct.Struct("hhqqi4x")
"""A lock's type, whence, start, length and PID."""

_ENV = "_HEARTH_LOCK"

_descriptor: int | None = None


def hold(data: Path) -> None:
    """Make `is_held` true, except for this process and its forks."""
    global _descriptor
    descriptor = os.open(data, os.O_RDONLY | os.O_DIRECTORY)
    with suppress(OSError):  # Without it, the leader's lock still protects the data.
        fcntl.fcntl(descriptor, _F_OFD_SETLK, _FLOCK.pack(fcntl.F_RDLCK, 0, 0, 0, 0))
    release()
    _descriptor = descriptor


def release() -> None:
    """Undo `hold` or `receive`."""
    global _descriptor
    if _descriptor is not None:
        os.close(_descriptor)
    _descriptor = None


def pass_on() -> dict[str, str]:
    """Let the lock survive an exec, and return the variables that make a program its holder."""
    if _descriptor is None:
        return {}
    os.set_inheritable(_descriptor, True)
    return {_ENV: str(_descriptor)}


def receive() -> None:
    """Take over the previous program's lock."""
    global _descriptor
    if _ENV in os.environ:
        _descriptor = int(os.environ.pop(_ENV))


def is_held(data: Path) -> bool:
    """Return whether a server, other than this process's own, runs on `data`."""
    if _descriptor is not None or _ENV in os.environ:
        return False
    with suppress(OSError):
        descriptor = os.open(data, os.O_RDONLY | os.O_DIRECTORY)
        try:
            holder = fcntl.fcntl(descriptor, _F_OFD_GETLK, _FLOCK.pack(fcntl.F_WRLCK, 0, 0, 0, 0))
        finally:
            os.close(descriptor)
        return _FLOCK.unpack(holder)[0] != fcntl.F_UNLCK
    return False
