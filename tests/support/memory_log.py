"""In-memory implementations of `MessageLog`: one like LMDB, and one as strict as Cassandra."""

import asyncio
import time
from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Collection,
    Iterable,
    Sequence,
)
from contextlib import asynccontextmanager, suppress
from contextvars import Context
from itertools import groupby
from typing import TypeVar

from hearth.core.cluster.partitions import PartitionGrant, partition_of
from hearth.core.messages.log import (
    ADDITIONS,
    REMOVALS,
    CommitCallback,
    EntryKind,
    HistoryReader,
    JournalRow,
    LogEntry,
    MarkCount,
    MessageMarks,
    NotLoadedError,
)
from hearth.core.messages.log_rules import ChannelState, replaces_record
from hearth.core.messages.models import Message
from hearth.core.messages.outlines import RowOutlines
from hearth.core.messages.record import CorruptRecordError, decode_record
from hearth.core.messages.search.shards import ShardSnapshot
from hearth.core.ports.errors import StorageFullError

R = TypeVar("R")


class LogData:
    """The committed content of a log, which several `PartitionedMemoryLog`s can share."""

    def __init__(self) -> None:
        self.channels = defaultdict[int, ChannelState](ChannelState)
        self.ids: dict[int, list[int]] = {}
        self.aggregate_ids: dict[int, int] = {}
        self.authored = defaultdict[tuple[int, bool], set[tuple[int, int]]](set)
        """The messages that each user has written (False) or marked (True)."""
        self.nonces: dict[bytes, tuple[int, int]] = {}
        self.journals = defaultdict[int, list[JournalRow]](list)
        self.outlines = defaultdict[int, dict[int, RowOutlines]](dict)
        self.max_id = 0
        self.snapshots: dict[int, ShardSnapshot | None] = {}


class MemoryLookup:
    """`MessageLookup` for `LogData`. Like Cassandra's, it keeps the IDs of deleted messages."""

    def __init__(self, data: LogData) -> None:
        self._data = data

    async def ids_by_user(
        self, user_id: int, limit: int, *, marked: bool = False
    ) -> AsyncIterator[tuple[int, list[int]]]:
        places = sorted(self._data.authored[user_id, marked])
        for start in range(0, len(places), limit):
            for channel_id, group in groupby(places[start : start + limit], lambda key: key[0]):
                yield channel_id, [id for _, id in group]

    async def forget_author(self, user_id: int) -> None:
        places = self._data.authored[user_id, False]
        places -= {key for key in places if key[1] not in self._data.ids.get(key[0], ())}

    @asynccontextmanager
    async def expiring(
        self, aggregate_id: int, messages: Sequence[Message]
    ) -> AsyncGenerator[None]:
        yield
        keys = {(message.channel_id, message.id) for message in messages}
        for places in self._data.authored.values():
            places -= {key for key in keys if key[1] not in self._data.ids.get(key[0], ())}

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        return self._data.aggregate_ids.get(channel_id)

    async def outlines(self, partition: int, after: int, last: int) -> dict[int, RowOutlines]:
        return {n: row for n, row in self._data.outlines[partition].items() if after < n <= last}

    async def ids_in_other_channels(self, ids: Sequence[int], channel_id: int) -> set[int]:
        others = (stored for other, stored in self._data.ids.items() if other != channel_id)
        return {id for stored in others for id in stored}.intersection(ids)

    async def search_snapshots(self, partitions: Sequence[int]) -> dict[int, ShardSnapshot]:
        return {n: each for n, each in self._data.snapshots.items() if each and n in partitions}

    async def swap_search_snapshot(
        self, partition: int, snapshot: ShardSnapshot | None
    ) -> ShardSnapshot | None:
        previous, self._data.snapshots[partition] = self._data.snapshots.get(partition), snapshot
        return previous


class MemoryLog:
    """`MessageLog` without a disk. Entries of one event-loop step form one batch.

    `full` is for tests: while it is set, `put` raises `StorageFullError` for all but removals.
    """

    is_partitioned = False
    lookup: MemoryLookup | None = None

    def __init__(
        self, committed: CommitCallback | None = None, *, wall: Callable[[], float] = time.time
    ) -> None:
        self.full = False
        self.data = LogData()
        self._subscribers = [] if committed is None else [committed]
        self._wall = wall
        self._closed = False
        self._queue: list[LogEntry] = []
        self._pending: dict[tuple[int, int], LogEntry] = {}

    def subscribe(self, committed: CommitCallback) -> None:
        self._subscribers.append(committed)

    def put(self, entry: LogEntry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        replaces = replaces_record(entry)
        if entry.kind not in REMOVALS:
            self.require_space()
        if replaces:
            self._pending[entry.channel_id, entry.id] = entry
        if not self._queue:
            # Like a real log's writer, this doesn't run in the context of a caller.
            asyncio.get_running_loop().call_soon(self._commit, context=Context())
        self._queue.append(entry)

    def require_space(self) -> None:
        if self.full:
            raise StorageFullError("free disk is below the reserve")

    def flush_soon(self) -> None:
        """Do nothing: there is no pause between batches."""

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        """Do nothing: this log has all channels."""

    def open_new_dm(self, channel_id: int) -> None:
        """Do nothing: this log has all channels."""

    def close_aggregate(self, aggregate_id: int) -> None:
        """Do nothing: this log has all channels."""

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Do nothing: this log has all channels."""

    async def preload(self, aggregate_id: int, places: Iterable[tuple[int, int]]) -> None:
        """Do nothing: this log has all messages."""

    async def preload_nonce(self, aggregate_id: int, key: bytes) -> None:
        """Do nothing: this log has all nonces."""

    def get(self, channel_id: int, id: int) -> bytes | None:
        return self._get(channel_id, id)

    def _get(self, channel_id: int, id: int) -> bytes | None:
        if (queued := self._pending.get((channel_id, id))) is not None:
            return queued.value
        message = self.data.channels[channel_id].messages.get(id)
        return None if message is None else message.record

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return [record for place in places if (record := self.get(*place)) is not None]

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return [record for place in places if (record := self._get(*place)) is not None]

    def last_id(self, channel_id: int) -> int | None:
        ids = self.data.ids.get(channel_id)
        return ids[-1] if ids else None

    def channel_version(self, channel_id: int) -> int:
        return 0

    async def page(
        self, channel_id: int, limit: int, *, before: int | None = None, after: int | None = None
    ) -> list[bytes]:
        if limit <= 0:
            return []
        if before is not None and after is not None:
            raise ValueError("a page is before or after, not both")
        ids = self.data.ids.get(channel_id, [])
        if after is not None:
            first = bisect_right(ids, after)
            found = ids[first : first + limit]
        else:
            end = len(ids) if before is None else bisect_left(ids, before)
            found = ids[max(end - limit, 0) : end]
        return [self.data.channels[channel_id].messages[id].record for id in reversed(found)]

    async def page_around(self, channel_id: int, id: int, limit: int) -> list[bytes]:
        newer = await self.page(channel_id, limit, after=id)
        anchor = await self.fetch([(channel_id, id)])
        return [*newer, *anchor, *await self.page(channel_id, limit, before=id)]

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        ids = self.data.ids.get(channel_id, [])
        return min(len(ids) - bisect_right(ids, after), limit)

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        channel = self.data.channels[channel_id]
        pinned = {id: at_ms for at_ms, id in channel.pins}
        found: dict[int, MessageMarks] = {}
        for id in ids:
            message = channel.messages.get(id)
            if message is not None and (message.tallies or id in pinned):
                tallies = tuple(
                    MarkCount(
                        each.name, each.count, (each.name, user_id) in message.marks, each.label
                    )
                    for each in message.sorted_tallies()
                )
                found[id] = MessageMarks(pinned.get(id), tallies)
        return found

    async def read_together(self, reads: Callable[[HistoryReader], Awaitable[R]]) -> R:
        return await reads(self)

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        message = self.data.channels[channel_id].messages.get(id)
        marks = () if message is None else message.marks
        users = sorted(user for other, user in marks if other == name and user > after)
        return users[: max(limit, 0)]

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        return [*self.data.channels[channel_id].pins]

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        return [*self.data.channels[channel_id].pins]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        return any(pinned == id for _, pinned in self.pins_nowait(channel_id))

    def last_pin_ms(self, channel_id: int) -> int | None:
        pins = self.pins_nowait(channel_id)
        return pins[0][0] if pins else None

    def may_have_nonce(self, key: bytes, above_id: int) -> bool:
        return self.data.nonces.get(key, (0, 0))[0] > above_id

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        id, expires_ms = self.data.nonces.get(key, (0, 0))
        return id if wall_ms < expires_ms else None

    def journal_of(self, aggregate_id: int) -> int:
        return 0

    def journals(self) -> Collection[int]:
        return (0,)

    def _rows(self, partition: int) -> list[JournalRow]:
        if partition not in self.journals():
            raise NotLoadedError(f"partition {partition} is not open")
        return self.data.journals[partition]

    def last_row(self, *, partition: int = 0) -> int:
        rows = self._rows(partition)
        return rows[-1].n if rows else 0

    async def last_rows(self) -> dict[int, int]:
        return {partition: rows[-1].n for partition, rows in self.data.journals.items() if rows}

    async def journal(
        self, after: int, limit: int, entries: int | None = None, *, partition: int = 0
    ) -> list[JournalRow]:
        rows = self.data.journals[partition]
        first = bisect_right(rows, after, key=lambda row: row.n)
        return rows[first : first + max(limit, 0)]

    async def trim(self, before: int, *, partition: int = 0) -> int:
        rows = self._rows(partition)
        removed = bisect_left(rows[:-1], before, key=lambda row: row.n)
        del rows[:removed]
        return removed

    async def purge(self, channel_id: int) -> int:
        self._commit()
        if channel_id in self.data.ids and not self._leads(channel_id):
            return 0
        self.data.channels.pop(channel_id, None)
        return len(self.data.ids.pop(channel_id, ()))

    def _leads(self, channel_id: int) -> bool:
        return self.journal_of(self.data.aggregate_ids[channel_id]) in self.journals()

    def damaged(self) -> list[tuple[int, int]]:
        return []

    def gaps(self, channel_id: int) -> Sequence[tuple[int, int]]:
        return ()

    def needs_repair(self) -> bool:
        return False

    def is_lost(self, channel_id: int, id: int) -> bool:
        return False

    async def channels(self) -> list[int]:
        return sorted(filter(self._leads, self.data.ids))

    def count(self) -> int:
        return sum(len(ids) for channel, ids in self.data.ids.items() if self._leads(channel))

    async def count_all(self) -> int:
        return sum(map(len, self.data.ids.values()))

    def max_id(self) -> int:
        return self.data.max_id

    async def check(self, *, tail_rows: int = 10_000) -> list[str]:
        problems: list[str] = []
        for channel, state in self.data.channels.items():
            for id, stored in state.messages.items():
                try:
                    message = decode_record(stored.record)
                except ValueError as error:
                    problems.append(f"Message {id} of channel {channel} cannot be read: {error}.")
                    continue
                if (message.channel_id, message.id) != (channel, id):
                    problems.append(
                        f"Message {id} of channel {channel} says it is"
                        f" {message.id} of channel {message.channel_id}."
                    )
        return problems

    async def end_writes(self) -> None:
        self._commit()
        self._closed = True

    async def close(self) -> None:
        await self.end_writes()

    def _commit(self) -> None:
        """Apply the queued entries, then report their outcome."""
        queue, self._queue = self._queue, []
        if not queue:
            return
        outcome = [(entry, self._write(entry)) for entry in queue]
        self._pending.clear()
        last_entries = {self.journal_of(entry.aggregate_id): entry for entry in queue}
        for partition, last in last_entries.items():
            applied = [
                entry
                for entry, error in outcome
                if error is None and self.journal_of(entry.aggregate_id) == partition
            ]
            if row := tuple((int(entry.kind), entry.channel_id, entry.id) for entry in applied):
                last.row = self.last_row(partition=partition) + 1
                self._rows(partition).append(JournalRow(last.row, row))
                if None not in (outlines := [entry.outlines for entry in applied]):
                    self.data.outlines[partition][last.row] = outlines
        for committed in self._subscribers:
            committed(outcome)

    def _write(self, entry: LogEntry) -> Exception | None:
        """Apply an entry. Return why it cannot be applied, or None."""
        data, channel, id = self.data, entry.channel_id, entry.id
        if (error := data.channels[channel].apply(entry)) is not None:
            return error
        if entry.kind in ADDITIONS:
            insort(data.ids.setdefault(channel, []), id)
            data.aggregate_ids[channel] = entry.aggregate_id
            data.max_id = max(data.max_id, id)
            if entry.nonce is not None:
                data.nonces[entry.nonce] = id, int(self._wall() * 1000) + entry.nonce_ttl_ms
        elif entry.kind is EntryKind.DELETE:
            ids = data.ids[channel]
            del ids[bisect_left(ids, id)]
            if not ids:
                del data.ids[channel]
        elif entry.kind is EntryKind.MARK:
            data.authored[entry.user_id, True].add((channel, id))
        if entry.value is not None:
            with suppress(CorruptRecordError):
                data.authored[decode_record(entry.value).author_id, False].add((channel, id))
        return None


class PartitionedMemoryLog(MemoryLog):
    """One leader's view of shared `data`. It behaves like `CassandraLog` with an empty cache.

    Synchronous reads of anything that wasn't loaded raise `NotLoadedError`.
    """

    is_partitioned = True

    def __init__(
        self,
        data: LogData,
        partitions: Iterable[int] = (),
        *,
        wall: Callable[[], float] = time.time,
    ) -> None:
        super().__init__(wall=wall)
        self.data = data
        self.lookup = MemoryLookup(data)
        self._partitions = set(partitions)
        self._aggregates: set[int] = set()
        self._loaded: set[tuple[int, int] | bytes | int] = set()
        """Preloaded messages and nonces, and the channels of `load_heads`."""

    def expire(self) -> None:
        """Forget everything that was preloaded, as if a minute had passed."""
        self._loaded.clear()

    async def open_partitions(self, grants: Sequence[PartitionGrant]) -> None:
        self._partitions |= {grant.partition for grant in grants}

    async def close_partitions(self, partitions: Collection[int]) -> None:
        self._commit()
        self._partitions -= {*partitions}
        self._aggregates = {id for id in self._aggregates if partition_of(id) in self._partitions}

    def journal_of(self, aggregate_id: int) -> int:
        return partition_of(aggregate_id)

    def journals(self) -> Collection[int]:
        return self._partitions

    def put(self, entry: LogEntry) -> None:
        self._require_led(entry.aggregate_id, entry.channel_id)
        super().put(entry)

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        await asyncio.sleep(0)
        if partition_of(aggregate_id) in self._partitions:
            self._aggregates.add(aggregate_id)
        else:
            self._loaded.update(
                i for i, id in self.data.aggregate_ids.items() if id == aggregate_id
            )

    def open_new_dm(self, channel_id: int) -> None:
        self._aggregates.add(channel_id)

    def close_aggregate(self, aggregate_id: int) -> None:
        self._aggregates.discard(aggregate_id)

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        self._loaded.update(channel_ids)

    async def preload(self, aggregate_id: int, places: Iterable[tuple[int, int]]) -> None:
        for place in [*places]:
            self._require_led(aggregate_id, place[0])
            if place not in self._loaded:
                await asyncio.sleep(0)
            self._loaded.add(place)

    async def preload_nonce(self, aggregate_id: int, key: bytes) -> None:
        self._rows(partition_of(aggregate_id))
        await asyncio.sleep(0)
        self._loaded.add(key)

    def get(self, channel_id: int, id: int) -> bytes | None:
        if (channel_id, id) not in self._loaded and (channel_id, id) not in self._pending:
            raise NotLoadedError(f"message {id} of channel {channel_id} was not preloaded")
        return super().get(channel_id, id)

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        if key not in self._loaded:
            raise NotLoadedError("the nonce was not preloaded")
        return super().find_nonce(key, wall_ms)

    def last_id(self, channel_id: int) -> int | None:
        self._require_head(channel_id)
        return super().last_id(channel_id)

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        self._require_head(channel_id)
        return super().pins_nowait(channel_id)

    def _require_led(self, aggregate_id: int, channel_id: int) -> None:
        self._rows(partition_of(aggregate_id))
        if channel_id in self.data.ids and self.data.aggregate_ids[channel_id] != aggregate_id:
            raise RuntimeError(f"channel {channel_id} is not in aggregate {aggregate_id}")

    def _require_head(self, channel_id: int) -> None:
        """Raise where `CassandraLog` would mistake a channel for an empty one."""
        is_open = self.data.aggregate_ids.get(channel_id) in self._aggregates
        if channel_id in self.data.ids and not is_open and channel_id not in self._loaded:
            raise NotLoadedError(f"the head of channel {channel_id} was not loaded")
