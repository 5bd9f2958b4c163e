"""Syncs a new message log and a Cassandra keyspace with a server's log.

The new log always mirrors the keyspace, so each run copies only the rows that differ. This holds
after an interruption and while the server is writing.
"""

import hashlib
import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from struct import Struct as Layout
from typing import Any

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch, renew_lease
from hearth.store.cassandra.keyspace import (
    create_tables,
    find_keyspace_problems,
    open_replica,
    read_server_table,
    sync_replica,
)
from hearth.store.cassandra.local_copy import Behind
from hearth.store.cassandra.schema import (
    EPOCH_BITS,
    ITEMS,
    LOCAL_TABLES,
    MESSAGES,
    POSITION_KEY,
    Changes,
    local_row,
    split_message_key,
)
from hearth.store.cassandra.settler import Row, write_rows
from hearth.store.cassandra.transfer import (
    BATCH_BYTES,
    BATCH_ROWS,
    WRITE_TIMEOUT_S,
    ChannelChecksums,
    add_checksum,
    copy_auxiliary_tables,
)
from hearth.store.cassandra.url import parse_cassandra_url
from hearth.store.free_space import disk_full_error, free_bytes, translate_lmdb_error
from hearth.store.messages.swap import lock_log_files

_MAX_SCANNED_ROWS = 100_000
"""Maximum rows that one transaction compares. A longer one would make the server's file grow."""

_RETRY_DELAYS_S = 1.0, 3.0, 10.0
"""Seconds between attempts to reach Cassandra."""

_READ_CONCURRENCY = 4
"""Partitions that are read at the same time."""

_PARTITION = (
    "SELECT channel_id, id, item, value FROM {}.messages WHERE channel_id = ? AND bucket = ?"
)

STATE_TABLE = b"move"
"""A table in the new log with each partition's hash, as read from the keyspace.

An empty hash means that the partition must be read again.
"""

_SENT_KEY = b"sent"
"""The entry in `STATE_TABLE` that lists the rows last sent to the keyspace."""

_partition = Layout(">QQ")

ProgressCallback = Callable[[str, float], None]
"""Called periodically with the current step and its progress from 0 to 1."""


class LogTransferResult(Struct, frozen=True):
    """The number of messages and channels, and the hash of all messages on both sides."""

    messages: int
    channels: int
    before: str
    after: str


class TargetKeyspace:
    """An empty keyspace that gets the messages of a server."""

    def __init__(self, address: str, id: str, *, known: str, former: str, resume: bool) -> None:
        """`id` identifies the new data.

        `known` is the ID of the server's current keyspace, and `former` that of one used before an
        earlier transfer. `resume` means that a log already mirrors this keyspace. Raises
        `StorageOpenError`.
        """
        self.id = id
        self.connection = connection = CassandraConnection(parse_cassandra_url(address))
        try:
            for text, remedy in find_keyspace_problems(connection):
                raise StorageOpenError(f"{text} {remedy}")
            create_tables(connection)
            stored = read_server_table(connection)
            owner = stored.get("id", "")
            if known and owner == known:
                raise StorageOpenError("Both config files name the same Cassandra keyspace.")
            if owner not in ("", id, former):
                raise StorageOpenError(
                    f"The messages of another server are in {connection.location.name}. Name an"
                    " empty keyspace in messages in section [storage] of the new settings."
                )
            # `hearth messages copy` reads this value too, and sees that it is not its own.
            mark = msgspec.json.encode({"source": f"move {id}"}).decode()
            self.is_resumed = resume and (owner == id or stored.get("filling") == mark)
            if not self.is_resumed:
                if owner or "filling" in stored:
                    for table in ("changes", "messages", "server"):
                        connection.execute_ddl(f"TRUNCATE {{}}.{table}")
                connection.all("INSERT INTO {}.server (name, value) VALUES ('filling', ?)", (mark,))
            self._epoch = begin_epoch(connection, 1, 0, None)
        except BaseException:
            connection.close()
            raise
        self._at = self._epoch << EPOCH_BITS

    def write(self, changes: Changes) -> None:
        """Write rows. Raises `StorageUnavailableError` after some attempts."""
        self._at += 1
        for delay_s in (*_RETRY_DELAYS_S, 0.0):
            try:
                self.connection.run(
                    write_rows(self.connection, [Row(0, self._at, changes, 0)]), WRITE_TIMEOUT_S
                )
                return
            except StorageUnavailableError:
                if not delay_s:
                    raise
            time.sleep(delay_s)

    def checksum(self, key: bytes) -> int:
        """Return the sum of hashes of a partition."""
        channel_id, bucket = _partition.unpack(key)
        sums: ChannelChecksums = {}
        for page in self.connection.pages(_PARTITION, (channel_id, bucket), 5_000):
            for channel, id, item, value in page:
                add_checksum(sums, *local_row(channel, id, item), value)
        return sums.get(channel_id, 0)

    def complete(self, env: lmdb.Environment, tables: list[Any]) -> None:
        """Write the keyspace's remaining state, which makes it usable by a server."""
        connection = self.connection
        with env.begin() as txn:
            position = copy_auxiliary_tables(
                connection, txn, tables, self.id, self._epoch << EPOCH_BITS
            )
        meta = env.open_db(b"meta")
        with env.begin(write=True) as txn:
            txn.put(POSITION_KEY, msgspec.msgpack.encode(position), db=meta)
        connection.all("DELETE FROM {}.server WHERE name = 'start'")
        connection.all("INSERT INTO {}.server (name, value) VALUES ('id', ?)", (self.id,))
        connection.all("DELETE FROM {}.server WHERE name = 'filling'")


class LogTransfer:
    """Copies the log in `source` to `path`, and to the keyspace `target`."""

    def __init__(
        self,
        source: Path,
        path: Path,
        target: TargetKeyspace | None,
        on_progress: ProgressCallback,
        *,
        map_size_bytes: int,
        reserve_bytes: int,
    ) -> None:
        """`reserve_bytes` stay free on the disk. Raises `StorageOpenError`."""
        if target is not None and not target.is_resumed:
            shutil.rmtree(path, ignore_errors=True)
        self._path, self._target, self._on_progress = path, target, on_progress
        self._map_size_bytes, self._reserve_bytes = map_size_bytes, reserve_bytes
        self._pin = ExitStack()
        self._pin.enter_context(lock_log_files(source))
        self._source = lmdb.open(
            str(source), map_size=map_size_bytes, max_dbs=16, readonly=True, create=False
        )
        self._source_tables = [_open_table(self._source, name) for name in LOCAL_TABLES]
        self._env = open_replica(path, map_size_bytes, sync=True)
        self._tables = [self._env.open_db(name) for name in LOCAL_TABLES]
        self._state = self._env.open_db(STATE_TABLE)

    def close(self) -> None:
        """Close both logs and the connection to the keyspace."""
        self._source.close()
        self._pin.close()
        self._env.close()
        if self._target is not None:
            self._target.connection.close()

    def sync(self) -> None:
        """Copy the messages that differ. The server may write in the meantime.

        Raises `StorageFullError`, and `StorageUnavailableError` if the keyspace cannot be reached.
        """
        self._copy(ITEMS, None)
        self._verify()

    def complete(self) -> LogTransferResult:
        """Copy all differing rows and verify both sides. Writes must be stopped.

        Raises `StorageOpenError` on a mismatch, and the same errors as `sync`.
        """
        expected: ChannelChecksums = {}
        self._copy(range(len(LOCAL_TABLES)), expected)
        self._verify()
        actual = self._checksums()
        for channel_id in sorted(expected.keys() | actual.keys()):
            if expected.get(channel_id) != actual.get(channel_id):
                self._reset_and_fail(channel_id)
        meta, source_meta = self._env.open_db(b"meta"), _open_table(self._source, b"meta")
        with self._source.begin() as txn:
            form = txn.get(b"format", b"", db=source_meta)
        with self._env.begin(write=True) as txn:
            txn.drop(meta, delete=False)
            txn.put(b"format", form, db=meta)
        if self._target is not None:
            self._target.complete(self._env, self._tables)
        with self._env.begin() as txn:
            messages = txn.stat(self._tables[MESSAGES])["entries"]
        return LogTransferResult(messages, len(expected), _hash(expected), _hash(actual))

    def _copy(self, numbers: Iterable[int], sums: ChannelChecksums | None) -> None:
        self._resend()
        with self._source.begin() as txn:
            total = (
                txn.stat(self._source_tables[MESSAGES])["entries"]
                if self._source_tables[MESSAGES]
                else 0
            )
        for number in numbers:
            after, seen = b"", 0
            while after is not None:
                changes, after, scanned = self._diff(number, after, sums)
                if changes:
                    self._write(changes)
                seen += scanned
                if number == MESSAGES:
                    self._on_progress("messages", min(seen / max(total, 1), 1.0))

    def _diff(
        self, number: int, after: bytes, sums: ChannelChecksums | None
    ) -> tuple[dict[tuple[int, bytes], bytes | None], bytes | None, int]:
        """Return some rows of a table that the copy lacks, and the key up to which it is equal.

        The key is None at the end. Also return how many rows were compared. `sums` gets the hash of
        each row of the source.
        """
        changes: dict[tuple[int, bytes], bytes | None] = {}
        key, size, scanned = after, 0, 0
        with self._source.begin() as source, self._env.begin() as copy:
            source_rows = _iter_rows(source, self._source_tables[number], after)
            copied_rows = _iter_rows(copy, self._tables[number], after)
            source_row, target_row = next(source_rows, None), next(copied_rows, None)
            while source_row is not None or target_row is not None:
                if source_row is None or (target_row is not None and target_row[0] < source_row[0]):
                    assert target_row is not None
                    key = target_row[0]
                    changes[number, key] = None
                    target_row = next(copied_rows, None)
                else:
                    key, value = source_row
                    if sums is not None and number in ITEMS:
                        add_checksum(sums, number, key, value)
                    if target_row is None or target_row[0] != key:
                        changes[number, key] = value
                        size += len(value)
                    else:
                        if target_row[1] != value:
                            changes[number, key] = value
                            size += len(value)
                        target_row = next(copied_rows, None)
                    source_row = next(source_rows, None)
                scanned += 1
                if (
                    len(changes) == BATCH_ROWS
                    or size >= BATCH_BYTES
                    or scanned == _MAX_SCANNED_ROWS
                ):
                    return changes, key, scanned
        return changes, None, scanned

    def _write(self, changes: Changes) -> None:
        """Store rows here, then in the keyspace."""
        if free_bytes(self._path) < self._reserve_bytes + 4 * BATCH_BYTES:
            raise disk_full_error(self._path, self._reserve_bytes + 4 * BATCH_BYTES)
        is_sent = self._target is not None and next(iter(changes))[0] in ITEMS
        try:
            with self._env.begin(write=True) as txn:
                for (table, key), value in changes.items():
                    if value is None:
                        txn.delete(key, db=self._tables[table])
                    else:
                        txn.put(key, value, db=self._tables[table])
                if is_sent:
                    txn.put(_SENT_KEY, msgspec.msgpack.encode(list(changes)), db=self._state)
                    for partition in {split_message_key(key)[:2] for _, key in changes}:
                        txn.put(_partition.pack(*partition), b"", db=self._state)
        except lmdb.Error as error:
            raise translate_lmdb_error(error, self._path, self._map_size_bytes) from error
        if is_sent:
            assert self._target is not None
            self._target.write(changes)

    def _resend(self) -> None:
        """Resend the last rows of an interrupted run, which may not have arrived."""
        if self._target is None:
            return
        with self._env.begin() as txn:
            stored = txn.get(_SENT_KEY, db=self._state)
            if stored is None:
                return
            keys = msgspec.msgpack.decode(stored, type=list[tuple[int, bytes]])
            changes = {(table, key): txn.get(key, db=self._tables[table]) for table, key in keys}
        self._target.write(changes)

    def _verify(self) -> None:
        """Read each partition that has changed from the keyspace, and compare it."""
        if self._target is None:
            return
        with self._env.begin() as txn, txn.cursor(self._state) as cursor:
            keys = [key for key, value in cursor.iternext() if key != _SENT_KEY and not value]
        with ThreadPoolExecutor(_READ_CONCURRENCY, "compare") as pool:
            for first in range(0, len(keys), BATCH_ROWS):
                batch = keys[first : first + BATCH_ROWS]
                actual = dict(zip(batch, pool.map(self._target.checksum, batch), strict=True))
                with self._env.begin() as txn:
                    mismatched = [key for key in batch if actual[key] != self._checksum(txn, key)]
                if mismatched:
                    self._reset_and_fail(_partition.unpack(mismatched[0])[0])
                with self._env.begin(write=True) as txn:
                    for key, value in actual.items():
                        txn.put(key, value.to_bytes(32), db=self._state)
                self._on_progress("comparison", (first + len(batch)) / len(keys))

    def _checksum(self, txn: Any, key: bytes) -> int:
        """Return the sum of hashes of a partition here."""
        channel_id, bucket = _partition.unpack(key)
        low = _partition.pack(channel_id, bucket << 52)
        high = _partition.pack(channel_id, (bucket + 1 << 52) - 1) + b"\xff"
        sums: ChannelChecksums = {}
        for table in ITEMS:
            with txn.cursor(self._tables[table]) as cursor:
                for row, value in cursor.iternext() if cursor.set_range(low) else ():
                    if row > high:
                        break
                    add_checksum(sums, table, row, value)
        return sums.get(channel_id, 0)

    def _checksums(self) -> ChannelChecksums:
        """Return the sums of all channels, as the keyspace has them, or else the new log."""
        sums: ChannelChecksums = {}
        with self._env.begin() as txn:
            if self._target is None:
                for table in ITEMS:
                    for key, value in _iter_rows(txn, self._tables[table], b""):
                        add_checksum(sums, table, key, value)
                return sums
            for key, value in _iter_rows(txn, self._state, b""):
                if key != _SENT_KEY and any(value):
                    channel_id = _partition.unpack(key)[0]
                    sums[channel_id] = (sums.get(channel_id, 0) + int.from_bytes(value)) % (
                        1 << 256
                    )
        return sums

    def _reset_and_fail(self, channel_id: int) -> None:
        """Let the next run copy everything, and raise `StorageOpenError`."""
        self._env.close()
        shutil.rmtree(self._path)
        raise StorageOpenError(
            f"Channel {channel_id} has other messages in the new backend. Nothing was switched."
            " Run the command again: it copies all messages again."
        )


def drop_transfer_state(path: Path) -> None:
    """Remove the table that only the transfer needed."""
    # Some systems allow little address space, and this change needs only a few pages.
    map_size_bytes = (path / "data.mdb").stat().st_size + (64 << 20)
    with open_replica(path, map_size_bytes, sync=True) as env, env.begin(write=True) as txn:
        txn.drop(env.open_db(STATE_TABLE, txn=txn))


def sync_log(path: Path, address: str, known: str, map_size_bytes: int) -> None:
    """Bring the log of a server up to date with its keyspace, as each start does.

    If the keyspace has lost messages, the log alone has all of them. Raises `StorageOpenError`,
    `StorageUnavailableError`.
    """
    connection = CassandraConnection(parse_cassandra_url(address))
    try:
        stored = read_server_table(connection)
        if stored.get("id") != known:
            raise StorageOpenError(
                f"The messages of this data directory are not in {connection.location.name}."
            )
        sync_replica(connection, path, stored, map_size_bytes, owned="lease" not in stored)
    except Behind:
        return
    finally:
        connection.close()


def clear_lease(address: str) -> None:
    """Let a cluster with another database use the same keyspace. Raises `StorageOpenError`."""
    connection = CassandraConnection(parse_cassandra_url(address))
    try:
        renew_lease(connection, None)
    finally:
        connection.close()


def _open_table(env: lmdb.Environment, name: bytes) -> Any:
    """Return a table of a log that is open for reading, or None if an earlier version made it."""
    try:
        return env.open_db(name, create=False)
    except lmdb.NotFoundError:
        return None


def _iter_rows(txn: Any, table: Any, after: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Iterate over a table's rows after a key."""
    if table is None:
        return iter(())
    cursor = txn.cursor(table)
    found = cursor.set_range(after + b"\0") if after else cursor.first()
    return cursor.iternext() if found else iter(())


def _hash(sums: ChannelChecksums) -> str:
    return hashlib.sha256(repr(sorted(sums.items())).encode()).hexdigest()
