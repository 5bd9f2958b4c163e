"""Keeps the damaged files that a repair removes from the data directory."""

import errno
import os
from itertools import count
from pathlib import Path

from hearth.store.filesystem import (
    CHUNK_BYTES,
    DAMAGE_ERRNOS,
    FileCopier,
    fsync_dir,
    make_private_dirs,
)


def set_aside(source: Path, target: Path) -> None:
    """Move a file to `target`, or next to it if that exists. A missing file is ignored."""
    if not os.path.lexists(source):
        return
    make_private_dirs(target.parent)
    names = (target.with_name(f"{target.name}.{n}") if n else target for n in count())
    target = next(name for name in names if not os.path.lexists(name))
    try:
        source.rename(target)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        _copy_readable(source, target)
        source.unlink()
    fsync_dir(target.parent)


def _copy_readable(source: Path, target: Path) -> None:
    """Copy a file durably, with zeros for the parts that cannot be read."""
    with source.open("rb", buffering=0) as file:
        size = os.fstat(file.fileno()).st_size

        def read(offset: int) -> bytes:
            try:
                return os.pread(file.fileno(), CHUNK_BYTES, offset)
            except OSError as error:
                if error.errno not in DAMAGE_ERRNOS:
                    raise
                return bytes(min(CHUNK_BYTES, size - offset))

        chunks = map(read, range(0, size, CHUNK_BYTES))
        FileCopier(target.parent).write(chunks, target, durable=True)
