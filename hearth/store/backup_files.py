"""Brings people's files into a backup: sound copies only, and by links where that is possible."""

import errno
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.backups import BLOBS
from hearth.store.comparing import Comparison, is_sound
from hearth.store.copying import Copier, folders
from hearth.store.directory.assets import held
from hearth.store.sql.sqlite import SqliteConnection

if TYPE_CHECKING:
    from hearth.store.bucket import Bucket

_NAMES = 500
"""Names of files that are read from the metadata at a time."""

_ELSEWHERE = frozenset(
    {errno.EXDEV, errno.EMLINK, errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EACCES}
)
"""Errors that say that a file cannot be linked, but perhaps copied."""


class BackupFiles:
    """Files of the backup `target`. `previous` is an earlier backup.

    Both directories keep when their files were compared with their hashes (`Comparison`). Files
    that were not compared in the last week are compared now, before they are linked.
    """

    def __init__(
        self,
        copier: Copier,
        source: Comparison,
        target: Path,
        previous: Path | None,
        wall: Callable[[], float],
    ) -> None:
        self._copier = copier
        self._source = source
        self._target = target / BLOBS
        self._target.mkdir(mode=0o700)
        self._compared = Comparison(self._target, wall)
        self._previous = None if previous is None else Comparison(previous / BLOBS, wall)
        self._wall = wall
        self.count = self.size = 0
        self.lost: list[str] = []
        """Files that are damaged or gone, also in the earlier backup."""
        self.replaced: list[str] = []
        """Files that are damaged or gone, and came from the earlier backup."""

    def lines(self, sql: SqliteConnection) -> Iterator[bytes]:
        """Bring each file that the metadata name, and yield its line of the list."""
        after, folder = b"", ""
        while some := held(sql, after, _NAMES):
            after = some[-1]
            for name in map(bytes.hex, some):
                if folder != name[:4]:
                    folder = name[:4]
                    folders(self._target / name[:2] / name[2:4])
                if not self._bring(name):
                    self.lost.append(name)
                    continue
                size = (self._target / _place(name)).stat().st_size
                self.count += 1
                self.size += size
                yield f"{name} {size}\n".encode()
        self._compared.save()

    def _bring(self, name: str) -> bool:
        """Bring a file by the cheapest way that gives a sound one. Return whether there was one."""
        if (self._source.path / _place(name)).is_file():
            if self._link_source(name):
                return True
            if not self._source.is_damaged(name) and self._link_previous(name, trust=True):
                return True
            if self._copy(self._source.path, name):
                return True
            self._source.note(name, damaged=True)
        # The earlier backup may share the damaged file by a link: what it says of it is old.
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
            self._source.compare(folder, self._look)
        if self._source.is_damaged(name):
            (self._target / _place(name)).unlink()
            return False
        self._compare_at(folder, self._source.compared_at(folder))
        return True

    def _link_previous(self, name: str, *, trust: bool) -> bool:
        """Link a file of the earlier backup. `trust` accepts a comparison of the last week."""
        if self._previous is None or self._previous.is_damaged(name):
            return False
        if not self._link(self._previous.path, name):
            return False
        if trust and not self._previous.is_due(name[:2]):
            self._compare_at(name[:2], self._previous.compared_at(name[:2]))
            return True
        if is_sound(self._target / _place(name), self._look):
            self._compare_at(name[:2], self._wall())
            return True
        (self._target / _place(name)).unlink()
        return False

    def _copy_previous(self, name: str) -> bool:
        if self._previous is None or not (self._previous.path / _place(name)).is_file():
            return False
        return self._copy(self._previous.path, name)

    def _copy(self, source: Path, name: str) -> bool:
        """Copy a file, and keep it if its bytes match its name."""
        target = self._target / _place(name)
        try:
            if self._copier.copy(source / _place(name), target).sha256 == name:
                self._compare_at(name[:2], self._wall())
                return True
        except OSError as error:
            if error.errno not in {errno.EIO, errno.ENOENT}:  # Damaged, or deleted meanwhile.
                raise
        target.unlink(missing_ok=True)
        return False

    def _link(self, source: Path, name: str) -> bool:
        self._copier.breathe(0)
        try:
            os.link(source / _place(name), self._target / _place(name))
        except FileNotFoundError:
            return False
        except OSError as error:
            if error.errno not in _ELSEWHERE:
                raise
            return False
        return True

    def _compare_at(self, folder: str, at: float | None) -> None:
        """The oldest comparison among the files of a folder is the folder's."""
        known = self._compared.compared_at(folder)
        at = self._wall() if at is None else at
        self._compared.set_compared(folder, at if known is None else min(known, at))

    def _look(self, count: int) -> None:
        self._copier.breathe(0)


class BucketFiles:
    """Files of a bucket, of which a backup has only the list. Names and fields are as above."""

    def __init__(self, bucket: "Bucket", look: Callable[[], None]) -> None:
        from hearth.store.bucket import Listing

        self._listing = Listing(bucket, look)
        self._look = look
        self.count = self.size = 0
        self.lost: list[str] = []
        self.replaced: list[str] = []

    def lines(self, sql: SqliteConnection) -> Iterator[bytes]:
        """Yield the line of each file that the metadata name and the bucket has."""
        after, folder = b"", ""
        sizes: dict[str, int] = {}
        while some := held(sql, after, _NAMES):
            after = some[-1]
            for name in map(bytes.hex, some):
                if folder != name[:2]:
                    self._look()
                    folder = name[:2]
                    sizes = self._listing.sizes(folder)
                if (size := sizes.get(name)) is None:
                    self.lost.append(name)
                    continue
                self.count += 1
                self.size += size
                yield f"{name} {size}\n".encode()


def _place(name: str) -> Path:
    return Path(name[:2], name[2:4], name)
