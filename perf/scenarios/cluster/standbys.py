"""Measures write downtime when a PostgreSQL standby or a Redis replica takes over.

The primary fails, and its port stops responding. The standby is promoted a second later, after
Hearth has already tried it. Times count from the failure. A PostgreSQL primary can also hang with
its connections open.
"""

from __future__ import annotations

import asyncio
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from perf.support.harness import format_spread, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.outages import ClusterGuild, three_nodes
from tests.support.cluster.standbys import ReplicatedStorage, replicated_storage
from tests.support.harness import Client, Server, poll_until, wait_until
from tests.support.services.s3 import S3Server

GOAL_S, TIMEOUT_S = 10.0, 60.0
ROUNDS = 3


async def database_pause(ann: Client, engines: ReplicatedStorage, hangs: bool) -> float:
    """Return the seconds until a community can be created again."""

    async def writes() -> bool:
        return (await ann.post("/guilds", {"name": "Den"})).status < 300

    began = time.monotonic()
    async with engines.database_lost(hangs=hangs):
        await poll_until(writes)
        return time.monotonic() - began


async def counters_pause(ann: Client, engines: ReplicatedStorage) -> float:
    """Return the seconds until the replica has a count that was made after the failure."""
    began = time.monotonic()
    await asyncio.gather(engines.lose_valkey(), ann.post("/guilds", {"name": "Den"}))
    await wait_until(lambda: engines.replica.keys("counters"))
    return time.monotonic() - began


def server_pauses(*, hangs: bool = False) -> tuple[float, float]:
    """Let both primaries of one server fail, one after the other."""

    async def both(ann: Client) -> tuple[float, float]:
        async with asyncio.timeout(TIMEOUT_S):
            counters_s = await counters_pause(ann, engines)
            database_s = await database_pause(ann, engines, hangs)
        await ann.close()
        return database_s, counters_s

    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        engines = stack.enter_context(replicated_storage(folder))
        server = Server(
            folder / "data",
            HEARTH_STORAGE_METADATA=engines.metadata,
            HEARTH_STORAGE_COUNTERS=engines.counters,
        )
        stack.callback(server.start().kill)
        return asyncio.run(both(server.create_user("ann")))


def cluster_pause(*, hangs: bool = False) -> float:
    """Return the seconds without changes if the leader of three nodes fails with the primary."""

    async def pause(crowd: ClusterGuild) -> float:
        traffic = await crowd.traffic()
        async with asyncio.timeout(TIMEOUT_S), traffic.running(), crowd.failure("kill", 0) as node:
            began = time.monotonic()
            async with engines.database_lost(hangs=hangs):
                await traffic.flows(without=node)
                await crowd.create_guild()
                return time.monotonic() - began

    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        engines = stack.enter_context(replicated_storage(folder))
        stack.callback((s3 := S3Server(folder)).kill)
        nodes = stack.enter_context(three_nodes(folder, s3, database=engines.metadata))
        return asyncio.run(pause(ClusterGuild(nodes)))


KEYS = (
    "standby.postgres",
    "standby.redis",
    "standby.cluster",
    "standby.postgres.hung",
    "standby.cluster.hung",
)


@scenario(*KEYS)
def standbys(scale: Scale) -> list[Result]:
    runs: list[tuple[float, ...]] = []
    for _ in range(min(scale.rounds, ROUNDS)):
        ended = *server_pauses(), cluster_pause()
        progress("  PostgreSQL {:.1f} s, Redis {:.1f} s, with the owner {:.1f} s".format(*ended))
        hung = server_pauses(hangs=True)[0], cluster_pause(hangs=True)
        progress("  PostgreSQL hangs {:.1f} s, with the owner {:.1f} s".format(*hung))
        runs.append((*ended, *hung))
    return [
        Result(
            key,
            format_spread([*times], 1),
            f"< {GOAL_S:.0f}",
            max(times) < GOAL_S,
            {"seconds": times},
        )
        for key, times in zip(KEYS, zip(*runs, strict=True), strict=True)
    ]
