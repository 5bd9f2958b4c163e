"""Free disk space, and errors that name the full disk or exhausted limit."""

import errno
import os
from pathlib import Path

import lmdb

from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.ports.errors import StorageFullError

NO_SPACE_ERRNOS = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EROFS})
"""The errno values for a file that cannot grow."""

_DEFAULT_RESERVE_BYTES = 256 << 20
"""Free space to ask for when no reserve is configured."""

_FULL_THRESHOLD_BYTES = 1 << 20
"""Below this much free space, an LMDB I/O error means that the disk is full."""


def free_bytes(path: Path) -> int:
    """Return the free bytes on the disk of `path`, or 0 if unknown."""
    try:
        stat = os.statvfs(path)
    except OSError:
        return 0
    return stat.f_bavail * stat.f_frsize


def file_reserve_bytes(path: Path, reserve_bytes: int) -> int:
    """Return the free space that files leave on the disk of `path`, given that of messages."""
    try:
        stat = os.statvfs(path)
    except OSError:
        return reserve_bytes
    return low_space_threshold(stat.f_blocks * stat.f_frsize, reserve_bytes)


def require_file_space(path: Path, reserve_bytes: int, count: int = 0) -> None:
    """Raise `StorageFullError` if `count` more bytes would take the room that messages need."""
    free = free_bytes(path)
    needed = file_reserve_bytes(path, reserve_bytes) + count
    if free < needed:
        error = disk_full_error(path, needed)
        raise error if free < reserve_bytes else StorageFullError(str(error), "file storage full")


def disk_full_error(path: Path, needed_bytes: int = 0) -> StorageFullError:
    """Return the error for a disk with less than `needed_bytes`, the reserve included."""
    free = free_bytes(path)
    needed = needed_bytes or free + _DEFAULT_RESERVE_BYTES
    return StorageFullError(
        f"The disk containing {path} has too little space: {_format_size(free)} are free, and"
        f" Hearth needs {_format_size(needed)}. Free at least"
        f" {_format_size(max(needed - free, 1 << 20))}."
    )


def log_full_error(map_size_bytes: int) -> StorageFullError:
    """Return the error for a message log that has reached its maximum size."""
    return StorageFullError(
        f"The message log has reached storage.map_size_bytes = {map_size_bytes}. Set a larger"
        " value and restart Hearth.",
        "map_size_bytes reached",
    )


def translate_lmdb_error(error: Exception, path: Path, map_size_bytes: int) -> Exception:
    """Map an LMDB out-of-space error to `StorageFullError`; return others unchanged."""
    if isinstance(error, lmdb.MapFullError):
        return log_full_error(map_size_bytes)
    # A full disk causes a short write, which LMDB reports as an I/O error.
    if isinstance(error, lmdb.Error) and (
        error.code in {errno.ENOSPC, errno.EDQUOT}
        or (error.code == errno.EIO and free_bytes(path) < _FULL_THRESHOLD_BYTES)
    ):
        return disk_full_error(path)
    return error


def _format_size(count: int) -> str:
    """Format a byte count, rounding up."""
    for step, unit in ((1 << 30, "GiB"), (1 << 20, "MiB")):
        if count >= step:
            return f"{-(-count * 10 // step) / 10:g} {unit}"
    return f"{count} bytes"
