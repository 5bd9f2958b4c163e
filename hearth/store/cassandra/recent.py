"""The last rows of `changes`, which this disk keeps so that a cluster can get them again.

Cassandra flushes its commit log every ten seconds by default. If all copies of a row lose power
before, the row is gone.
"""

import logging
import struct
import time
from collections import deque
from collections.abc import Iterator, Sequence
from typing import Any

import lmdb

from hearth.store.cassandra.connection import REQUEST_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.schema import (
    EPOCH_BITS,
    INSERT_CHANGES,
    changes_partition,
    decode_changes,
)
from hearth.store.cassandra.settler import Row

logger = logging.getLogger(__name__)

RECENT = b"recent"
"""The name of the table in the local copy."""

SURE_S = 15.0
"""Seconds after which Cassandra has certainly flushed a row."""

_DROPPED = 8
"""Maximum old rows that are deleted for each new one."""

_LATEST = (1 << EPOCH_BITS) - 1

_number = struct.Struct(">Q")
_head = struct.Struct(">QQ")
"""Start of a value: the time of the row's write, and the last row of the journal."""


class Starts:
    """The first row of each owner. They decide which rows are valid."""

    def __init__(self, line: CassandraConnection) -> None:
        self._line = line
        self._known: list[tuple[int, int]] = []

    def refresh(self) -> None:
        """Read the starts that are new. Raises `StorageUnavailableError`."""
        newest = self._known[-1][0] if self._known else 0
        text = "SELECT epoch, first FROM {}.epochs WHERE log = 0 AND epoch > ?"
        self._known += sorted(self._line.all(text, (newest,)))

    def allow(self, n: int, at: int) -> bool:
        """Return whether row `n` is valid: no later owner began with this row or before it."""
        return at >> EPOCH_BITS >= max(
            (each for each, first in self._known if first <= n), default=0
        )


class Recent:
    """The rows in an open environment: number, then time, place in the journal, and changes."""

    def __init__(self, env: lmdb.Environment, last: int) -> None:
        """`last` is the last row that the copy has."""
        self._env = env
        self._table = env.open_db(RECENT)
        self._marks: deque[tuple[float, int]] = deque()
        self.sure = next(self.rows(last), (last + 1,))[0] - 1
        """Cassandra has flushed all rows up to this one."""

    def add(self, txn: Any, n: int, at: int, journal: int, stored: bytes) -> None:
        """Keep a row, and delete some of those that Cassandra has for certain."""
        txn.put(_number.pack(n), _head.pack(at, journal) + stored, db=self._table)
        with txn.cursor(self._table) as cursor:
            found = cursor.first()
            for _ in range(_DROPPED):
                if not found or _number.unpack(cursor.key())[0] > self.sure:
                    break
                cursor.delete()
                found = bool(cursor.key())

    def clear(self, txn: Any) -> None:
        """Forget all rows, because later ones are missing here."""
        txn.drop(self._table, delete=False)

    def drop(self, txn: Any, n: int) -> None:
        """Forget the last row, because it is not valid."""
        txn.delete(_number.pack(n), db=self._table)

    def seen(self, n: int) -> None:
        """Note that Cassandra has all rows up to `n` now."""
        now = time.monotonic()
        self._marks.append((now, n))
        while self._marks[0][0] <= now - SURE_S:
            self.sure = self._marks.popleft()[1]

    def rows(self, last: int) -> Iterator[tuple[int, int, int, bytes]]:
        """Yield the rows up to `last`: number, time, place in the journal, changes."""
        with self._env.begin() as txn, txn.cursor(self._table) as cursor:
            for key, value in cursor.iternext():
                n = _number.unpack(key)[0]
                if n > last:
                    break
                yield n, *_head.unpack_from(value), value[_head.size :]

    def restore(self, line: CassandraConnection, starts: Starts, last: int) -> list[Row]:
        """Write the rows again that the cluster has lost. Return all rows.

        The table `messages` can have lost some too, so all of them must be brought there again.
        """
        first = next(self.rows(last), None)
        if first is None:
            return []
        starts.refresh()
        times = times_of(line, first[0], last)
        lost = 0
        found: list[Row] = []
        for n, at, journal, stored in self.rows(last):
            if times.get(n, 0) > at or not starts.allow(n, at):
                continue  # Another owner has replaced the row.
            if times.get(n) != at:
                self._marks.clear()  # Cassandra flushes this row later than they say.
                # Only a later owner may write over this row.
                values = changes_partition(n), n, at, stored, journal, at | _LATEST
                line.run(line.execute(INSERT_CHANGES, values), 3 * REQUEST_TIMEOUT_S)
                lost += 1
            found.append(Row(n, at, decode_changes(stored), len(stored)))
        if lost:
            logger.warning("messages stored again that Cassandra had lost rows=%d", lost)
        return found


def times_of(line: CassandraConnection, first: int, last: int) -> dict[int, int]:
    """Return the times of the rows from `first` to `last` that the cluster has."""
    text = "SELECT n, at FROM {}.changes WHERE part = ? AND n >= ? AND n <= ?"
    parts: Sequence[int] = range(changes_partition(first), changes_partition(last) + 1)
    return {n: at for part in parts for n, at in line.all(text, (part, first, last))}


def count(line: CassandraConnection, first: int, last: int) -> int:
    """Return how many of the rows from `first` to `last` the cluster has."""
    text = "SELECT COUNT(*) FROM {}.changes WHERE part = ? AND n >= ? AND n <= ?"
    parts: Sequence[int] = range(changes_partition(first), changes_partition(last) + 1)
    return sum(line.all(text, (part, first, last), tries=1)[0][0] for part in parts)
