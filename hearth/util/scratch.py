"""Private temporary directories. If their process is killed, a later one deletes them.

A directory is locked while it is in use, and the kernel drops that lock with the process.
"""

import fcntl
import os
import shutil
import tempfile
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path

_NAME_BYTES = 8
_NAME_GLOB = f"hearth-{'[0-9a-f]' * 2 * _NAME_BYTES}.tmp"

_OPEN_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


@contextmanager
def scratch_directory(parent: Path | None = None) -> Generator[Path]:
    """Yield a new directory in `parent`, or else in the system's temporary one. Raises OSError."""
    delete_abandoned_scratch(parent)
    path, lock = _create_locked((parent or Path(tempfile.gettempdir())).absolute())
    try:
        yield path
    finally:
        try:
            shutil.rmtree(path, ignore_errors=True)
        finally:
            shutil.rmtree(path, ignore_errors=True)  # A signal may have interrupted the first call.
            os.close(lock)


def delete_abandoned_scratch(parent: Path | None = None) -> None:
    """Delete what dead processes have left in `parent` and in the system's temporary directory."""
    if parent is not None:
        _sweep(parent)
    with suppress(FileNotFoundError):  # A read-only container may have no temporary directory.
        _sweep(Path(tempfile.gettempdir()))


def _create_locked(parent: Path) -> tuple[Path, int]:
    while True:
        path = parent / f"hearth-{os.urandom(_NAME_BYTES).hex()}.tmp"
        path.mkdir(mode=0o700)
        # Until it is locked, another process can take the directory for an abandoned one.
        try:
            lock = os.open(path, _OPEN_FLAGS)
        except FileNotFoundError:
            continue
        # The lock also keeps systemd from deleting old files. Without locks, nobody sweeps.
        with suppress(OSError):
            fcntl.flock(lock, fcntl.LOCK_SH)
        if path.exists():
            return path, lock
        os.close(lock)


def _sweep(parent: Path) -> None:
    with suppress(OSError):
        for path in parent.glob(_NAME_GLOB):
            with suppress(OSError):  # It is in use, or belongs to another user.
                _delete_unlocked(path)


def _delete_unlocked(path: Path) -> None:
    lock = os.open(path, _OPEN_FLAGS)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        shutil.rmtree(path, ignore_errors=True)
    finally:
        os.close(lock)
