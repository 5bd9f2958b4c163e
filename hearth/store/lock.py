"""The exclusive lock on a data directory."""

import fcntl
import os
from contextlib import suppress
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError


class AlreadyRunningError(Exception):
    """Another process has locked the data directory."""


def lock_directory(data: Path, name: str = "lock", *, is_serving: bool = False) -> int:
    """Create the data directory if needed, and lock it until the returned descriptor is closed.

    Each `name` is a separate lock. Only a holder that `is_serving` leaves `read_offline_mark`
    unchanged. Raises `AlreadyRunningError`, or `StorageOpenError` if the file system does not
    support locks.
    """
    data.mkdir(mode=0o700, parents=True, exist_ok=True)
    path = data / name
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        raise AlreadyRunningError(f"Another Hearth is running on {data}.") from None
    except OSError as error:
        os.close(descriptor)
        raise StorageOpenError(
            f"{path} cannot be locked: {error.strerror}. Keep the data directory on a local disk,"
            " not on a network share."
        ) from None
    if not is_serving:
        with suppress(OSError):  # A read-only disk takes no other change either.
            os.utime(descriptor)
    return descriptor


def read_offline_mark(data: Path) -> int | None:
    """Return a value that changes whenever an offline command locks the data directory."""
    try:
        return (data / "lock").stat().st_mtime_ns
    except OSError:
        return None
