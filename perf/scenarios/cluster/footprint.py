"""Measures the memory of a worker and of a member, and of sessions and messages in Valkey."""

import asyncio
import gc
import time
import tracemalloc
from contextlib import ExitStack

from hearth.core.guilds.members import Member
from hearth.core.users.models import User
from perf.scenarios.cluster.scaleout import GrowingCluster
from perf.support import servers
from perf.support.capacity import Line
from perf.support.memory_sampler import pss_by_process
from perf.support.population import Population, create_cluster
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.cluster.nodes import shared_valkey
from tests.support.integration.gateway import GUILD_ID, GatewayEnv

SETTLE_S = 3
FIRST_USER_ID, JOINED_MS = 1 << 60, 1_700_000_000_000


def _idle_mb(workers: int) -> float:
    with servers.hearth_with_workers(seed_guild(1).data, workers) as server:
        time.sleep(SETTLE_S)
        return pss_by_process(server.pid).total() / 1e6


def _valkey_kb() -> float:
    time.sleep(SETTLE_S)
    valkey = shared_valkey()
    sizes = (valkey.ask("MEMORY USAGE", key, "SAMPLES", 0) for key in valkey.ask("KEYS", "*"))
    return sum(size or 0 for size in sizes) / 1000


@scenario("worker.memory", "valkey.session", "valkey.message", rounds=1)
def footprint(scale: Scale) -> list[Result]:
    _idle_mb(2)  # A server that has to compile its modules uses more memory.
    worker_mb = (_idle_mb(6) - _idle_mb(2)) / 4
    with create_cluster(1, workers=1) as (nodes, _):
        cluster = GrowingCluster(nodes, (), scale)
        cluster.grow(1)
        with cluster.population() as population:
            empty, sessions = _valkey_kb(), population.enter()
            population.run("posts", count=sessions)
            active = _valkey_kb()
        # Many guilds would hide the cost in preallocated space, and a burst in compressed batches.
        with ExitStack() as stack:
            author = Population(stack, nodes, population.people[:1])
            author.enter()
            before = _valkey_kb()
            messages = author.run("posts", rate=20, seconds=scale.of(30, 2))
            message_kb = (_valkey_kb() - before) / messages
    return [
        Result("worker.memory", f"{worker_mb:.0f}", "", None),
        Result("valkey.session", f"{(active - empty) / sessions:.1f}", "", None),
        Result("valkey.message", f"{message_kb:.1f}", "", None),
    ]


async def _guild_bytes(members: int) -> list[int]:
    """Return a leader's heap for a guild, and for a second one with the same accounts."""
    env, user_ids = await GatewayEnv.build(), range(FIRST_USER_ID, FIRST_USER_ID + members)
    try:
        runtime, guild_ids = env.runtime, (GUILD_ID, GUILD_ID + 100)
        users = [User(id=i, username=f"user{i % members}", global_name="A name") for i in user_ids]
        await runtime.metadata.commit(users, [])
        for guild_id in guild_ids:
            await env.guild(guild_id, user_ids[0])
            rows = [Member(guild_id=guild_id, user_id=i, joined_at_ms=JOINED_MS) for i in user_ids]
            await runtime.metadata.commit(rows, [])
        sizes: list[int] = []
        for guild_id in guild_ids:
            tracemalloc.start()
            aggregate = await runtime.load_aggregate(guild_id)
            assert aggregate.snapshot.member_count == members
            gc.collect()
            sizes.append(tracemalloc.get_traced_memory()[0])
            tracemalloc.stop()
        return sizes
    finally:
        await env.close()


@scenario("scaleout.member", rounds=1)
def member_memory(scale: Scale) -> list[Result]:
    small = scale.of(15_000, 500)
    sizes = {members: asyncio.run(_guild_bytes(members)) for members in (small, 2 * small)}
    with_account, alone = (Line.through(*((n, sizes[n][i]) for n in sizes)).slope for i in (0, 1))
    return [Result("scaleout.member", f"{alone:.0f} / {with_account - alone:.0f}", "", None)]
