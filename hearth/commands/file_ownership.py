"""Lets root run commands on data that belongs to the server's user.

The server could not read files that root creates, so they are chowned to the directory's owner.
"""

import os
import pwd
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from stat import S_ISREG

ROOT_UID = 0

_MTIME_TOLERANCE_NS = 1_000_000_000
"""Tolerance for file systems that store coarse times."""


@contextmanager
def preserve_ownership(data: Path, source: Path | None = None) -> Generator[None]:
    """After the block, chown what root has created in `data` to the directory's owner.

    A new directory takes the owner of its parent or, if that is root, the owner of `source`.
    """
    if os.geteuid() != ROOT_UID:
        yield
        return
    uid, gid = get_owner(data)
    if uid == ROOT_UID and source is not None and not data.exists():
        uid, gid = get_owner(source)
    started_ns = time.time_ns() - _MTIME_TOLERANCE_NS
    try:
        yield
    finally:
        if uid != ROOT_UID and data.exists():
            folder = os.open(data, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
            try:
                with suppress(PermissionError):  # A container's root may lack the capability.
                    _chown_tree(folder, uid, gid, started_ns)
            finally:
                os.close(folder)


def owner_name(path: Path) -> str:
    """Return the name of the user who owns `path`, or the nearest directory above it."""
    uid, _ = get_owner(path)
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return f"the user {uid}"


def get_owner(path: Path) -> tuple[int, int]:
    """Return the user and group IDs of `path`, or of the nearest directory above it."""
    for ancestor in (path.absolute(), *path.absolute().parents):
        with suppress(OSError):
            status = ancestor.stat()
            return status.st_uid, status.st_gid
    return os.geteuid(), os.getegid()


def _chown_tree(folder: int, uid: int, gid: int, started_ns: int) -> None:
    """Recursively chown root's files below the open directory `folder`.

    A directory last modified before `started_ns` has no new files, so only its subdirectories are
    visited. Symlinks are never followed: their owner could point them at system files.
    """
    status = os.fstat(folder)
    if status.st_uid == ROOT_UID:
        os.fchown(folder, uid, gid)
    changed = status.st_mtime_ns >= started_ns
    with os.scandir(folder) as entries:
        for entry in entries:
            if entry.name == "lost+found":  # It belongs to the file system.
                continue
            with suppress(FileNotFoundError):  # Deleted in the meantime.
                if entry.is_dir(follow_symlinks=False):
                    with _open_nofollow(entry.name, os.O_DIRECTORY, folder) as inner:
                        _chown_tree(inner, uid, gid, started_ns)
                elif changed and _is_owned_by_root(entry.stat(follow_symlinks=False)):
                    with _open_nofollow(entry.name, os.O_NONBLOCK, folder) as file:
                        if _is_owned_by_root(os.fstat(file)):
                            os.fchown(file, uid, gid)


def _is_owned_by_root(status: os.stat_result) -> bool:
    """Return whether root owns this regular file. Hard-linked files may belong elsewhere."""
    return status.st_uid == ROOT_UID and status.st_nlink == 1 and S_ISREG(status.st_mode)


@contextmanager
def _open_nofollow(name: str, flags: int, folder: int) -> Generator[int]:
    file = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_CLOEXEC | flags, dir_fd=folder)
    try:
        yield file
    finally:
        os.close(file)
