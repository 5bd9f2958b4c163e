"""Reads the copy of a follower without its last row, as long as the owner can still replace it."""

import threading
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from heapq import merge
from itertools import groupby, islice, takewhile
from typing import Any

import msgspec

from hearth.core.messages.log import CommitCallback, JournalRow
from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.cassandra.local_copy import UNDO, Before, Undo
from hearth.store.cassandra.schema import (
    LOCAL_TABLES,
    MESSAGES,
    PINS,
    POSITION_KEY,
    ReplicaPosition,
)
from hearth.store.messages.tables import LogTables, message_key


class ConfirmedLog:
    """The part of `MessageLog` that the search index needs; the port explains the methods.

    They raise `StorageUnavailableError` while the follower has not opened the copy.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tables: LogTables | None = None
        self._position = b""
        self._before: Before = {}
        """The values that the row at `_position` has replaced."""
        self._end = self._last = 0
        self._at = self._confirmed = 0, 0
        """The number and time of the copy's last row, and of the last one that was confirmed."""

    def use(self, tables: LogTables | None) -> None:
        """Read these tables from now on. Afterwards, the earlier ones can be closed."""
        with self._lock:
            self._tables, self._position = tables, b""

    def end(self) -> int:
        """Return the number of the last confirmed row of the journal."""
        with self._reading():
            return self._end

    def is_unconfirmed(self, n: int) -> bool:
        """Return whether the copy has row `n` of the journal, but does not show it yet."""
        with self._reading():
            return self._end < n <= self._last

    def confirm(self, at: tuple[int, int]) -> None:
        """Show the last row too, if it has the number and time that the owner has confirmed."""
        with self._reading():
            if at == self._at:
                self._confirmed, self._before, self._end = at, {}, self._last

    def subscribe(self, committed: CommitCallback) -> None:
        """Do nothing: this process writes no batches."""

    def get(self, channel_id: int, id: int) -> bytes | None:
        return next(iter(self.get_many([(channel_id, id)])), None)

    def get_many(self, places: Iterable[tuple[int, int]]) -> list[bytes]:
        with self._reading() as read:
            return [*read.records(message_key.pack(*place) for place in places)]

    async def page(self, channel_id: int, limit: int, *, after: int) -> list[bytes]:
        with self._reading() as read:
            return [*islice(read.records(read.keys(MESSAGES, channel_id, after)), limit)][::-1]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        with self._reading() as read:
            return read.value(PINS, message_key.pack(channel_id, id)) is not None

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        with self._reading() as read:
            found = [
                (int.from_bytes(at), message_key.unpack(key)[1])
                for key in read.keys(PINS, channel_id, 0)
                if (at := read.value(PINS, key))
            ]
        return sorted(found, reverse=True)

    async def channels(self) -> list[int]:
        with self._reading() as read:
            changed = (
                message_key.unpack(key)[0] for table, key in read.before if table == MESSAGES
            )
            return sorted({*read.tables.heads.all(read.txn), *changed})

    async def journal(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        with self._reading() as read:
            # Confirmed rows never change, so another transaction can read them.
            return [
                row for row in read.tables.journal_rows(after, limit, entries) if row.n <= self._end
            ]

    @contextmanager
    def _reading(self) -> Generator["_Read"]:
        with self._lock:
            tables = self._tables
            if tables is None:
                raise StorageUnavailableError(
                    "The copy of the messages is not open.", "messages away", 1.0
                )
            with tables.env.begin() as txn:
                position = txn.get(POSITION_KEY, b"", db=tables.meta)
                if position != self._position:
                    self._learn(position, txn.get(UNDO, db=tables.meta))
                yield _Read(tables, txn, self._before)

    def _learn(self, position: bytes, stored: bytes | None) -> None:
        last = msgspec.msgpack.decode(position, type=ReplicaPosition)
        undo = None if stored is None else msgspec.msgpack.decode(stored, type=Undo)
        self._position, self._before = position, {}
        self._end = self._last = last.journal
        self._at = last.n, last.at
        if undo is not None and undo.position == last and self._at != self._confirmed:
            self._before = {(table, key): value for table, key, value in undo.values}
            self._end = undo.before.journal


class _Read:
    """A transaction in which the values `before` replace those of the tables."""

    def __init__(self, tables: LogTables, txn: Any, before: Before) -> None:
        self.tables, self.txn, self.before = tables, txn, before
        self._named = tables.by_name()

    def value(self, table: int, key: bytes) -> bytes | None:
        if (table, key) in self.before:
            return self.before[table, key]
        return self.txn.get(key, db=self._named[LOCAL_TABLES[table]])

    def records(self, keys: Iterable[bytes]) -> Iterable[bytes]:
        for key in keys:
            if (stored := self.value(MESSAGES, key)) and (
                record := self.tables.verify_record(key, stored)
            ):
                yield record

    def keys(self, table: int, channel_id: int, after: int) -> Iterable[bytes]:
        """Return the keys of a channel above an ID, in order. Some can have no value."""
        low, end = message_key.pack(channel_id, after + 1), message_key.pack(channel_id + 1, 0)
        cursor = self.txn.cursor(self._named[LOCAL_TABLES[table]])
        there: Iterable[bytes] = cursor.iternext(values=False) if cursor.set_range(low) else ()
        changed = sorted(key for each, key in self.before if each == table and key >= low)
        return takewhile(end.__gt__, (key for key, _ in groupby(merge(there, changed))))
