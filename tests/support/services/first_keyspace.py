"""Writes a keyspace in the first format, for the tests of its migration."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import lmdb
import msgspec

from hearth.store.cassandra.bulk.log_file import BATCH_BYTES, BATCH_MESSAGES
from hearth.store.cassandra.bulk.ownership import (
    open_state,
    set_values,
)
from hearth.store.cassandra.connection import SCHEMA_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.legacy.replica import open_replica
from hearth.store.cassandra.legacy.schema import (
    INSERT_CHANGES,
    ITEMS,
    JOURNAL,
    LOCAL_TABLES,
    NONCES,
    POSITION_KEY,
    PURGED,
    Changes,
    ReplicaPosition,
    changes_partition,
    write_changes,
)
from hearth.store.cassandra.tables import EPOCH_BITS

CREATE_CHANGES = (
    "CREATE TABLE IF NOT EXISTS {}.changes (part bigint, n bigint, at bigint, changes blob,"
    " journal bigint, PRIMARY KEY (part, n))"
)

_SET_SETTLED = "INSERT INTO {}.server (name, value) VALUES ('settled', ?) USING TIMESTAMP ?"


def encode_changes(changes: Changes) -> bytes:
    """Return the changes of a transaction as they are stored."""
    rows = [(table, key, value) for (table, key), value in changes.items()]
    return b"\1" + msgspec.msgpack.encode(rows)


def fill_keyspace(
    connection: CassandraConnection, path: Path, id: str, map_size_bytes: int
) -> None:
    """Fill an empty keyspace, and make the log in `path` its replica."""
    open_state(connection)
    at = begin_epoch(connection, 1) << EPOCH_BITS
    connection.execute_ddl(CREATE_CHANGES)
    with open_replica(path, map_size_bytes) as env:
        for changes in _batches(env, ITEMS):
            write_changes(connection, [(changes, at + 1)])
        # New replicas get the remaining tables from `changes`, which is never empty.
        position = ReplicaPosition(id)
        for n, changes in enumerate([{}, *_batches(env, (JOURNAL, NONCES, PURGED))], 1):
            rows = (int.from_bytes(key) for table, key in changes if table == JOURNAL)
            position = ReplicaPosition(id, n, at + n, max(rows, default=position.journal))
            row = changes_partition(n), n, at + n, encode_changes(changes), position.journal
            connection.all(INSERT_CHANGES, (*row, at + n), timeout_s=SCHEMA_TIMEOUT_S)
        connection.all(_SET_SETTLED, (str(position.n), position.at))
        meta, recent = env.open_db(b"meta"), env.open_db(b"recent")
        with env.begin(write=True) as txn:
            txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=meta)
            txn.drop(recent, delete=False)  # Its row numbers mean something else now.
    set_values(connection, id=id)


def _batches(env: lmdb.Environment, tables: Iterable[int]) -> Iterator[Changes]:
    for table in tables:
        batch, size = dict[tuple[int, bytes], bytes](), 0
        with env.begin(db=env.open_db(LOCAL_TABLES[table])) as txn:
            for key, value in txn.cursor():
                batch[table, key] = value
                size += len(key) + len(value)
                if len(batch) == BATCH_MESSAGES or size >= BATCH_BYTES:
                    yield batch
                    batch, size = {}, 0
        if batch:
            yield batch
