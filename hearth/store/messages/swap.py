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

from hearth.core.ports.failures import Unusable
from hearth.store.copying import flush

DATA, LOCK, STAGE = "data.mdb", "lock.mdb", "compacting"


@contextmanager
def pinned(path: Path, how: int = fcntl.LOCK_SH) -> Generator[None]:
    """Keep other processes from replacing the files of a log during the block."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, how)
        yield
    finally:
        os.close(descriptor)


def create_stage(path: Path) -> Path:
    """Return an empty directory for the new log."""
    remove_stage(path)
    (path / STAGE).mkdir(mode=0o700)
    (path / STAGE / DATA).symlink_to(_new_data(path))
    return path / STAGE


def remove_stage(path: Path) -> None:
    """Delete what a finished or interrupted compaction has left."""
    if (path / STAGE).exists():
        _new_data(path).unlink(missing_ok=True)
        shutil.rmtree(path / STAGE)


def swap(path: Path) -> None:
    """Move the staged log into place; it can stay open. A failure leaves the old one in place.

    Call `flush_swap` before the next write. Raises `Unusable`, OSError.
    """
    aside = path / STAGE / f"old-{LOCK}"
    try:
        with pinned(path, fcntl.LOCK_EX | fcntl.LOCK_NB):
            (path / LOCK).rename(aside)
            try:
                (path / STAGE / LOCK).rename(path / LOCK)
                _new_data(path).rename((path / DATA).resolve())
            except OSError:
                aside.rename(path / LOCK)
                raise
    except BlockingIOError:
        raise Unusable("Another program, such as `hearth move`, is reading the messages.") from None


def flush_swap(path: Path) -> None:
    """Make the swap survive a power failure."""
    flush(_new_data(path).parent)


def _new_data(path: Path) -> Path:
    """Return a name beside the data file, which can be a link to another disk."""
    return Path(f"{(path / DATA).resolve()}.{STAGE}")
