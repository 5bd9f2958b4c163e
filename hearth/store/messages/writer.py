"""The thread that writes the message log, in transactions of many messages."""

import asyncio
import logging
import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import chain
from queue import Empty, SimpleQueue
from typing import Any

import lmdb
from msgspec import Struct

from hearth.core.ports.failures import StorageAway, StorageFull
from hearth.core.ports.message_log import ADDITIONS, Entry, Exists, Kind, Missing
from hearth.core.record import protect
from hearth.store.free_space import disk_full, free_bytes, meaning
from hearth.store.messages import journal
from hearth.store.messages.recorder import Recorder
from hearth.store.messages.tables import MAX, Tables, message_key
from hearth.store.messages.upstream import Begin, Upstream

logger = logging.getLogger(__name__)

Outcome = list[tuple[Entry, Exception | None]]
"""The entries of a transaction in order, each with the reason why it failed, or None."""

Item = tuple[bytes, Entry]
"""A queued entry with its key."""

NONCE_MS = 600_000
"""Time for which a nonce finds its message."""

BATCH = 1_024
"""Maximum entries of a transaction, so that the next one does not wait long."""

PIECE = 1_000
"""Maximum records or rows that one transaction of a purge or trim deletes."""

_DISK_EVERY_S = 1.0
"""Time between two looks at the free disk space."""

_READERS_EVERY_S = 60.0
"""Time between two searches for dead readers."""

_FULL_EVERY_S = 60.0
"""Time between two lines in the log that say that messages have no room."""

_REST, _REST_S = 4, 0.002
"""Rest after a transaction of several entries: this multiple of its duration, up to this maximum.

The event loop gets the processor meanwhile, and the next transaction has more entries, which costs
less for each. No rest follows a single entry, or a transaction that ends with a patient one.
"""

_LINGER_S = 0.025
"""Time for which a transaction of patient entries stays open, unless an urgent entry comes."""

_UPSTREAM_BYTES = 1 << 20
"""Size of records above which a transaction is divided, if it is stored elsewhere first."""

_PRUNE_AFTER = 64
"""New nonces after which expired ones are deleted."""

_PRUNE_FACTOR = 4
"""Nonces that are looked at for each new one."""

_pack = message_key.pack
_number = struct.Struct(">Q")


class _Job(Struct):
    """Work that the writer does between two transactions; its result goes to `future`."""

    run: Callable[[], int]
    future: asyncio.Future[int]


class Writer:
    """Writes to `tables`. Create it on the event loop, which gets all results.

    The thread takes everything that is queued, writes it in one transaction, and calls `finish` on
    the event loop once the transaction is on disk. Entries that arrive meanwhile form the next one.
    """

    def __init__(
        self,
        tables: Tables,
        finish: Callable[[list[Item], Outcome], None],
        *,
        wall: Callable[[], float],
        reserve_bytes: int,
        upstream: Upstream | None = None,
    ) -> None:
        self._upstream = upstream
        self.use(tables)
        self.changed = deque[tuple[bytes, bytes]]()
        """Table and key of the rows that were committed while changes are tracked."""
        self._finish = finish
        self._wall = wall
        self._reserve_bytes = reserve_bytes
        self._loop = asyncio.get_running_loop()
        self._queue: SimpleQueue[Item | _Job] = SimpleQueue()
        self._job: _Job | None = None
        """The job that has ended the collection of a batch."""
        self.hurried = threading.Event()
        """Set this to end the present rest, or to skip the next one."""
        self._running = True
        self._disk_at = self._readers_at = self._full_at = 0.0
        self._sweep = b""
        """The nonce at which the next search for expired ones begins."""
        self._unpruned = 0
        """Nonces that were added since expired ones were deleted."""
        self.low: StorageFull | None = None
        """Set while less disk space is free than the reserve, or `upstream` stores nothing."""
        self.full: StorageFull | None = None
        """The last entry had no room; set until one has."""
        self._keep_house()
        self._thread = threading.Thread(target=self._write, name="log-writer", daemon=True)
        self._thread.start()

    # Called on the event loop

    def put(self, key: bytes, entry: Entry) -> None:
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
        return await self._in_pieces(partial(self._purge_piece, channel_id))

    async def trim(self, before: int) -> int:
        """Delete the rows of the journal before row `before`. Return how many there were."""
        return await self._in_pieces(partial(self._trim_piece, before))

    async def track_changes(self, *, on: bool) -> None:
        """Start or stop filling `changed`, between two transactions."""

        def switch() -> int:
            self._begin = self._begin_tracked if on else self._begin_plain
            self.changed.clear()
            return 0

        await self.run(switch)

    def take_changed(self, limit: int = MAX) -> list[tuple[bytes, bytes]]:
        """Remove and return the oldest rows of `changed`."""
        return [*{self.changed.popleft() for _ in range(min(limit, len(self.changed)))}]

    async def stop(self) -> None:
        """Write what is queued, then end the thread."""
        await self.run(self._stop)
        self._thread.join()

    def is_alive(self) -> bool:
        """Return whether the thread runs."""
        return self._thread.is_alive()

    async def _in_pieces(self, work: Callable[[], int]) -> int:
        """Repeat `work` until it finds less than a `PIECE`. Return the sum of its results."""
        total = 0
        while True:
            gone = await self.run(work)
            total += gone
            if gone < PIECE:
                return total

    # Called in the thread

    def use(self, tables: Tables) -> None:
        """Write to these tables from now on."""
        self.tables = tables
        self._begin_plain: Begin = partial(tables.env.begin, write=True)
        if self._upstream is not None:
            self._upstream.join(tables)
            self._begin_plain = self._upstream.begin
        self._begin: Begin = self._begin_plain

    @contextmanager
    def _begin_tracked(self) -> Generator[Any]:
        named = self.tables.named()
        with self._begin_plain() as txn:
            recorder = Recorder(txn, {table: n for n, table in enumerate(named.values())})
            yield recorder
        names = list(named)
        self.changed.extend([(names[n], key) for n, key in recorder.changes])

    def _write(self) -> None:
        queue = self._queue
        tell = self._loop.call_soon_threadsafe
        while self._running:
            try:
                # While the disk is full, nothing is queued: the thread itself must look for space.
                item = queue.get(timeout=_DISK_EVERY_S if self.low else _READERS_EVERY_S)
            except Empty:
                self._keep_house()
                continue
            batch: list[Item] = []
            while not isinstance(item, _Job):
                batch.append(item)
                if len(batch) == BATCH or queue.empty():
                    break
                item = queue.get_nowait()
            else:
                self._job = item
            if batch and self._may_linger(batch):
                tell(self._finish, batch, self._commit(batch, self._linger(batch)))
            elif batch:
                begun = time.monotonic()
                tell(self._finish, batch, self._commit(batch))
                if len(batch) > 1 and not batch[-1][1].patient:
                    self.hurried.wait(min((time.monotonic() - begun) * _REST, _REST_S))
                    self.hurried.clear()
            if (job := self._job) is not None:
                self._job = None
                try:
                    result = job.run()
                except Exception as error:  # noqa: BLE001 - the caller gets it
                    tell(_fail, job.future, self._meaning(error))
                else:
                    tell(_resolve, job.future, result)
            self._keep_house()

    def _may_linger(self, batch: list[Item]) -> bool:
        """Return whether nobody waits for a batch. With an upstream, its size must be known."""
        is_free = self._job is None and self._upstream is None
        return is_free and all(entry.patient for _, entry in batch)

    def _linger(self, batch: list[Item]) -> Iterator[Item]:
        """Yield further entries up to the first urgent one, and add them to `batch`.

        An urgent entry finds an open transaction then, instead of a flush that it must wait for.
        """
        until = time.monotonic() + _LINGER_S
        while len(batch) < BATCH and batch[-1][1].patient:
            try:
                item = self._queue.get(timeout=max(until - time.monotonic(), 0.0))
            except Empty:
                return
            if isinstance(item, _Job):
                self._job = item
                return
            batch.append(item)
            yield item

    def _commit(self, batch: list[Item], more: Iterable[Item] = ()) -> Outcome:
        """Write a batch and `more` durably. If that fails as a whole, write one entry at a time."""
        if self._upstream is not None and len(batch) > 1 and _size(batch) > _UPSTREAM_BYTES:
            half = len(batch) // 2
            return [*self._commit(batch[:half]), *self._commit(batch[half:])]
        try:
            outcome = self._transact(chain(batch.copy(), more))
        except StorageAway as error:
            self.low = error
            return [(entry, error) for _, entry in batch]
        except Exception as error:
            # The writer must survive any error.
            if len(batch) == 1:
                entry = batch[0][1]
                why = self._meaning(error)
                if isinstance(why, StorageFull):
                    self._note_full(why)
                else:
                    logger.exception("commit failed channel=%d id=%d", entry.channel_id, entry.id)
                return [(entry, why)]
        else:
            if self.full is not None and any(entry.kind is Kind.CREATE for _, entry in batch):
                self.full = None
            return outcome
        return [self._commit([item])[0] for item in batch]

    def _transact(self, batch: Iterable[Item]) -> Outcome:
        """Write one transaction with one row of the journal. It is on disk when this returns."""
        tables = self.tables
        messages = tables.messages
        outcome: Outcome = []
        row: list[tuple[int, int, int]] = []
        moved: dict[int, None] = {}
        expires_ms = n = 0
        with self._begin() as txn:
            put = txn.put
            for key, entry in batch:
                kind = entry.kind
                value = entry.value
                if kind is Kind.DELETE:
                    done = txn.delete(key, db=messages)
                    if done:
                        tables.attached.drop(txn, key)
                elif value is None:
                    if txn.get(key, db=messages) is None:
                        why = Missing()
                    else:
                        why = tables.attached.change(txn, key, entry)
                    if why is not None:
                        outcome.append((entry, why))
                        continue
                    done = True
                elif kind is not Kind.UPDATE:
                    done = put(key, protect(key, value), overwrite=False, db=messages)
                    if done and entry.nonce is not None:
                        expires_ms = expires_ms or int(self._wall() * 1000) + NONCE_MS
                        put(entry.nonce, _pack(entry.id, expires_ms), db=tables.nonces)
                        self._unpruned += 1
                elif done := txn.get(key, db=messages) is not None:
                    put(key, protect(key, value), db=messages)
                if done:
                    tables.damaged.discard(key)
                    row.append((int(kind), entry.channel_id, entry.id))
                    if kind in ADDITIONS or kind is Kind.DELETE:
                        moved[entry.channel_id] = None
                    outcome.append((entry, None))
                else:
                    outcome.append((entry, Exists() if kind in ADDITIONS else Missing()))
            if row:
                n = journal.append(txn, tables.journal, row)
                tables.newest.refresh(txn, moved, n)
            if self._unpruned >= _PRUNE_AFTER:
                self._prune(txn)
        outcome[-1][0].row = n
        return outcome

    def _prune(self, txn: "lmdb.Transaction[bytes]") -> None:
        """Delete expired nonces among the next few.

        The search goes round the table and looks at several nonces for each new one. The table
        therefore stays within about a third above the nonces of ten minutes.
        """
        now_ms = int(self._wall() * 1000)
        with txn.cursor(self.tables.nonces) as cursor:
            found = cursor.set_range(self._sweep) if self._sweep else cursor.first()
            for _ in range(_PRUNE_FACTOR * self._unpruned):
                if not found:
                    break
                # A deletion leaves the cursor on the next key.
                if message_key.unpack(cursor.value())[1] <= now_ms:
                    cursor.delete()
                    found = bool(cursor.key())
                else:
                    found = cursor.next()
            self._sweep = cursor.key() if found else b""
        self._unpruned = 0

    def _purge_piece(self, channel_id: int) -> int:
        """Delete up to `PIECE` messages of a channel. Return how many there were."""
        tables = self.tables
        gone = 0
        end = _pack(channel_id, MAX)
        with self._begin() as txn, txn.cursor(tables.messages) as cursor:
            txn.put(_number.pack(channel_id), b"", db=tables.purged)
            found = cursor.set_range(_pack(channel_id, 0))
            while found and gone < PIECE and cursor.key() <= end:
                tables.attached.drop(txn, cursor.key())
                tables.damaged.discard(cursor.key())
                cursor.delete()
                gone += 1
                found = bool(cursor.key())
            tables.newest.refresh(txn, [channel_id])
        return gone

    def _trim_piece(self, before: int) -> int:
        """Delete up to `PIECE` rows of the journal before row `before`. Return how many."""
        with self._begin() as txn:
            return journal.trim(txn, self.tables.journal, before, PIECE)

    def _stop(self) -> int:
        self._running = False
        return 0

    def _meaning(self, error: Exception) -> Exception:
        return meaning(error, self.tables.path, self.tables.map_size_bytes)

    def _note_full(self, why: StorageFull) -> None:
        """Remember that a message had no room, and log it once a minute at most."""
        now = time.monotonic()
        if now >= self._full_at:
            self._full_at = now + _FULL_EVERY_S
            logger.error("message refused reason=%s", why)
        self.full = why

    def _keep_house(self) -> None:
        """Look at the free disk space each second, and for dead readers each minute."""
        now = time.monotonic()
        if now >= self._disk_at:
            self._disk_at = now + _DISK_EVERY_S
            path, reserve = self.tables.path, self._reserve_bytes
            low = disk_full(path, reserve) if free_bytes(path) < reserve else None
            was_low = self.low is not None and not isinstance(self.low, StorageAway)
            if (low is not None) is not was_low:
                logger.warning("disk reserve %s", "free again" if low is None else "reached")
            if low is None and self._upstream is not None:
                low = self._upstream.fault()
            self.low = low
        if now >= self._readers_at:
            self._readers_at = now + _READERS_EVERY_S
            try:
                self.tables.env.reader_check()
            except lmdb.Error:
                logger.exception("reader check failed")


def _size(batch: list[Item]) -> int:
    """Return the number of bytes in the records of a batch."""
    return sum(len(entry.value) for _, entry in batch if entry.value is not None)


def _resolve(future: asyncio.Future[int], result: int) -> None:
    """Give a job's result to its caller, if it still waits."""
    if not future.done():
        future.set_result(result)


def _fail(future: asyncio.Future[int], error: Exception) -> None:
    """Give a job's error to its caller, if it still waits."""
    if not future.done():
        future.set_exception(error)
