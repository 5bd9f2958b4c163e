"""Runs each case on two servers, one with ten times the data, and compares their work."""

import asyncio
import os
import re
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine
from pathlib import Path
from typing import Any, TypeVar

from msgspec import structs

from tests.support.growth.cases import Case, all_cases
from tests.support.growth.event_loop import SkippingLoop
from tests.support.growth.exceptions import LINEAR, listed
from tests.support.growth.meter import Meter, Work
from tests.support.growth.server import JOBS, SweptServer
from tests.support.lived_in.model import Shape
from tests.support.sweeps.requests import is_listed
from tests.support.sweeps.tenant import Tenant

T = TypeVar("T")

CAPPED = {"channels": 12, "roles": 3, "active_threads": 8, "invites": 8}
"""A limit keeps these from growing with age, so both servers have equally many."""

SMALL = Shape(
    **CAPPED,
    members=200,
    archived_threads=160,
    bans=60,
    audit_entries=300,
    messages=250,
    read_states=600,
    reactions=100,
    votes=100,
    other_guilds=1,
    friends=15,
)
LARGE = Shape(**{name: 10 * count for name, count in structs.asdict(SMALL).items()} | CAPPED)

NOISE = 500
"""Less work than this can differ by chance, or because the smaller server has a shorter page."""

MAX_GROWTH = 12

CALL_S = 3.0
"""A call's cost includes the background work of this many seconds after it."""

PREPARATION_S = 2.5
"""The time for the background work of a case's preparation. An interaction lasts longer."""

SELECTION = os.environ.get("HEARTH_CASES", "")
"""A regular expression for the labels of the cases to run."""


def run(work: Coroutine[Any, Any, T]) -> T:
    """Run a sweep on the event loop that it needs."""
    with asyncio.Runner(loop_factory=SkippingLoop) as runner:
        return runner.run(work)


async def create_servers(folder: Path, meter: Meter) -> tuple[SweptServer, SweptServer]:
    """Return the small and the large server."""
    small, large = SweptServer(folder / "small", meter), SweptServer(folder / "large", meter)
    await small.create(SMALL)
    await large.create(LARGE)
    return small, large


async def measure(server: SweptServer, tenant: Tenant, case: Case, meter: Meter) -> Work:
    """Return a case's work, on a server that has already loaded the community."""
    runtime = tenant.app.leader
    await tenant.call("get_raid_protection")  # Its join baseline serves all joins of an hour.
    await runtime.mentions.keywords.load(runtime.metadata)  # A process reads them all only once.
    for kind in case.given.split():
        await tenant.get(kind)
    if case.request is not None:
        await tenant.prepare(case.request)
    await server.settle(runtime, PREPARATION_S)
    with meter.measure() as work:
        if case.request is not None:
            await tenant.send(case.request)
            await server.settle(runtime, CALL_S)
        if case.job:
            await server.run_jobs(runtime, JOBS[case.job])
        if case.login:
            await runtime.metadata.ready_data(await tenant.id(case.login))
    return work


class Growth:
    """A case's work on both servers."""

    def __init__(self, small: Work, large: Work) -> None:
        self._small = small
        self._large = large
        # A large constant cost would hide a small growing one in the totals.
        self.sites = [site for site, n in large.most_common() if n > 2 * small[site] + NOISE]

    def is_linear(self) -> bool:
        """Return whether no unit of work grows faster than the data."""
        small, large = _sum_by_unit(self._small), _sum_by_unit(self._large)
        return all(large[unit] <= MAX_GROWTH * small[unit] + NOISE for unit in large)

    def __str__(self) -> str:
        lines: list[str] = []
        for site in self.sites[:3]:
            name = re.sub(r"^SELECT [\w., ]{60,} FROM", "SELECT … FROM", site.name.strip())
            lines.append(f"    {self._small[site]} → {self._large[site]} {site.unit}: {name:.400}")
        return "\n".join(lines)


def _sum_by_unit(work: Work) -> Counter[str]:
    totals = Counter[str]()
    for site, count in work.items():
        totals[site.unit] += count
    return totals


Measure = Callable[[SweptServer, Case], Awaitable[Work]]


async def find_growth(
    small: SweptServer, large: SweptServer, run_case: Measure
) -> dict[str, Growth]:
    """Return the cases whose work grows, by label."""
    found: dict[str, Growth] = {}
    for case in all_cases():
        if not re.search(SELECTION, case.label):
            continue
        try:
            large_work = await run_case(large, case)
        except Exception as error:
            error.add_note(f"Fix the case '{case.label}', or list its operation in UNMEASURED.")
            raise
        if max(large_work.values(), default=0) <= NOISE:
            continue
        small_work = await run_case(small, case)
        growth = Growth(small_work, large_work)
        if growth.sites and not is_listed(listed(LINEAR), case.label):
            # The first run has also filled the caches of this process.
            growth = Growth(small_work, await run_case(large, case))
        if growth.sites:
            found[case.label] = growth
    return found


def describe_faults(growing: dict[str, Growth]) -> list[str]:
    """Describe each case that grows more than it may."""
    faults: list[str] = []
    for label, growth in growing.items():
        if not is_listed(listed(LINEAR), label):
            faults.append(f"{label} grows with the data. Fix it, or list it in LINEAR:\n{growth}")
        elif not growth.is_linear():
            faults.append(f"{label} grows faster than the data:\n{growth}")
    return faults
