"""The task that writes a Cassandra log, with group commit across all of its partitions."""

import asyncio
import logging
import time
from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from itertools import pairwise

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.partitions import partition_of
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import (
    CommitCallback,
    EntryKind,
    EntryNotFoundError,
    JournalRow,
    LogEntry,
)
from hearth.core.messages.outlines import encode_outlines
from hearth.store.cassandra.channel_edit import ChannelEdit
from hearth.store.cassandra.session import unavailable_error
from hearth.store.cassandra.state import LogState
from hearth.store.cassandra.tables import SEGMENT_BITS, Mutation, StoredBatch, Write, encode_value
from hearth.store.messages.writer import MAX_BATCH_SIZE, BatchOutcome

logger = logging.getLogger(__name__)

MAX_BATCH_BYTES = 1 << 20

MAX_RECORD_BYTES = 8 << 20
"""Cassandra refuses a write of more than 16 MiB by default."""

PURGE_BATCH_SIZE = 500

PROBE_INTERVAL_S = 1.0
"""How often the writer checks its fence without a batch, or tries again after a failure."""

CHECKPOINT_INTERVAL_S = 5.0

STALL_TIMEOUT_S = 60.0
"""A step that takes this long counts as hung. During an outage, steps fail much sooner."""

MAX_LOAD_WAIT_S = 0.3
"""How long a batch waits for a channel's reads before it goes on without that channel."""

_Channel = tuple[int, int]
"""An aggregate ID and a channel ID."""


class _Job(Struct):
    """Work between two batches."""

    run: Callable[[], Awaitable[int]]
    future: asyncio.Future[int]
    depends_on: Callable[[int, int], bool]


class _Load(Struct):
    """A channel's entries in a batch, and the reads that they need."""

    entries: list[LogEntry]
    task: asyncio.Task[ChannelEdit | Exception]
    blocked: list[LogEntry | _Job] = []
    """The work that must not overtake these entries while they are deferred."""


class CassandraWriter:
    """Has one batch in flight. Entries that arrive meanwhile form the next one."""

    def __init__(
        self, state: LogState, on_commit: CommitCallback, wall: Callable[[], float]
    ) -> None:
        self.max_load_wait_s = MAX_LOAD_WAIT_S
        self._state = state
        self._wal = state.wal
        self._on_commit = on_commit
        self._wall = wall
        self._queue = deque[LogEntry | _Job | _Load]()
        self._deferred: dict[_Channel, _Load] = {}
        """Loads that missed their batch. Each joins the queue once it is done."""
        self._wake = asyncio.Event()
        self._is_stopping = self._is_probe_due = False
        self._busy_since: float | None = None
        self._loop = asyncio.get_running_loop()
        self._timer = self._loop.call_later(PROBE_INTERVAL_S, self._request_probe)
        self._next_checkpoint = time.monotonic() + CHECKPOINT_INTERVAL_S
        self.task = asyncio.create_task(self._write_loop(), name="log-writer")

    @property
    def is_stalled(self) -> bool:
        """Whether the current step has neither succeeded nor failed in time. Thread-safe."""
        since = self._busy_since
        return since is not None and time.monotonic() - since >= STALL_TIMEOUT_S

    def put(self, item: LogEntry | _Job | _Load) -> None:
        """Queue an entry."""
        self._queue.append(item)
        self._wake.set()

    async def run(
        self,
        work: Callable[[], Awaitable[int]],
        depends_on: Callable[[int, int], bool] = lambda aggregate_id, channel_id: False,
    ) -> int:
        """Run `work` between two batches, even if the caller is canceled.

        It comes after all queued entries of the channels that it `depends_on`.
        """
        if self._is_stopping or self.task.done():
            raise unavailable_error("The connection is closed.")
        job = _Job(work, self._loop.create_future(), depends_on)
        self.put(job)
        return await job.future

    async def stop(self) -> None:
        """Write what is queued, then end the task."""
        self._is_stopping = True
        self._wake.set()
        await self.task

    def _request_probe(self) -> None:
        self._is_probe_due = True
        self._wake.set()

    async def _write_loop(self) -> None:
        try:
            while self._queue or self._deferred or not self._is_stopping:
                self._busy_since = time.monotonic()
                if self._is_probe_due and not self._is_stopping:
                    await self._probe()
                elif not self._queue:
                    self._busy_since = None
                    self._wake.clear()
                    await self._wake.wait()
                elif isinstance(job := self._queue[0], _Job):
                    self._queue.popleft()
                    await self._run_job(job)
                else:
                    await self._run_batch(*self._take_batch())
            await self._wal.recover(checkpoint=True)
        finally:
            self._busy_since = None
            self._timer.cancel()

    async def _probe(self) -> None:
        self._state.expire({aggregate_id for aggregate_id, _ in self._deferred})
        now = time.monotonic()
        if checkpoint := now >= self._next_checkpoint:
            self._next_checkpoint = now + CHECKPOINT_INTERVAL_S
        await self._wal.recover(checkpoint=checkpoint)
        self._is_probe_due = False
        self._timer = self._loop.call_later(PROBE_INTERVAL_S, self._request_probe)

    def _take_batch(self) -> tuple[list[LogEntry], dict[_Channel, _Load]]:
        """Return the next entries, and the finished loads of those that were deferred."""
        queue, size = self._queue, 0
        batch: list[LogEntry] = []
        resumed: dict[_Channel, _Load] = {}
        while queue and len(batch) < MAX_BATCH_SIZE and size < MAX_BATCH_BYTES:
            if isinstance(item := queue[0], _Job):
                break
            queue.popleft()
            if isinstance(item, _Load):
                resumed[_channel_of(item.entries[0])] = item
                batch += item.entries
                size += sum(len(entry.value or b"") for entry in item.entries)
                continue
            change = self._take_change(item)
            loads = (self._deferred.get(_channel_of(entry)) for entry in change)
            if self._deferred and (load := next(filter(None, loads), None)) is not None:
                load.blocked += change
            else:
                batch += change
                size += sum(len(entry.value or b"") for entry in change)
        for channel in resumed:
            queue.extendleft(reversed(self._deferred.pop(channel).blocked))
        return batch, resumed

    def _take_change(self, first: LogEntry) -> list[LogEntry]:
        """Return an entry with the queued ones that must share its transaction."""
        change = [first]
        while change[-1].has_next and self._queue and isinstance(self._queue[0], LogEntry):
            change.append(self._queue[0])
            self._queue.popleft()
        return change

    async def _run_job(self, job: _Job) -> None:
        for channel, load in self._deferred.items():
            if job.depends_on(*channel):
                load.blocked.append(job)
                return
        try:
            self._wal.require_writable()
            result = await job.run()
        except Exception as error:  # noqa: BLE001 - the caller gets it
            if not job.future.done():
                job.future.set_exception(error)
        else:
            if not job.future.done():
                job.future.set_result(result)

    async def _run_batch(self, entries: list[LogEntry], resumed: dict[_Channel, _Load]) -> None:
        outcome: BatchOutcome
        try:
            self._wal.require_writable()
            edits = await self._load_batch(entries, resumed)
            entries = [entry for entry in entries if _channel_of(entry) in edits]
            outcome = await self._commit(entries, edits)
        except Exception as error:  # noqa: BLE001 - the subscribers get it
            outcome = [(entry, error) for entry in entries]
        try:
            if outcome:
                self._on_commit(outcome)
        except Exception:
            logger.exception("log subscriber failed")

    async def _commit(
        self,
        entries: Sequence[LogEntry],
        edits: Mapping[_Channel, ChannelEdit | Exception],
        *,
        journal: bool = True,
    ) -> BatchOutcome:
        """Commit entries, and update the caches without yielding afterward."""
        wall_ms = int(self._wall() * 1000)
        outcome: BatchOutcome = []
        applied = defaultdict[int, list[LogEntry]](list)
        for entry in entries:
            edit = _validate(entry) or edits[_channel_of(entry)]
            error = edit if isinstance(edit, Exception) else edit.apply(entry, wall_ms)
            outcome.append((entry, error))
            if error is None:
                applied[partition_of(entry.aggregate_id)].append(entry)
        if not applied:
            return outcome

        by_partition = defaultdict[int, list[ChannelEdit]](list)
        for (aggregate_id, _), edit in edits.items():
            if isinstance(edit, ChannelEdit):
                by_partition[partition_of(aggregate_id)].append(edit)
        rows = {each: self._next_row(each, applied[each]) for each in applied if journal}
        await self._wal.commit(
            {
                each: self._build_batch(each, by_partition[each], applied[each], rows.get(each))
                for each in applied
            }
        )
        for partition in applied:
            for edit in by_partition[partition]:
                edit.publish()
        for partition, row in rows.items():
            self._state.journals.remember(partition, row)
            applied[partition][-1].row = row.n
        return outcome

    async def _load_batch(
        self, entries: Sequence[LogEntry], resumed: dict[_Channel, _Load]
    ) -> dict[_Channel, ChannelEdit | Exception]:
        """Return an edit for each channel that loads in time, and defer the others."""
        groups = defaultdict[_Channel, list[LogEntry]](list)
        for entry in entries:
            groups[_channel_of(entry)].append(entry)
        loads = {
            channel: resumed.get(channel) or _Load(group, asyncio.create_task(self._load(group)))
            for channel, group in groups.items()
        }
        await asyncio.sleep(0)  # That suffices for cached channels.
        if running := [load.task for load in loads.values() if not load.task.done()]:
            await asyncio.wait(running, timeout=self.max_load_wait_s)
        # A move changes two channels. Neither may be deferred, or succeed without the other.
        linked = _find_linked_channels(entries)
        results = [await loads[channel].task for channel in linked]
        failure = next((result for result in results if isinstance(result, Exception)), None)
        edits: dict[_Channel, ChannelEdit | Exception] = {}
        for channel, load in loads.items():
            if failure is not None and channel in linked:
                edits[channel] = failure
            elif load.task.done():
                edits[channel] = load.task.result()
            else:
                self._deferred[channel] = load
                load.task.add_done_callback(lambda _, load=load: self.put(load))
        return edits

    async def _load(self, entries: Sequence[LogEntry]) -> ChannelEdit | Exception:
        """Return the edit for one channel's entries, or why they fail."""
        if partition_of(entries[0].aggregate_id) not in self._wal.partitions:
            return unavailable_error("Another node has taken over the channel.")
        valid = [entry for entry in entries if _validate(entry) is None]
        if not valid:
            return EntryNotFoundError()
        try:
            return await self._wal.retry(lambda: ChannelEdit.load(self._state, valid))
        except Exception as error:  # noqa: BLE001 - the subscribers get it
            return error

    def _next_row(self, partition: int, entries: Sequence[LogEntry]) -> JournalRow:
        changes = tuple((int(entry.kind), entry.channel_id, entry.id) for entry in entries)
        return JournalRow(self._wal.partitions[partition].checkpoint.last_row + 1, changes)

    def _build_batch(
        self,
        partition: int,
        edits: Sequence[ChannelEdit],
        entries: Sequence[LogEntry],
        row: JournalRow | None,
    ) -> StoredBatch:
        mutations = [mutation for edit in edits for mutation in edit.finish()]
        before, timestamp = self._wal.partitions[partition].checkpoint, self._wal.next_timestamp()
        count = before.count + sum(edit.index.growth for edit in edits)
        after = replace(before, count=count, timestamp=timestamp)
        if row is not None:
            key = partition, row.n >> SEGMENT_BITS, row.n
            mutations.append((Write.JOURNAL, timestamp, (encode_value(row.entries), *key)))
            if None not in (outlines := [entry.outlines for entry in entries]):
                mutations.append((Write.OUTLINES, timestamp, (encode_outlines(outlines), *key)))
            created = (id for kind, _, id in row.entries if kind == EntryKind.CREATE)
            after = replace(after, last_row=row.n, max_id=max([before.max_id, *created]))
        return StoredBatch(after, mutations)

    # Work for `run`

    async def purge_some(self, channel_id: int) -> int:
        """Delete a channel's newest messages without a journal row. Return how many there were."""
        heads = self._state.heads
        await heads.load([channel_id])
        head = heads.get(channel_id)
        aggregate_id = head.aggregate_id
        if head.last_id is None or partition_of(aggregate_id) not in self._wal.partitions:
            heads.current.pop(channel_id, None)  # Another leader may reuse the ID.
            return 0
        head = await heads.for_writing(aggregate_id, channel_id)
        entries = [
            LogEntry(EntryKind.DELETE, channel_id, id, aggregate_id=aggregate_id)
            for id, _ in await self._state.index.below(head, MAX_ID, PURGE_BATCH_SIZE)
        ]
        edits = {(aggregate_id, channel_id): await self._load(entries)} if entries else {}
        for _, error in await self._commit(entries, edits, journal=False):
            if error is not None:
                raise error
        return len(entries)

    async def trim(self, partition: int, before: int) -> int:
        """Delete the journal rows below `before`, but never the last. Return the count."""
        if partition not in self._wal.partitions:
            return 0
        old = self._wal.partitions[partition].checkpoint
        end = min(before, old.last_row)
        if end <= old.trimmed + 1:
            return 0
        new = replace(old, trimmed=end - 1, timestamp=self._wal.next_timestamp())
        mutations: list[Mutation] = [
            (Write.TRIM_JOURNAL, new.timestamp, (partition, segment, end))
            for segment in range(old.trimmed >> SEGMENT_BITS, (new.trimmed >> SEGMENT_BITS) + 1)
        ]
        await self._wal.commit({partition: StoredBatch(new, mutations)})
        return new.trimmed - old.trimmed

    async def reset_max_id(self, partitions: Collection[int], id: int) -> int:
        """Replace the greatest ID in these partitions' checkpoints. Return their count."""
        wal, timestamp = self._wal, self._wal.next_timestamp()
        batches: dict[int, StoredBatch] = {}
        for partition in partitions:
            checkpoint = replace(wal.require(partition).checkpoint, max_id=id, timestamp=timestamp)
            batches[partition] = StoredBatch(checkpoint, [])
        await wal.commit(batches)
        return len(batches)


def _find_linked_channels(entries: Sequence[LogEntry]) -> set[_Channel]:
    """Return the channels of those changes that span more than one."""
    linked: set[_Channel] = set()
    for entry, following in pairwise(entries):
        if entry.has_next and entry.channel_id != following.channel_id:
            linked |= {_channel_of(entry), _channel_of(following)}
    return linked


def _channel_of(entry: LogEntry) -> _Channel:
    return entry.aggregate_id, entry.channel_id


def _validate(entry: LogEntry) -> Exception | None:
    """Reject what Cassandra would, because a committed batch must be applied."""
    numbers = entry.aggregate_id, entry.channel_id, entry.id, entry.user_id, abs(entry.at_ms)
    if min(numbers) < 0 or max(numbers) > MAX_ID:
        return EntryNotFoundError()
    if len(entry.value or b"") > MAX_RECORD_BYTES:
        return ValueError("the record is too large for Cassandra")
    return None
