"""Copies a message log into a keyspace, and compares both."""

import hashlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.connection import REQUEST_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.keyspace import (
    SCAN_MESSAGES,
    SCAN_RANGES,
    create_tables,
    find_keyspace_problems,
    open_replica,
    read_server_table,
    sync_replica,
)
from hearth.store.cassandra.local_copy import Behind
from hearth.store.cassandra.recent import RECENT
from hearth.store.cassandra.schema import (
    EPOCH_BITS,
    INSERT_CHANGES,
    ITEMS,
    JOURNAL,
    LOCAL_TABLES,
    MESSAGES,
    POSITION_KEY,
    Changes,
    ReplicaPosition,
    changes_partition,
    encode_changes,
    local_row,
    token_ranges,
)
from hearth.store.cassandra.settler import Row, write_rows
from hearth.store.cassandra.url import KeyspaceLocation

BATCH_ROWS = 2_000
"""Maximum rows between checkpoints."""

BATCH_BYTES = 4 << 20
"""Maximum batch size. Cassandra rejects a `changes` row over 16 MiB."""

WRITE_TIMEOUT_S = 120.0
"""Timeout for one batch."""

_AUXILIARY_TABLES = (JOURNAL, LOCAL_TABLES.index(b"nonces"), LOCAL_TABLES.index(b"purged"))
"""Tables that Cassandra has in its changes only."""

ProgressCallback = Callable[[int], None]
"""Called periodically with the number of messages that are copied."""

ChannelChecksums = dict[int, int]
"""A sum of hashes for each channel. It does not depend on the order of the rows."""


class KeyspaceCopyResult(Struct, frozen=True):
    """The result of a copy. `hash` is the same on both sides."""

    messages: int
    hash: str


class _Checkpoint(Struct):
    """A copy's progress: the table and its last key. `source` is the log's fingerprint."""

    source: str
    table: int = 0
    key: bytes = b""


def copy_to_keyspace(
    path: Path,
    location: KeyspaceLocation,
    id: str,
    save_id: Callable[[str], None],
    map_size_bytes: int,
    on_progress: ProgressCallback = lambda count: None,
) -> KeyspaceCopyResult:
    """Copy the log in `path` into an empty keyspace, which then belongs to the data directory `id`.

    An interrupted copy continues where it was, unless the log has changed since. At the end,
    `save_id` stores the ID of the data directory durably. Raises `StorageOpenError`,
    `StorageUnavailableError`.
    """
    connection = CassandraConnection(location)
    try:
        for text, remedy in find_keyspace_problems(connection):
            raise StorageOpenError(f"{text} {remedy}")
        create_tables(connection)
        with open_replica(path, map_size_bytes) as env:
            tables = [env.open_db(name) for name in LOCAL_TABLES]
            with env.begin() as txn:
                stored = read_server_table(connection)
                checkpoint = _resume(connection, stored, _fingerprint(txn, tables))
                id = stored.get("id", id)  # Only the last step was missing.
                epoch = begin_epoch(connection, 1, 0, None)
                _copy_messages(
                    connection, txn, tables, checkpoint, epoch << EPOCH_BITS | 1, on_progress
                )
                position = copy_auxiliary_tables(connection, txn, tables, id, epoch << EPOCH_BITS)
                result = _compare(txn, tables, connection)
            with env.begin(write=True) as txn:
                value = msgspec.msgpack.encode(position)
                txn.put(POSITION_KEY, value, db=env.open_db(b"meta", txn=txn))
                # These rows belong to an earlier keyspace, whose numbers mean something else.
                txn.drop(env.open_db(RECENT, txn=txn), delete=False)
            env.sync(True)
        connection.all("DELETE FROM {}.server WHERE name = 'start'")  # It was another server's.
        connection.all("INSERT INTO {}.server (name, value) VALUES ('id', ?)", (id,))
        save_id(id)
        connection.all("DELETE FROM {}.server WHERE name = 'filling'")
        return result
    finally:
        connection.close()


def copy_from_keyspace(
    path: Path,
    location: KeyspaceLocation,
    id: str,
    delete_id: Callable[[], None],
    map_size_bytes: int,
) -> KeyspaceCopyResult:
    """Bring the log in `path` up to date, and make it independent of the keyspace.

    If the keyspace has lost messages, the log is not compared: it alone has all of them.
    `delete_id` deletes the ID of the data directory. Raises `StorageOpenError`,
    `StorageUnavailableError`.
    """
    connection = CassandraConnection(location)
    try:
        for text, remedy in find_keyspace_problems(connection):
            raise StorageOpenError(f"{text} {remedy}")
        create_tables(connection)
        stored = read_server_table(connection)
        if stored.get("id") != id:
            raise StorageOpenError(
                f"The messages of this data directory are not in {location.name}."
            )
        if "lease" in stored:  # The lock of this directory does not stop the other nodes.
            raise StorageOpenError(
                f"The messages in {location.name} belong to a cluster, and another node may write"
                " them now. Stop all nodes, remove section [cluster], and start Hearth once on this"
                " machine. Then stop it and repeat the command."
            )
        try:
            _, rows = sync_replica(connection, path, stored, map_size_bytes)
            connection.run(write_rows(connection, rows), WRITE_TIMEOUT_S)
            is_behind = False
        except Behind:
            is_behind = True
        with open_replica(path, map_size_bytes) as env:
            tables = [env.open_db(name) for name in LOCAL_TABLES]
            with env.begin() as txn:
                result = _summarize(txn, tables) if is_behind else _compare(txn, tables, connection)
            # Without its position, this log would be replaced by the content of the keyspace.
            delete_id()
            with env.begin(write=True) as txn:
                txn.delete(POSITION_KEY, db=env.open_db(b"meta", txn=txn))
            env.sync(True)
        release_keyspace(connection)
        return result
    finally:
        connection.close()


def release_keyspace(connection: CassandraConnection) -> None:
    """Mark the keyspace as unclaimed. The next copy into it starts from scratch."""
    _save_checkpoint(connection, _Checkpoint("left"))
    connection.all("DELETE FROM {}.server WHERE name = 'id'")


def _fingerprint(txn: Any, tables: list[Any]) -> str:
    """Return a string that changes whenever the log does."""
    counts = [txn.stat(table)["entries"] for table in tables]
    with txn.cursor(tables[JOURNAL]) as cursor:
        last = cursor.key().hex() if cursor.last() else ""
    return f"{last} {' '.join(map(str, counts))}"


def _resume(connection: CassandraConnection, stored: dict[str, str], source: str) -> _Checkpoint:
    """Return where an interrupted copy continues. Otherwise, empty the keyspace."""
    if "filling" in stored:
        checkpoint = msgspec.json.decode(stored["filling"], type=_Checkpoint)
        if checkpoint.source == source:
            return checkpoint
    if stored.get("id"):
        raise StorageOpenError(
            f"There are messages of a server in {connection.location.name} already. Name an empty"
            " keyspace."
        )
    if "filling" in stored:
        for table in ("changes", "messages", "server"):
            connection.execute_ddl(f"TRUNCATE {{}}.{table}")
    checkpoint = _Checkpoint(source)
    _save_checkpoint(connection, checkpoint)
    return checkpoint


def _save_checkpoint(connection: CassandraConnection, checkpoint: _Checkpoint) -> None:
    text = msgspec.json.encode(checkpoint).decode()
    connection.all("INSERT INTO {}.server (name, value) VALUES ('filling', ?)", (text,))


def _copy_messages(
    connection: CassandraConnection,
    txn: Any,
    tables: list[Any],
    checkpoint: _Checkpoint,
    at: int,
    on_progress: ProgressCallback,
) -> None:
    """Copy all tables that belong to messages, and note the progress."""
    for table in ITEMS:
        if table < checkpoint.table:
            continue
        if table > checkpoint.table:
            checkpoint.table, checkpoint.key = table, b""
        count = 0
        for changes in _iter_batches(txn, tables, table, checkpoint.key):
            connection.run(write_rows(connection, [Row(0, at, changes, 0)]), WRITE_TIMEOUT_S)
            checkpoint.key = next(reversed(changes))[1]
            _save_checkpoint(connection, checkpoint)
            count += len(changes)
            if table == MESSAGES:
                on_progress(count)


def _iter_batches(
    txn: Any, tables: list[Any], table: int, after: bytes
) -> Iterator[dict[Any, bytes]]:
    """Yield batches of a table's rows after a key."""
    with txn.cursor(tables[table]) as cursor:
        found = cursor.set_range(after + b"\0") if after else cursor.first()
        batch: dict[Any, bytes] = {}
        size = 0
        for key, value in cursor.iternext() if found else ():
            batch[table, key] = value
            size += len(key) + len(value)
            if len(batch) == BATCH_ROWS or size >= BATCH_BYTES:
                yield batch
                batch, size = {}, 0
        if batch:
            yield batch


def copy_auxiliary_tables(
    connection: CassandraConnection, txn: Any, tables: list[Any], id: str, at: int
) -> ReplicaPosition:
    """Write the other tables as transactions, from which every new copy of the log has them."""
    position = ReplicaPosition(id)
    batches: list[Changes] = [{}]  # Every log has a first transaction.
    for table in _AUXILIARY_TABLES:
        batches += _iter_batches(txn, tables, table, b"")
    for n, changes in enumerate(batches, 1):
        journal = position.journal
        for table, key in changes:
            if table == JOURNAL:
                journal = int.from_bytes(key)
        position = ReplicaPosition(id, n, at + n, journal)
        values = changes_partition(n), n, position.at, encode_changes(changes), journal, position.at
        connection.run(connection.execute(INSERT_CHANGES, values), 5 * REQUEST_TIMEOUT_S)
    connection.all(
        "INSERT INTO {}.server (name, value) VALUES ('settled', ?) USING TIMESTAMP ?",
        (str(position.n), position.at),
    )
    return position


def _compare(txn: Any, tables: list[Any], connection: CassandraConnection) -> KeyspaceCopyResult:
    """Compare the log with the keyspace. Raises `StorageOpenError` if they differ."""
    local, remote = _local_checksums(txn, tables), _remote_checksums(connection)
    for channel_id in sorted(local.keys() | remote.keys()):
        if local.get(channel_id) != remote.get(channel_id):
            raise StorageOpenError(
                f"Channel {channel_id} has other messages in {connection.location.name} than in"
                " this data directory. Nothing was switched. Repeat the command."
            )
    return _summarize(txn, tables, local)


def _summarize(
    txn: Any, tables: list[Any], sums: ChannelChecksums | None = None
) -> KeyspaceCopyResult:
    """Return the number of messages in the log, and the hash of its sums."""
    sums = _local_checksums(txn, tables) if sums is None else sums
    digest = hashlib.sha256(repr(sorted(sums.items())).encode()).hexdigest()
    return KeyspaceCopyResult(txn.stat(tables[MESSAGES])["entries"], digest)


def _local_checksums(txn: Any, tables: list[Any]) -> ChannelChecksums:
    sums: ChannelChecksums = {}
    for table in ITEMS:
        with txn.cursor(tables[table]) as cursor:
            for key, value in cursor.iternext():
                add_checksum(sums, table, key, value)
    return sums


def _remote_checksums(connection: CassandraConnection) -> ChannelChecksums:
    sums: ChannelChecksums = {}
    for above, up_to in token_ranges(SCAN_RANGES):
        for page in connection.pages(SCAN_MESSAGES, (above, up_to), 5_000):
            for channel_id, id, item, value in page:
                add_checksum(sums, *local_row(channel_id, id, item), value)
    return sums


def add_checksum(sums: ChannelChecksums, table: int, key: bytes, value: bytes) -> None:
    """Add the hash of a row to the sum of its channel."""
    digest = hashlib.sha256(b"%d %d " % (table, len(key)) + key + value).digest()
    channel_id = int.from_bytes(key[:8])
    sums[channel_id] = (sums.get(channel_id, 0) + int.from_bytes(digest)) % (1 << 256)
