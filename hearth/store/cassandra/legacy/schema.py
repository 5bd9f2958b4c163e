"""The first format's tables, which mirrored an LMDB replica on every node.

    changes   (part), n                      each transaction: its time, and what it changed
    messages  (channel_id, bucket), id, item   records, pins, reactions
    epochs    (log), epoch                   the first row of `changes` of each start
    server    (name)                         the ID of the data directory, and `changes` offsets

A bucket has the messages of 12.4 days. An item is empty for the record of a message. Otherwise,
its first byte tells the table (`ITEMS`), and the rest is the key within it.

The write timestamp is `epoch << 40 | counter`, so a later leader's write wins, whatever the
clocks say.
"""

import struct
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.bulk.requests import write_each
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.session import Statement

LOCAL_TABLES = (
    b"messages",
    b"journal",
    b"nonces",
    b"purged",
    b"pins",
    b"tallies",
    b"marks",
    b"newest",
)
"""The replica's tables. Stored changes refer to them by index."""

MESSAGES, JOURNAL, NONCES, PURGED, PINS, TALLIES, MARKS, NEWEST = range(len(LOCAL_TABLES))

ATTACHED = (PINS, TALLIES, MARKS)
"""Tables whose keys begin with the key of a message."""

ITEMS = {MESSAGES: b"", PINS: b"p", TALLIES: b"t", MARKS: b"m"}

_TABLE_OF = {item: number for number, item in ITEMS.items()}

PART_BITS = 12
"""Low bits of a row number that do not affect its partition."""

INSERT_CHANGES = (
    "INSERT INTO {}.changes (part, n, at, changes, journal) VALUES (?, ?, ?, ?, ?)"
    " USING TIMESTAMP ?"
)
INSERT_ITEM = (
    "INSERT INTO {}.messages (channel_id, bucket, id, item, value) VALUES (?, ?, ?, ?, ?)"
    " USING TIMESTAMP ?"
)
DELETE_ITEM = (
    "DELETE FROM {}.messages USING TIMESTAMP ?"
    " WHERE channel_id = ? AND bucket = ? AND id = ? AND item = ?"
)
DELETE_MESSAGE = (
    "DELETE FROM {}.messages USING TIMESTAMP ? WHERE channel_id = ? AND bucket = ? AND id = ?"
)
DELETE_BUCKET = "DELETE FROM {}.messages USING TIMESTAMP ? WHERE channel_id = ? AND bucket = ?"

POSITION_KEY = b"cassandra"
"""The key of a `ReplicaPosition` in the `meta` table of the local copy."""


class ReplicaPosition(Struct, frozen=True, array_like=True):
    """The last transaction that the local copy has. `id` names the data directory.

    `journal` is the last row of the journal.
    """

    id: str
    n: int = 0
    at: int = 0
    journal: int = 0


Changes = Mapping[tuple[int, bytes], bytes | None]
"""Values by table and key; None for a deletion. Deleting a message deletes all that is attached."""

_VERSION = b"\x01"

_key = struct.Struct(">QQ")
_decode = msgspec.msgpack.Decoder(list[tuple[int, bytes, bytes | None]]).decode


def decode_changes(stored: bytes) -> Changes:
    """Return the changes of a transaction. Raises `StorageOpenError` if they are damaged."""
    try:
        if stored[:1] != _VERSION:
            raise ValueError(f"its version {stored[:1].hex()} is unknown")
        return {(table, key): value for table, key, value in _decode(stored[1:])}
    except ValueError as error:
        raise StorageOpenError(f"A change row in Cassandra cannot be read: {error}.") from error


def changes_partition(n: int) -> int:
    """Return the partition of row `n` in the `changes` table."""
    return n >> PART_BITS


def _split_key(key: bytes) -> tuple[int, int, int]:
    """Return the channel, the bucket and the ID of a message by its key."""
    channel_id, id = _key.unpack_from(key)
    return channel_id, id >> 52, id


def _build_statements(
    changes: Changes, at: int
) -> Iterator[tuple[tuple[int, int], str, Sequence[Any]]]:
    """Yield the statements that apply changes to `messages`, each with its partition.

    A channel purge deletes whole partitions. Cassandra rejects reads over 100,000 tombstones, and
    each individually deleted message leaves two.
    """
    deleted = {
        key for (table, key), value in changes.items() if table == MESSAGES and value is None
    }
    purged = {key for table, key in changes if table == PURGED}
    dropped: set[tuple[int, int]] = set()
    for (table, key), value in changes.items():
        item = ITEMS.get(table)
        if item is None:
            continue
        message, rest = key[: _key.size], key[_key.size :]
        primary_key = _split_key(key)
        partition = primary_key[:2]
        if table == MESSAGES and value is None and key[:8] in purged:
            if partition not in dropped:
                dropped.add(partition)
                yield partition, DELETE_BUCKET, (at, *partition)
        elif table == MESSAGES and value is None:
            yield partition, DELETE_MESSAGE, (at, *primary_key)
        elif message in deleted:
            continue
        elif value is None:
            yield partition, DELETE_ITEM, (at, *primary_key, item + rest)
        else:
            yield partition, INSERT_ITEM, (*primary_key, item + rest, value, at)


def write_changes(connection: CassandraConnection, rows: Iterable[tuple[Changes, int]]) -> None:
    """Apply transactions to `messages`, each with its timestamp."""
    partitions = defaultdict[tuple[int, int], list[Statement]](list)
    for changes, at in rows:
        for partition, cql, values in _build_statements(changes, at):
            partitions[partition].append((cql, values))
    write_each(connection, (some for group in partitions.values() for some in batched(group, 64)))


def scan_items(connection: CassandraConnection) -> Iterator[dict[tuple[int, bytes], bytes]]:
    """Yield the `messages` table in pages, as rows of the replica."""
    for page in connection.pages("SELECT channel_id, id, item, value FROM {}.messages", (), 5_000):
        yield {
            (_TABLE_OF[item[:1]], _key.pack(channel_id, id) + item[1:]): value
            for channel_id, id, item, value in page
            if value is not None  # An interrupted migration may have written only the tallies.
        }
