"""Replaces small files so that a crash leaves the old content or the new one."""

import os
from pathlib import Path


def replace_file(path: Path, content: bytes, mode: int = 0o600) -> None:
    """Write a file and flush it to disk. Its folder is created if it is missing. Raises OSError."""
    # Backups copy the files of a folder, and must not meet one that vanishes.
    drafts = path.parent / ".drafts"
    path.parent.mkdir(mode=0o700, exist_ok=True)
    drafts.mkdir(mode=0o700, exist_ok=True)
    draft = drafts / path.name
    try:
        draft.unlink(missing_ok=True)
        with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
            os.fchmod(file.fileno(), mode)
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
        if not any(drafts.iterdir()):
            drafts.rmdir()
    folder = os.open(path.parent, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)
