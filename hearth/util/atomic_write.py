"""Replaces small files so that a crash leaves the old content or the new one."""

import os
from contextlib import suppress
from pathlib import Path

TEMP_SUFFIX = ".new"
"""Marks a file that is still being written. Code that copies a directory must skip it."""


def write_atomically(
    path: Path, content: bytes, mode: int = 0o600, *, make_dir: bool = False
) -> None:
    """Write a file, and flush it and its directory to disk. Raises OSError."""
    if make_dir:
        path.parent.mkdir(mode=0o700, exist_ok=True)
    temp_path = path.with_name(path.name + TEMP_SUFFIX)
    temp_path.unlink(missing_ok=True)
    try:
        with open(os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
            if mode != 0o600:
                os.fchmod(file.fileno(), mode)  # The umask would hide a public file.
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        temp_path.replace(path)
    except OSError:
        with suppress(OSError):
            temp_path.unlink()
        raise
    fsync_dir(path.parent)


def fsync_dir(folder: Path) -> None:
    """Flush a directory's entries to disk."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
