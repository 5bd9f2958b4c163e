"""Limits hold when several leaders count."""

import asyncio
from contextlib import suppress

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.runtime.counters import (
    AtomicCounters,
    PartitionCounters,
    PersistentCounters,
    RequestTotals,
)
from hearth.runtime.rate_limits import GlobalRateLimiter
from tests.support.integration.bus import ClusterWorker, InProcessCluster, UnreliableBroker
from tests.support.integration.gateway import ANN, BOB, TEXT

KEY = "name", "ann", None


class RacingBroker(UnreliableBroker):
    async def get(self, *arguments: object) -> object:
        self._fail_if(self.is_cut)
        return await asyncio.sleep(0, await self.inner.get(*arguments))


async def test_failures_and_quotas_are_shared_or_else_local(cluster: InProcessCluster) -> None:
    broker, clock = RacingBroker(cluster.broker), cluster.env.clock
    leaders, now = [PersistentCounters() for _ in range(3)], clock.now()
    for counters in leaders:
        counters.shared = AtomicCounters(counters, broker, clock)

    async def allowed_attempts() -> int:
        return (await asyncio.gather(*(c.attempt(KEY, 5, now) for c in leaders * 9))).count(0)

    assert await allowed_attempts() == 5
    await leaders[0].reset_failures(KEY)
    assert await allowed_attempts() == 5
    cluster.broker.clear()
    assert await allowed_attempts() == 0
    for broker.is_cut, user_id, allowed in (False, ANN, 4), (True, BOB, 3 * 4):
        waits = await asyncio.gather(*(c.use(c.letters, user_id, 4, now) for c in leaders * 9))
        assert waits.count(0) == allowed


async def test_slow_mode_follows_its_partition(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    for leader in cluster.leaders:
        own = leader.runtime
        PartitionCounters(
            own.counters, leader.broker, own.clock, own.partitions, own.cached_aggregate_id_of
        )
    await worker.call("update_channel", ANN, {"rate_limit_per_user": 60}, channel_id=TEXT)
    await worker.call("create_message", BOB, {"content": "one"}, channel_id=TEXT)
    for left_s in 40, 20:
        await cluster.hand_over()
        cluster.env.clock.seconds += 20
        with pytest.raises(ApiError) as refusal:
            await worker.call("create_message", BOB, {"content": "two"}, channel_id=TEXT)
        assert refusal.value.extra["retry_after"] == left_s
    assert [count.amount for count in cluster.leader.runtime.counters.slow_mode.rows.values()] == [
        1
    ]


@pytest.mark.parametrize(
    ("per_step", "least", "most"), [(2, 400, 400), (5, 400, 560), (60, 400, 600)]
)
async def test_a_user_gets_50_requests_a_second_from_all_leaders_together(
    cluster: InProcessCluster, per_step: int, least: int, most: int
) -> None:
    clock, allowed = cluster.env.clock, 0
    cluster.env.runtime.settings.scale = 1.0
    limiters = {}
    for leader in cluster.leaders:
        totals = leader.runtime.counters.request_totals = RequestTotals(
            leader.broker, clock, lambda: 2
        )
        await totals.report()
        limiters[GlobalRateLimiter(leader.runtime)] = totals
    for _ in range(100):
        for limiter, totals in limiters.items():
            with suppress(ApiError):
                for _ in range(per_step):
                    limiter.count(Principal(kind="user", user_id=BOB))
                    allowed += 1
            await totals.report()
        clock.seconds += 0.1
    assert least <= allowed <= most
