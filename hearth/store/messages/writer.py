"""The message log's writer thread, which implements group commit."""

import asyncio
import logging
import secrets
import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from itertools import chain, pairwise
from queue import Empty, SimpleQueue
from typing import Any

import lmdb
from msgspec import Struct

from hearth.core.messages.log import (
    ADDITIONS,
    EntryExistsError,
    EntryKind,
    EntryNotFoundError,
    LogEntry,
)
from hearth.core.messages.record import add_checksum
from hearth.core.ports.errors import StorageFullError
from hearth.store.free_space import disk_full_error, free_bytes, translate_lmdb_error
from hearth.store.messages import journal
from hearth.store.messages.recorder import RecordingTransaction
from hearth.store.messages.tables import MAX_UINT64, LogTables, message_key
from hearth.store.messages.tombstones import RECORDED_KINDS, TombstoneWriter
from hearth.util.loop_mailbox import LoopMailbox

logger = logging.getLogger(__name__)

BatchOutcome = list[tuple[LogEntry, Exception | None]]
"""The entries of a transaction in order, each with the reason why it failed, or None."""

QueuedEntry = tuple[bytes, LogEntry]
"""A queued entry with its key."""

Begin = Callable[[], "AbstractContextManager[lmdb.Transaction[bytes]]"]
"""Begins a write transaction that is committed at the end of its block."""

MAX_BATCH_SIZE = 1_024
"""Maximum entries per transaction, so that the next one does not wait long."""

DELETE_BATCH_SIZE = 1_000
"""Maximum records or rows that one transaction of a purge or trim deletes."""

_DISK_CHECK_INTERVAL_S = 1.0

_READER_CHECK_INTERVAL_S = 60.0

_FULL_LOG_INTERVAL_S = 60.0
"""Minimum time between log lines about full storage."""

_COMMIT_DELAY_FACTOR, _MAX_COMMIT_DELAY_S = 4, 0.002
"""The delay after a multi-entry transaction is this multiple of its duration, up to the cap.

It gives the event loop CPU time, and makes the next batch larger and cheaper per entry. There is no
delay after a single entry, or after a batch that ends with a low-priority one.
"""

_LINGER_S = 0.025
"""How long a low-priority transaction stays open, waiting for a normal entry."""

_PRUNE_AFTER = 64
"""Prune expired nonces after this many new ones."""

_PRUNE_FACTOR = 4
"""Nonces to scan per new nonce."""

_pack = message_key.pack
_number = struct.Struct(">Q")


class _Job(Struct):
    """Work that the writer does between two transactions; its result goes to `future`."""

    run: Callable[[], int]
    future: asyncio.Future[int]


class LogWriter:
    """Writes to `tables`. Create it on the event loop, which gets all results.

    The thread takes everything that is queued, writes it in one transaction, and calls `on_commit`
    on the event loop once the transaction is on disk. Entries that arrive meanwhile form the next
    one.
    """

    def __init__(
        self,
        tables: LogTables,
        on_commit: Callable[[list[QueuedEntry], BatchOutcome], None],
        *,
        wall: Callable[[], float],
        reserve_bytes: int,
    ) -> None:
        self.use_tables(tables)
        self.tombstones = TombstoneWriter(tables.path, sync=tables.env.flags()["sync"])
        self.resume_tombstones()
        self.changed = deque[tuple[bytes, bytes]]()
        """Table and key of the rows that were committed while changes are tracked."""
        self._on_commit = on_commit
        self._wall = wall
        self._reserve_bytes = reserve_bytes
        self._loop = asyncio.get_running_loop()
        self._queue: SimpleQueue[QueuedEntry | _Job] = SimpleQueue()
        self._job: _Job | None = None
        """The job that has ended the collection of a batch."""
        self.skip_delay = threading.Event()
        """Set this to end the current commit delay, or to skip the next one."""
        self._running = True
        self._next_disk_check = self._next_reader_check = self._next_full_log = 0.0
        # A full scan takes days. With a fixed start, restarts would keep it from reaching the end.
        self._prune_cursor = secrets.token_bytes(2)
        """The nonce at which the next search for expired ones begins."""
        self._unpruned = 0
        """Nonces that were added since expired ones were deleted."""
        self.blocking_error: StorageFullError | None = None
        """Set while free disk space is below the reserve."""
        self.last_full_error: StorageFullError | None = None
        """Set after a write ran out of space, until a new message succeeds."""
        self._run_housekeeping()
        self.mailbox = LoopMailbox()
        """The thread's only way to the event loop. A second one would reorder its reports."""
        self._thread = threading.Thread(target=self._write_loop, name="log-writer", daemon=True)
        self._thread.start()

    # Called on the event loop

    def put(self, key: bytes, entry: LogEntry) -> None:
        """Queue an entry."""
        self._queue.put((key, entry))

    async def run(self, work: Callable[[], int]) -> int:
        """Return the result of `work`, which runs after everything that is queued now.

        Nothing is written meanwhile.
        """
        future: asyncio.Future[int] = self._loop.create_future()
        self._queue.put(_Job(work, future))
        return await future

    async def purge(self, channel_id: int) -> int:
        """Delete all messages of a channel in bounded transactions. Return how many there were."""
        return await self._run_in_batches(partial(self._purge_batch, channel_id))

    async def trim(self, before: int) -> int:
        """Delete the rows of the journal before row `before`. Return how many there were."""
        return await self._run_in_batches(partial(self._trim_batch, before))

    async def track_changes(self, *, on: bool) -> None:
        """Start or stop filling `changed`, between two transactions."""

        def switch() -> int:
            self._begin = self._begin_tracked if on else self._begin_plain
            self.changed.clear()
            return 0

        await self.run(switch)

    def take_changed(self, limit: int = MAX_UINT64) -> list[tuple[bytes, bytes]]:
        """Remove and return the oldest rows of `changed`."""
        return [*{self.changed.popleft() for _ in range(min(limit, len(self.changed)))}]

    async def stop(self) -> None:
        """Write what is queued, then end the thread."""
        await self.run(self._stop)
        self._thread.join()
        self.mailbox.close()

    def is_alive(self) -> bool:
        """Return whether the thread runs."""
        return self._thread.is_alive()

    async def _run_in_batches(self, work: Callable[[], int]) -> int:
        """Repeat `work` until it returns a partial batch, and return the total."""
        total = 0
        while True:
            deleted = await self.run(work)
            total += deleted
            if deleted < DELETE_BATCH_SIZE:
                return total

    # Called in the thread

    def use_tables(self, tables: LogTables) -> None:
        """Write to these tables from now on."""
        self.tables = tables
        self._begin_plain: Begin = partial(tables.env.begin, write=True)
        self._begin: Begin = self._begin_plain

    def resume_tombstones(self) -> None:
        """Add the tombstones of journal rows that this writer has not written."""
        tables = self.tables
        with tables.env.begin() as txn:
            known_row = self.tombstones.resume(journal.last_row(txn, tables.journal))
            self.tombstones.catch_up(journal.iter_rows(txn, tables.journal, known_row))

    @contextmanager
    def _begin_tracked(self) -> Generator[Any]:
        tables_by_name = self.tables.by_name()
        with self._begin_plain() as txn:
            recorder = RecordingTransaction(
                txn, {table: n for n, table in enumerate(tables_by_name.values())}
            )
            yield recorder
        names = list(tables_by_name)
        self.changed.extend([(names[n], key) for n, key in recorder.changes])

    def _write_loop(self) -> None:
        queue = self._queue
        post = self.mailbox.post
        next_commit_at = 0.0
        while self._running:
            try:
                # Nothing is queued while the disk is full, so poll for free space.
                item = queue.get(
                    timeout=_DISK_CHECK_INTERVAL_S
                    if self.blocking_error
                    else _READER_CHECK_INTERVAL_S
                )
            except Empty:
                self._run_housekeeping()
                continue
            # Waiting right after a commit would wake an idle writer just to end the delay.
            if (delay_s := next_commit_at - time.monotonic()) > 0:
                self.skip_delay.wait(delay_s)
                self.skip_delay.clear()
                next_commit_at = 0.0
            batch: list[QueuedEntry] = []
            while not isinstance(item, _Job):
                batch.append(item)
                if (len(batch) >= MAX_BATCH_SIZE or queue.empty()) and not item[1].has_next:
                    break
                item = queue.get()
            else:
                self._job = item
            if batch and self._can_linger(batch):
                post(self._on_commit, batch, self._commit(batch, self._linger(batch)))
            elif batch:
                started_at = time.monotonic()
                post(self._on_commit, batch, self._commit(batch))
                if len(batch) > 1 and not batch[-1][1].low_priority:
                    now = time.monotonic()
                    delay_s = min((now - started_at) * _COMMIT_DELAY_FACTOR, _MAX_COMMIT_DELAY_S)
                    next_commit_at = now + delay_s
            if (job := self._job) is not None:
                self._job = None
                try:
                    result = job.run()
                except Exception as error:  # noqa: BLE001 - the caller gets it
                    post(_fail, job.future, self._translate_error(error))
                else:
                    post(_resolve, job.future, result)
            self._run_housekeeping()

    def _can_linger(self, batch: list[QueuedEntry]) -> bool:
        """Return whether a batch may stay open."""
        return self._job is None and all(entry.low_priority for _, entry in batch)

    def _linger(self, batch: list[QueuedEntry]) -> Iterator[QueuedEntry]:
        """Yield more entries and add them to `batch`, up to the first one of normal priority.

        That entry then joins an open transaction instead of waiting for an fsync.
        """
        deadline = time.monotonic() + _LINGER_S
        while (last := batch[-1][1]).has_next or (
            len(batch) < MAX_BATCH_SIZE and last.low_priority
        ):
            try:
                timeout_s = None if last.has_next else max(deadline - time.monotonic(), 0.0)
                item = self._queue.get(timeout=timeout_s)
            except Empty:
                return
            if isinstance(item, _Job):
                self._job = item
                return
            batch.append(item)
            yield item

    def _commit(
        self, batch: list[QueuedEntry], late_entries: Iterable[QueuedEntry] = ()
    ) -> BatchOutcome:
        """Write a batch and `late_entries` durably.

        If that fails as a whole, write one change at a time.
        """
        try:
            outcome = self._transact(chain(batch.copy(), late_entries))
        except Exception as error:
            # The writer must survive any error.
            if batch[-1][1].has_next:
                deque(late_entries, maxlen=0)  # Collects the rest of that change.
            ends = [end for end, (_, entry) in enumerate(batch, 1) if not entry.has_next]
            if len(ends) == 1:
                entry = batch[0][1]
                failure = self._translate_error(error)
                if isinstance(failure, StorageFullError):
                    self._record_full(failure)
                else:
                    logger.exception("commit failed channel=%d id=%d", entry.channel_id, entry.id)
                return [(entry, failure) for _, entry in batch]
        else:
            if self.last_full_error is not None and any(
                entry.kind is EntryKind.CREATE for _, entry in batch
            ):
                self.last_full_error = None
            return outcome
        return [
            each for start, end in pairwise([0, *ends]) for each in self._commit(batch[start:end])
        ]

    def _transact(self, batch: Iterable[QueuedEntry]) -> BatchOutcome:
        """Write one transaction with one row of the journal. It is on disk when this returns."""
        tables = self.tables
        messages = tables.messages
        outcome: BatchOutcome = []
        row: list[tuple[int, int, int]] = []
        changed_channels: dict[int, None] = {}
        recorded: list[QueuedEntry] = []
        wall_ms = n = 0
        with self._begin() as txn:
            put = txn.put
            for key, entry in batch:
                kind = entry.kind
                value = entry.value
                if kind is EntryKind.DELETE:
                    # A lost message needs its tombstone, or a repair would restore it.
                    done = txn.delete(key, db=messages) or tables.gaps.has(key)
                    if done:
                        tables.marks.drop(txn, key)
                elif value is None:
                    if txn.get(key, db=messages) is None:
                        failure = EntryNotFoundError()
                    else:
                        failure = tables.marks.apply(txn, key, entry)
                    if failure is not None:
                        outcome.append((entry, failure))
                        continue
                    done = True
                elif kind is not EntryKind.UPDATE:
                    done = put(key, add_checksum(key, value), overwrite=False, db=messages)
                    if done and entry.nonce is not None:
                        wall_ms = wall_ms or int(self._wall() * 1000)
                        expires_ms = wall_ms + entry.nonce_ttl_ms
                        put(entry.nonce, _pack(entry.id, expires_ms), db=tables.nonces)
                        self._unpruned += 1
                elif done := txn.get(key, db=messages) is not None:
                    put(key, add_checksum(key, value), db=messages)
                if done:
                    tables.damaged.discard(key)
                    row.append((int(kind), entry.channel_id, entry.id))
                    if kind in ADDITIONS or kind is EntryKind.DELETE:
                        changed_channels[entry.channel_id] = None
                    if kind in RECORDED_KINDS:
                        recorded.append((key, entry))
                    outcome.append((entry, None))
                else:
                    outcome.append(
                        (entry, EntryExistsError() if kind in ADDITIONS else EntryNotFoundError())
                    )
            if row:
                n = journal.append(txn, tables.journal, row)
                tables.heads.refresh(txn, changed_channels, n)
            if self._unpruned >= _PRUNE_AFTER:
                self._prune_nonces(txn)
        if n:
            self.tombstones.add_row(n, recorded)
        outcome[-1][0].row = n
        return outcome

    def _prune_nonces(self, txn: "lmdb.Transaction[bytes]") -> None:
        """Incrementally delete expired nonces.

        The scan cycles through the table and checks several nonces per new one, which keeps the
        table within about a third above its live size.
        """
        now_ms = int(self._wall() * 1000)
        with txn.cursor(self.tables.nonces) as cursor:
            found = cursor.set_range(self._prune_cursor) if self._prune_cursor else cursor.first()
            for _ in range(_PRUNE_FACTOR * self._unpruned):
                if not found:
                    break
                # A deletion leaves the cursor on the next key.
                if message_key.unpack(cursor.value())[1] <= now_ms:
                    cursor.delete()
                    found = bool(cursor.key())
                else:
                    found = cursor.next()
            self._prune_cursor = cursor.key() if found else b""
        self._unpruned = 0

    def _purge_batch(self, channel_id: int) -> int:
        """Delete up to `DELETE_BATCH_SIZE` messages of a channel. Return how many there were."""
        tables = self.tables
        deleted = 0
        end = _pack(channel_id, MAX_UINT64)
        with self._begin() as txn, txn.cursor(tables.messages) as cursor:
            txn.put(_number.pack(channel_id), b"", db=tables.purged)
            found = cursor.set_range(_pack(channel_id, 0))
            while found and deleted < DELETE_BATCH_SIZE and cursor.key() <= end:
                tables.marks.drop(txn, cursor.key())
                tables.damaged.discard(cursor.key())
                cursor.delete()
                deleted += 1
                found = bool(cursor.key())
            tables.heads.refresh(txn, [channel_id])
        if deleted < DELETE_BATCH_SIZE:
            self.tombstones.add_purge(channel_id)
        return deleted

    def _trim_batch(self, before: int) -> int:
        """Delete one batch of journal rows below `before`, and return the count."""
        with self._begin() as txn:
            return journal.trim(txn, self.tables.journal, before, DELETE_BATCH_SIZE)

    def _stop(self) -> int:
        self._running = False
        self.tombstones.checkpoint()
        return 0

    def _translate_error(self, error: Exception) -> Exception:
        return translate_lmdb_error(error, self.tables.path, self.tables.map_size_bytes)

    def _record_full(self, failure: StorageFullError) -> None:
        """Record an out-of-space error, and log it at most once a minute."""
        now = time.monotonic()
        if now >= self._next_full_log:
            self._next_full_log = now + _FULL_LOG_INTERVAL_S
            logger.error("message refused reason=%s", failure)
        self.last_full_error = failure

    def _run_housekeeping(self) -> None:
        """Check free disk space every second, and clear stale readers every minute."""
        now = time.monotonic()
        if now >= self._next_disk_check:
            self._next_disk_check = now + _DISK_CHECK_INTERVAL_S
            path, reserve = self.tables.path, self._reserve_bytes
            low = disk_full_error(path, reserve) if free_bytes(path) < reserve else None
            was_low = self.blocking_error is not None
            if (low is not None) is not was_low:
                logger.warning("disk reserve %s", "free again" if low is None else "reached")
            self.blocking_error = low
        if now >= self._next_reader_check:
            self._next_reader_check = now + _READER_CHECK_INTERVAL_S
            try:
                self.tables.env.reader_check()
            except lmdb.Error:
                logger.exception("reader check failed")


def _resolve(future: asyncio.Future[int], result: int) -> None:
    """Give a job's result to its caller, if it still waits."""
    if not future.done():
        future.set_result(result)


def _fail(future: asyncio.Future[int], error: Exception) -> None:
    """Give a job's error to its caller, if it still waits."""
    if not future.done():
        future.set_exception(error)
