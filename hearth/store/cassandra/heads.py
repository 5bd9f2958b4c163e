"""Keeps the newest ID and the pins of each channel in memory, by aggregate."""

import asyncio
import secrets
import time
from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Mapping
from functools import partial
from itertools import count

from msgspec import Struct

from hearth.core.caches import ByteCache
from hearth.core.cluster.partitions import partition_of
from hearth.store.cassandra.cache import PRELOAD_TTL_S
from hearth.store.cassandra.fencing import PartitionRow
from hearth.store.cassandra.mutations import in_lists
from hearth.store.cassandra.queries import Queries
from hearth.store.cassandra.session import Rows
from hearth.store.cassandra.tables import decode_pins

MAX_COPIES_BYTES = 16 << 20

_PIN_BYTES = 130

_HEADS = "SELECT channel_id, last_id, pins FROM {}.heads WHERE part = ? AND aggregate_id = ?"
_AGGREGATES = "SELECT channel_id, aggregate_id FROM {}.channels WHERE channel_id IN ?"

next_version = count(secrets.randbits(62) + 1).__next__
"""Return a new version. They start at random, because other processes cache pages under them."""


class Head(Struct, gc=False):
    """The committed state of a channel. In a copy, which misses commits, the versions are 0."""

    channel_id: int
    aggregate_id: int = 0
    last_id: int | None = None
    pins: list[tuple[int, int]] = []
    cache_id: int = 0
    """Part of the channel's cache keys, so that they end with this object."""
    version: int = 0
    """Changes with every commit."""
    edit_version: int = 0
    """Changes with every commit that does more than add messages."""


class Heads:
    """The heads of open aggregates, and recent copies of others."""

    def __init__(self, queries: Queries, partitions: Mapping[int, PartitionRow]) -> None:
        self.current: dict[int, Head] = {}
        self._queries = queries
        self._partitions = partitions
        self._channel_ids: dict[int, list[int]] = {}
        """The channels of each open aggregate."""
        self._expires_at: dict[int, float] = {}
        """When to close the aggregates that nobody holds."""
        self._copies = ByteCache(MAX_COPIES_BYTES)

    def get(self, channel_id: int) -> Head:
        """Return a channel's head or its last copy. An unknown channel looks empty."""
        head: Head | None = self.current.get(channel_id)
        if head is None:
            head = self._copies.get(channel_id)
            if head is None or head.aggregate_id in self._channel_ids:
                return Head(channel_id)
        return head

    async def hold(self, aggregate_id: int, channel_ids: Iterable[int]) -> None:
        """Open an aggregate until `release`. Copy its heads instead if it isn't led."""
        channel_ids = [*channel_ids]
        if await self._open(aggregate_id):
            self._expires_at.pop(aggregate_id, None)
            for channel_id in channel_ids:
                self._add(Head(channel_id, aggregate_id))
        else:
            rows = await self._queries.select(_HEADS, partition_of(aggregate_id), aggregate_id)
            self._replace_copies(channel_ids, _decode_heads(aggregate_id, rows))

    def hold_new(self, dm_id: int) -> None:
        """Like `hold`, for a led DM that has no stored head."""
        if partition_of(dm_id) in self._partitions:
            self._channel_ids.setdefault(dm_id, [])
            self._expires_at.pop(dm_id, None)
            self._add(Head(dm_id, dm_id))

    def release(self, aggregate_id: int) -> None:
        """Let `expire` close an aggregate. A batch may still be using it."""
        if aggregate_id in self._channel_ids:
            self._expires_at[aggregate_id] = 0.0

    async def for_writing(self, aggregate_id: int, channel_id: int) -> Head:
        """Return the head of a channel in an open partition."""
        await self._open(aggregate_id)
        head = self.current.get(channel_id)
        if head is None or head.aggregate_id != aggregate_id:
            head = self._add(Head(channel_id, aggregate_id))
        return head

    async def load(self, channel_ids: Collection[int]) -> None:
        """Copy the heads of channels whose aggregates aren't open."""
        missing = [channel_id for channel_id in channel_ids if channel_id not in self.current]
        for some in in_lists(missing):
            by_aggregate = defaultdict[int, list[int]](list)
            for channel_id, aggregate_id in await self._queries.select(_AGGREGATES, some):
                if aggregate_id is not None:
                    by_aggregate[aggregate_id].append(channel_id)
            found = await asyncio.gather(*(self._read(*item) for item in by_aggregate.items()))
            self._replace_copies(some, [head for heads in found for head in heads])

    def expire(self, in_use: Container[int]) -> None:
        """Close the aggregates that nobody holds, except for those that are being written."""
        now = time.monotonic()
        self._close([id for id, at in self._expires_at.items() if at < now and id not in in_use])

    def drop_foreign(self) -> None:
        """Close the aggregates of released partitions."""
        self._close([id for id in self._channel_ids if partition_of(id) not in self._partitions])

    async def _open(self, aggregate_id: int) -> bool:
        """Return whether an aggregate is led. The writer waits here too, so no commit is missed."""
        while aggregate_id not in self._channel_ids:
            if partition_of(aggregate_id) not in self._partitions:
                return False
            await self._queries.merge(aggregate_id, partial(self._load_aggregate, aggregate_id))
        return True

    async def _load_aggregate(self, aggregate_id: int) -> None:
        partition = partition_of(aggregate_id)
        row = self._partitions.get(partition)
        if row is None:
            return
        is_empty = not row.checkpoint.count
        rows = [] if is_empty else await self._queries.select(_HEADS, partition, aggregate_id)
        if self._partitions.get(partition) is row:  # Otherwise, it has moved in the meantime.
            self._channel_ids[aggregate_id] = []
            self._expires_at[aggregate_id] = time.monotonic() + PRELOAD_TTL_S
            for head in _decode_heads(aggregate_id, rows):
                self._add(head)

    def _add(self, head: Head) -> Head:
        """Return a channel's current head. A purged channel's ID can move to another aggregate."""
        known = self.current.get(head.channel_id)
        if known and (known.aggregate_id == head.aggregate_id or known.last_id is not None):
            return known
        head.cache_id = head.version = head.edit_version = next_version()
        self.current[head.channel_id] = head
        self._copies.discard(head.channel_id)
        self._channel_ids[head.aggregate_id].append(head.channel_id)
        return head

    def _close(self, aggregate_ids: list[int]) -> None:
        for aggregate_id in aggregate_ids:
            self._expires_at.pop(aggregate_id, None)
            for channel_id in self._channel_ids.pop(aggregate_id):
                if self.get(channel_id).aggregate_id == aggregate_id:
                    self.current.pop(channel_id, None)

    async def _read(self, aggregate_id: int, channel_ids: list[int]) -> list[Head]:
        rows = await self._queries.select(
            _HEADS + " AND channel_id IN ?", partition_of(aggregate_id), aggregate_id, channel_ids
        )
        return _decode_heads(aggregate_id, rows)

    def _replace_copies(self, channel_ids: Iterable[int], heads: Iterable[Head]) -> None:
        for channel_id in channel_ids:
            self._copies.discard(channel_id)
        for head in heads:
            self._copies.put(head.channel_id, head, _PIN_BYTES * len(head.pins))


def _decode_heads(aggregate_id: int, rows: Rows) -> list[Head]:
    return [
        Head(channel_id, aggregate_id, last_id, decode_pins(pins) if pins else [])
        for channel_id, last_id, pins in rows
    ]
