"""Decides whether an older copy of a row is still valid, from the tombstones and the journal."""

from collections.abc import Iterable
from contextlib import closing
from math import inf
from pathlib import Path
from zlib import crc32

from hearth.core.messages.log import ADDITIONS, EntryKind, JournalRow
from hearth.core.messages.record import verify_checksum
from hearth.store.messages import tombstones
from hearth.store.messages.pages import PageFile
from hearth.store.messages.scan import LogScan
from hearth.store.messages.swap import DATA_FILE
from hearth.store.messages.tables import message_key
from hearth.store.messages.tombstones import Tombstone

_KEY_BYTES = message_key.size
_CHANNEL_BYTES = 8


def read_purged_channels(folder: Path) -> set[int]:
    """Return the channels that a log, which may be damaged, proves to be deleted."""
    with closing(PageFile(folder / DATA_FILE)) as file:
        scan = LogScan(file)
        purged = {key for rows in scan.iter_rows(b"purged") for key, _ in rows}
        # An import can have filled a channel again.
        in_use = {key for rows in scan.iter_rows(b"newest") for key, _ in rows}
    if scan.holes[b"newest"]:
        return set()
    return {int.from_bytes(key) for key in purged - in_use}


class History:
    """The known changes. Each dict holds the journal row of the latest one."""

    def __init__(self, folder: Path) -> None:
        self.last_row = 0
        self.last_readable_row = 0
        self.last_id = 0
        """The last new message that the journal shows."""
        self.purged: dict[bytes, float] = {}
        self.journal_start: float = inf
        """The journal is whole after this row."""
        self._tombstones_start: float = inf
        self._compaction_row = 0
        self._deleted: dict[bytes, int] = {}
        self._added: dict[bytes, int] = {}
        """Only for messages that were also deleted."""
        self._edited: dict[bytes, tuple[int, int]] = {}
        """Also has the version of the new record."""
        self._unpinned: dict[bytes, int] = {}
        self._unmarked: dict[tuple[bytes, int], int] = {}
        """By message and the mark's checksum, which is 0 for all its marks."""
        for tombstone in tombstones.read_tombstones(folder):
            if tombstone is None:
                self._tombstones_start = inf
            elif tombstone.kind == tombstones.COMPACTION:
                self._compaction_row = tombstone.row
            else:
                if tombstone.kind == tombstones.START or self._tombstones_start == inf:
                    self._tombstones_start = tombstone.row
                self._add(tombstone)
                self.last_row = tombstone.row

    def add_journal(self, rows: Iterable[JournalRow], end: int | None) -> None:
        """Learn the readable rows. `end` is the journal's true last row, if that is known."""
        previous = -1
        for row in rows:
            if not row.entries:  # An earlier salvage has lost it.
                continue
            if previous < 0 and row.n > self.last_row + 1:  # The tombstones end too early.
                self._tombstones_start = inf
            if row.n != previous + 1:
                self.journal_start = row.n - 1
            previous = row.n
            if not self._tombstones_start < row.n <= self.last_row:
                for tombstone in tombstones.list_tombstones(row):
                    self._add(tombstone)
            for kind, channel_id, id in row.entries:
                if kind in ADDITIONS and self.is_deleted(key := message_key.pack(channel_id, id)):
                    self._added[key] = row.n
                if kind == EntryKind.CREATE:
                    self.last_id = id
        self.last_readable_row = previous
        if previous != end or previous < self.last_row:
            self.journal_start = inf
        self.last_row = max(self.last_row, previous, end or 0)

    def _add(self, tombstone: Tombstone) -> None:
        row, kind, key, checksum = tombstone
        if kind == EntryKind.DELETE:
            self._deleted[key] = max(row, self._deleted.get(key, 0))
        elif kind in (EntryKind.UPDATE, EntryKind.RESTORE):
            if kind == EntryKind.RESTORE:
                self._added[key] = max(row, self._added.get(key, 0))
            if row >= self._edited.get(key, (0, 0))[0]:
                self._edited[key] = row, checksum
        elif kind == EntryKind.UNPIN:
            self._unpinned[key] = max(row, self._unpinned.get(key, 0))
        elif kind in (EntryKind.UNMARK, EntryKind.CLEAR):
            self._unmarked[key, checksum] = max(row, self._unmarked.get((key, checksum), 0))
        elif kind == tombstones.PURGE:
            self.purged[key[:_CHANNEL_BYTES]] = row + 0.5  # A purge comes between two rows.

    def is_complete_after(self, row: int) -> bool:
        """Return whether all deletions and edits after a row are known."""
        return min(self.journal_start, self._tombstones_start) <= row

    def covers_free_pages(self) -> bool:
        """Return whether all changes are known that can have left a row on a free page."""
        return self.is_complete_after(self._compaction_row)

    def is_deleted(self, key: bytes, after: int = 0) -> bool:
        """Return whether a message was deleted after a row, and has not come back."""
        deleted_at = max(self._deleted.get(key, 0), self.purged.get(key[:_CHANNEL_BYTES], 0))
        return deleted_at > after and deleted_at >= self._added.get(key, 0)

    def contradicts(self, key: bytes, stored: bytes) -> bool:
        """Return whether a copy of a message is outdated, whatever row it claims to be from.

        A backup can be from a timeline that a restore has abandoned, or hold a substitute.
        """
        if self._deleted.get(key, 0) > self._added.get(key, 0):
            return True
        version = self._edited.get(key, (0, 0))[1]
        return bool(version) and version != tombstones.get_version(verify_checksum(key, stored))

    def is_current(self, table: bytes, key: bytes, value: bytes, as_of: int) -> bool:
        """Return whether no known change has outdated a row that was valid at row `as_of`."""
        message = key[:_KEY_BYTES]
        if table in (b"messages", b"pins", b"marks") and self.is_deleted(message, as_of):
            return False
        if table == b"messages" and key in self._edited:
            row, version = self._edited[key]
            if as_of:
                return row <= as_of
            return version == tombstones.get_version(verify_checksum(key, value))
        if table == b"pins":
            return self._unpinned.get(key, 0) <= as_of
        if table == b"marks":
            name = key[_KEY_BYTES + 1 : -8]
            checksums = 0, crc32(key), crc32(name), crc32(name[:1])
            return all(self._unmarked.get((message, mark), 0) <= as_of for mark in checksums)
        return True
