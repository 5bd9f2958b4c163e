"""Reads an export that is a folder. Symbolic links and special files are never opened."""

import os
import stat
from collections.abc import Iterator
from pathlib import Path

from hearth.core.imports.foreign import Loss
from hearth.core.ports.imports import FileLost
from hearth.store.imports.entries import MOST_DEPTH, PIECE_BYTES, Entry, printable

# Without O_NONBLOCK, opening a named pipe waits for a writer.
_PLAIN = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


def open_plain(path: str | Path, folder: int | None = None) -> int:
    """Return a descriptor of a plain file. Raises `OSError` for links and special files."""
    file = os.open(path, _PLAIN, dir_fd=folder)
    if not stat.S_ISREG(os.fstat(file).st_mode):
        os.close(file)
        raise OSError(f"{path} is not a plain file")
    return file


class Folder:
    """A folder with everything below it. With `only`, just these names at its top count."""

    def __init__(self, path: Path, only: frozenset[str] | None = None) -> None:
        self._path, self._only = path, only

    def entries(self) -> Iterator[Entry | Loss]:
        """Yield each plain file, and a loss for anything else."""
        waiting = [""]
        while waiting:
            folder = waiting.pop()
            try:
                yield from self._list(folder, waiting)
            except OSError:
                yield Loss(reason="file_unreadable", subject=printable(folder or self._path.name))

    def read(self, entry: Entry) -> Iterator[bytes]:
        """Yield the content of a file in pieces. Raises `FileLost`."""
        try:
            folder = self._enter(entry.folder)
            try:
                file = open_plain(entry.filename, folder)
            finally:
                os.close(folder)
            try:
                while piece := os.read(file, PIECE_BYTES):
                    yield piece
            finally:
                os.close(file)
        except OSError:
            raise FileLost("file_unreadable") from None

    def close(self) -> None:
        """Do nothing: a file is open only while it is read."""

    def _list(self, folder: str, waiting: list[str]) -> Iterator[Entry | Loss]:
        opened = self._enter(folder)
        try:
            with os.scandir(opened) as found:
                for each in found:
                    if not folder and self._only is not None and each.name not in self._only:
                        continue
                    name = f"{folder}/{each.name}" if folder else each.name
                    if each.is_file(follow_symlinks=False):
                        yield Entry(name, each.stat(follow_symlinks=False).st_size)
                    elif each.is_dir(follow_symlinks=False) and name.count("/") < MOST_DEPTH:
                        waiting.append(name)
                    else:
                        yield Loss(reason="file_not_plain", subject=printable(name))
        finally:
            os.close(opened)

    def _enter(self, folder: str) -> int:
        """Open a folder part by part, so that a link that appeared meanwhile is not followed."""
        opened = os.open(self._path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        for part in folder.split("/") if folder else ():
            outer = opened
            try:
                opened = os.open(part, _PLAIN | os.O_DIRECTORY, dir_fd=outer)
            finally:
                os.close(outer)
        return opened
