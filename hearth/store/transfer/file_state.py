"""The state of a move of files while the server runs, in `bucket/` of the data directory.

    prepared.json   `hearth files copy` has filled the other place; the server does not use it yet
    moving.json     the server has started with the other place, and both places count

`place.json` names the new place only after the last file has arrived there.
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
from hearth.store.filesystem import fsync_dir, write_durably

DISK = "disk"

_PREPARED_FILE, _ACTIVE_FILE = "bucket/prepared.json", "bucket/moving.json"
_LOCK_FILE = "files.lock"


class FileTransfer(Struct, frozen=True):
    """Two places of files: `disk`, or a name such as `s3://bucket/prefix`."""

    source: str
    target: str

    def other(self, backend: str) -> str | None:
        """Return the second place of the move, or None if `backend` is none of the two."""
        return {self.source: self.target, self.target: self.source}.get(backend)


def prepare_transfer(data: Path, transfer: FileTransfer) -> None:
    """Allow the server to start with the target of a move."""
    (data / _PREPARED_FILE).parent.mkdir(mode=0o700, exist_ok=True)
    write_durably(data / _PREPARED_FILE, msgspec.json.encode(transfer))


def get_prepared_transfer(data: Path) -> FileTransfer | None:
    """Return the move that the server may begin, if there is one."""
    return _read(data / _PREPARED_FILE)


def begin_transfer(data: Path) -> None:
    """Remember that the prepared target gets files which the source may lack."""
    (data / _PREPARED_FILE).replace(data / _ACTIVE_FILE)
    fsync_dir((data / _ACTIVE_FILE).parent)


def get_active_transfer(data: Path) -> FileTransfer | None:
    """Return the move that has begun and is not finished, if there is one."""
    return _read(data / _ACTIVE_FILE)


def is_transferring(data: Path) -> bool:
    """Return whether a move has begun and is not finished."""
    return (data / _ACTIVE_FILE).exists()


def end_transfer(data: Path) -> None:
    """Forget any move. The caller has written down the place that has all files."""
    for name in (_PREPARED_FILE, _ACTIVE_FILE):
        with suppress(FileNotFoundError):
            (data / name).unlink()
            fsync_dir((data / name).parent)


def _read(path: Path) -> FileTransfer | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=FileTransfer)
    except FileNotFoundError:
        return None
    except msgspec.DecodeError:
        raise StorageOpenError(
            f"{path} is damaged. Restore it, or delete it and copy again."
        ) from None


def lock_backend(data: Path, backend: str) -> int:
    """Keep a move away from `backend` from finishing. Close the returned descriptor to allow it.

    Each place has one byte of a lock file. The system frees it when this process ends.
    """
    descriptor = os.open(data / _LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    fcntl.lockf(descriptor, fcntl.LOCK_SH, 1, _lock_offset(backend))
    return descriptor


def is_backend_in_use(data: Path, backend: str) -> bool:
    """Return whether another process uses a place. This process must not use any."""
    descriptor = os.open(data / _LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        return not _try_lock(descriptor, _lock_offset(backend))
    finally:
        os.close(descriptor)


def try_lock_copy(descriptor: int) -> bool:
    """Return whether this process is the only one that copies.

    `lock_backend` gave the descriptor.
    """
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
