"""Runs the people of `evening` on three nodes, over the built-in TLS."""

import asyncio
import random
import ssl
import time
from collections.abc import Sequence

import psycopg
import uvloop
from msgspec.structs import replace

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.log import LogEntry
from hearth.core.outbox import StreamPosition
from hearth.core.users.models import ReadState
from hearth.store.metadata.backends import open_metadata
from perf.scenarios.cluster.scaleout import total_cpu_ns
from perf.support.evening import dataset
from perf.support.evening.crowd import Crowd, connect
from perf.support.harness import progress, rss_bytes
from perf.support.population import create_cluster, store_rows
from perf.support.registry import Result, Scale, scenario
from perf.support.year_dataset import BatchWriter
from tests.support.cluster.nodes import Node, shared_valkey, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, start_all
from tests.support.local_tls import issue_certificate
from tests.support.services import cassandra

SPEEDUP = 4
"""People act this much more often, so that their cost stands out from that of idle engines."""

QUIET_S = 3
MARKS_PER_FLUSH = 500


async def _store_history(population: dataset.Population, entries: list[LogEntry]) -> None:
    """Store the messages. The many channels of small communities get only their newest."""
    homes = {channel: home for home in population.communities for channel in home.channels}
    newest = {entry.channel_id: entry for entry in entries}
    kept = [
        replace(entry, aggregate_id=home.id)
        for entry in entries
        if len((home := homes[entry.channel_id]).online) >= 100 or newest[entry.channel_id] is entry
    ]
    partitions, writer = {partition_of(home.id) for home in homes.values()}, BatchWriter()
    log = await cassandra.open_log(*partitions)
    log.subscribe(writer.committed)
    await asyncio.gather(*(log.open_aggregate(c.id, c.channels) for c in population.communities))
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

    def memory_bytes(self) -> list[int]:
        leaders, nodes = (
            sum(rss_bytes(pid, "RssAnon") for pid in pids) for pids in (self._leaders, self._nodes)
        )
        return [leaders, nodes - leaders]

    async def idle_ms_per_s(self) -> list[float]:
        """Return each one's cost in its quietest second, which leaves out delayed work."""
        samples: list[list[float]] = []
        for _ in range(QUIET_S):
            before, start = self._cpu_ns(), time.monotonic()
            await asyncio.sleep(1)
            samples.append([ms / (time.monotonic() - start) for ms in self._ms_since(before)])
        return [*map(min, zip(*samples, strict=True))]

    async def actions_ms_per_s(self, crowd: Crowd, seconds: int, idle: list[float]) -> list[float]:
        """Return the cost of the actions at their real rates."""
        before, start = self._cpu_ns(), time.monotonic()
        await crowd.act(seconds, crowd.plan(seconds * SPEEDUP))
        await crowd.settle()
        elapsed_s, pairs = time.monotonic() - start, zip(self._ms_since(before), idle, strict=True)
        return [max(0, ms - rate * elapsed_s) / seconds / SPEEDUP for ms, rate in pairs]

    def _ms_since(self, before: list[float]) -> list[float]:
        return [(now - was) / 1e6 for was, now in zip(before, self._cpu_ns(), strict=True)]


async def _run_evening(
    nodes: list[Node],
    engines: Sequence[int],
    population: dataset.Population,
    context: ssl.SSLContext,
    seconds: int,
) -> list[Result]:
    await asyncio.to_thread(nodes[0].start)  # It has the data directory, and forms the cluster.
    for step in (start_all, wait_balanced):
        await asyncio.wait_for(step(nodes), START_TIMEOUT_S)
    progress("  the nodes are ready")
    meter, ports = _Meter(nodes, engines), [node.port for node in nodes]
    empty_bytes = meter.memory_bytes()
    async with connect(population, ports, context) as crowd:
        progress("  everyone is online")
        await crowd.settle()
        idle = await meter.idle_ms_per_s()
        actions = await meter.actions_ms_per_s(crowd, seconds, idle)
        grown = [now - was for was, now in zip(empty_bytes, meter.memory_bytes(), strict=True)]
    # Idle work is mostly fixed. The workers' includes heartbeats, so it counts as an upper bound.
    costs = [actions[0], actions[1] + idle[1], *actions[2:]]
    parts = {"idle": idle, "actions": actions}
    detail = {name: [*map(round, values)] for name, values in parts.items()}
    progress(f"  CPU ms/s: {detail}")
    people = len(population.tokens)
    cpu = " / ".join(f"{ms * 1000 / people:.1f}" for ms in costs)
    memory = " / ".join(f"{size / 1000 / people:.0f}" for size in grown)
    return [
        Result("scaleout.crowd", cpu, "", None, detail),
        Result("scaleout.crowd.memory", memory, "", None),
    ]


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


@scenario("scaleout.crowd", "scaleout.crowd.memory", "scaleout.mark", rounds=1)
def cluster_evening(scale: Scale) -> list[Result]:
    """Measure what people add to the cost of an empty cluster."""
    population, rows, entries = dataset.generate(scale.of(1000, 200))
    with create_cluster(3, workers=1) as (nodes, database):
        store_rows(nodes[0], rows)
        asyncio.run(_store_history(population, entries))
        progress("  the data is stored")
        states = [row for row in rows if isinstance(row, ReadState)]
        mark = asyncio.run(_read_mark_cost(nodes[0], database.pid(), states))
        settings, context = issue_certificate(nodes[0].data.parent)
        for node in nodes:
            node.host, node.tls = "127.0.0.1", context
            node.env |= settings
        engines = cassandra.pid(), database.pid(), shared_valkey().process.pid
        seconds = scale.of(10, 2)
        return [*uvloop.run(_run_evening(nodes, engines, population, context, seconds)), mark]
