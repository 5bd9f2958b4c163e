"""A new leader reports lost sessions promptly, but not while their worker can return."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster import leader
from tests.integration.support.followers import Follower, InProcessCluster, in_process_cluster
from tests.integration.support.gateway import BOB, GatewayEnv
from tests.support.harness import WAIT_TIMEOUT_S, wait_until


@pytest.fixture
async def group(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[InProcessCluster]:
    monkeypatch.setattr(leader, "JOIN_GRACE_S", 10 * WAIT_TIMEOUT_S)
    async with in_process_cluster(gateway_env, tmp_path) as created:
        yield created


async def take_over(group: InProcessCluster, pool_size: int, *workers: Follower) -> None:
    """Begin a new leader, which only the first of the workers has found."""
    for worker in workers:
        worker.line.join_request = replace(
            worker.line.join_request,
            crew=pool_size,
            place=worker.line.join_request.place or worker.line.join_request.number,
        )
        await worker.cut()
    await group.replace_leader()
    await workers[0].reconnect()


async def waits(search: asyncio.Task[bytes], worker: Follower) -> bool:
    for _ in range(10):
        await worker.line.digest()
    return not search.done()


async def test_a_search_ends_when_the_last_worker_has_come(group: InProcessCluster) -> None:
    early, late = await group.follower(1), await group.follower(2)
    await late.connect(BOB)
    (kept,) = late.gateway.sessions
    await take_over(group, 2, early, late)
    searches = [asyncio.create_task(early.line.find_session(item)) for item in (kept, "0" * 32)]
    assert all([await waits(search, early) for search in searches])
    await late.reconnect()
    found, lost = await asyncio.wait_for(asyncio.gather(*searches), WAIT_TIMEOUT_S)
    assert (bool(found), lost) == (True, b"")


async def test_a_worker_and_its_successor_count_once(group: InProcessCluster) -> None:
    old, new = await group.follower(1), await group.follower(2)
    new.line.join_request = replace(new.line.join_request, place=1)
    await take_over(group, 2, old, new)
    await new.reconnect()
    search = asyncio.create_task(old.line.find_session("0" * 32))
    assert await waits(search, old)
    search.cancel()


@pytest.mark.parametrize("reason", ["another node works", "an earlier version"])
async def test_a_search_waits_if_workers_may_be_missing(
    group: InProcessCluster, reason: str
) -> None:
    worker = await group.follower()
    await take_over(group, 0 if reason == "an earlier version" else 1, worker)
    if reason == "another node works":
        group.owner._healthy_nodes = lambda: [NodeAddress("127.0.0.2", 7000)]
    search = asyncio.create_task(worker.line.find_session("0" * 32))
    assert await waits(search, worker)
    search.cancel()


async def test_a_search_waits_for_a_worker_that_has_just_lost_its_wire(
    group: InProcessCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader, "JOIN_GRACE_S", 0.0)
    asking, stalled = await group.follower(1), await group.follower(2)
    await stalled.connect(BOB)
    (kept,) = stalled.gateway.sessions
    await stalled.cut()
    await wait_until(lambda: len(group.owner.workers) == 1)
    monkeypatch.setattr(leader, "REJOIN_GRACE_S", 2.0)
    search = asyncio.create_task(asking.line.find_session(kept))
    assert await waits(search, asking)
    await stalled.reconnect()
    assert await search
