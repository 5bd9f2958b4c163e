"""The lock on a data directory, which one process holds at a time."""

import fcntl
import os
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError


class AlreadyRunningError(Exception):
    """Another process has the data directory."""


def lock_directory(data: Path, name: str = "lock") -> int:
    """Lock the data directory for this process, and create it if it is missing.

    The lock lasts until the returned descriptor is closed. Raises AlreadyRunning, and Unusable if
    the file system has no locks. Another `name` makes a lock of its own.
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
    return descriptor
