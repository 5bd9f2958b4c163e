"""The state of a live file transfer, kept in `bucket/` of the data directory.

    prepared.json   `hearth files copy` has filled the target; the server does not use it yet
    moving.json     the server has started with the target, and uses both backends

`place.json` names the new backend only after the last file has arrived there.
"""

import errno
import fcntl
import os
import zlib
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import fsync_dir, write_atomically

DISK = "disk"

_PREPARED_FILE, _ACTIVE_FILE = "bucket/prepared.json", "bucket/moving.json"
_LOCK_FILE = "files.lock"


class FileTransfer(Struct, frozen=True):
    """The source and target backends: `disk`, or a location such as `s3://bucket/prefix`."""

    source: str
    target: str

    def other(self, backend: str) -> str | None:
        """Return the transfer's other backend, or None if `backend` is neither."""
        return {self.source: self.target, self.target: self.source}.get(backend)


def prepare_transfer(data: Path, transfer: FileTransfer) -> None:
    """Allow the server to start with the transfer's target."""
    (data / _PREPARED_FILE).parent.mkdir(mode=0o700, exist_ok=True)
    write_atomically(data / _PREPARED_FILE, msgspec.json.encode(transfer))


def get_prepared_transfer(data: Path) -> FileTransfer | None:
    """Return the transfer that the server may begin, if any."""
    try:
        return _read(data / _PREPARED_FILE)
    except StorageOpenError:  # The next copy writes it again.
        return None


def begin_transfer(data: Path) -> None:
    """Record that the target now receives files that the source may lack."""
    (data / _PREPARED_FILE).replace(data / _ACTIVE_FILE)
    fsync_dir((data / _ACTIVE_FILE).parent)


def get_active_transfer(data: Path) -> FileTransfer | None:
    """Return the transfer in progress, if any."""
    return _read(data / _ACTIVE_FILE)


def is_transferring(data: Path) -> bool:
    """Return whether a transfer is in progress."""
    return (data / _ACTIVE_FILE).exists()


def end_transfer(data: Path) -> None:
    """Clear the transfer state. The caller must have recorded which backend has all files."""
    for name in (_PREPARED_FILE, _ACTIVE_FILE):
        with suppress(FileNotFoundError):
            (data / name).unlink()
            fsync_dir((data / name).parent)


def _read(path: Path) -> FileTransfer | None:
    try:
        return msgspec.json.decode(read_or_empty(path), type=FileTransfer)
    except ValueError:
        if not path.exists():
            return None
        raise StorageOpenError(
            f"{path} is damaged. Restore it, or delete it and copy again."
        ) from None


def lock_backend(data: Path, backend: str) -> int:
    """Block transfers away from `backend` from finishing until the descriptor is closed.

    Each backend maps to one byte of a lock file, which the OS releases on exit.
    """
    descriptor = os.open(data / _LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    fcntl.lockf(descriptor, fcntl.LOCK_SH, 1, _lock_offset(backend))
    return descriptor


def is_backend_in_use(data: Path, backend: str) -> bool:
    """Return whether another process uses a backend. This process must not be using any."""
    descriptor = os.open(data / _LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        return not _try_lock(descriptor, _lock_offset(backend))
    finally:
        os.close(descriptor)


def try_lock_copy(descriptor: int) -> bool:
    """Try to become the only copying process. The descriptor comes from `lock_backend`."""
    return _try_lock(descriptor, 0)


def _try_lock(descriptor: int, byte: int) -> bool:
    try:
        fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, byte)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EAGAIN):
            raise
        return False
    return True


def _lock_offset(backend: str) -> int:
    return 1 + zlib.crc32(backend.encode())
