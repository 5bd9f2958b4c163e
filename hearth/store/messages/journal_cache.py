"""Keeps the last transactions of the log in memory, because five consumers read each of them."""

import asyncio
from collections import deque
from itertools import islice

from hearth.core.messages.log import EntryKind, JournalRow
from hearth.store.messages.tables import message_key
from hearth.store.messages.writer import BatchOutcome

MAX_ENTRIES = 4_096
"""Maximum entries that are kept. Consumers read once a second."""

MAX_CACHED_RECORD_BYTES = 4 << 10
"""Consumers read larger records from the log."""

TTL_S = 60.0
"""The cache is emptied this long after its first entry, so that an idle server holds none."""


class JournalCache:
    """A contiguous tail of the journal, and the records that it created."""

    def __init__(self) -> None:
        self._rows: deque[JournalRow] = deque()
        self._keys: deque[bytes] = deque()
        """The key of each entry in these rows."""
        self._records: dict[bytes, bytes] = {}
        self._expiry: asyncio.TimerHandle | None = None

    def add(self, outcome: BatchOutcome) -> None:
        """Record a committed batch."""
        if self._expiry is None:
            self._expiry = asyncio.get_running_loop().call_later(TTL_S, self.clear)
        rows, keys, records = self._rows, self._keys, self._records
        done: list[tuple[int, int, int]] = []
        for entry, error in outcome:
            if error is None:
                done.append((int(entry.kind), entry.channel_id, entry.id))
                keys.append(key := message_key.pack(entry.channel_id, entry.id))
                record = entry.value if entry.kind is EntryKind.CREATE else None
                if record is not None and len(record) <= MAX_CACHED_RECORD_BYTES:
                    records[key] = record
                else:
                    records.pop(key, None)
            if entry.row and done:
                if rows and rows[-1].n != entry.row - 1:
                    self.clear()
                    return
                rows.append(JournalRow(entry.row, tuple(done)))
                done.clear()
        while len(keys) > MAX_ENTRIES:
            for _ in rows.popleft().entries:
                records.pop(keys.popleft(), None)

    def clear(self) -> None:
        """Forget everything. This is required when the log loses rows or messages."""
        if self._expiry is not None:
            self._expiry.cancel()
            self._expiry = None
        self._rows.clear()
        self._keys.clear()
        self._records.clear()

    def rows(self, after: int, limit: int, entries: int) -> list[JournalRow] | None:
        """Return what `LogTables.journal_rows` would, or None if the next row is too old."""
        if not self._rows or (start := after + 1 - self._rows[0].n) < 0:
            return None
        result: list[JournalRow] = []
        for row in islice(self._rows, start, start + max(limit, 0)):
            result.append(row)
            entries -= len(row.entries)
            if entries < 0:
                break
        return result

    def records(self, keys: list[bytes]) -> list[bytes] | None:
        """Return the records under these keys, or None unless all of them are here."""
        try:
            return list(map(self._records.__getitem__, keys))
        except KeyError:
            return None
