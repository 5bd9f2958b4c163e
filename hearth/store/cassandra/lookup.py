"""The secondary indexes, which find messages by user or by ID alone.

Deleting a message leaves its index rows, because a scan fails after 100,000 tombstones. A row is
therefore only a hint, and readers check the record. Expired messages are adjacent, so a few range
tombstones remove theirs.

One partition of `authored` holds a user's 12.4 days in 1/251 of the channels, one of `authors` at
most 7,400 rows per year, and one of `locations` 4.4 minutes of one ID generator.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from itertools import groupby
from operator import itemgetter

import msgspec

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.models import Message
from hearth.core.messages.outlines import RowOutlines, decode_outlines
from hearth.core.messages.record import CorruptRecordError, decode_record
from hearth.core.messages.search.shards import ShardSnapshot
from hearth.store.cassandra.mutations import in_lists, write_mutations
from hearth.store.cassandra.state import LogState
from hearth.store.cassandra.tables import (
    SEGMENT_BITS,
    AuthorBucket,
    Mutation,
    Write,
    author_bucket,
    slot_of,
)

_BUCKET = "user_id = ? AND is_mark = ? AND shard = ? AND bucket = ?"
_BUCKETS = "SELECT shard, bucket FROM {}.authors WHERE user_id = ? AND is_mark = ?"
_AUTHORED = (
    f"SELECT channel_id, id, WRITETIME(used) FROM {{}}.authored WHERE {_BUCKET}"  # noqa: S608
    " AND (channel_id, id) > (?, ?) LIMIT ?"
)
_MARK_USERS = "SELECT user_id FROM {}.marks WHERE channel_id = ? AND id = ?"
_LOCATIONS = "SELECT channel_id, id FROM {}.locations WHERE slot IN ? AND id IN ?"
_OUTLINES = "SELECT n, outlines FROM {}.journal WHERE part = ? AND segment = ? AND n > ? AND n <= ?"
_SNAPSHOTS = "SELECT part, manifest, WRITETIME(manifest) FROM {}.snapshots WHERE part IN ?"
_SET_SNAPSHOT = "UPDATE {}.snapshots USING TIMESTAMP ? SET manifest = ? WHERE part = ?"

FORGET_BATCH_SIZE = 1_000
"""Rows that share one range tombstone."""

_Run = Callable[[Callable[[], Awaitable[int]]], Awaitable[int]]
_Load = Callable[[Sequence[tuple[int, int]]], Awaitable[dict[tuple[int, int], bytes | None]]]


def try_decode(record: bytes | None) -> Message | None:
    """Return a record's message, or None if it is missing or corrupt."""
    try:
        return None if record is None else decode_record(record)
    except CorruptRecordError:
        return None


def author_of(record: bytes | None) -> int | None:
    """Return a record's author, or None if it is missing or corrupt."""
    message = try_decode(record)
    return None if message is None else message.author_id


def _decode_snapshot(stored: bytes) -> ShardSnapshot | None:
    try:
        return msgspec.msgpack.decode(stored, type=ShardSnapshot | None)
    except msgspec.DecodeError:
        return None


class CassandraLookup:
    """A `MessageLookup`, which documents the methods. `load` returns the records that exist."""

    def __init__(self, state: LogState, load: _Load, between_batches: _Run) -> None:
        self._state, self._between_batches = state, between_batches
        self._session = state.wal.session
        self._select = state.queries.select
        self._load = load

    async def ids_by_user(
        self, user_id: int, limit: int, *, marked: bool = False
    ) -> AsyncIterator[tuple[int, list[int]]]:
        async for _, channel_id, timestamps in self._scan(user_id, limit, marked=marked):
            yield channel_id, [*timestamps]

    async def forget_author(self, user_id: int) -> None:
        async for bucket, channel_id, timestamps in self._scan(user_id, FORGET_BATCH_SIZE):
            ids = [*timestamps]
            records = await self._load([(channel_id, id) for id in ids])
            if user_id not in map(author_of, records.values()):
                # A channel's timestamps only grow, so this hides none of its later writes.
                rows, timestamp = (*bucket, channel_id, ids[0], ids[-1]), max(timestamps.values())
                await write_mutations(self._session, [(Write.DELETE_AUTHORED, timestamp, rows)])

    @asynccontextmanager
    async def expiring(
        self, aggregate_id: int, messages: Sequence[Message]
    ) -> AsyncGenerator[None]:
        state, channel_id = self._state, messages[0].channel_id
        users = {message.id: {(message.author_id, False)} for message in messages}
        for id, stored in (await state.records.load(state.heads.get(channel_id), [*users])).items():
            rows = await self._select(_MARK_USERS, channel_id, id) if stored.tallies else ()
            users[id].update((user_id, True) for (user_id,) in rows)
        yield

        async def last_timestamp() -> int:
            row = state.wal.partitions.get(partition_of(aggregate_id))
            return 0 if row is None else row.checkpoint.timestamp

        # The ID index shows all writes up to this timestamp, and later ones outrank the tombstones.
        timestamp = await self._between_batches(last_timestamp)
        mutations: list[Mutation] = []
        ranges: dict[tuple[AuthorBucket, int], int] = {}
        survivor = None
        for id in sorted(users, reverse=True):
            if survivor is None or survivor > id:
                older = await state.index.below(state.heads.get(channel_id), id, 1)
                survivor = older[0][0] if older else -1
            if id != survivor:
                mutations.append((Write.LOCATION, timestamp, (None, slot_of(id), channel_id, id)))
                for user_id, is_mark in users[id]:
                    bucket = author_bucket(user_id, channel_id, id, is_mark=is_mark)
                    ranges.setdefault((bucket, survivor + 1), id)
        for (bucket, first), last in ranges.items():
            mutations.append((Write.DELETE_AUTHORED, timestamp, (*bucket, channel_id, first, last)))
        await write_mutations(self._session, mutations)

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        cql = "SELECT aggregate_id FROM {}.channels WHERE channel_id = ?"
        return next((id for (id,) in await self._select(cql, channel_id)), None)

    async def outlines(self, partition: int, after: int, last: int) -> dict[int, RowOutlines]:
        found: dict[int, RowOutlines] = {}
        for segment in range(after >> SEGMENT_BITS, (last >> SEGMENT_BITS) + 1):
            for n, stored in await self._select(_OUTLINES, partition, segment, after, last):
                with suppress(ValueError):  # They have expired, or are corrupt.
                    found[n] = decode_outlines(stored or b"")
        return found

    async def ids_in_other_channels(self, ids: Sequence[int], channel_id: int) -> set[int]:
        reads = (self._select(_LOCATIONS, [*{*map(slot_of, some)}], some) for some in in_lists(ids))
        rows = [row for found in await asyncio.gather(*reads) for row in found]
        places = [(other_id, id) for other_id, id in rows if other_id != channel_id]
        return {id for _, id in await self._load(places)}

    async def search_snapshots(self, partitions: Sequence[int]) -> dict[int, ShardSnapshot]:
        rows = [
            row for some in in_lists(partitions) for row in await self._select(_SNAPSHOTS, some)
        ]
        return {row[0]: snapshot for row in rows if (snapshot := _decode_snapshot(row[1]))}

    async def swap_search_snapshot(
        self, partition: int, snapshot: ShardSnapshot | None
    ) -> ShardSnapshot | None:
        [(_, stored, timestamp)] = await self._select(_SNAPSHOTS, [partition]) or [(0, b"", 0)]
        timestamp = max(timestamp + 1, self._state.wal.next_timestamp())
        values = timestamp, msgspec.msgpack.encode(snapshot), partition
        await self._session.write((_SET_SNAPSHOT, values))
        return _decode_snapshot(stored)

    async def _scan(
        self, user_id: int, limit: int, *, marked: bool = False
    ) -> AsyncIterator[tuple[AuthorBucket, int, dict[int, int]]]:
        """Yield a bucket, a channel, and up to `limit` message IDs with their write timestamps."""
        for shard, number in await self._select(_BUCKETS, user_id, marked):
            bucket, after = (user_id, marked, shard, number), (-1, -1)
            while after:
                rows = await self._select(_AUTHORED, *bucket, *after, limit)
                for channel_id, group in groupby(rows, itemgetter(0)):
                    yield bucket, channel_id, {id: timestamp for _, id, timestamp in group}
                after = rows[-1][:2] if len(rows) == limit else None
