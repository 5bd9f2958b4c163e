"""Runs each case of the server's interfaces at both sizes."""

import asyncio
import gc
import random
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import AsyncExitStack, ExitStack, aclosing, closing, suppress
from functools import partial
from pathlib import Path

from msgspec import structs

from hearth.util.memory import tune_gc
from perf.support.harness import BenchmarkError, progress
from perf.support.wide.clients import ClientThread
from perf.support.wide.fixture import Call, Case, Fixture
from perf.support.wide.meters import TimedLoop, Work, measure_memory, measure_time
from perf.support.wide.rows import SIZES, Cost, Row, Run
from perf.support.wide.server import RunningCopy, run_copy
from tests.support.growth.meter import Meter
from tests.support.growth.server import SweptServer
from tests.support.growth.sweep import CALL_S, PREPARATION_S
from tests.support.lived_in.model import Shape

USUAL = Shape(
    members=1000,
    channels=45,
    roles=22,
    archived_threads=440,
    active_threads=20,
    bans=100,
    audit_entries=1000,
    invites=20,
    messages=1500,
    read_states=1500,
    reactions=200,
    votes=200,
    other_guilds=2,
    friends=20,
)
"""Ten times this comes close to the limits on channels and roles."""

NOISE_MS, NOISE_FACTOR = 15.0, 1.25
"""A case grows if its large size costs more than both of these allow."""

CLOSE_GROWTH, CLOSE_RUNS = 10, 3
"""Above this growth, noise could decide whether a case meets the goal. Its best runs count."""

QUICK_CASES = 3
SLOW_CASE_S = 10

Measure = Callable[[Work, ClientThread], Awaitable[Cost]]


async def _prepare_nothing(fixture: Fixture) -> Call:
    return partial(asyncio.sleep, 0)


class _Bench:
    """The data at one size. It has an event loop of its own, and rests while the other works."""

    def __init__(self, server: SweptServer, size: int, seed: int, clients: ClientThread) -> None:
        self._server = server
        self._size = size
        self._seed = seed
        self._clients = clients
        self._runner = asyncio.Runner(loop_factory=TimedLoop)
        self._stack = AsyncExitStack()
        self._copy: RunningCopy | None = None
        self._idle_ms = 0.0

    def create(self) -> None:
        """Generate the data, and find out what measuring costs."""
        counts = {name: self._size * count for name, count in structs.asdict(USUAL).items()}
        self._runner.run(self._server.create(Shape(**counts), self._seed))
        idle = Case("idle", _prepare_nothing)
        self._idle_ms = min(self.run(idle, measure_time).cpu_ms for _ in range(5))

    def run(self, case: Case, measure: Measure) -> Cost:
        """Measure a case on the current copy of the data."""
        cost = self._runner.run(self._run(case, measure))
        return cost._replace(cpu_ms=max(0.0, cost.cpu_ms - self._idle_ms))

    def run_fresh(self, case: Case, measure: Measure) -> Cost:
        """Measure a case on a copy that no other case has used."""
        self.discard_copy()
        return self.run(case, measure)

    def is_intact(self) -> bool:
        return self._copy is not None and self._copy.is_intact()

    def discard_copy(self) -> None:
        if self._copy is not None:
            self._copy = None
            self._runner.run(self._stack.aclose())
            gc.collect()  # A server is one big reference cycle.

    def close(self) -> None:
        self.discard_copy()
        self._runner.close()

    async def _run(self, case: Case, measure: Measure) -> Cost:
        if self._copy is None:
            self._copy = await self._stack.enter_async_context(run_copy(self._server))
        async with aclosing(Fixture(self._copy, self._size, self._seed, self._clients)) as fixture:
            call = await case.prepare(fixture)
            fixture.start_consumers()
            await fixture.settle(PREPARATION_S)

            async def work() -> None:
                await self._clients.run(call())
                await fixture.settle(CALL_S, case.job)

            gc.collect(0)
            before = self._server.meter.statements
            cost = await measure(work, self._clients)
            return cost._replace(statements=self._server.meter.statements - before)


def _grows(row: Row) -> bool:
    return row.large.cpu_ms > NOISE_FACTOR * row.usual.cpu_ms + NOISE_MS


def _time_on_fresh_copies(case: Case, usual: _Bench, large: _Bench) -> Row:
    usual_costs, large_costs = list[Cost](), list[Cost]()
    while True:
        usual_costs.append(usual.run_fresh(case, measure_time))
        large_costs.append(large.run_fresh(case, measure_time))
        row = Row(case.name, min(usual_costs), min(large_costs))
        first = Row(case.name, usual_costs[0], large_costs[0])
        if first.cpu_growth <= CLOSE_GROWTH or len(large_costs) == CLOSE_RUNS:
            return row


def _measure_case(case: Case, usual: _Bench, large: _Bench) -> Row:
    """Return a case's costs. Most don't grow, and share a copy to save the time of opening one."""
    with suppress(Exception):  # An earlier case may have changed what this one needs.
        # The first run also pays for imports, which must not hide any growth.
        large_cost = large.run(case, measure_time)
        row = Row(case.name, usual.run(case, measure_time), large_cost)
        if not _grows(row):
            if not large.is_intact():
                usual.discard_copy()
                large.discard_copy()
            return row
    try:
        row = _time_on_fresh_copies(case, usual, large)
        if not _grows(row):
            return row
        usual_mb = usual.run_fresh(case, measure_memory).memory_mb
        large_mb = large.run_fresh(case, measure_memory).memory_mb
        return row._replace(
            usual=row.usual._replace(memory_mb=usual_mb),
            large=row.large._replace(memory_mb=large_mb),
        )
    finally:
        usual.discard_copy()
        large.discard_copy()


def measure_cases(list_cases: Callable[[], Iterable[Case]], run: Run) -> Iterator[Row]:
    """Yield the rows of the selected cases. If some fail, raise `BenchmarkError` at the end."""
    cases = [case for case in list_cases() if run.selects(case.name)]
    random.Random(run.seed).shuffle(cases)
    if not cases:
        return
    meter, failed = Meter(counts_lines=False), list[str]()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="wide-")))
        stack.enter_context(meter.install())
        clients = stack.enter_context(closing(ClientThread()))
        # The garbage collector works as in `hearth serve`.
        tune_gc()
        gc.collect()
        gc.freeze()
        usual, large = (
            _Bench(SweptServer(folder / str(size), meter), size, run.seed, clients)
            for size in SIZES
        )
        for bench in (usual, large):
            stack.enter_context(closing(bench)).create()
        for case in cases[:QUICK_CASES] if run.quick else cases:
            began = time.monotonic()
            try:
                yield _measure_case(case, usual, large)
            except Exception as error:  # noqa: BLE001 - the other cases still count
                progress(f"  {case.name} failed: {error!r:.600}")
                failed.append(case.name)
            if (elapsed_s := time.monotonic() - began) > SLOW_CASE_S:
                progress(f"  {case.name} took {elapsed_s:.0f} s")
    if failed:
        raise BenchmarkError(f"fix these cases: {', '.join(failed)}")
