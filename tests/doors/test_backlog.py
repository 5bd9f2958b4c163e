"""A worker sends the requests that have waited for a new owner in order, a few at a time."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import Refused
from hearth.core.operations import OPERATIONS, SYSTEM, Principal
from hearth.net.workers import backlog
from hearth.world.gate import call
from tests.doors.followers import Follower, Followers, following
from tests.doors.inside import ANN, DEN, Inside
from tests.harness import until

CALLS, AT_ONCE = 10, 2


@pytest.fixture
async def group(
    inside: Inside, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Followers]:
    monkeypatch.setattr(backlog, "AT_ONCE", AT_ONCE)
    monkeypatch.setattr(backlog, "LOOK_S", 3600.0)
    async with following(inside, tmp_path) as made:
        yield made


async def piled_up(group: Followers) -> tuple[Follower, list[asyncio.Task[object]], asyncio.Lock]:
    """Return a worker with requests for a new owner. These wait until the lock is released."""
    worker, rename = await group.follower(), OPERATIONS["update_guild"]
    await group.next_owner()
    lock = (await group.world.home(DEN)).busy.turn
    await lock.acquire()
    ann, at = Principal(kind="user", user_id=ANN), {"guild_id": DEN}
    group.world.settings.scale = 1000.0
    assert rename.body is not None
    bodies = [rename.body(name=f"name {n}") for n in range(CALLS)]
    calls = [asyncio.create_task(call(worker.world, rename, ann, at, each)) for each in bodies]
    await until(lambda: len(worker.line._backlog._waiting) == CALLS - AT_ONCE)
    await until(lambda: group.world.homes[DEN].busy.calls == AT_ONCE)
    return worker, calls, lock


async def test_a_new_owner_gets_a_few_requests_at_a_time_in_order(group: Followers) -> None:
    worker, calls, lock = await piled_up(group)
    names: list[str] = []
    group.world.bus.subscribe(lambda c: names.extend(e.name for e in c.save if e.id == DEN))
    # Heartbeats of voice and other inner calls do not wait.
    await call(worker.world, OPERATIONS["is_connected"], SYSTEM, {"user_id": ANN})
    calls.pop(5).cancel()
    lock.release()
    await asyncio.gather(*calls)
    assert names == [f"name {n}" for n in range(CALLS) if n != 5]


async def test_slow_requests_hold_the_others_up_only_for_a_while(
    group: Followers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backlog, "LOOK_S", 1.0)
    _, calls, lock = await piled_up(group)
    await until(lambda: group.world.homes[DEN].busy.calls == CALLS)
    lock.release()
    await asyncio.gather(*calls)


async def test_unsent_requests_outlast_another_takeover(group: Followers) -> None:
    worker, calls, _ = await piled_up(group)
    worker.line._wire.cut()
    await group.next_owner()
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert [isinstance(each, Refused) for each in results] == [n < AT_ONCE for n in range(CALLS)]
