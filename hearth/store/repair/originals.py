"""Keeps the damaged files that a repair removes from the data directory."""

import errno
import os
import time
from itertools import count
from pathlib import Path

from hearth.store.filesystem import FileCopier, make_private_dirs, read_surviving_chunks
from hearth.util.atomic_write import fsync_dir

ORIGINALS_DIR = "damaged"


def choose_originals(data: Path) -> Path:
    """Return the directory for the files that a repair replaces now."""
    return data / ORIGINALS_DIR / time.strftime("%Y%m%d-%H%M%S", time.gmtime())


def has_originals(data: Path) -> bool:
    """Return whether a salvage or a repair has left files that the operator hasn't deleted."""
    return any((data / ORIGINALS_DIR).glob("*"))


def set_aside(source: Path, target: Path) -> None:
    """Move a file to `target`, or next to it if that exists. A missing file is ignored."""
    if not os.path.lexists(source):
        return
    target = _find_free_name(target)
    try:
        source.rename(target)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        _copy_readable(source, target)
        source.unlink()
    fsync_dir(target.parent)


def keep_copy(source: Path, target: Path) -> None:
    """Like `set_aside`, but leave the file in place until a rename replaces it."""
    if not source.exists():
        return
    target = _find_free_name(target)
    try:
        os.link(source, target)
    except OSError:  # It is on another disk, or the file system has no hard links.
        _copy_readable(source, target)
    fsync_dir(target.parent)


def _find_free_name(target: Path) -> Path:
    make_private_dirs(target.parent)
    names = (target.with_name(f"{target.name}.{n}") if n else target for n in count())
    return next(name for name in names if not os.path.lexists(name))


def _copy_readable(source: Path, target: Path) -> None:
    FileCopier(target.parent).write(read_surviving_chunks(source), target, durable=True)
