"""Installs and deletes the files of a closed log. They may be links, or on a mount of their own."""

import shutil
from contextlib import suppress
from pathlib import Path

from hearth.store.filesystem import sync_filesystem
from hearth.store.messages.swap import DATA_FILE, LOCK_FILE, remove_stage
from hearth.store.messages.tombstones import TOMBSTONES_FILE
from hearth.util.atomic_write import fsync_dir


def install_log(new: Path, path: Path) -> None:
    """Atomically replace the log in the directory `path` with the one in `new`."""
    path.mkdir(mode=0o700, exist_ok=True)
    target = (path / DATA_FILE).resolve()
    staged = target.with_name(f"{target.name}.new")
    shutil.move(new / DATA_FILE, staged)
    sync_filesystem(target.parent)
    (path / LOCK_FILE).unlink(missing_ok=True)
    (path / TOMBSTONES_FILE).unlink(missing_ok=True)
    staged.replace(target)
    fsync_dir(target.parent)
    shutil.rmtree(new)


def delete_log(path: Path) -> None:
    """Delete the log in the directory `path`, if there is one."""
    remove_stage(path)
    (path / TOMBSTONES_FILE).unlink(missing_ok=True)
    target = (path / DATA_FILE).resolve()
    for file in (path / LOCK_FILE, target.with_name(f"{target.name}.new"), target):
        file.unlink(missing_ok=True)
    with suppress(OSError):
        path.rmdir()
