"""The tables in Cassandra, their stored values, and the statements that change them.

    messages     (channel_id, bucket), id, item     a checksummed record, and its tallies
    message_ids  (channel_id), start                a block of the channel's message IDs
    marks        (channel_id, id), name, user_id    reactions and votes
    heads        (part), aggregate_id, channel_id   the newest ID and the pins, unless it is empty
    channels     (channel_id)                       its aggregate, or null once it is empty
    authored     (author bucket), channel_id, id    messages that a user has ever written or marked
    authors      (user_id, is_mark), shard, bucket  a user's partitions of `authored`
    locations    (slot), id, channel_id             the channels that ever had a message ID
    nonces       (nonce)                            a recent message's ID
    journal      (part, segment), n                 the IDs that each batch changed, and its events
    partitions   (part)                             its writer, checkpoint and last batch
    snapshots    (part)                             the manifest of its search index's snapshot
    fenced       (writer)                           processes that must not write again
    epochs       (log), epoch                       lower bounds for write timestamps
    server       (name)                             the data directory's ID, and the format

A bucket spans 12.4 days. Records are only read by ID, and pages come from `message_ids`, so no
request scans empty buckets or the tombstones of deleted messages. An ID belongs to the block with
the greatest `start` that is not above it, and no block is empty. `item` is always empty: the first
format kept pins and marks there.

In a block, a reply's ID is followed by the negated ID of its target, so that one query can read a
page together with the messages that it quotes. Targets are only hints for prefetching.

Write timestamps are counters, so clocks don't matter. All formats are permanent: extend them,
never change them.

Never scan `marks` with `DISTINCT` or `PER PARTITION LIMIT`. Cassandra 5.0.5 fails if a partition
starts with a live row inside a range tombstone, as it does after a reaction is cleared and added
again.
"""

import struct
from collections.abc import Iterable, Iterator
from enum import IntEnum
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.ids import MAX_ID
from hearth.core.messages.log import LASTING_NONCE_TTL_MS, STEP_NONCE_TTL_MS
from hearth.core.messages.log_rules import Tally
from hearth.core.messages.models import Message
from hearth.core.messages.outlines import OUTLINE_TTL_S

FORMAT = "2"
"""The value of `format` in the `server` table. The first format has no such row."""

TABLES = {
    "messages": "(channel_id bigint, bucket int, id bigint, item blob, value blob, tallies blob,"
    " PRIMARY KEY ((channel_id, bucket), id, item)) WITH CLUSTERING ORDER BY (id DESC, item ASC)",
    "message_ids": "(channel_id bigint, start bigint, ids blob, PRIMARY KEY (channel_id, start))"
    " WITH CLUSTERING ORDER BY (start DESC)",
    "marks": "(channel_id bigint, id bigint, name blob, user_id bigint, at_ms bigint,"
    " PRIMARY KEY ((channel_id, id), name, user_id))",
    "heads": "(part int, aggregate_id bigint, channel_id bigint, last_id bigint, pins blob,"
    " PRIMARY KEY (part, aggregate_id, channel_id))",
    "channels": "(channel_id bigint PRIMARY KEY, aggregate_id bigint, used boolean)",
    "authored": "(user_id bigint, is_mark boolean, shard int, bucket int, channel_id bigint,"
    " id bigint, used boolean, PRIMARY KEY ((user_id, is_mark, shard, bucket), channel_id, id))",
    "authors": "(user_id bigint, is_mark boolean, shard int, bucket int, used boolean,"
    " PRIMARY KEY ((user_id, is_mark), shard, bucket))",
    "locations": "(slot bigint, id bigint, channel_id bigint, used boolean,"
    " PRIMARY KEY (slot, id, channel_id))",
    "nonces": "(nonce blob PRIMARY KEY, id bigint, expires_ms bigint)"
    " WITH gc_grace_seconds = 10800",
    "journal": "(part int, segment bigint, n bigint, changes blob, outlines blob,"
    " PRIMARY KEY ((part, segment), n))",
    "partitions": "(part int PRIMARY KEY, writer bigint, checkpoint blob, last_batch blob)",
    "snapshots": "(part int PRIMARY KEY, manifest blob)",
    "fenced": "(writer bigint PRIMARY KEY)",
    "epochs": "(log int, epoch bigint, first bigint, PRIMARY KEY (log, epoch))",
    "server": "(name text PRIMARY KEY, value text)",
}

EPOCH_BITS = 40
"""An epoch's timestamps start at `epoch << EPOCH_BITS`."""

BUCKET_BITS = 52
"""A message's bucket is `id >> BUCKET_BITS`."""

SEGMENT_BITS = 12
"""A journal row's segment is `n >> SEGMENT_BITS`."""

MAX_BLOCK_IDS = 64
"""Maximum IDs per row of `message_ids`, with reply targets. Each post rewrites the last row."""

MAX_IN_VALUES = 100
"""Maximum values of an IN restriction, which is ScyllaDB's default limit."""

MAX_PAGE_IN_VALUES = 256
"""The same for reads of records and marks. A page has up to 101 messages, plus their targets."""

AUTHOR_SHARDS = 251
"""Splits a bucket of `authored` by channel, for bots that post everywhere."""

AuthorBucket = tuple[int, bool, int, int]
"""The partition key of `authored`, and the primary key of `authors`."""


def author_bucket(user_id: int, channel_id: int, id: int, *, is_mark: bool) -> AuthorBucket:
    """Return where `authored` lists a user's message, or one that they marked."""
    return user_id, is_mark, channel_id % AUTHOR_SHARDS, id >> BUCKET_BITS


def slot_of(id: int) -> int:
    """Return a message's partition of `locations`: 4.4 minutes of one ID generator."""
    return id >> 40 << 10 | id >> 12 & 0x3FF


class Write(IntEnum):
    """The kinds of mutations. Batches store the numbers, so they never change."""

    RECORD = 0
    TALLIES = 1
    DELETE_MESSAGES = 2
    BLOCK = 3
    DELETE_BLOCK = 4
    MARK = 5
    DELETE_MARK = 6
    DELETE_MARKS = 7
    HEAD = 8
    PINS = 9
    DELETE_HEAD = 10
    CHANNEL = 11
    AUTHOR = 12
    NONCE = 13
    JOURNAL = 14
    TRIM_JOURNAL = 15
    CHECKPOINT = 16
    LAST_BATCH = 17
    AUTHORED = 18
    LOCATION = 19
    OUTLINES = 20
    DELETE_AUTHORED = 21
    """Never part of a stored batch, which an earlier version may have to apply."""


class WriteStatement(Struct, frozen=True):
    """A statement whose values are the timestamp, the columns, and then the primary key."""

    table: str
    cql: str
    partition_key: slice
    """Where the partition key is among the values after the timestamp."""


def _statement(table: str, columns: str, key: str, rest: str = "", ttl: str = "") -> WriteStatement:
    """Return an update of `columns`, or a deletion if there are none."""
    where = " AND ".join(filter(None, [*(f"{name} = ?" for name in key.split()), rest]))
    names = columns.split()
    action = f"DELETE FROM {{}}.{table} USING TIMESTAMP ?"  # noqa: S608
    if names:
        assignments = ", ".join(f"{name} = ?" for name in names)
        action = f"UPDATE {{}}.{table} USING TIMESTAMP ?{ttl} SET {assignments}"  # noqa: S608
    position = slice(len(names), len(names) + len(key.split()))
    return WriteStatement(table, f"{action} WHERE {where}", position)


_BUCKET, _MESSAGE = "channel_id bucket", "id = ? AND item = 0x"
_HEAD, _MARK = "aggregate_id = ? AND channel_id = ?", "name = ? AND user_id = ?"
_PLACE = "channel_id = ? AND id = ?"
_NONCE_TTL = f" AND TTL {LASTING_NONCE_TTL_MS // 1000}"  # `expires_ms` can be earlier.
_OUTLINE_TTL = f" AND TTL {OUTLINE_TTL_S}"

WRITES = {
    Write.RECORD: _statement("messages", "value", _BUCKET, _MESSAGE),
    Write.TALLIES: _statement("messages", "tallies", _BUCKET, _MESSAGE),
    Write.DELETE_MESSAGES: _statement("messages", "", _BUCKET, "id IN ? AND item = 0x"),
    Write.BLOCK: _statement("message_ids", "ids", "channel_id", "start = ?"),
    Write.DELETE_BLOCK: _statement("message_ids", "", "channel_id", "start = ?"),
    Write.MARK: _statement("marks", "at_ms", "channel_id id", _MARK),
    Write.DELETE_MARK: _statement("marks", "", "channel_id id", _MARK),
    Write.DELETE_MARKS: _statement("marks", "", "channel_id id", "name = ?"),
    Write.HEAD: _statement("heads", "last_id", "part", _HEAD),
    Write.PINS: _statement("heads", "pins", "part", _HEAD),
    Write.DELETE_HEAD: _statement("heads", "", "part", _HEAD),
    Write.CHANNEL: _statement("channels", "aggregate_id used", "channel_id"),
    Write.AUTHOR: _statement("authors", "used", "user_id is_mark", "shard = ? AND bucket = ?"),
    Write.AUTHORED: _statement("authored", "used", "user_id is_mark shard bucket", _PLACE),
    Write.DELETE_AUTHORED: _statement(
        "authored", "", "user_id is_mark shard bucket", "channel_id = ? AND id >= ? AND id <= ?"
    ),
    Write.LOCATION: _statement("locations", "used", "slot", _PLACE),
    Write.NONCE: _statement("nonces", "id expires_ms", "nonce", ttl=_NONCE_TTL),
    Write.JOURNAL: _statement("journal", "changes", "part segment", "n = ?"),
    Write.OUTLINES: _statement("journal", "outlines", "part segment", "n = ?", _OUTLINE_TTL),
    Write.TRIM_JOURNAL: _statement("journal", "", "part segment", "n < ?"),
    Write.CHECKPOINT: _statement("partitions", "writer checkpoint last_batch", "part"),
    Write.LAST_BATCH: _statement("partitions", "writer last_batch", "part"),
}

STEP_NONCE_WRITE = _statement(
    "nonces", "id expires_ms", "nonce", ttl=f" AND TTL {STEP_NONCE_TTL_MS // 1000}"
)
"""Stored as `Write.NONCE`, so that an earlier version can apply its batch."""

Mutation = tuple[Write, int, tuple[Any, ...]]
"""A statement of `WRITES`, its timestamp, and its other values. Repeating it is harmless."""

NO_WRITER = 0
"""The `writer` of a partition that was released."""


class Checkpoint(Struct, frozen=True, array_like=True):
    """The totals of a partition."""

    last_row: int = 0
    trimmed: int = 0
    """The last journal row that was deleted."""
    count: int = 0
    max_id: int = 0
    timestamp: int = 0
    """No mutation of the partition's data has a greater timestamp."""


class StoredBatch(Struct, frozen=True, array_like=True):
    """A partition's write-ahead record. While it exists, it overrides the `checkpoint` column."""

    checkpoint: Checkpoint
    mutations: list[Mutation]


encode_value = msgspec.msgpack.Encoder().encode
"""Encode a value that one of the following functions decodes."""

decode_checkpoint = msgspec.msgpack.Decoder(Checkpoint).decode
decode_batch = msgspec.msgpack.Decoder(StoredBatch).decode
decode_tallies = msgspec.msgpack.Decoder(tuple[Tally, ...]).decode
decode_pins = msgspec.msgpack.Decoder(list[tuple[int, int]]).decode
decode_entries = msgspec.msgpack.Decoder(tuple[tuple[int, int, int], ...]).decode


IndexEntry = tuple[int, int]
"""A message's ID, and its `reply_target`."""


def reply_target(message: Message | None) -> int:
    """Return the ID of the message of the same channel that is shown with this one, or 0."""
    if message is None or (reference := message.reference) is None or not message.shows_referenced:
        return 0
    is_local = reference.channel_id == message.channel_id and 0 < reference.message_id <= MAX_ID
    return reference.message_id if is_local else 0


def encode_blocks(entries: Iterable[IndexEntry], size: int) -> Iterator[tuple[int, bytes]]:
    """Pack ascending entries into blocks of up to `size` IDs. Yield each with its first ID."""
    words: list[int] = []
    for id, target in entries:
        added = (id, -target) if target else (id,)
        if len(words) + len(added) > size:
            yield words[0], struct.pack(f">{len(words)}q", *words)
            words.clear()
        words += added
    if words:
        yield words[0], struct.pack(f">{len(words)}q", *words)


def decode_block(stored: bytes) -> dict[int, int]:
    """Return the ascending entries of a block."""
    entries: dict[int, int] = {}
    id = 0
    for word in struct.unpack(f">{len(stored) // 8}q", stored):
        if word < 0:
            entries[id] = -word
        else:
            id = word
            entries[id] = 0
    return entries


def decode_ids(stored: bytes) -> list[int]:
    """Return the ascending message IDs of a block."""
    return [word for word in struct.unpack(f">{len(stored) // 8}q", stored) if word >= 0]
