"""The message log on Cassandra, which stores and serves it. A process keeps only a cache.

`tables.py` has the layout, `writer.py` the group commit, `write_ahead.py` what makes a batch
atomic, and `fencing.py` how partitions change hands.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import TypeVar

from msgspec import UNSET

from hearth.core.cluster.partitions import PARTITIONS, PartitionGrant, partition_of
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import (
    REMOVALS,
    TAIL_ROWS,
    CommitCallback,
    HistoryReader,
    JournalRow,
    LogEntry,
    MarkCount,
    MessageMarks,
    NotLoadedError,
)
from hearth.core.messages.log_rules import replaces_record
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import PartitionRow, fence, read_partitions
from hearth.store.cassandra.heads import Head
from hearth.store.cassandra.heartbeat import Heartbeat
from hearth.store.cassandra.keyspace import explain_open_errors
from hearth.store.cassandra.lookup import CassandraLookup
from hearth.store.cassandra.mutations import in_lists
from hearth.store.cassandra.session import CassandraSession, unavailable_error
from hearth.store.cassandra.state import LogState
from hearth.store.cassandra.tables import IndexEntry
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.store.cassandra.write_ahead import WriteAheadLog
from hearth.store.cassandra.writer import PURGE_BATCH_SIZE, CassandraWriter

CACHE_BYTES = 32 << 20

COUNT_BATCH_SIZE = 8_000

_MARK_USERS = (
    "SELECT user_id FROM {}.marks WHERE channel_id = ? AND id = ? AND name = ? AND user_id > ?"
    " LIMIT ?"
)

R = TypeVar("R")


class CassandraLog:
    """A partitioned `MessageLog`, which documents the shared methods."""

    is_partitioned = True

    def __init__(self, wal: WriteAheadLog, wall: Callable[[], float], cache_bytes: int) -> None:
        self.session = wal.session
        self.location = wal.session.location
        self.require_access: Callable[[], None] = lambda: None
        """Can raise to refuse each read and write of a message. Heads and journals have no text."""
        self._wal = wal
        self._state = LogState(wal, cache_bytes)
        self._heads = self._state.heads
        self._select = self._state.queries.select
        self._subscribers: list[CommitCallback] = []
        self._pending: dict[tuple[int, int], LogEntry] = {}
        """The newest uncommitted entry of each message."""
        self._closed, self._is_readable = False, True
        self._writer = CassandraWriter(self._state, self._on_commit, wall)
        self.lookup = CassandraLookup(self._state, self._load, self._writer.run)

    @classmethod
    async def open(
        cls,
        location: KeyspaceLocation,
        writer: int,
        partitions: Collection[int] = (),
        *,
        on_fenced: Callable[[], object] = lambda: None,
        wall: Callable[[], float] = time.time,
        cache_bytes: int = CACHE_BYTES,
    ) -> "CassandraLog":
        """Connect to a prepared keyspace, and take `partitions` over. Raises `StorageOpenError`.

        No other process may ever have the ID `writer`. Once it is fenced, all writes fail.
        """
        session = CassandraSession(location)
        wal = WriteAheadLog(session, writer, on_fenced)
        try:
            await session.connect()
            with explain_open_errors(location):
                await wal.open(partitions)
        except BaseException:
            await session.close()
            raise
        return cls(wal, wall, cache_bytes)

    def create_heartbeat(self, data: Path, *, cluster: int) -> Heartbeat:
        """Return the heartbeat of this log's writer."""
        return Heartbeat(self._wal, data, cluster=cluster)

    async def end_writes(self) -> None:
        if not self._closed:
            self._closed = True
            await self._writer.stop()

    async def close(self) -> None:
        try:
            await self.end_writes()
        finally:
            if self._is_readable:
                self._is_readable = False
                await self.session.close()

    # Partitions. These methods raise `StorageUnavailableError`, and can then be repeated.

    async def fence(self, holder_id: int) -> None:
        """Keep an expired lease holder from committing or opening anything."""
        await self._wal.retry(partial(fence, self.session, holder_id))

    async def open_partitions(self, grants: Sequence[PartitionGrant]) -> None:
        """Take partitions over. Their last batches are applied without telling subscribers."""
        partitions = [grant.partition for grant in grants]
        await self._wal.open(partitions)
        self._state.inherit(self._wal.partitions.keys() & partitions)

    async def close_partitions(self, partitions: Collection[int]) -> None:
        """Commit what is queued, then release partitions."""

        async def release() -> int:
            await self._wal.release(partitions)
            self._state.drop_foreign()
            return 0

        await self._writer.run(release, lambda id, _: partition_of(id) in partitions)

    async def newest_ids(self, partitions: Iterable[int], above: int) -> dict[int, int]:
        """Return the newest remaining ID, or 0, of each partition whose `max_id` is `above`."""
        cql = "SELECT max(last_id) FROM {}.heads WHERE part = ?"
        return {
            partition: (await self._select(cql, partition))[0][0] or 0
            for partition in partitions
            if self._wal.require(partition).checkpoint.max_id > above
        }

    async def reset_max_id(self, partitions: Collection[int], id: int) -> None:
        """Make `max_id` forget the deleted messages above `id`, before partitions are served."""
        await self._writer.run(partial(self._writer.reset_max_id, partitions, id))

    # Writes

    def subscribe(self, committed: CommitCallback) -> None:
        self._subscribers.append(committed)

    def put(self, entry: LogEntry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        self.require_access()
        replaces = replaces_record(entry)
        if entry.kind not in REMOVALS:
            self._wal.require_writable()
        if replaces:
            self._pending[entry.channel_id, entry.id] = entry
        self._writer.put(entry)

    def require_space(self) -> None:
        self.require_access()
        self._wal.require_writable()

    def flush_soon(self) -> None:
        """Do nothing: there is no delay between batches."""

    def _on_commit(self, outcome: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        for entry, _ in outcome:
            if self._pending.get((entry.channel_id, entry.id)) is entry:
                del self._pending[entry.channel_id, entry.id]
        for subscriber in self._subscribers:
            subscriber(outcome)

    async def trim(self, before: int, *, partition: int = 0) -> int:
        if before <= self._wal.require(partition).checkpoint.trimmed + 1:
            return 0
        return await self._writer.run(partial(self._writer.trim, partition, before))

    async def purge(self, channel_id: int) -> int:
        total, purge_some = 0, partial(self._writer.purge_some, channel_id)
        while True:
            # Fill the cache first, because all writes wait while the writer reads.
            await self._heads.load([channel_id])
            if (last_id := self.last_id(channel_id)) is not None:
                await self.page(channel_id, PURGE_BATCH_SIZE, before=last_id + 1)
            deleted = await self._writer.run(purge_some, lambda _, id: id == channel_id)
            if not deleted:
                return total
            total += deleted

    # Heads

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        await self._heads.hold(aggregate_id, channel_ids)

    def open_new_dm(self, channel_id: int) -> None:
        self._heads.hold_new(channel_id)

    def close_aggregate(self, aggregate_id: int) -> None:
        self._heads.release(aggregate_id)

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        await self._heads.load(channel_ids)

    def last_id(self, channel_id: int) -> int | None:
        return self._heads.get(channel_id).last_id

    def channel_version(self, channel_id: int) -> int:
        return self._heads.get(channel_id).version

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        await self._heads.load([channel_id])
        return self.pins_nowait(channel_id)

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        return [*self._heads.get(channel_id).pins]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        return any(pinned == id for _, pinned in self._heads.get(channel_id).pins)

    def last_pin_ms(self, channel_id: int) -> int | None:
        pins = self._heads.get(channel_id).pins
        return pins[0][0] if pins else None

    # Single messages

    async def preload(self, aggregate_id: int, places: Iterable[tuple[int, int]]) -> None:
        self.require_access()
        partition = self._require_led(aggregate_id)
        slots = {place: self._state.preloaded.reserve(place, partition) for place in places}
        found = await self._load([place for place, slot in slots.items() if slot.value is UNSET])
        for place, slot in slots.items():
            slot.fill(found.get(place))
        self._require_led(aggregate_id)

    async def preload_nonce(self, aggregate_id: int, key: bytes) -> None:
        slot = self._state.nonces.reserve(key, self._require_led(aggregate_id))
        if slot.value is UNSET:
            rows = await self._select("SELECT id, expires_ms FROM {}.nonces WHERE nonce = ?", key)
            slot.fill((rows[0][0], rows[0][1]) if rows else (0, 0))
            self._require_led(aggregate_id)

    def _require_led(self, aggregate_id: int) -> int:
        if (partition := partition_of(aggregate_id)) not in self._wal.partitions:
            raise unavailable_error("Another node has taken over the channel.")
        return partition

    def get(self, channel_id: int, id: int) -> bytes | None:
        self.require_access()
        if (queued := self._pending.get((channel_id, id))) is not None:
            return queued.value
        if (record := self._state.preloaded.get((channel_id, id))) is not UNSET:
            return record
        if (cached := self._state.records.cached(self._heads.get(channel_id), id)) is not None:
            return cached.record
        raise NotLoadedError(f"message {id} of channel {channel_id} was not preloaded")

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return [record for place in places if (record := self.get(*place)) is not None]

    def may_have_nonce(self, key: bytes, above_id: int) -> bool:
        return self._state.recent_nonces.may_have(key, above_id)

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        found = self._state.nonces.get(key)
        if found is UNSET:
            raise NotLoadedError("the nonce was not preloaded")
        return found[0] if wall_ms < found[1] else None

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        if any(place in self._pending for place in places):
            # A queued change can still fail. A consumer that trusted it would delete files in use.
            await self._writer.run(lambda: asyncio.sleep(0, 0))
        found = await self._load(places)
        return [record for place in places if (record := found.get(place)) is not None]

    async def _load(self, places: Sequence[tuple[int, int]]) -> dict[tuple[int, int], bytes | None]:
        self.require_access()
        records = self._state.records
        found: dict[tuple[int, int], bytes | None] = {}
        missing = defaultdict[int, list[int]](list)
        for channel_id, id in places:
            if (cached := records.cached(self._heads.get(channel_id), id)) is not None:
                found[channel_id, id] = cached.record
            else:
                missing[channel_id].append(id)

        async def load(channel_id: int) -> None:
            messages = await records.load(self._heads.get(channel_id), missing[channel_id])
            found.update({(channel_id, id): message.record for id, message in messages.items()})

        await asyncio.gather(*map(load, missing))
        return found

    # Pages and marks

    async def page(
        self, channel_id: int, limit: int, *, before: int | None = None, after: int | None = None
    ) -> list[bytes]:
        if before is not None and after is not None:
            raise ValueError("a page is before or after, not both")
        self.require_access()
        head, index = self._heads.get(channel_id), self._state.index
        top = MAX_ID if before is None else before - 1
        records: list[bytes] = []
        # A short page ends a scan, so corrupt and just deleted messages are replaced by others.
        while (wanted := limit - len(records)) > 0:
            if after is None:
                entries = await index.below(head, top, wanted)
            else:
                entries = await index.above(head, after, wanted)
            records += await self._load_page(head, entries)
            if len(entries) < wanted:
                break
            last_id = entries[-1][0]
            top, after = last_id - 1, None if after is None else last_id
        return records if after is None else records[::-1]

    async def page_around(self, channel_id: int, id: int, limit: int) -> list[bytes]:
        self.require_access()
        head = self._heads.get(channel_id)
        entries = await self._state.index.around(head, id, limit)
        records = await self._load_page(head, entries)
        if len(records) == len(entries):
            return records
        # Some are corrupt or just deleted, and `page` replaces them.
        newer = await self.page(channel_id, limit, after=id)
        anchor = await self.fetch([(channel_id, id)])
        return [*newer, *anchor, *await self.page(channel_id, limit, before=id)]

    async def _load_page(self, head: Head, entries: Sequence[IndexEntry]) -> list[bytes]:
        """Return the readable records. The same query brings their reply targets into the cache."""
        ids = [id for id, _ in entries]
        targets = [target for _, target in entries if target and head.version]
        found = await self._state.records.load(head, ids + targets)
        return [record for id in ids if id in found and (record := found[id].record) is not None]

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        head, total = self._heads.get(channel_id), 0
        while (wanted := min(limit - total, COUNT_BATCH_SIZE)) > 0:
            entries = await self._state.index.above(head, after, wanted)
            total += len(entries)
            if len(entries) < wanted:
                break
            after = entries[-1][0]
        return total

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        self.require_access()
        if not ids:
            return {}
        pinned = {id: at_ms for at_ms, id in await self.pins(channel_id)}
        head, records = self._heads.get(channel_id), self._state.records
        messages = await records.load(head, ids)
        own = await records.own_marks(head, messages, user_id)
        return {
            id: MessageMarks(
                pinned.get(id),
                tuple(
                    MarkCount(tally.name, tally.count, tally.name in own.get(id, ()), tally.label)
                    for tally in message.tallies
                ),
            )
            for id, message in messages.items()
            if message.tallies or id in pinned
        }

    async def read_together(self, reads: Callable[[HistoryReader], Awaitable[R]]) -> R:
        return await reads(self)

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        self.require_access()
        if limit <= 0 or after >= MAX_ID or id > MAX_ID:
            return []
        values = channel_id, id, name, after, min(limit, (1 << 31) - 1)
        rows = await self._select(_MARK_USERS, *values, version=self.channel_version(channel_id))
        return [user_id for (user_id,) in rows]

    # Journals and totals

    def journal_of(self, aggregate_id: int) -> int:
        return partition_of(aggregate_id)

    def journals(self) -> Collection[int]:
        return self._wal.partitions.keys()

    def last_row(self, *, partition: int = 0) -> int:
        return self._wal.require(partition).checkpoint.last_row

    async def last_rows(self) -> dict[int, int]:
        rows = await self._all_partitions()
        return {partition: n for partition, row in rows.items() if (n := row.checkpoint.last_row)}

    async def journal(
        self, after: int, limit: int, entries: int | None = None, *, partition: int = 0
    ) -> list[JournalRow]:
        return await self._state.journals.read(partition, after, limit, entries)

    async def channels(self) -> list[int]:
        used = [each for each, row in self._wal.partitions.items() if row.checkpoint.count]
        found: list[int] = []
        for some in in_lists(used):
            rows = await self._select("SELECT channel_id FROM {}.heads WHERE part IN ?", some)
            found += [channel_id for (channel_id,) in rows]
        return sorted(found)

    def count(self) -> int:
        return sum(row.checkpoint.count for row in self._wal.partitions.values())

    async def count_all(self) -> int:
        return sum(row.checkpoint.count for row in (await self._all_partitions()).values())

    def max_id(self) -> int:
        return max((row.checkpoint.max_id for row in self._wal.partitions.values()), default=0)

    async def _all_partitions(self) -> dict[int, PartitionRow]:
        if len(self._wal.partitions) == PARTITIONS:
            return self._wal.partitions
        return await read_partitions(self.session) | self._wal.partitions

    # Health

    async def check(self, *, tail_rows: int = TAIL_ROWS) -> list[str]:
        from hearth.store.cassandra.check import check_keyspace  # Not needed at startup.

        async def checkpoint() -> int:
            await self._wal.retry(self._wal.checkpoint)
            return 0

        def scan() -> tuple[list[str], Iterable[tuple[int, int]]]:
            with closing(CassandraConnection(self.location)) as connection:
                return check_keyspace(connection, tail_rows)

        with explain_open_errors(self.location):
            await self._writer.run(checkpoint)
            problems, damaged = await asyncio.to_thread(scan)
        self._state.records.damaged.update(damaged)
        return problems

    def damaged(self) -> list[tuple[int, int]]:
        return sorted(self._state.records.damaged)

    def gaps(self, channel_id: int) -> Sequence[tuple[int, int]]:
        return [(id, id) for channel, id in self.damaged() if channel == channel_id]

    def needs_repair(self) -> bool:
        return False

    def is_lost(self, channel_id: int, id: int) -> bool:
        return (channel_id, id) in self._state.records.damaged

    def cache_bytes(self) -> int:
        """Return the estimated size of the message cache."""
        return self._state.cache.size_bytes

    def queue_length(self) -> int:
        return len(self._pending)

    def rejection_reason(self) -> str | None:
        if self._writer.is_stalled:
            return "log stalled"
        return "log stopped" if self._writer.task.done() and not self._closed else None

    def problem(self) -> str | None:
        if self._writer.is_stalled:
            return "Writes to Cassandra have stalled. Restart Hearth."
        return self._wal.health.problem()

    def is_upstream_unavailable(self) -> bool:
        return self._wal.is_unavailable or self._wal.error is not None or self._writer.is_stalled
