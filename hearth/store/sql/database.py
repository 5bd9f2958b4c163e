"""The SQL engine interface, and the threads that run transactions."""

import asyncio
import os
import sys
import threading
import time
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable, Mapping, Sequence, Set
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, asynccontextmanager, suppress
from enum import Enum, auto
from pathlib import Path
from queue import SimpleQueue
from typing import Any, NamedTuple, Protocol, TypeVar

from hearth.core.batches import batched
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.store.health import StoreHealth
from hearth.util.fair_queue import share_loop

K = TypeVar("K")
T = TypeVar("T")

Value = int | str | bytes | None
"""A value in a column or parameter."""

Row = Sequence[Any]

Deferred = Callable[[], T]
"""Returns the result of a requested read. Call it before the transaction ends, or not at all.

Reads that are requested before any of them is called share a round trip.
"""


class Cascade(NamedTuple):
    """A foreign key with ON DELETE CASCADE. Its columns are separated by commas."""

    table: str
    columns: str
    parent: str
    parent_columns: str


class CommitInDoubtError(Exception):
    """The connection was lost during a commit, so its outcome is not yet known.

    `n` identifies the transaction for `SqlConnection.was_committed`; `cause` is the engine's error.
    """

    def __init__(self, n: int, cause: Exception) -> None:
        super().__init__(n)
        self.n = n
        self.cause = cause


class DeadlockError(DatabaseUnavailableError):
    """The engine rolled a transaction back to let another process's transaction finish."""


class SqlConnection(Protocol):
    """A connection to an engine, for one thread at a time. `?` marks parameters in statements."""

    @property
    def placeholders(self) -> Mapping[type, str]:
        """Typed placeholders for int, str and bytes, for use where no column implies the type."""
        ...

    @property
    def row_id_column(self) -> str:
        """The hidden column that identifies a row of any table within one statement."""
        ...

    @property
    def is_shareable(self) -> bool:
        """Whether another write may join the open transaction."""
        ...

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        """Run a statement that returns no rows.

        In a transaction, it may wait for the next read or the commit, which then raises its error.
        """
        ...

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        """Return the first row."""
        ...

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        """Return all rows of a small result set, which may contain bytes."""
        ...

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        """Return the rows of SELECT `columns` `source`, in a few steps for any number of rows.

        `source` begins with FROM. No column may contain bytes. `SqliteConnection.bulk` says why.
        """
        ...

    def request_one(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[Row | None]:
        """Like `one`, but see `Deferred`."""
        ...

    def request_all(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[list[Row]]:
        """Like `all`, but see `Deferred`."""
        ...

    def request_bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> Deferred[list[list[Any]]]:
        """Like `bulk`, but see `Deferred`."""
        ...

    def in_condition(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        """Return the condition that `column` is one of `values`, and its parameter."""
        ...

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        """Return a subquery with these columns of equal length, and its parameters."""
        ...

    def like(self, column: str) -> str:
        """Return the condition that a text matches a lowercase pattern, in any ASCII case.

        The pattern is a parameter, and `!` is its escape character.
        """
        ...

    def non_ascii(self, column: str) -> str:
        """Return the condition that a text has characters outside ASCII."""
        ...

    def to_hex(self, column: str) -> str:
        """Return the expression for a column of bytes as hexadecimal text."""
        ...

    def begin(self, write: bool) -> None:
        """Begin a transaction. A read-only one sees a consistent snapshot."""
        ...

    def commit(self) -> None:
        """Commit durably. Raises `CommitInDoubtError` if the connection is lost."""
        ...

    def was_committed(self, n: int) -> bool:
        """Return whether an in-doubt transaction committed.

        Raises `DatabaseUnavailableError` while that is still unknown.
        """
        ...

    def rollback(self) -> None:
        """Roll back the open transaction, if any."""
        ...

    def set_foreign_keys(self, on: bool) -> None:
        """Switch foreign keys on or off, outside a transaction. Rebuilding a table needs them off.

        An engine that alters tables in place may ignore this call.
        """
        ...

    def check_foreign_keys(self) -> list[str]:
        """Return a message for each foreign key violation."""
        ...

    def require_indexes(self) -> None:
        """Make the open transaction look up each key in an index, whatever the statistics say."""
        ...

    def list_cascades(self) -> list[Cascade]:
        """Return the foreign keys that delete a row along with its parent."""
        ...

    def check_integrity(self) -> list[str]:
        """Return a message for each corruption in the engine's own structures."""
        ...

    def close(self) -> None:
        """Close the connection. No transaction may be open."""
        ...


class SqlEngine(Protocol):
    """An SQL engine with one database."""

    @property
    def keywords(self) -> Mapping[str, str]:
        """The engine's substitutions for ID, BYTES, STRICT and so on in migrations."""
        ...

    @property
    def skipped_migrations(self) -> Set[str]:
        """Names of migrations whose SQL the engine does not need."""
        ...

    @property
    def readers(self) -> int:
        """Number of connections for reading. With 0, reads use the writing connection."""
        ...

    @property
    def long_readers(self) -> int:
        """How many batches of consistent reads, such as whole guilds, may run at once."""
        ...

    def connect(self, write: bool) -> SqlConnection:
        """Return a new connection."""
        ...

    def translate_error(self, error: Exception) -> Exception:
        """Map an engine error to a storage error, or return it unchanged."""
        ...

    def open_snapshot(self) -> "SqlSnapshot":
        """Return a snapshot that is ready to begin."""
        ...


class SqlSnapshot(Protocol):
    """A consistent view of the data from `begin` until `close`."""

    def begin(self) -> None:
        """Take the snapshot. Writes must be paused during this call."""
        ...

    def pause_leaders(self) -> AbstractContextManager[None]:
        """Block the writes of a cluster's leaders during a short block.

        Raises `DatabaseUnavailableError` if they don't pause in time, or resume early.
        """
        ...

    def copy(self, target: Path, checkpoint: Callable[[int], None]) -> None:
        """Write the data to the new SQLite file `target`.

        `checkpoint` is called with the size of each chunk, and may raise to stop the copy.
        """
        ...

    def close(self) -> None:
        """End the transaction."""
        ...


PendingRead = tuple[Callable[[SqlConnection], Any], "asyncio.Future[Any]"]
"""A read function and the future for its result."""

PendingQuery = tuple[Callable[[SqlConnection], Deferred[Any]], "asyncio.Future[Any]"]
"""The same for a function that only requests its reads."""

BatchLoader = Callable[[SqlConnection, list[K]], Mapping[K, T]]
"""A function that loads the values for several keys."""

PendingKey = tuple[Any, "asyncio.Future[Any]"]
"""A key, and the future for its value."""

ReadOutcome = tuple["asyncio.Future[Any]", Any, BaseException | None]
"""A future, with its value or its error."""

MAX_BATCH_KEYS = 64
"""Maximum keys per `BatchLoader` call."""

MAX_CONSISTENT_BATCH_KEYS = 16
"""The limit for consistent reads, where each key has many rows and waits for the whole batch."""

READS_PER_TASK = 16
"""Reads that a thread runs before returning their results. It also takes as many queries."""

MAX_GROUP_WRITES = 64
"""Maximum writes that share a transaction."""

MAX_GROUP_AGE_S = 0.05
"""An older transaction takes no further write, because the first ones wait and hold their locks."""

MAX_DEADLOCK_RETRIES = 3

_IN_DOUBT_POLL_INTERVAL_S = 0.25


class TransactionMode(Enum):
    """The kind of transaction that a function gets."""

    AUTOCOMMIT = auto()  # read in autocommit mode
    READ = auto()  # read from one snapshot
    WRITE = auto()


class _Write:
    """A queued write."""

    def __init__(self, fn: Callable[[SqlConnection], Any]) -> None:
        self.fn = fn
        self.result: Any = None
        self.deadlocks = 0
        self.done = Future[CommitInDoubtError | None]()


class Database:
    """One writer thread, plus one thread per read connection.

    They run the functions passed to `write` and `read`. If a function raises, its transaction is
    rolled back and the caller gets the error, translated by `SqlEngine.translate_error`.
    """

    def __init__(
        self, engine: SqlEngine, initialize: Callable[[SqlConnection], object], *, niceness: int = 0
    ) -> None:
        """Connect, and let `initialize` prepare the schema. This blocks: call it in a thread.

        `niceness` lowers the priority of the thread that writes.
        """
        self._engine = engine
        self._connections: list[SqlConnection] = []
        self._read_health, self._write_health = StoreHealth(), StoreHealth()
        self.is_unavailable = False
        """Whether the engine could not be reached at its last use."""
        try:
            self._connections.append(engine.connect(write=True))
            initialize(self._connections[0])
            for _ in range(engine.readers):
                self._connections.append(engine.connect(write=False))
        except Exception as error:
            self._disconnect()
            if (translated := engine.translate_error(error)) is error:
                raise
            raise translated from error
        self._writing, *reading = self._connections
        self._writer = self._reader = ThreadPoolExecutor(
            1, "sql-write", _lower_priority, (niceness,)
        )
        self._read_pool = _create_pool(reading or [self._writing])
        self._pending_writes = deque[_Write]()
        self._pending_reads: list[PendingRead] = []
        """Reads to dispatch on the next event loop iteration."""
        self._pending_queries: list[PendingQuery] = []
        """The same for `query`."""
        self._ready_queries = deque[PendingQuery]()
        """Dispatched queries. The next free thread takes them, whenever they were dispatched."""
        self._pending_keys: dict[BatchLoader[Any, Any], list[PendingKey]] = {}
        """The same for `read_batched`. Keys accumulate while all threads are busy."""
        self._long_keys: dict[BatchLoader[Any, Any], list[PendingKey]] = {}
        """The keys of consistent reads. They wait here, so that short reads can pass them."""
        self._free_long_reads = engine.long_readers
        self._is_scheduled = False
        self._free_threads = max(1, len(reading))
        """Idle reader threads. Negative while reads are queued."""
        if reading:
            self._reader = ThreadPoolExecutor(len(reading), "sql-read")

    async def write(self, fn: Callable[[SqlConnection], T], *, is_idempotent: bool = False) -> T:
        """Return the result of `fn` once its transaction is durable. Writes run in order.

        A canceled caller does not learn whether the transaction succeeded. Queued writes may share
        a transaction. If that fails, or deadlocks with another leader, `fn` runs again.

        After a lost connection, the call waits until the database can say whether it committed. An
        idempotent write fails at once instead, although it may have been saved.
        """
        write = _Write(fn)
        self._pending_writes.append(write)
        try:
            self._writer.submit(self._run_next_write)
        except RuntimeError:  # The executor has shut down, but may still be finishing its queue.
            if write.done.cancel():
                raise
        doubt = await asyncio.wrap_future(write.done)
        if doubt is not None and (is_idempotent or not await self._was_committed(doubt.n)):
            raise self._engine.translate_error(doubt.cause) from doubt
        return write.result

    async def maintain(self, fn: Callable[[SqlConnection], None]) -> None:
        """Run `fn` on the writing connection, between two transactions."""
        await self._run_between_writes(fn)

    async def read(self, fn: Callable[[SqlConnection], T], *, consistent: bool = False) -> T:
        """Return the result of `fn`, which sees everything written before this call.

        With `consistent` all its statements see the same state of the data.
        """
        if consistent:
            return await asyncio.wrap_future(self._reader.submit(self._run_consistent, fn))
        # Every statement may wait for the GIL, so skip BEGIN unless it is needed.
        future = self._schedule_read()
        self._pending_reads.append((fn, future))
        return await _resume_in_turn(future)

    async def query(self, fn: Callable[[SqlConnection], Deferred[T]]) -> T:
        """Like `read`, but `fn` only requests its reads, so concurrent calls share a round trip."""
        future = self._schedule_read()
        self._pending_queries.append((fn, future))
        return await _resume_in_turn(future)

    async def read_batched(
        self, fn: BatchLoader[K, T], key: K, *, consistent: bool = False
    ) -> T | None:
        """Return the result of `fn` for one key, or None if there is none; see `read`.

        Keys requested in the same loop iteration, or while no thread is free, share one call.
        """
        future, queues = (
            self._schedule_read(),
            self._long_keys if consistent else self._pending_keys,
        )
        queues.setdefault(fn, []).append((key, future))
        try:
            return await _resume_in_turn(future)
        except DatabaseUnavailableError:
            raise
        except Exception:  # noqa: BLE001 - the error can belong to a damaged row of another key
            return (await self.read(lambda c: fn(c, [key]), consistent=consistent)).get(key)

    def _schedule_read(self) -> "asyncio.Future[Any]":
        """Schedule a read for the next event loop iteration, and return its future."""
        loop = asyncio.get_running_loop()
        if not self._is_scheduled:
            self._is_scheduled = True
            loop.call_soon(self._dispatch_reads, loop)
        return loop.create_future()

    @asynccontextmanager
    async def pause_writes(self) -> AsyncGenerator[None]:
        """Flush queued writes, then block new ones for the duration of the block."""
        loop = asyncio.get_running_loop()
        reached: asyncio.Future[None] = loop.create_future()
        resumed = threading.Event()

        def hold() -> None:
            loop.call_soon_threadsafe(lambda: reached.done() or reached.set_result(None))
            resumed.wait()

        self._writer.submit(hold)
        try:
            await reached
            yield
        finally:
            resumed.set()

    def problem(self) -> str | None:
        """See `StoreHealth.problem`."""
        return self._write_health.problem() or self._read_health.problem()

    def open_snapshot(self) -> SqlSnapshot:
        """Return a snapshot for a backup. Connecting blocks: call this in a thread."""
        return self._engine.open_snapshot()

    def _dispatch_reads(self, loop: asyncio.AbstractEventLoop, *, all_keys: bool = False) -> None:
        """Dispatch this loop iteration's reads to threads in small batches.

        Waking a thread costs more than a short read.
        """
        reads, self._pending_reads, self._is_scheduled = self._pending_reads, [], False
        if all_keys or self._free_threads > 0:
            pending_keys, self._pending_keys = self._pending_keys, {}
            for fn, pending in pending_keys.items():
                reads += (_batch_read(loop, fn, keys) for keys in batched(pending, MAX_BATCH_KEYS))
        while self._long_keys and self._free_long_reads > 0:
            self._submit_long_read(loop)
        queries, self._pending_queries = self._pending_queries, []
        self._ready_queries.extend(queries)
        for start in range(0, max(len(reads), len(queries)), READS_PER_TASK):
            self._submit(loop, reads[start : start + READS_PER_TASK], TransactionMode.AUTOCOMMIT)

    def _submit_long_read(self, loop: asyncio.AbstractEventLoop) -> None:
        """Submit one batch. Loaders take turns, because hundreds of guilds can be waiting."""
        fn = next(iter(self._long_keys))
        pending = self._long_keys.pop(fn)
        if rest := pending[MAX_CONSISTENT_BATCH_KEYS:]:
            self._long_keys[fn] = rest
        read = _batch_read(loop, fn, pending[:MAX_CONSISTENT_BATCH_KEYS])
        self._submit(loop, [read], TransactionMode.READ)

    def _submit(
        self, loop: asyncio.AbstractEventLoop, reads: Sequence[PendingRead], mode: TransactionMode
    ) -> None:
        try:
            self._reader.submit(self._run_reads, loop, reads, mode)
        except RuntimeError as closed:
            _resolve([(future, None, closed) for _, future in (*reads, *self._take_queries())])
        else:
            self._free_threads -= 1
            self._free_long_reads -= mode is TransactionMode.READ

    def _take_queries(self) -> list[PendingQuery]:
        queries: list[PendingQuery] = []
        with suppress(IndexError):  # Other threads take from the same queue.
            while len(queries) < READS_PER_TASK:
                queries.append(self._ready_queries.popleft())
        return queries

    def _run_reads(
        self, loop: asyncio.AbstractEventLoop, reads: Sequence[PendingRead], mode: TransactionMode
    ) -> None:
        outcomes: list[ReadOutcome] = []
        connection = self._read_pool.get()  # Never waits: there is a connection for each thread.
        try:
            if mode is TransactionMode.AUTOCOMMIT:
                # The first statement that is sent takes these requests along.
                requested = [(_request(fn, connection), done) for fn, done in self._take_queries()]
                reads = [*reads, *requested]
            for fn, future in reads:
                try:
                    outcomes.append(
                        (future, self._run(connection, fn, mode, self._read_health), None)
                    )
                except Exception as error:  # noqa: BLE001
                    outcomes.append((future, None, error))
        finally:
            self._read_pool.put(connection)
        loop.call_soon_threadsafe(self._on_reads_done, loop, outcomes, mode)

    def _on_reads_done(
        self, loop: asyncio.AbstractEventLoop, outcomes: list[ReadOutcome], mode: TransactionMode
    ) -> None:
        self._free_threads += 1
        self._free_long_reads += mode is TransactionMode.READ
        _resolve(outcomes)
        if self._pending_keys or self._long_keys:
            self._dispatch_reads(loop, all_keys=True)

    async def close(self) -> None:
        """Finish what is queued, then close every connection. Idempotent."""
        loop = asyncio.get_running_loop()
        self._dispatch_reads(loop, all_keys=True)
        while self._long_keys:
            self._submit_long_read(loop)
        await loop.run_in_executor(None, self._close)

    async def _was_committed(self, n: int) -> bool:
        """Wait for the outcome of an in-doubt commit. Return False if closed first."""
        while True:
            try:
                return await self._run_between_writes(lambda c: c.was_committed(n))
            except DatabaseUnavailableError:
                await asyncio.sleep(_IN_DOUBT_POLL_INTERVAL_S)
            except RuntimeError:  # The executor has shut down.
                return False

    async def _run_between_writes(self, fn: Callable[[SqlConnection], T]) -> T:
        health = StoreHealth()  # Maintenance reports its own failures.
        return await asyncio.wrap_future(
            self._writer.submit(self._run, self._writing, fn, TransactionMode.AUTOCOMMIT, health)
        )

    def _run_consistent(self, fn: Callable[[SqlConnection], T]) -> T:
        connection = self._read_pool.get()
        try:
            return self._run(connection, fn, TransactionMode.READ, self._read_health)
        finally:
            self._read_pool.put(connection)

    def _take_write(self) -> list[_Write]:
        """Return the first queued write that isn't canceled, if there is one."""
        while self._pending_writes:
            write = self._pending_writes.popleft()
            if write.done.set_running_or_notify_cancel():
                return [write]
        return []

    def _run_next_write(self) -> None:
        if group := self._take_write():
            self._commit_group(group, can_grow=True)

    def _commit_group(self, group: list[_Write], *, can_grow: bool = False) -> None:
        """Run writes in one transaction, and resolve them. With `can_grow`, queued ones join."""

        def run(connection: SqlConnection) -> None:
            deadline = time.monotonic() + MAX_GROUP_AGE_S
            for write in group:  # This includes the writes that join.
                write.result = write.fn(connection)
                has_room = len(group) < MAX_GROUP_WRITES and time.monotonic() < deadline
                if can_grow and has_room and connection.is_shareable:
                    group.extend(self._take_write())

        doubt = None
        try:
            self._run(self._writing, run, TransactionMode.WRITE, self._write_health)
        except CommitInDoubtError as error:
            doubt = error
        except BaseException as error:  # noqa: BLE001 - the caller gets it
            # Retrying in the writer thread keeps later writes from overtaking these.
            self._retry_group(group, error)
            return
        for write in group:
            write.done.set_result(doubt)

    def _retry_group(self, group: list[_Write], error: BaseException) -> None:
        """Split a group that was rolled back, until the write that fails is alone."""
        first = group[0]
        if len(group) > 1:
            # Halving finds it sooner, but would wait for a timeout at each step.
            size = 1 if isinstance(error, DatabaseUnavailableError) else (len(group) + 1) // 2
            for part in batched(group, size):
                self._commit_group(part)
        elif isinstance(error, DeadlockError) and first.deadlocks < MAX_DEADLOCK_RETRIES:
            first.deadlocks += 1
            self._commit_group(group)
        else:
            first.done.set_exception(error)

    def _run(
        self,
        connection: SqlConnection,
        fn: Callable[[SqlConnection], T],
        mode: TransactionMode,
        health: StoreHealth,
    ) -> T:
        is_unavailable = False
        try:
            if mode is TransactionMode.AUTOCOMMIT:
                result = fn(connection)
                health.succeeded()
                return result
            connection.begin(mode is TransactionMode.WRITE)
            try:
                result = fn(connection)
                connection.commit()
            except BaseException:
                connection.rollback()
                raise
            health.succeeded()
            return result
        except CommitInDoubtError:
            raise
        except Exception as error:
            translated = self._engine.translate_error(error)
            health.failed(translated)
            is_unavailable = isinstance(translated, DatabaseUnavailableError)
            if translated is error:
                raise
            raise translated from error
        finally:
            self.is_unavailable = is_unavailable

    def _close(self) -> None:
        self._reader.shutdown()
        self._writer.shutdown()
        self._disconnect()

    def _disconnect(self) -> None:
        # The writing connection closes last, because it cleans up the files of the readers.
        while self._connections:
            self._connections.pop().close()


def _lower_priority(niceness: int) -> None:
    """Lower the priority of this thread. Systems other than Linux would lower the whole process."""
    if niceness and sys.platform == "linux":
        with suppress(OSError):  # A sandbox can forbid it.
            os.nice(niceness)


def _request(
    fn: Callable[[SqlConnection], Deferred[T]], connection: SqlConnection
) -> Callable[[SqlConnection], T]:
    """Make a query's requests, and return a read that gets its result."""
    try:
        result = fn(connection)
    except Exception:  # noqa: BLE001 - the read raises it again, where errors are translated
        return lambda _: fn(connection)()
    return lambda _: result()


def _batch_read(
    loop: asyncio.AbstractEventLoop, fn: BatchLoader[Any, Any], pending: Sequence[PendingKey]
) -> PendingRead:
    """Return one read for all these keys. Each future gets its own part of the result."""
    keys = list({key for key, _ in pending})

    def distribute(batch: "asyncio.Future[Mapping[Any, Any]]") -> None:
        error = batch.exception()
        values: Mapping[Any, Any] = batch.result() if error is None else {}
        _resolve((future, values.get(key), error) for key, future in pending)

    batch: asyncio.Future[Mapping[Any, Any]] = loop.create_future()
    batch.add_done_callback(distribute)
    return lambda connection: fn(connection, keys), batch


def _resolve(outcomes: Iterable[ReadOutcome]) -> None:
    for future, value, error in outcomes:
        if future.done():  # The caller was canceled.
            continue
        if error is None:
            future.set_result(value)
        else:
            future.set_exception(error)


async def _resume_in_turn(future: "asyncio.Future[T]") -> T:
    """Return a read's result. A batch wakes all its callers in one event loop iteration."""
    result = await future
    await share_loop()
    return result


def _create_pool(connections: Iterable[SqlConnection]) -> "SimpleQueue[SqlConnection]":
    queue: SimpleQueue[SqlConnection] = SimpleQueue()
    for connection in connections:
        queue.put(connection)
    return queue
