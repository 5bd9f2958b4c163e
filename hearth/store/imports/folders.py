"""Reads an export that is a folder. Symbolic links and special files are never opened."""

import os
import stat
from collections.abc import Iterator
from pathlib import Path

from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.ports import FileUnavailableError
from hearth.store.imports.entries import CHUNK_BYTES, MAX_DEPTH, ArchiveEntry, printable_filename

# Without O_NONBLOCK, opening a named pipe waits for a writer.
_OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


def open_regular_file(path: str | Path, folder: int | None = None) -> int:
    """Return a descriptor of a regular file. Raises `OSError` for links and special files."""
    file = os.open(path, _OPEN_FLAGS, dir_fd=folder)
    if not stat.S_ISREG(os.fstat(file).st_mode):
        os.close(file)
        raise OSError(f"{path} is not a plain file")
    return file


class FolderContainer:
    """A directory tree. `only` restricts it to these top-level names."""

    def __init__(self, path: Path, only: frozenset[str] | None = None) -> None:
        self._path, self._only = path, only

    def entries(self) -> Iterator[ArchiveEntry | ImportLoss]:
        """Yield each regular file, and a loss for anything else."""
        pending = [""]
        while pending:
            folder = pending.pop()
            try:
                yield from self._list(folder, pending)
            except OSError:
                yield ImportLoss(
                    reason="file_unreadable", subject=printable_filename(folder or self._path.name)
                )

    def read(self, entry: ArchiveEntry) -> Iterator[bytes]:
        """Yield the content of a file in chunks. Raises `FileUnavailableError`."""
        try:
            folder = self._open_directory(entry.folder)
            try:
                file = open_regular_file(entry.filename, folder)
            finally:
                os.close(folder)
            try:
                while chunk := os.read(file, CHUNK_BYTES):
                    yield chunk
            finally:
                os.close(file)
        except OSError:
            raise FileUnavailableError("file_unreadable") from None

    def close(self) -> None:
        """Do nothing: a file is open only while it is read."""

    def _list(self, folder: str, pending: list[str]) -> Iterator[ArchiveEntry | ImportLoss]:
        fd = self._open_directory(folder)
        try:
            with os.scandir(fd) as entries:
                for entry in entries:
                    if not folder and self._only is not None and entry.name not in self._only:
                        continue
                    name = f"{folder}/{entry.name}" if folder else entry.name
                    if entry.is_file(follow_symlinks=False):
                        yield ArchiveEntry(name, entry.stat(follow_symlinks=False).st_size)
                    elif entry.is_dir(follow_symlinks=False) and name.count("/") < MAX_DEPTH:
                        pending.append(name)
                    else:
                        yield ImportLoss(reason="file_not_plain", subject=printable_filename(name))
        finally:
            os.close(fd)

    def _open_directory(self, folder: str) -> int:
        """Open a directory one component at a time, so that a racing symlink is not followed."""
        fd = os.open(self._path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        for part in folder.split("/") if folder else ():
            outer = fd
            try:
                fd = os.open(part, _OPEN_FLAGS | os.O_DIRECTORY, dir_fd=outer)
            finally:
                os.close(outer)
        return fd
