"""Applies the table `changes` to the copy of the messages on this disk."""

from typing import Any

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.recent import Recent, Starts, times_of
from hearth.store.cassandra.schema import (
    ATTACHED,
    LOCAL_TABLES,
    MESSAGES,
    POSITION_KEY,
    Changes,
    ReplicaPosition,
    changes_partition,
    decode_changes,
)

UNDO = b"undo"
"""The key of an `Undo` in the table `meta`."""

_ROWS = 100
"""Maximum rows that one transaction applies."""

_NEXT = "SELECT n, at, changes, journal FROM {}.changes WHERE part = ? AND n > ? LIMIT 100"

_SLOW_S = 10.0
"""Seconds that Cassandra may need for these rows."""

Before = dict[tuple[int, bytes], bytes | None]
"""Values that a row has replaced; None if there was none."""


class Behind(StorageOpenError):
    """The cluster lacks messages that the local copy has."""


class Outdated(Exception):
    """The copy has messages that are not valid, so it must be made again."""


class Undo(Struct, frozen=True, array_like=True):
    """The values that the row at `position` has replaced, and the position before it."""

    position: ReplicaPosition
    before: ReplicaPosition
    values: list[tuple[int, bytes, bytes | None]]


class LocalCopy:
    """A message log that nobody else writes to.

    The last row of the table can still be replaced: by its owner if the write was not confirmed, or
    by a new owner. The copy therefore remembers what this row has changed.
    """

    def __init__(
        self,
        line: CassandraConnection,
        env: lmdb.Environment,
        position: ReplicaPosition | None = None,
    ) -> None:
        """`position` is that of a new log. Otherwise, the log has one."""
        self._line = line
        self._env = env
        self._tables = [env.open_db(name) for name in LOCAL_TABLES]
        self._meta = env.open_db(b"meta")
        self.starts = Starts(line)
        if position is None:
            with env.begin() as txn:
                found = txn.get(POSITION_KEY, db=self._meta)
            assert found is not None
            position = msgspec.msgpack.decode(found, type=ReplicaPosition)
        else:
            with env.begin(write=True) as txn:
                txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=self._meta)
        self.position = position
        self.recent = Recent(env, position.n)
        self.is_current = False
        """Whether the last call of `advance` has applied all rows that there were."""

    def catch_up(self) -> ReplicaPosition:
        """Apply all rows that there are, and return the position."""
        while self.advance():
            pass
        return self.position

    def advance(self, *, keep: bool = False) -> bool:
        """Apply the next rows. Return False if there are none.

        `keep` says that the rows are new, so the cluster may still lose them. Without it, only the
        last ones are kept. Raises `Outdated`, `Behind`, `StorageUnavailableError`,
        `StorageOpenError`.
        """
        position = self.position
        self.is_current = False
        found = self._line.all(
            _NEXT, (changes_partition(position.n + 1), position.n), timeout_s=_SLOW_S
        )
        # The owner writes a row after the one before is confirmed. If a row was replaced during the
        # first look, the second one therefore shows it. Only the last row can change later.
        last = found[-1][0] if found else position.n
        times = times_of(self._line, position.n, last)
        self.starts.refresh()
        if position.at and not self._is_valid(position.n, position.at, times):
            self._undo(is_missing=position.n not in times)
            return True
        rows: list[tuple[ReplicaPosition, bytes]] = []
        was_replaced = False
        for n, at, stored, journal in found:
            if not self._is_valid(n, at, times):
                was_replaced = n in times and self.starts.allow(n, times[n])
                break
            if n != position.n + len(rows) + 1:
                raise StorageOpenError(
                    f"Row {position.n + len(rows) + 1} of the changes is missing in"
                    f" {self._line.location.name}."
                )
            rows.append((ReplicaPosition(position.id, n, at, journal), stored))
        if rows:
            # The last rows before a takeover are new too.
            self._apply(rows, keep or len(found) < _ROWS)
        # There can be more behind a full answer, and behind the end of a part.
        is_end = len(found) < _ROWS and changes_partition(last + 1) == changes_partition(
            position.n + 1
        )
        self.is_current = not was_replaced and (is_end or not rows)
        return bool(rows) or was_replaced

    def _is_valid(self, n: int, at: int, times: dict[int, int]) -> bool:
        return times.get(n) == at and self.starts.allow(n, at)

    def _apply(self, rows: list[tuple[ReplicaPosition, bytes]], keep: bool) -> None:
        before: Before = {}
        position = self.position
        with self._env.begin(write=True) as txn:
            for each, stored in rows:
                is_last = each.n == rows[-1][0].n
                apply(txn, self._tables, decode_changes(stored), before if is_last else None)
                if keep:
                    self.recent.add(txn, each.n, each.at, each.journal, stored)
                if not is_last:
                    position = each
            if not keep:
                self.recent.clear(txn)
            last = rows[-1][0]
            values = [(table, key, value) for (table, key), value in before.items()]
            txn.put(POSITION_KEY, msgspec.msgpack.encode(last), db=self._meta)
            txn.put(UNDO, msgspec.msgpack.encode(Undo(last, position, values)), db=self._meta)
        self.position = last

    def _undo(self, *, is_missing: bool) -> None:
        """Take the last row back, because it is not valid any more."""
        with self._env.begin(write=True) as txn:
            if is_missing and self.starts.allow(self.position.n, self.position.at):
                raise Behind(
                    f"The last messages of this server are missing in {self._line.location.name}."
                    " This disk has them. Run `hearth messages copy --to disk`, then copy them to"
                    " Cassandra again."
                )
            stored = txn.get(UNDO, db=self._meta)
            undo = None if stored is None else msgspec.msgpack.decode(stored, type=Undo)
            if undo is None or undo.position != self.position:
                raise Outdated
            for table, key, value in undo.values:
                if value is None:
                    txn.delete(key, db=self._tables[table])
                else:
                    txn.put(key, value, db=self._tables[table])
            self.recent.drop(txn, self.position.n)
            txn.put(POSITION_KEY, msgspec.msgpack.encode(undo.before), db=self._meta)
        self.position = undo.before


def apply(txn: Any, tables: list[Any], changes: Changes, before: Before | None = None) -> None:
    """Change the local copy as a transaction did. `before` gets the values that are replaced."""

    def note(table: int, key: bytes) -> None:
        if before is not None:
            before.setdefault((table, key), txn.get(key, db=tables[table]))

    for (table, key), value in changes.items():
        note(table, key)
        if value is not None:
            txn.put(key, value, db=tables[table])
            continue
        txn.delete(key, db=tables[table])
        for other in ATTACHED if table == MESSAGES else ():
            with txn.cursor(tables[other]) as cursor:
                found = cursor.set_range(key)
                while found and cursor.key().startswith(key):
                    note(other, cursor.key())
                    cursor.delete()
                    found = bool(cursor.key())
