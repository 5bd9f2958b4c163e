"""Replaces the two files of a message log while other processes read it.

LMDB's lock file belongs to one data file, so nobody may open the log between the two renames. A
lock on the directory ensures that. The lock file goes first: readers watch it, and after a crash
LMDB initializes a lock file that nobody has open.
"""

import fcntl
import os
import shutil
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError
from hearth.util.atomic_write import fsync_dir

DATA_FILE, LOCK_FILE, STAGING_DIR = "data.mdb", "lock.mdb", "compacting"


@contextmanager
def lock_log_files(path: Path, mode: int = fcntl.LOCK_SH) -> Generator[None]:
    """Keep other processes from replacing the files of a log during the block."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, mode)
        yield
    finally:
        os.close(descriptor)


def create_stage(path: Path) -> Path:
    """Return an empty directory for the new log."""
    remove_stage(path)
    (path / STAGING_DIR).mkdir(mode=0o700)
    (path / STAGING_DIR / DATA_FILE).symlink_to(_staged_data_path(path))
    return path / STAGING_DIR


def remove_stage(path: Path) -> None:
    """Delete what a finished or interrupted compaction has left."""
    if (path / STAGING_DIR).exists():
        _staged_data_path(path).unlink(missing_ok=True)
        shutil.rmtree(path / STAGING_DIR)


def swap(path: Path) -> None:
    """Move the staged log into place; it can stay open. A failure leaves the old one in place.

    Call `flush_swap` before the next write. Raises `StorageOpenError`, OSError.
    """
    old_lock = path / STAGING_DIR / f"old-{LOCK_FILE}"
    try:
        with lock_log_files(path, fcntl.LOCK_EX | fcntl.LOCK_NB):
            (path / LOCK_FILE).rename(old_lock)
            try:
                (path / STAGING_DIR / LOCK_FILE).rename(path / LOCK_FILE)
                _staged_data_path(path).rename((path / DATA_FILE).resolve())
            except OSError:
                old_lock.rename(path / LOCK_FILE)
                raise
    except BlockingIOError:
        raise StorageOpenError(
            "Another program, such as `hearth move`, is reading the messages."
        ) from None


def flush_swap(path: Path) -> None:
    """Make the swap survive a power failure."""
    fsync_dir(_staged_data_path(path).parent)


def _staged_data_path(path: Path) -> Path:
    """Return a name beside the data file, which can be a link to another disk."""
    return Path(f"{(path / DATA_FILE).resolve()}.{STAGING_DIR}")
