"""Measures how the cost of a lease renewal grows with the cluster, and during a backup."""

import asyncio
from contextlib import AsyncExitStack
from pathlib import Path

import psycopg

from hearth.core.cluster.leases import LEASE_S, RENEWALS_PER_LEASE, LeaseState
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from perf.support.registry import Result, Scale, scenario
from tests.support.contract.leases import register
from tests.support.services import postgres

GOAL = 2

_BACKENDS_SQL = "SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'hearth%'"


async def _renewal_ms(leaders: int, backup_s: int, samples: int) -> float:
    address = postgres.server().create()
    async with AsyncExitStack() as stack:
        store = await PostgresClusterStore.open(address)
        stack.push_async_callback(store.close)
        holders = [await register(store) for _ in range(leaders)]
        sql = stack.enter_context(psycopg.connect(address, autocommit=True))

        async def renew(rounds: int) -> None:
            for holder in holders * rounds:
                await store.leases.renew(holder, LeaseState.READY)

        def cpu_ms() -> float:
            files = (Path(f"/proc/{pid}/schedstat") for (pid,) in sql.execute(_BACKENDS_SQL))
            return sum(int(file.read_text().split()[0]) for file in files) / 1e6

        if backup_s:
            sql.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        await renew(1 + int(backup_s * RENEWALS_PER_LEASE / LEASE_S))
        before = cpu_ms()
        await renew(samples // leaders)
        return (cpu_ms() - before) / samples


@scenario("scaleout.lease_renewal", rounds=1)
def lease_renewal(scale: Scale) -> list[Result]:
    samples = scale.of(2000, 40)
    small = asyncio.run(_renewal_ms(20, 0, samples))
    large = asyncio.run(_renewal_ms(scale.of(200, 40), scale.of(30, 1), samples))
    ratio, detail = large / small, {"small_ms": round(small, 3), "large_ms": round(large, 3)}
    return [Result("scaleout.lease_renewal", f"{ratio:.1f}", f"≤ {GOAL}", ratio <= GOAL, detail)]
