"""Adds uploaded files to a backup: intact copies only, hard-linked where possible."""

import errno
import heapq
import os
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.backups.manifest import BLOBS_DIR
from hearth.store.files.scrub import HASH_PREFIXES, Scrubber, is_intact
from hearth.store.filesystem import FileCopier, make_private_dirs
from hearth.store.metadata.queries.assets import referenced_blobs
from hearth.store.sql.database import SqlConnection

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

_BATCH_SIZE = 500

_LINK_ERRNOS = frozenset(
    {errno.EXDEV, errno.EMLINK, errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EACCES}
)
"""Errors that say that a file cannot be linked, but perhaps copied."""


class DiskFileBackup:
    """Adds files to the backup `target`, reusing those of the `previous` backup.

    Each directory records when it was last scrubbed. Files that were not verified within the last
    week are verified before they are linked.
    """

    def __init__(
        self,
        copier: FileCopier,
        source: Scrubber,
        target: Path,
        previous: Path | None,
        wall: Callable[[], float],
    ) -> None:
        self._copier = copier
        self._source = source
        self._target = target / BLOBS_DIR
        self._target.mkdir(mode=0o700)
        self._scrubber = Scrubber(self._target, wall)
        self._previous = None if previous is None else Scrubber(previous / BLOBS_DIR, wall)
        self._wall = wall
        self.count = self.size = 0
        self.lost: list[str] = []
        """Files that are damaged or gone, also in the earlier backup."""
        self.replaced: list[str] = []
        """Files that are damaged or gone, and came from the earlier backup."""

    def lines(self, names: Iterable[str]) -> Iterator[bytes]:
        """Add each referenced file, and yield its line of the blob list."""
        folder = ""
        for name in names:
            if folder != name[:4]:
                folder = name[:4]
                make_private_dirs(self._target / name[:2] / name[2:4])
            if not self._add_file(name):
                self.lost.append(name)
                continue
            size = (self._target / _blob_path(name)).stat().st_size
            self.count += 1
            self.size += size
            yield f"{name} {size}\n".encode()
        self._scrubber.save()

    def list_all(self) -> Iterator[str]:
        """Yield every stored file, ascending."""
        return _list_stored(self._source)

    def _add_file(self, name: str) -> bool:
        """Add an intact copy as cheaply as possible. Return whether one was found."""
        if (self._source.path / _blob_path(name)).is_file():
            if self._link_source(name):
                return True
            if not self._source.is_damaged(name) and self._link_previous(name, trust=True):
                return True
            if self._copy(self._source.path, name):
                return True
            self._source.record(name, damaged=True)
        # The previous backup may be a hard link to the corrupt file, so verify it again.
        if self._link_previous(name, trust=False) or self._copy_previous(name):
            self.replaced.append(name)
            return True
        return False

    def _link_source(self, name: str) -> bool:
        """Link a file of the data directory, which is on the same disk then."""
        folder = name[:2]
        if self._source.is_damaged(name) or not self._link(self._source.path, name):
            return False
        if self._source.is_due(folder):
            self._source.scrub(folder, self._checkpoint)
        if self._source.is_damaged(name):
            (self._target / _blob_path(name)).unlink()
            return False
        self._mark_verified(folder, self._source.scrubbed_at(folder))
        return True

    def _link_previous(self, name: str, *, trust: bool) -> bool:
        """Link a file from the previous backup. `trust` accepts a scrub from the last week."""
        if self._previous is None or self._previous.is_damaged(name):
            return False
        if not self._link(self._previous.path, name):
            return False
        if trust and not self._previous.is_due(name[:2]):
            self._mark_verified(name[:2], self._previous.scrubbed_at(name[:2]))
            return True
        if is_intact(self._target / _blob_path(name), self._checkpoint):
            self._mark_verified(name[:2], self._wall())
            return True
        (self._target / _blob_path(name)).unlink()
        return False

    def _copy_previous(self, name: str) -> bool:
        if self._previous is None or not (self._previous.path / _blob_path(name)).is_file():
            return False
        return self._copy(self._previous.path, name)

    def _copy(self, source: Path, name: str) -> bool:
        """Copy a file, and keep it if its bytes match its name."""
        target = self._target / _blob_path(name)
        try:
            if self._copier.copy(source / _blob_path(name), target).sha256 == name:
                self._mark_verified(name[:2], self._wall())
                return True
        except OSError as error:
            if error.errno not in {errno.EIO, errno.ENOENT}:  # Damaged, or deleted in the meantime.
                raise
        target.unlink(missing_ok=True)
        return False

    def _link(self, source: Path, name: str) -> bool:
        self._copier.checkpoint(0)
        try:
            os.link(source / _blob_path(name), self._target / _blob_path(name))
        except FileNotFoundError:
            return False
        except OSError as error:
            if error.errno not in _LINK_ERRNOS:
                raise
            return False
        return True

    def _mark_verified(self, folder: str, at: float | None) -> None:
        """Record a verification time. A folder counts as its least recently verified file."""
        known = self._scrubber.scrubbed_at(folder)
        at = self._wall() if at is None else at
        self._scrubber.set_scrubbed_at(folder, at if known is None else min(known, at))

    def _checkpoint(self, count: int) -> None:
        self._copier.checkpoint(0)


class ListedFileBackup:
    """Like `DiskFileBackup`, for files that can't be hard-linked and must not be stored twice.

    The backup's directory of files is a symbolic link to the server's.
    """

    def __init__(self, source: Scrubber, target: Path) -> None:
        self._source = source
        # A relative link survives a move of the data directory.
        live = source.path.parent.resolve() / source.path.name
        (target / BLOBS_DIR).symlink_to(os.path.relpath(live, target.resolve()))
        self.count = self.size = 0
        self.lost: list[str] = []
        self.replaced: list[str] = []

    def lines(self, names: Iterable[str]) -> Iterator[bytes]:
        """Yield the line of each file that the metadata name and the server has."""
        for name in names:
            path = self._source.path / _blob_path(name)
            if self._source.is_damaged(name) or not path.is_file():
                self.lost.append(name)
                continue
            size = path.stat().st_size
            self.count += 1
            self.size += size
            yield f"{name} {size}\n".encode()

    def list_all(self) -> Iterator[str]:
        """Yield every stored file, ascending."""
        return _list_stored(self._source)


class BucketFileBackup:
    """Like `DiskFileBackup`, for files that stay in their bucket and are only listed."""

    def __init__(self, bucket: "S3Bucket", checkpoint: Callable[[], None]) -> None:
        from hearth.store.files.bucket import BucketListing

        self._open_listing = partial(BucketListing, bucket, checkpoint)
        self._listing = self._open_listing()
        self._checkpoint = checkpoint
        self.count = self.size = 0
        self.lost: list[str] = []
        self.replaced: list[str] = []

    def lines(self, names: Iterable[str]) -> Iterator[bytes]:
        """Yield the line of each file that the metadata name and the bucket has."""
        folder = ""
        sizes: dict[str, int] = {}
        for name in names:
            if folder != name[:2]:
                self._checkpoint()
                folder = name[:2]
                sizes = self._listing.sizes(folder)
            if (size := sizes.get(name)) is None:
                self.lost.append(name)
                continue
            self.count += 1
            self.size += size
            yield f"{name} {size}\n".encode()

    def list_all(self) -> Iterator[str]:
        """Yield every stored file, ascending."""
        listing = self._open_listing()
        for prefix in HASH_PREFIXES:
            yield from sorted(listing.sizes(prefix))


def list_blobs(sql: SqlConnection, more: Iterable[bytes]) -> Iterator[str]:
    """Yield the names of all referenced blobs and of `more`, each once, ascending."""

    def referenced() -> Iterator[bytes]:
        after = b""
        while batch := referenced_blobs(sql, after, _BATCH_SIZE):
            after = batch[-1]
            yield from batch

    return (blob.hex() for blob, _ in groupby(heapq.merge(referenced(), sorted(more))))


def _list_stored(source: Scrubber) -> Iterator[str]:
    for prefix in HASH_PREFIXES:
        yield from (file.name for file in source.list_files(prefix))


def _blob_path(name: str) -> Path:
    return Path(name[:2], name[2:4], name)
