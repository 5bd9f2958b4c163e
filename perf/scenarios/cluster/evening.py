"""Runs more and more people of `evening` on three nodes, over the built-in TLS.

A person's cost is the slope between the first two sizes. The third one checks it.
"""

import asyncio
import random
import ssl
import time
from collections.abc import Collection, Sequence
from contextlib import AsyncExitStack

import psycopg
import uvloop
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.log import LogEntry
from hearth.core.outbox import StreamPosition
from hearth.core.users.models import ReadState
from hearth.store.metadata.backends import open_metadata
from perf.scenarios.cluster.scaleout import total_cpu_ns
from perf.support.capacity import MEASURED_NODES, RECONNECTS, Line
from perf.support.evening import dataset
from perf.support.evening.crowd import RATES, Crowd, connect
from perf.support.harness import progress, rss_bytes
from perf.support.population import create_cluster, store_rows
from perf.support.registry import Result, Scale, scenario
from perf.support.year_dataset import BatchWriter
from tests.support.cluster.nodes import Node, shared_valkey, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, start_all
from tests.support.local_tls import issue_certificate
from tests.support.services import cassandra

SIZES = 3
MAX_ERROR = 25
"""The most by which the prediction for the last size may be off, in percent."""

STAGGER_S = 0.137
"""Crowds of equal size would otherwise act in lockstep, which leaders could batch."""

MARKS_PER_FLUSH = 500


async def _store_history(communities: list[dataset.Community], entries: list[LogEntry]) -> None:
    """Store the messages. The many channels of small communities get only their newest."""
    homes = {channel: home for home in communities for channel in home.channels}
    newest = {entry.channel_id: entry for entry in entries}
    kept = [
        replace(entry, aggregate_id=home.id)
        for entry in entries
        if len((home := homes[entry.channel_id]).online) >= 100 or newest[entry.channel_id] is entry
    ]
    partitions, writer = {partition_of(home.id) for home in homes.values()}, BatchWriter()
    log = await cassandra.open_log(*partitions)
    log.subscribe(writer.committed)
    await asyncio.gather(*(log.open_aggregate(c.id, c.channels) for c in communities))
    await writer.put(log, kept)
    await log.close_partitions(partitions)
    await log.close()


class _Meter:
    """Reads the totals of the leaders, of the nodes' other processes, and of each engine."""

    def __init__(self, nodes: Sequence[Node], engines: Sequence[int]) -> None:
        self._leaders, self._engines = [node.member() for node in nodes], engines
        self._nodes = [node.process.pid for node in nodes if node.process]

    def _cpu_ns(self) -> list[float]:
        leaders, nodes = (sum(map(total_cpu_ns, pids)) for pids in (self._leaders, self._nodes))
        return [leaders, nodes - leaders, *map(total_cpu_ns, self._engines)]

    def memory_kb(self) -> list[float]:
        leaders, nodes = (
            sum(rss_bytes(pid, "RssAnon") for pid in pids) for pids in (self._leaders, self._nodes)
        )
        return [leaders / 1000, (nodes - leaders) / 1000]

    async def sample(self, crowds: Sequence[Crowd], seconds: int) -> dict[str, list[float]]:
        """Return the CPU ms/s with all actions and with only reconnects, and then the memory."""
        busy_ms, busy_s = await self._act(crowds, seconds, RATES)
        quiet_ms, quiet_s = await self._act(crowds, seconds, RECONNECTS)
        quiet = [ms / quiet_s for ms in quiet_ms]
        # Waiting for the last read marks takes longer, at about the quiet rate.
        pairs = zip(busy_ms, quiet, strict=True)
        busy = [(ms - rate * (busy_s - seconds)) / seconds for ms, rate in pairs]
        return {"busy": busy, "quiet": quiet, "memory": self.memory_kb()}

    async def _act(
        self, crowds: Sequence[Crowd], seconds: int, kinds: Collection[str]
    ) -> tuple[list[float], float]:
        """Return the CPU milliseconds of some actions at their real rates, and the seconds."""

        async def act(number: int, crowd: Crowd) -> None:
            await asyncio.sleep(number * STAGGER_S)
            plan = crowd.plan(seconds)
            await crowd.act(seconds, {kind: plan[kind] for kind in kinds})
            await crowd.settle()

        before, start = self._cpu_ns(), time.monotonic()
        await asyncio.gather(*(act(number, crowd) for number, crowd in enumerate(crowds)))
        used_ms = [(now - was) / 1e6 for was, now in zip(before, self._cpu_ns(), strict=True)]
        return used_ms, time.monotonic() - start


async def _run_evening(
    nodes: list[Node],
    engines: Sequence[int],
    populations: list[dataset.Population],
    context: ssl.SSLContext,
    seconds: int,
) -> list[Result]:
    await asyncio.to_thread(nodes[0].start)  # It has the data directory, and forms the cluster.
    for step in (start_all, wait_balanced):
        await asyncio.wait_for(step(nodes), START_TIMEOUT_S)
    progress("  the nodes are ready")
    meter, ports = _Meter(nodes, engines), [node.port for node in nodes]
    empty_kb = meter.memory_kb()
    crowds: list[Crowd] = []
    samples: dict[str, dict[int, list[float]]] = {"busy": {}, "quiet": {}, "memory": {}}
    async with AsyncExitStack() as stack:
        for population in populations:
            crowds.append(await stack.enter_async_context(connect(population, ports, context)))
            await crowds[-1].settle()
            people = sum(len(crowd.people) for crowd in crowds)
            sample = await meter.sample(crowds, seconds)
            grown = zip(empty_kb, sample["memory"], strict=True)
            sample["memory"] = [now - was for was, now in grown]
            for name, values in sample.items():
                samples[name][people] = [round(value, 1) for value in values]
                progress(f"  {people} people, {name}: {samples[name][people]}")
    return fit(samples)


def fit(samples: dict[str, dict[int, list[float]]]) -> list[Result]:
    """Return the slopes between the first two sizes, and how well they predict the third."""
    results: list[Result] = []
    errors: list[float] = []
    for name, key, unit in (
        ("memory", "scaleout.crowd.memory", 1),
        ("busy", "scaleout.crowd", 1000),
        ("quiet", "scaleout.crowd.quiet", 1000),
    ):
        (small, first), (large, second), (largest, third) = samples[name].items()
        lines = [Line.through((small, a), (large, b)) for a, b in zip(first, second, strict=True)]
        # The engines are left out, as they are from the model's number of servers.
        predicted = sum(line.at(largest) for line in lines[:2])
        errors.append(100 * (predicted / sum(third[:2]) - 1))
        slopes = " / ".join(f"{max(0, line.slope) * unit:.1f}" for line in lines)
        per_node = [round(max(0, line.fixed) / MEASURED_NODES, 1) for line in lines[:2]]
        results.append(Result(key, slopes, "", None, {"fixed": per_node, "sizes": samples[name]}))
    text = " / ".join(f"{error:+.0f}" for error in errors)
    is_met = max(map(abs, errors)) <= MAX_ERROR
    return [*results, Result("scaleout.crowd.error", text, f"± {MAX_ERROR}", is_met)]


async def _read_mark_cost(node: Node, pid: int, states: list[ReadState]) -> Result:
    """Advance random read states in batches, as a busy leader does."""
    url = node.env["HEARTH_STORAGE_METADATA"]
    store, chosen = await open_metadata(node.data, url), random.Random(1).sample(states, 10_000)
    marks = [replace(state, last_message_id=state.last_message_id + 1) for state in chosen]
    with psycopg.connect(url, autocommit=True) as sql:

        def totals() -> tuple[float, int]:
            [(wal_bytes,)] = sql.execute("SELECT pg_current_wal_insert_lsn() - '0/0'")
            return total_cpu_ns(pid) / 1000, int(wal_bytes)

        sql.execute("ANALYZE")
        before = totals()
        for start in range(0, len(marks), MARKS_PER_FLUSH):
            batch = marks[start : start + MARKS_PER_FLUSH]
            positions = [
                StreamPosition(user_id=user_id, generation=1, last_offset=start, at_ms=start)
                for user_id in sorted({mark.user_id for mark in batch})
            ]
            await store.mark_read(batch, [], positions)
        costs = [(now - was) / len(marks) for was, now in zip(before, totals(), strict=True)]
    await store.close()
    return Result("scaleout.mark", " / ".join(f"{cost:.0f}" for cost in costs), "", None)


@scenario(
    *(f"scaleout.crowd{suffix}" for suffix in ("", ".quiet", ".memory", ".error")),
    "scaleout.mark",
    rounds=1,
)
def cluster_evening(scale: Scale) -> list[Result]:
    """Measure what each further person costs a cluster."""
    populations: list[dataset.Population] = []
    rows: list[Struct] = []
    entries: list[LogEntry] = []
    for copy in range(SIZES):
        population, own_rows, own_entries = dataset.generate(scale.of(1000, 100), copy)
        populations.append(population)
        rows += own_rows
        entries += own_entries
    with create_cluster(MEASURED_NODES, workers=1) as (nodes, database):
        store_rows(nodes[0], rows)
        communities = [home for population in populations for home in population.communities]
        asyncio.run(_store_history(communities, entries))
        progress("  the data is stored")
        states = [row for row in rows if isinstance(row, ReadState)]
        mark = asyncio.run(_read_mark_cost(nodes[0], database.pid(), states))
        settings, context = issue_certificate(nodes[0].data.parent)
        for node in nodes:
            node.host, node.tls = "127.0.0.1", context
            node.env |= settings
        engines = cassandra.pid(), database.pid(), shared_valkey().process.pid
        seconds = scale.of(30, 2)
        return [*uvloop.run(_run_evening(nodes, engines, populations, context, seconds)), mark]
