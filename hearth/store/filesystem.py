"""File system helpers: streaming copies with hashing and space checks."""

import ctypes
import errno
import hashlib
import os
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from hearth.core.backups.manifest import FileDigest
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes

CHUNK_BYTES = 1 << 20
SPACE_CHECK_BYTES = 16 << 20
"""Recheck free disk space after this many bytes."""

FLUSH_BYTES = 32 << 20
"""Fsync a copy this often. A larger backlog would stall the server's own fsyncs."""

DAMAGE_ERRNOS = frozenset({errno.EIO, errno.EBADMSG, 117})
"""How reads report a bad block. ext4 and XFS use the last two (117 is EUCLEAN) for bad inodes."""

_BLOCK_BYTES = 4096


class FileCopier:
    """Writes owner-only files under `folder`.

    Raises `StorageFullError` if less than `reserve_bytes` would remain free. `check_canceled` runs
    between chunks and may raise to cancel. Small files are durable only after `os.sync`.
    """

    def __init__(
        self,
        folder: Path,
        *,
        reserve_bytes: int = 0,
        check_canceled: Callable[[], None] = lambda: None,
    ) -> None:
        self._folder = folder
        self._reserve_bytes = reserve_bytes
        self._check_canceled = check_canceled
        self._bytes_until_check = 0

    def write(self, chunks: Iterable[bytes], target: Path, *, durable: bool = False) -> FileDigest:
        """Write `chunks` into the new file `target`. Return its size and hash.

        With `durable`, even a small file is flushed.
        """
        digest, size, unflushed = hashlib.sha256(), 0, 0
        try:
            with os.fdopen(os.open(target, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as f:
                for chunk in chunks:
                    self.checkpoint(len(chunk))
                    digest.update(chunk)
                    f.write(chunk)
                    size += len(chunk)
                    unflushed += len(chunk)
                    if unflushed >= FLUSH_BYTES:
                        f.flush()
                        os.fdatasync(f.fileno())
                        unflushed = 0
                f.flush()
                if durable or size >= CHUNK_BYTES:
                    os.fsync(f.fileno())
        except OSError as error:
            if error.errno in NO_SPACE_ERRNOS:
                raise disk_full_error(target.parent) from error
            raise
        return FileDigest(size, digest.hexdigest())

    def copy(self, source: Path, target: Path, *, durable: bool = False) -> FileDigest:
        """Copy a file. Return the size and hash of the copy."""
        return self.write(read_chunks(source), target, durable=durable)

    def checkpoint(self, count: int) -> None:
        """Raise if the copy must stop, or if the disk has no room for `count` more bytes."""
        self._check_canceled()
        self._bytes_until_check -= count
        if self._bytes_until_check < 0:
            if free_bytes(self._folder) < self._reserve_bytes + count:
                raise disk_full_error(self._folder, self._reserve_bytes + count)
            self._bytes_until_check = SPACE_CHECK_BYTES


def read_chunks(path: Path) -> Iterator[bytes]:
    """Yield the bytes of a file."""
    with path.open("rb", buffering=0) as file:
        while chunk := file.read(CHUNK_BYTES):
            yield chunk


def read_surviving_chunks(path: Path, start: int = 0, end: int | None = None) -> Iterator[bytes]:
    """Yield a range of a file, with zeros for the blocks that cannot be read."""
    with path.open("rb", buffering=0) as file:
        size = os.fstat(file.fileno()).st_size if end is None else end
        for offset in range(start, size, CHUNK_BYTES):
            yield _read_surviving(file.fileno(), offset, min(offset + CHUNK_BYTES, size))


def _read_surviving(descriptor: int, start: int, end: int) -> bytes:
    try:
        data = os.pread(descriptor, end - start, start)
    except OSError as error:
        if error.errno not in DAMAGE_ERRNOS:
            raise
        data = b""
    if len(data) == end - start or end - start <= _BLOCK_BYTES:
        return data.ljust(end - start, b"\0")
    blocks = range(start, end, _BLOCK_BYTES)
    return b"".join(_read_surviving(descriptor, at, min(at + _BLOCK_BYTES, end)) for at in blocks)


def read_or_empty(path: Path) -> bytes:
    """Return the bytes of a small file, or none if it is missing or on a bad block."""
    try:
        return path.read_bytes()
    except OSError as error:
        if error.errno not in (errno.ENOENT, *DAMAGE_ERRNOS):
            raise
        return b""


def digest_file(path: Path, check_canceled: Callable[[], None] = lambda: None) -> FileDigest:
    """Return the size and hash of a file.

    `check_canceled` is called for each chunk, and may raise.
    """
    digest, size = hashlib.sha256(), 0
    for chunk in read_chunks(path):
        check_canceled()
        digest.update(chunk)
        size += len(chunk)
    return FileDigest(size, digest.hexdigest())


def sync_filesystem(folder: Path) -> None:
    """Flush the file system containing a directory. `os.sync` would wait for all others too."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if ctypes.CDLL(None).syncfs(descriptor):
            os.sync()
    finally:
        os.close(descriptor)


def make_private_dirs(path: Path) -> None:
    """Create a folder and its parents, readable by their owner only."""
    if not path.is_dir():
        make_private_dirs(path.parent)
        path.mkdir(mode=0o700)
