"""A worker sends the requests that have waited for a new leader in order, a few at a time."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, SYSTEM, Principal
from hearth.net.workers import backlog
from hearth.runtime.dispatch import dispatch_operation
from tests.support.harness import wait_until
from tests.support.integration.followers import Follower, InProcessMachine, in_process_machine
from tests.support.integration.gateway import ANN, GUILD_ID, GatewayEnv

CALLS, AT_ONCE = 10, 2


@pytest.fixture
async def group(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[InProcessMachine]:
    monkeypatch.setattr(backlog, "MAX_IN_FLIGHT", AT_ONCE)
    monkeypatch.setattr(backlog, "CHECK_INTERVAL_S", 3600.0)
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


async def piled_up(
    group: InProcessMachine,
) -> tuple[Follower, list[asyncio.Task[object]], asyncio.Lock]:
    """Return a worker with requests for a new leader. These wait until the lock is released."""
    worker, rename = await group.follower(), OPERATIONS["update_guild"]
    await group.replace_leader()
    lock = (await group.runtime.load_aggregate(GUILD_ID)).call_state.lock
    await lock.acquire()
    ann, at = Principal(kind="user", user_id=ANN), {"guild_id": GUILD_ID}
    group.runtime.settings.scale = 1000.0
    assert rename.body is not None
    bodies = [rename.body(name=f"name {n}") for n in range(CALLS)]
    calls = [
        asyncio.create_task(dispatch_operation(worker.runtime, rename, ann, at, body))
        for body in bodies
    ]
    await wait_until(lambda: len(worker.line._backlog._waiting) == CALLS - AT_ONCE)
    await wait_until(lambda: group.runtime.aggregates[GUILD_ID].call_state.calls == AT_ONCE)
    return worker, calls, lock


async def test_a_new_leader_gets_a_few_requests_at_a_time_in_order(group: InProcessMachine) -> None:
    worker, calls, lock = await piled_up(group)
    names: list[str] = []
    group.runtime.bus.subscribe(lambda c: names.extend(e.name for e in c.save if e.id == GUILD_ID))
    # Heartbeats of voice and other inner calls do not wait.
    await dispatch_operation(worker.runtime, OPERATIONS["is_connected"], SYSTEM, {"user_id": ANN})
    calls.pop(5).cancel()
    lock.release()
    await asyncio.gather(*calls)
    assert names == [f"name {n}" for n in range(CALLS) if n != 5]


async def test_slow_requests_hold_the_others_up_only_for_a_while(
    group: InProcessMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backlog, "CHECK_INTERVAL_S", 1.0)
    _, calls, lock = await piled_up(group)
    await wait_until(lambda: group.runtime.aggregates[GUILD_ID].call_state.calls == CALLS)
    lock.release()
    await asyncio.gather(*calls)


async def test_unsent_requests_outlast_another_takeover(group: InProcessMachine) -> None:
    worker, calls, _ = await piled_up(group)
    worker.line._connection.abort()
    await group.replace_leader()
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert [isinstance(result, ApiError) for result in results] == [
        n < AT_ONCE for n in range(CALLS)
    ]
