"""Stores each transaction of the message log in Cassandra before it is acknowledged."""

import logging
import time
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, cast

import msgspec

from hearth.core.ports.errors import StorageFullError, StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.cassandra.connection import (
    REQUEST_TIMEOUT_S,
    CassandraConnection,
    unavailable_error,
)
from hearth.store.cassandra.recent import Recent, Starts, count
from hearth.store.cassandra.schema import (
    EPOCH_BITS,
    INSERT_CHANGES,
    JOURNAL,
    LOCAL_TABLES,
    POSITION_KEY,
    Changes,
    ReplicaPosition,
    changes_partition,
    encode_changes,
)
from hearth.store.cassandra.settler import Row, Settler
from hearth.store.health import StoreHealth
from hearth.store.messages.recorder import RecordingTransaction

if TYPE_CHECKING:
    import lmdb

    from hearth.store.messages.tables import LogTables

logger = logging.getLogger(__name__)

PATIENCE_S = 6.0
"""Seconds in which a transaction is tried again, before its messages are refused."""

LARGEST_BYTES = 12 << 20
"""Maximum size of a transaction. Cassandra refuses more than 16 MiB by default."""

_PAUSE_S = 0.1
"""Seconds between two attempts."""

_LOOK_S = 5.0
"""Seconds between two looks for another server that writes to the same keyspace."""


class Cluster:
    """`Upstream` in Cassandra.

    A row that was not confirmed may be stored all the same. The next row therefore has the same
    number and a later time, and replaces it.
    """

    def __init__(
        self,
        line: CassandraConnection,
        position: ReplicaPosition,
        epoch: int,
        rows: Iterable[Row],
        owns: Callable[[], bool] = lambda: True,
    ) -> None:
        """`epoch` is greater than that of every earlier owner of these messages.

        `rows` are those that are not in the table `messages` yet. `owns` tells, in any thread,
        whether this server is still the owner.
        """
        self._line = line
        self._position = position
        self.confirmed = position.n, position.at
        self._epoch = epoch
        self._owns = owns
        self._counter = 0
        self._health = StoreHealth()
        self._fault: StorageUnavailableError | None = None
        self.is_silent = False
        """Whether the last request had no answer."""
        self._looked_at = time.monotonic()
        self._settler = Settler(line, rows)
        self._starts = Starts(line)

    def join(self, tables: "LogTables") -> None:
        self._env = tables.env
        self._meta, self._journal, named = tables.meta, tables.journal, tables.by_name()
        self._tables: dict[Any, int] = {named[name]: n for n, name in enumerate(LOCAL_TABLES)}
        self._recent = Recent(tables.env, self._position.n)

    @contextmanager
    def _begin(self) -> Generator[RecordingTransaction]:
        if self._fault is not None:
            raise self._fault.copy()
        if not self._settler.has_room():
            raise unavailable_error("It is slower than the messages come.")
        row = position = None
        with self._env.begin(write=True) as txn:
            recorder = RecordingTransaction(txn, self._tables)
            yield recorder
            if recorder.changes:
                stored = encode_changes(recorder.changes)
                row, position = self._store(recorder.changes, stored)
                self._recent.add(txn, row.n, row.at, position.journal, stored)
                txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=self._meta)
        if row is not None and position is not None:
            self._position, self.confirmed = position, (position.n, position.at)
            self._settler.add(row)

    def begin(self) -> "Any":
        return cast("lmdb.Transaction[bytes]", self._begin())

    def _store(self, changes: Changes, stored: bytes) -> tuple[Row, ReplicaPosition]:
        """Store the next row durably. Raises `StorageUnavailableError`."""
        if len(stored) > LARGEST_BYTES:
            raise ValueError(f"a change has {len(stored)} bytes, which is too much for Cassandra")
        journal = max(
            (
                int.from_bytes(key)
                for (table, key), value in changes.items()
                if table == JOURNAL and value is not None
            ),
            default=self._position.journal,
        )
        n, at = self._position.n + 1, self._next_at()
        end = time.monotonic() + PATIENCE_S
        while True:
            try:
                self._require_ownership()
                self._write(n, at, stored, journal)
                self.is_silent = False
                # A new owner reads all rows that were stored while this server was the owner.
                self._require_ownership()
                break
            except StorageUnavailableError as error:
                self.is_silent = True
                if time.monotonic() > end or not self._owns():
                    self._fault = error
                    self._health.failed(error)
                    logger.error("messages refused reason=%s", error)
                    raise
                time.sleep(_PAUSE_S)
        return Row(n, at, changes, len(stored)), ReplicaPosition(self._position.id, n, at, journal)

    def _require_ownership(self) -> None:
        if not self._owns():
            raise unavailable_error("Another node of this cluster has taken over the messages.")

    def _write(self, n: int, at: int, stored: bytes, journal: int) -> None:
        values = changes_partition(n), n, at, stored, journal, at
        self._line.run(self._line.execute(INSERT_CHANGES, values), 2 * REQUEST_TIMEOUT_S)

    def _next_at(self) -> int:
        """Return the time of the next write, which is later than all before."""
        self._counter += 1
        return self._epoch << EPOCH_BITS | self._counter

    def fault(self) -> StorageFullError | None:
        now = time.monotonic()
        if self._fault is None and not self.is_silent and now < self._looked_at + _LOOK_S:
            return None
        self._looked_at = now
        restored: list[Row] = []
        try:
            self._require_ownership()
            text = "SELECT epoch FROM {}.epochs WHERE log = 0 AND epoch > ? LIMIT 1"
            later = self._line.all(text, (self._epoch,), tries=1)
            if not later:
                restored = self._restore()
            if self._fault is not None and not later:
                # An empty row replaces the one whose outcome is unknown.
                position = self._position
                self._require_ownership()  # Restoring can take seconds.
                self._write(position.n + 1, self._next_at(), encode_changes({}), position.journal)
        except StorageUnavailableError as error:
            self.is_silent = True
            self._health.failed(error)
            if self._fault is not None or not self._owns():
                self._fault = error
            return self._fault
        self.is_silent = False
        for row in restored:
            self._settler.add(row)
        if later:
            if self._fault is None:
                logger.error(
                    "messages refused reason=another server uses %s", self._line.location.name
                )
            self._fault = unavailable_error(
                "Another server has taken over the messages. Stop one of them.",
                FailureKind.OPERATOR,
            )
            self._health.failed(self._fault)
            return self._fault
        self._health.succeeded()
        if self._fault is not None:
            logger.warning("messages are stored again")
            self._fault = None
        return self._fault

    def problem(self) -> str | None:
        return self._health.problem() or self._settler.health.problem()

    def _restore(self) -> list[Row]:
        """Write the last rows again if the cluster has lost some, as after a loss of power.

        Return those that the table `messages` can have lost too.
        """
        last, sure = self._position.n, self._recent.sure
        rows: list[Row] = []
        if self._fault is not None or count(self._line, sure + 1, last) < last - sure:
            rows = self._recent.restore(self._line, self._starts, last)
        self._recent.seen(last)
        return rows

    def trim(self) -> int:
        """Delete parts of the changes that are older than the journal of the local copy."""
        line = self._line
        with self._env.begin() as txn, txn.cursor(self._journal) as cursor:
            first = int.from_bytes(cursor.key()) if cursor.first() else 0
        stored = dict(line.all("SELECT name, value FROM {}.server"))
        oldest, settled = int(stored.get("oldest", 0)), int(stored.get("settled", 0))
        while oldest + 1 < changes_partition(settled):
            after = line.all("SELECT journal FROM {}.changes WHERE part = ? LIMIT 1", (oldest + 1,))
            if not after or after[0][0] >= first:
                break
            at = self._next_at()
            # If this is interrupted, the next start must not look for the deleted rows.
            oldest += 1
            line.all(
                "INSERT INTO {}.server (name, value) VALUES ('oldest', ?) USING TIMESTAMP ?",
                (str(oldest), at),
            )
            line.all("DELETE FROM {}.changes USING TIMESTAMP ? WHERE part = ?", (at, oldest - 1))
        return 0

    def close(self) -> None:
        self._settler.close()
        self._line.close()
