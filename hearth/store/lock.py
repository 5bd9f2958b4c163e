"""The exclusive lock on a data directory."""

import fcntl
import os
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError
from hearth.util import server_lock


class AlreadyRunningError(Exception):
    """Another process has locked the data directory."""


def lock_directory(data: Path, name: str = "lock") -> int:
    """Create the data directory if needed, and lock it until the returned descriptor is closed.

    Each `name` is a separate lock. A server reserves all of them for its own processes. Raises
    `AlreadyRunningError`, or `StorageOpenError` if the file system does not support locks.
    """
    in_use = f"Another Hearth is running on {data}."
    if server_lock.is_held(data):
        raise AlreadyRunningError(in_use)
    data.mkdir(mode=0o700, parents=True, exist_ok=True)
    path = data / name
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        raise AlreadyRunningError(in_use) from None
    except OSError as error:
        os.close(descriptor)
        raise StorageOpenError(
            f"{path} cannot be locked: {error.strerror}. Keep the data directory on a local disk,"
            " not on a network share."
        ) from None
    return descriptor
