"""Replaces small files so that a crash leaves the old content or the new one."""

import os
from pathlib import Path


def write_atomically(path: Path, content: bytes, mode: int = 0o600) -> None:
    """Write and fsync a file, creating its directory if necessary. Raises OSError."""
    # Backups copy whole directories, and must not see a temporary file disappear.
    temp_dir = path.parent / ".drafts"
    path.parent.mkdir(mode=0o700, exist_ok=True)
    temp_dir.mkdir(mode=0o700, exist_ok=True)
    temp_path = temp_dir / path.name
    try:
        temp_path.unlink(missing_ok=True)
        with open(os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
            os.fchmod(file.fileno(), mode)
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        temp_path.replace(path)
    finally:
        temp_path.unlink(missing_ok=True)
        if not any(temp_dir.iterdir()):
            temp_dir.rmdir()
    folder = os.open(path.parent, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)
