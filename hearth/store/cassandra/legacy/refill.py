"""Writes a log file into a keyspace in the first format, for a rollback."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import lmdb
import msgspec

from hearth.store.cassandra.bulk.content import ContentHash, digest
from hearth.store.cassandra.bulk.log_file import BATCH_BYTES, BATCH_MESSAGES
from hearth.store.cassandra.bulk.ownership import (
    empty_keyspace,
    get_load_token,
    open_state,
    release_keyspace,
)
from hearth.store.cassandra.connection import SCHEMA_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.legacy.replica import open_replica
from hearth.store.cassandra.legacy.schema import (
    CREATE_CHANGES,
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
    encode_changes,
    scan_items,
    write_changes,
)
from hearth.store.cassandra.tables import EPOCH_BITS

_SET_SETTLED = "INSERT INTO {}.server (name, value) VALUES ('settled', ?) USING TIMESTAMP ?"


def refill_keyspace(
    connection: CassandraConnection, path: Path, id: str, map_size_bytes: int
) -> None:
    """Fill and verify a released keyspace, and make the log in `path` its replica.

    The caller then stores `id` in the keyspace. Raises `StorageOpenError`.
    """
    token = get_load_token(open_state(connection))
    at = begin_epoch(connection, 1) << EPOCH_BITS
    if token not in ("", id):
        empty_keyspace(connection, at)
    release_keyspace(connection, id)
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
        _hash(_batches(env, ITEMS)).verify(_hash(scan_items(connection)))
        meta, recent = env.open_db(b"meta"), env.open_db(b"recent")
        with env.begin(write=True) as txn:
            txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=meta)
            txn.drop(recent, delete=False)  # Its row numbers mean something else now.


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


def _hash(batches: Iterable[Changes]) -> ContentHash:
    total = ContentHash()
    for batch in batches:
        for (table, key), value in batch.items():
            total.add_message(int.from_bytes(key[:8]), digest(table, key, value))
    return total
