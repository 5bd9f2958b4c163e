"""The interface of SQL engines, and the threads that run transactions on them."""

import asyncio
import os
import sys
import threading
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterable, Mapping, Sequence, Set
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from enum import Enum, auto
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Protocol, TypeVar

from hearth.core.ports.failures import Unavailable
from hearth.store.health import StoreHealth

K = TypeVar("K")
T = TypeVar("T")

Value = int | str | bytes | None
"""A value in a column or parameter."""

Row = Sequence[Any]


class InDoubt(Exception):
    """The server disappeared during a commit, so nobody knows yet whether the commit took place.

    `n` names the transaction for `Connection.took_place`, and `lost` is the error of the engine.
    """

    def __init__(self, n: int, lost: Exception) -> None:
        super().__init__(n)
        self.n = n
        self.lost = lost
        self.answer: Any = None
        """The result of the function whose transaction this is."""


class Connection(Protocol):
    """A connection to an engine, for one thread at a time. `?` marks parameters in statements."""

    @property
    def marks(self) -> Mapping[type, str]:
        """The marks for parameters of the types int, str and bytes where no column tells them."""
        ...

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        """Run a statement that returns no rows."""
        ...

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        """Return the first row."""
        ...

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        """Return all rows of a short answer, which may contain bytes."""
        ...

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        """Return the rows of SELECT `columns` `source`, in a few steps for any number of rows.

        `source` begins with FROM. No column may contain bytes. `SqliteConnection.bulk` says why.
        """
        ...

    def among(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        """Return the condition that `column` is one of `values`, and its parameter."""
        ...

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        """Return a subquery with these columns of equal length, and its parameters."""
        ...

    def non_ascii(self, column: str) -> str:
        """Return the condition that a text has characters outside ASCII."""
        ...

    def in_hex(self, column: str) -> str:
        """Return the expression for a column of bytes as hexadecimal text."""
        ...

    def begin(self, write: bool) -> None:
        """Open a transaction. One that only reads sees a single state of the data."""
        ...

    def commit(self) -> None:
        """Make the transaction durable and end it. Raises `InDoubt` if the server disappears."""
        ...

    def took_place(self, n: int) -> bool:
        """Return whether a commit in doubt took place. Raises `Unavailable` while nobody knows."""
        ...

    def rollback(self) -> None:
        """Undo the transaction, if one is open."""
        ...

    def enforce(self, on: bool) -> None:
        """Switch foreign keys on or off, outside a transaction. Rebuilding a table needs them off.

        An engine that alters tables in place may ignore this call.
        """
        ...

    def violations(self) -> list[str]:
        """Return a sentence for each row that refers to a missing row."""
        ...

    def damage(self) -> list[str]:
        """Return a sentence for each fault in the engine's own structures."""
        ...

    def close(self) -> None:
        """Close the connection. No transaction may be open."""
        ...


class Engine(Protocol):
    """An SQL engine with one database."""

    @property
    def words(self) -> Mapping[str, str]:
        """The engine's words for ID, BYTES, STRICT and others in a migration."""
        ...

    @property
    def without(self) -> Set[str]:
        """Names of migrations whose SQL the engine does not need."""
        ...

    @property
    def readers(self) -> int:
        """Number of connections for reading. With 0, reads use the writing connection."""
        ...

    def connect(self, write: bool) -> Connection:
        """Return a new connection."""
        ...

    def meaning(self, error: Exception) -> Exception:
        """Return an error of `core/ports/failures.py` or `error`, by the engine's own code."""
        ...

    def instant(self) -> "Instant":
        """Return a copy of the data that can begin at any moment."""
        ...


class Instant(Protocol):
    """The data as they were when `begin` was called, until `close`."""

    def begin(self) -> None:
        """Fix the moment. Nobody may write meanwhile."""
        ...

    def copy(self, target: Path, breathe: Callable[[int], None]) -> None:
        """Write the data to the new SQLite file `target`.

        `breathe` is called with the size of each piece, and may raise to stop the copy.
        """
        ...

    def close(self) -> None:
        """End the transaction."""
        ...


Look = tuple[Callable[[Connection], Any], "asyncio.Future[Any]"]
"""A function that reads, and the future for its result."""

ForKeys = Callable[[Connection, list[K]], Mapping[K, T]]
"""A function that reads the values of different keys."""

Want = tuple[Any, "asyncio.Future[Any]"]
"""A key, and the future for its value."""

Found = tuple["asyncio.Future[Any]", Any, BaseException | None]
"""A future, with its value or its error."""

KEYS = 64
"""Maximum keys in one call of such a function."""

LONG_KEYS = 16
"""The same with `one_moment`. Such a key has many rows, and each waits for all others."""

TOGETHER = 16
"""Reads that a thread does before it answers."""

PASSING = 4
"""Maximum groups of short reads that go before a waiting long one."""

_ASK_S = 0.25
"""Seconds between two questions about a commit in doubt."""


class Mode(Enum):
    """The kind of transaction that a function gets."""

    LOOK = auto()  # read, each statement by itself
    READ = auto()  # read, all statements at one moment
    WRITE = auto()


class Database:
    """A thread for writing, and a thread for each reading connection of the engine.

    They run the functions given to `write` and `read`. If a function raises an error, its
    transaction is undone and the caller gets the error, translated by `Engine.meaning`.
    """

    def __init__(
        self, engine: Engine, bring_up: Callable[[Connection], object], *, niceness: int = 0
    ) -> None:
        """Connect, and let `bring_up` prepare the schema. This blocks: call it in a thread.

        `niceness` lowers the priority of the thread that writes.
        """
        self._engine = engine
        self._connections: list[Connection] = []
        self._reads, self._writes = StoreHealth(), StoreHealth()
        self.away = False
        """Whether the engine could not be reached at its last use."""
        try:
            self._connections.append(engine.connect(write=True))
            bring_up(self._connections[0])
            for _ in range(engine.readers):
                self._connections.append(engine.connect(write=False))
        except Exception as error:
            self._disconnect()
            if (meaning := engine.meaning(error)) is error:
                raise
            raise meaning from error
        writing, *reading = self._connections
        self._writer = self._reader = ThreadPoolExecutor(1, "sql-write", _be_nice, (niceness,))
        self._write_idle = self._read_idle = _idle([writing])
        self._looks: list[Look] = []
        """Reads that begin with the next step of the event loop."""
        self._wanted: dict[tuple[ForKeys[Any, Any], Mode], list[Want]] = {}
        """The same for `read_for`. While all threads work, these wait for further keys."""
        self._short, self._long = deque[list[Look]](), deque[list[Look]]()
        """Reads that wait for a thread, without and with `one_moment`. Short ones go first."""
        self._passed = 0
        self._taking = threading.Lock()
        self._is_due = False
        self._free = max(1, len(reading))
        """Threads without such reads. The number is negative if reads wait for a thread."""
        if reading:
            self._reader = ThreadPoolExecutor(len(reading), "sql-read")
            self._read_idle = _idle(reading)

    async def write(self, fn: Callable[[Connection], T]) -> T:
        """Return the result of `fn` once its transaction is durable. Writes run in order.

        A cancelled caller does not learn whether the transaction took place.
        """
        try:
            return await asyncio.wrap_future(
                self._writer.submit(self._run, self._write_idle, fn, Mode.WRITE)
            )
        except InDoubt as doubt:
            if await self._took_place(doubt.n):
                return doubt.answer
            raise self._engine.meaning(doubt.lost) from doubt

    async def maintain(self, fn: Callable[[Connection], None]) -> None:
        """Run `fn` on the writing connection, between two transactions."""
        await asyncio.wrap_future(self._writer.submit(self._run, self._write_idle, fn, Mode.LOOK))

    async def read(self, fn: Callable[[Connection], T], *, one_moment: bool = False) -> T:
        """Return the result of `fn`, which sees everything written before this call.

        With `one_moment` all its statements see the same state of the data.
        """
        if one_moment:
            return await asyncio.wrap_future(
                self._reader.submit(self._run, self._read_idle, fn, Mode.READ)
            )
        # Each statement can wait for the interpreter lock, so BEGIN is used only if needed.
        answer = self._expect()
        self._looks.append((fn, answer))
        return await answer

    async def read_for(self, fn: ForKeys[K, T], key: K, *, one_moment: bool = False) -> T | None:
        """Return the result of `fn` for one key, or None if it has none; see `read`.

        One call of `fn` serves all who ask in the same step of the event loop, or while no thread
        is free.
        """
        answer, mode = self._expect(), Mode.READ if one_moment else Mode.LOOK
        self._wanted.setdefault((fn, mode), []).append((key, answer))
        try:
            return await answer
        except Unavailable:
            raise
        except Exception:  # noqa: BLE001 - the error can belong to a damaged row of another key
            return (await self.read(lambda c: fn(c, [key]), one_moment=one_moment)).get(key)

    def _expect(self) -> "asyncio.Future[Any]":
        """Return the future for a read that begins with the next step of the event loop."""
        loop = asyncio.get_running_loop()
        if not self._is_due:
            self._is_due = True
            loop.call_soon(self._look, loop)
        return loop.create_future()

    @asynccontextmanager
    async def still(self) -> AsyncGenerator[None]:
        """Hold writes during the block. Writes that were queued before it are durable then."""
        loop = asyncio.get_running_loop()
        reached: asyncio.Future[None] = loop.create_future()
        over = threading.Event()

        def hold() -> None:
            loop.call_soon_threadsafe(lambda: reached.done() or reached.set_result(None))
            over.wait()

        self._writer.submit(hold)
        try:
            await reached
            yield
        finally:
            over.set()

    def problem(self) -> str | None:
        """See `StoreHealth.problem`."""
        return self._writes.problem() or self._reads.problem()

    def instant(self) -> Instant:
        """Return a copy of the data for a backup. Connecting blocks: call this in a thread."""
        return self._engine.instant()

    def _look(self, loop: asyncio.AbstractEventLoop, *, all_keys: bool = False) -> None:
        """Hand the reads of one step of the event loop to threads, a few at a time.

        Waking a thread costs more than a short read.
        """
        looks, self._looks, self._is_due = self._looks, [], False
        long: list[Look] = []
        if all_keys or self._free > 0:
            wanted, self._wanted = self._wanted, {}
            for (fn, mode), wants in wanted.items():
                to, most = (looks, KEYS) if mode is Mode.LOOK else (long, LONG_KEYS)
                for start in range(0, len(wants), most):
                    to.append(_look_for(loop, fn, wants[start : start + most]))
        for start in range(0, len(looks), TOGETHER):
            self._short.append(looks[start : start + TOGETHER])
            self._submit(loop)
        for look in long:
            self._long.append([look])
            self._submit(loop)

    def _submit(self, loop: asyncio.AbstractEventLoop) -> None:
        """Let a thread do the next reads that wait."""
        try:
            self._reader.submit(self._look_at, loop)
        except RuntimeError as closed:
            _answer([(answer, None, closed) for _, answer in self._next()[0]])
        else:
            self._free -= 1

    def _next(self) -> tuple[list[Look], Mode]:
        """Return the next reads. After a takeover, hundreds of guilds can wait to be loaded."""
        with self._taking:
            if self._short and not (self._long and self._passed >= PASSING):
                self._passed += bool(self._long)
                return self._short.popleft(), Mode.LOOK
            self._passed = 0
            return self._long.popleft(), Mode.READ

    def _look_at(self, loop: asyncio.AbstractEventLoop) -> None:
        looks, mode = self._next()
        found: list[Found] = []
        for fn, answer in looks:
            try:
                found.append((answer, self._run(self._read_idle, fn, mode), None))
            except Exception as error:  # noqa: BLE001
                found.append((answer, None, error))
        loop.call_soon_threadsafe(self._looked, loop, found)

    def _looked(self, loop: asyncio.AbstractEventLoop, found: list[Found]) -> None:
        self._free += 1
        _answer(found)
        if self._wanted:
            self._look(loop, all_keys=True)

    async def close(self) -> None:
        """Finish what is queued, then close every connection. May be called again."""
        loop = asyncio.get_running_loop()
        self._look(loop, all_keys=True)
        await loop.run_in_executor(None, self._close)

    async def _took_place(self, n: int) -> bool:
        """Wait until the engine knows whether a commit took place; False if this closes before."""
        while True:
            try:
                asking = self._writer.submit(
                    self._run, self._write_idle, lambda c: c.took_place(n), Mode.LOOK
                )
                return await asyncio.wrap_future(asking)
            except Unavailable:
                await asyncio.sleep(_ASK_S)
            except RuntimeError:  # No thread takes work any more.
                return False

    def _run(self, idle: "SimpleQueue[Connection]", fn: Callable[[Connection], T], mode: Mode) -> T:
        connection = idle.get()  # Never waits: there is a connection for each thread.
        away = False
        health = self._writes if mode is Mode.WRITE else self._reads
        if mode is Mode.LOOK and idle is not self._read_idle:
            health = StoreHealth()  # Maintenance reports its own failures.
        try:
            if mode is Mode.LOOK:
                answer = fn(connection)
                health.succeeded()
                return answer
            connection.begin(mode is Mode.WRITE)
            try:
                answer = fn(connection)
                try:
                    connection.commit()
                except InDoubt as doubt:
                    doubt.answer = answer
                    raise
            except BaseException:
                connection.rollback()
                raise
            health.succeeded()
            return answer
        except InDoubt:
            raise
        except Exception as error:
            meaning = self._engine.meaning(error)
            health.failed(meaning)
            away = isinstance(meaning, Unavailable)
            if meaning is error:
                raise
            raise meaning from error
        finally:
            self.away = away
            idle.put(connection)

    def _close(self) -> None:
        self._reader.shutdown()
        self._writer.shutdown()
        self._disconnect()

    def _disconnect(self) -> None:
        # The writing connection closes last, because it cleans up the files of the readers.
        while self._connections:
            self._connections.pop().close()


def _be_nice(niceness: int) -> None:
    """Lower the priority of this thread. Systems other than Linux would lower the whole process."""
    if niceness and sys.platform == "linux":
        with suppress(OSError):  # A sandbox can forbid it.
            os.nice(niceness)


def _look_for(loop: asyncio.AbstractEventLoop, fn: ForKeys[Any, Any], wants: list[Want]) -> Look:
    """Return one read for all these keys. Each future gets its own part of the result."""
    keys = list({key for key, _ in wants})

    def hand_out(whole: "asyncio.Future[Mapping[Any, Any]]") -> None:
        error = whole.exception()
        values: Mapping[Any, Any] = whole.result() if error is None else {}
        _answer((answer, values.get(key), error) for key, answer in wants)

    whole: asyncio.Future[Mapping[Any, Any]] = loop.create_future()
    whole.add_done_callback(hand_out)
    return lambda connection: fn(connection, keys), whole


def _answer(found: Iterable[Found]) -> None:
    for answer, value, error in found:
        if answer.done():  # The caller was cancelled.
            continue
        if error is None:
            answer.set_result(value)
        else:
            answer.set_exception(error)


def _idle(connections: Iterable[Connection]) -> "SimpleQueue[Connection]":
    queue: SimpleQueue[Connection] = SimpleQueue()
    for connection in connections:
        queue.put(connection)
    return queue
