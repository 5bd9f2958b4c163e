"""Copies files and hashes them on the way, with little memory, and stops before a disk is full."""

import ctypes
import hashlib
import os
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from hearth.core.ports.backups import Part
from hearth.store.free_space import NO_ROOM, disk_full, free_bytes

PIECE_BYTES = 1 << 20
LOOK_BYTES = 16 << 20
"""Bytes after which the free disk space is checked again."""

FLUSH_BYTES = 32 << 20
"""Bytes after which a copy is flushed. The server's own flushes would wait for larger amounts."""


class Copier:
    """Writes files below `folder`, readable by their owner only.

    Raises `StorageFull` if less than `reserve_bytes` would stay free. `look` is called between two
    pieces, and may raise to stop the copy. Small files are durable only after `os.sync`.
    """

    def __init__(
        self, folder: Path, *, reserve_bytes: int = 0, look: Callable[[], None] = lambda: None
    ) -> None:
        self._folder = folder
        self._reserve_bytes = reserve_bytes
        self._look = look
        self._until_look = 0

    def write(self, pieces: Iterable[bytes], target: Path) -> Part:
        """Write `pieces` into the new file `target`. Return its size and hash."""
        digest, size, waiting = hashlib.sha256(), 0, 0
        try:
            with os.fdopen(os.open(target, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as f:
                for piece in pieces:
                    self.breathe(len(piece))
                    digest.update(piece)
                    f.write(piece)
                    size += len(piece)
                    waiting += len(piece)
                    if waiting >= FLUSH_BYTES:
                        f.flush()
                        os.fdatasync(f.fileno())
                        waiting = 0
                f.flush()
                if size >= PIECE_BYTES:
                    os.fsync(f.fileno())
        except OSError as error:
            if error.errno in NO_ROOM:
                raise disk_full(target.parent) from error
            raise
        return Part(size, digest.hexdigest())

    def copy(self, source: Path, target: Path) -> Part:
        """Copy a file. Return the size and hash of the copy."""
        return self.write(pieces(source), target)

    def breathe(self, count: int) -> None:
        """Raise if the copy must stop, or if the disk has no room for `count` more bytes."""
        self._look()
        self._until_look -= count
        if self._until_look < 0:
            if free_bytes(self._folder) < self._reserve_bytes + count:
                raise disk_full(self._folder, self._reserve_bytes + count)
            self._until_look = LOOK_BYTES


def pieces(path: Path) -> Iterator[bytes]:
    """Yield the bytes of a file."""
    with path.open("rb", buffering=0) as file:
        while piece := file.read(PIECE_BYTES):
            yield piece


def part_of(path: Path, look: Callable[[], None] = lambda: None) -> Part:
    """Return the size and hash of a file. `look` is called for each piece, and may raise."""
    digest, size = hashlib.sha256(), 0
    for piece in pieces(path):
        look()
        digest.update(piece)
        size += len(piece)
    return Part(size, digest.hexdigest())


def flush(folder: Path) -> None:
    """Flush the names in a folder to disk."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def flush_disk(folder: Path) -> None:
    """Flush everything on the disk of a folder. `os.sync` would wait for all other disks too."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if ctypes.CDLL(None).syncfs(descriptor):
            os.sync()
    finally:
        os.close(descriptor)


def folders(path: Path) -> None:
    """Create a folder and its parents, readable by their owner only."""
    if not path.is_dir():
        folders(path.parent)
        path.mkdir(mode=0o700)
