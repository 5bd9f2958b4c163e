"""Counts a server's work in units that don't depend on time, by the place that does it."""

import asyncio
import sys
from collections import Counter
from collections.abc import Callable, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, NamedTuple

import pytest

import hearth
from hearth.runtime import dispatch
from hearth.store.sql.sqlite import SqliteConnection
from tests.support.growth.plans import find_scans

_SOURCE = f"{Path(hearth.__file__).parent}/"

_UNCOUNTED = (f"{_SOURCE}runtime/load.py",)
"""How often background work pauses depends on time."""

_STEPS_PER_TICK = 10


class Site(NamedTuple):
    """A place that does work: a statement with its "steps" or "rows", or a function's "lines"."""

    unit: str
    name: str


Work = Counter[Site]


class Meter:
    """Counts SQLite's VM steps, which include cascades, and the lines of Python that run."""

    def __init__(self, *, counts_lines: bool = True) -> None:
        self.scans: dict[str, set[str]] = {}
        """The tables that each measured SQLite statement reads from end to end."""
        self.operations: set[str] = set()
        """The operations that have run during any measurement."""
        self.work: Work | None = None
        """The counter of the running measurement."""
        self.statements = 0
        """The number of SQLite statements so far, measured or not."""
        self._counts_lines = counts_lines
        self._lines = Counter[CodeType]()
        self._running: set[Future[Any]] = set()

    @contextmanager
    def install(self) -> Generator[None]:
        """Watch all SQLite connections and thread pools during the block."""
        with pytest.MonkeyPatch.context() as patch:
            for name in ("execute", "one", "all", "bulk"):
                patch.setattr(SqliteConnection, name, self._count_steps(name))
            patch.setattr(ThreadPoolExecutor, "submit", self._watch_threads())
            patch.setattr(dispatch, "_run", self._record_operations())
            yield

    @contextmanager
    def measure(self) -> Generator[Work]:
        """Yield a counter, which has the block's work once the block ends."""
        work = self.work = Work()
        self._lines.clear()
        try:
            with self._trace():
                yield work
        finally:
            self.work = None
        for code, lines in self._lines.copy().items():
            file = code.co_filename.removeprefix(_SOURCE)
            work[Site("lines", f"{file} {code.co_qualname}")] += lines

    async def wait_for_threads(self) -> bool:
        """Wait for the work in all thread pools, and return whether there was any."""
        running = self._running.copy()
        await asyncio.gather(*map(asyncio.wrap_future, running), return_exceptions=True)
        return bool(running)

    @contextmanager
    def _trace(self) -> Generator[None]:
        """Count lines rather than calls, because a loop over all members may call nothing."""
        lines = self._lines

        def count(frame: FrameType, _event: str, _argument: object) -> Any:
            lines[frame.f_code] += 1
            return count

        def enter(frame: FrameType, _event: str, _argument: object) -> Any:
            file = frame.f_code.co_filename
            return count if file.startswith(_SOURCE) and file not in _UNCOUNTED else None

        previous = sys.gettrace()
        sys.settrace(enter if self._counts_lines else previous)
        try:
            yield
        finally:
            sys.settrace(previous)

    def _record_operations(self) -> Any:
        run = dispatch._run

        def record(call: Any, *args: Any) -> Any:
            if self.work is not None:
                self.operations.add(call.operation.name)
            return run(call, *args)

        return record

    def _watch_threads(self) -> Any:
        submit = ThreadPoolExecutor.submit

        def run_traced(work: Callable[[], object]) -> object:
            if self.work is None:
                return work()
            with self._trace():
                return work()

        def submit_traced(pool: ThreadPoolExecutor, *args: Any, **keywords: Any) -> Future[Any]:
            future = submit(pool, run_traced, partial(*args, **keywords))
            self._running.add(future)
            future.add_done_callback(self._running.discard)
            return future

        return submit_traced

    def _count_steps(self, name: str) -> Any:
        method = getattr(SqliteConnection, name)

        def run(connection: SqliteConnection, *args: Any) -> Any:
            self.statements += 1
            work = self.work
            if work is None:
                return method(connection, *args)
            sql, *parameters = args
            if name == "bulk":
                sql = f"SELECT {', '.join(sql)} {parameters.pop(0)}"
            if sql not in self.scans:
                self.scans[sql] = find_scans(connection._raw, sql, *parameters)
            ticks: list[None] = []
            connection._raw.set_progress_handler(partial(ticks.append, None), _STEPS_PER_TICK)
            try:
                return method(connection, *args)
            finally:
                connection._raw.set_progress_handler(None, 0)
                work[Site("steps", sql)] += len(ticks) * _STEPS_PER_TICK

        return run
