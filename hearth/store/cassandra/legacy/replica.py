"""Brings a node's replica up to date with a keyspace of the first format, for the last time."""

import logging
import shutil
import struct
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import lmdb
import msgspec

from hearth.core.batches import batched
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.legacy.schema import (
    ATTACHED,
    INSERT_CHANGES,
    LOCAL_TABLES,
    MESSAGES,
    NEWEST,
    PART_BITS,
    POSITION_KEY,
    Changes,
    ReplicaPosition,
    changes_partition,
    decode_changes,
    scan_items,
    write_changes,
)
from hearth.store.cassandra.session import unavailable_error
from hearth.store.cassandra.tables import EPOCH_BITS
from hearth.store.messages.files import install_log
from hearth.store.messages.lmdb_format import open_lmdb

logger = logging.getLogger(__name__)

_PAGE_ROWS = 100

_recent_header = struct.Struct(">QQ")
"""The timestamp and journal row that precede the changes in a replica's `recent` table."""


def open_replica(path: Path, map_size_bytes: int, *, sync: bool = True) -> lmdb.Environment:
    """Open or create the replica in the directory `path`."""
    path.mkdir(mode=0o700, exist_ok=True)
    return open_lmdb(path, map_size=map_size_bytes, max_dbs=16, mode=0o600, sync=sync)


def sync_replica(
    connection: CassandraConnection, path: Path, state: Mapping[str, str], map_size_bytes: int
) -> None:
    """Update or rebuild the replica, fence the last writer, and apply `changes` to `messages`.

    `state` is the `server` table. The earlier version can still use both sides afterward.
    """
    log, position = _ChangeLog(connection, state), None
    if (path / "data.mdb").exists():
        with (
            suppress(lmdb.CorruptedError, lmdb.InvalidError, lmdb.PageNotFoundError),
            open_replica(path, map_size_bytes) as env,
        ):
            position = log.resume(env)
    if position is None:
        logger.info("loading messages from=%s", connection.location.name)
        new = path.with_name(f"{path.name}.new")
        shutil.rmtree(new, ignore_errors=True)
        with open_replica(new, map_size_bytes, sync=False) as env:
            position = log.rebuild(env)
            env.sync(True)
        install_log(new, path)
    log.seal(position)


class _ChangeLog:
    """The `changes` table."""

    def __init__(self, connection: CassandraConnection, state: Mapping[str, str]) -> None:
        self._connection, self._id = connection, state["id"]
        self._oldest = int(state.get("oldest", 0)) << PART_BITS
        self._settled = int(state.get("settled", 0))
        self._epochs = connection.all("SELECT epoch, first FROM {}.epochs WHERE log = 0")

    def resume(self, env: lmdb.Environment) -> ReplicaPosition | None:
        """Update a replica. Return None if it is too old, or has a row that was replaced."""
        with env.begin(db=env.open_db(b"meta")) as txn:
            stored = txn.get(POSITION_KEY)
        position = msgspec.msgpack.decode(stored, type=ReplicaPosition) if stored else None
        if position is None or position.id != self._id or position.n < self._oldest:
            return None
        self._restore_recent(env, position.n)
        # If the keyspace has lost the row, the replica is the better source.
        last = self._get(position.n)
        if (last and last[0] != position.at) or not self._is_valid(position.n, position.at):
            return None
        return self._catch_up(env, position)

    def rebuild(self, env: lmdb.Environment) -> ReplicaPosition:
        """Fill an empty replica."""
        tables = [env.open_db(name) for name in LOCAL_TABLES]
        for page in scan_items(self._connection):
            with env.begin(write=True) as txn:
                _apply(txn, tables, page)
        position = self._catch_up(env, ReplicaPosition(self._id, max(self._oldest - 1, 0)))
        if position.n < self._settled:
            raise self._gap_error(position.n + 1)
        with env.begin(write=True) as txn:
            txn.drop(tables[NEWEST], delete=False)  # The retained rows don't cover all channels.
        return position

    def seal(self, position: ReplicaPosition) -> None:
        """Make a row the last one for every node, and apply the rows up to it to `messages`."""
        connection, n = self._connection, position.n
        epoch = begin_epoch(connection, n + 1, position.at)
        self._epochs.append((epoch, n + 1))
        if (last := self._get(n)) is not None:
            if last[0] != position.at:
                raise unavailable_error("Its last row has just changed.")
            connection.all(INSERT_CHANGES, (changes_partition(n), n, *last, epoch << EPOCH_BITS))
        for rows in batched(self._rows(max(self._settled, self._oldest - 1)), _PAGE_ROWS):
            write_changes(connection, [(changes, row.at) for row, changes in rows])

    def _restore_recent(self, env: lmdb.Environment, last: int) -> None:
        """Store the replica's newest rows again, which Cassandra loses in a power failure."""
        with env.begin(db=env.open_db(b"recent")) as txn:
            for key, value in txn.cursor():
                n, (at, journal) = int.from_bytes(key), _recent_header.unpack_from(value)
                if n > last or not self._is_valid(n, at):
                    continue
                self._settled = min(self._settled, n - 1)
                if (stored := self._get(n)) is None or stored[0] < at:
                    row = changes_partition(n), n, at, value[_recent_header.size :], journal
                    self._connection.all(INSERT_CHANGES, (*row, at | (1 << EPOCH_BITS) - 1))

    def _catch_up(self, env: lmdb.Environment, position: ReplicaPosition) -> ReplicaPosition:
        tables = [env.open_db(name) for name in LOCAL_TABLES]
        meta, recent = env.open_db(b"meta"), env.open_db(b"recent")
        for rows in batched(self._rows(position.n), _PAGE_ROWS):
            with env.begin(write=True) as txn:
                for row, changes in rows:
                    if row.n != position.n + 1:
                        raise self._gap_error(position.n + 1)
                    _apply(txn, tables, changes)
                    position = row
                txn.drop(recent, delete=False)
                txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=meta)
        return position

    def _rows(self, after: int) -> Iterator[tuple[ReplicaPosition, Changes]]:
        """Yield the valid rows after a number."""
        cql = "SELECT n, at, changes, journal FROM {}.changes WHERE part = ? AND n > ?"
        part, is_empty = changes_partition(after + 1), False
        while not is_empty:
            is_empty = part > changes_partition(after + 1)
            for page in self._connection.pages(cql, (part, after), _PAGE_ROWS):
                for n, at, stored, journal in page:
                    is_empty = False
                    if self._is_valid(n, at):
                        yield ReplicaPosition(self._id, n, at, journal), decode_changes(stored)
            part += 1

    def _get(self, n: int) -> tuple[int, bytes, int] | None:
        cql = "SELECT at, changes, journal FROM {}.changes WHERE part = ? AND n = ?"
        return next(iter(self._connection.all(cql, (changes_partition(n), n))), None)

    def _is_valid(self, n: int, at: int) -> bool:
        """Return False if a later writer began with row `n` or before it."""
        return all(first > n or epoch <= at >> EPOCH_BITS for epoch, first in self._epochs)

    def _gap_error(self, n: int) -> StorageOpenError:
        return StorageOpenError(
            f"Change row {n} is missing from {self._connection.location.name}. Repair the"
            " keyspace, or upgrade the last leader first: its disk has all messages."
        )


def _apply(txn: Any, tables: list[Any], changes: Changes) -> None:
    for (table, key), value in changes.items():
        if value is not None:
            txn.put(key, value, db=tables[table])
            continue
        txn.delete(key, db=tables[table])
        for other in ATTACHED if table == MESSAGES else ():
            with txn.cursor(tables[other]) as cursor:
                cursor.set_range(key)
                while cursor.key().startswith(key):
                    cursor.delete()
