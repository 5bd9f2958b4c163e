"""The new log while a salvage fills it."""

from collections.abc import Iterator
from pathlib import Path

from hearth.core.messages.log import JournalRow
from hearth.store.messages.gaps import MAX_KEY
from hearth.store.messages.journal import decode_journal_row
from hearth.store.messages.lmdb_format import open_lmdb
from hearth.store.messages.pages import Row
from hearth.store.messages.rewrite import next_batch
from hearth.store.messages.scan import ROW_TESTS

_ROWS_PER_TRANSACTION = 5_000
"""LMDB keeps a transaction's pages in memory."""


class DraftLog:
    """Tables that may change while they are read. Nothing is durable before `flush`."""

    def __init__(self, folder: Path, map_size_bytes: int) -> None:
        self._env = open_lmdb(folder, map_size=map_size_bytes, max_dbs=16, mode=0o600, sync=False)
        self._tables = {name: self._env.open_db(name) for name in ROW_TESTS}
        self._txn = self._env.begin(write=True)
        self._uncommitted = 0

    def get(self, table: bytes, key: bytes) -> bytes | None:
        """Return a row's value."""
        return self._txn.get(key, db=self._tables[table])

    def count(self, table: bytes) -> int:
        """Return the number of rows."""
        return self._txn.stat(self._tables[table])["entries"]

    def next_key(self, table: bytes, start: bytes) -> bytes:
        """Return the first key from `start` on, or `MAX_KEY`."""
        with self._txn.cursor(self._tables[table]) as cursor:
            return cursor.key() if cursor.set_range(start) else MAX_KEY

    def iter_rows(self, table: bytes) -> Iterator[Row]:
        """Yield all rows in order."""
        start: bytes | None = b""
        while start is not None:
            with self._txn.cursor(self._tables[table]) as cursor:
                rows, start = next_batch(cursor, start)
            yield from rows

    def iter_journal(self) -> Iterator[JournalRow]:
        """Yield the journal's rows in order."""
        for key, value in self.iter_rows(b"journal"):
            yield JournalRow(int.from_bytes(key), decode_journal_row(value))

    def add(self, table: bytes, rows: list[Row], *, append: bool = False) -> int:
        """Add the rows whose keys are new, and return their number."""
        with self._txn.cursor(self._tables[table]) as cursor:
            added = cursor.putmulti(rows, overwrite=False, append=append)[1]
        self._count_writes(added)
        return added

    def put(self, table: bytes, key: bytes, value: bytes) -> None:
        """Add or replace a row."""
        self._txn.put(key, value, db=self._tables[table])
        self._count_writes(1)

    def delete(self, table: bytes, key: bytes) -> None:
        """Delete a row, if it exists."""
        self._txn.delete(key, db=self._tables[table])
        self._count_writes(1)

    def flush(self) -> None:
        """Make all rows durable. Only `close` may follow."""
        self._txn.commit()
        self._env.sync(True)

    def close(self) -> None:
        """Close the files."""
        self._env.close()

    def _count_writes(self, rows: int) -> None:
        self._uncommitted += rows
        if self._uncommitted >= _ROWS_PER_TRANSACTION:
            self._txn.commit()
            self._txn = self._env.begin(write=True)
            self._uncommitted = 0
