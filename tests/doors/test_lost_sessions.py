"""A new owner says soon that a session is lost, but never while its worker can still come."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.core.cluster.nodes import Address
from hearth.net.cluster import owner
from tests.doors.followers import Follower, Followers, following
from tests.doors.inside import BOB, Inside
from tests.harness import WAIT_S, until


@pytest.fixture
async def group(
    inside: Inside, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Followers]:
    monkeypatch.setattr(owner, "ARRIVE_S", 10 * WAIT_S)
    async with following(inside, tmp_path) as made:
        yield made


async def take_over(group: Followers, crew: int, *workers: Follower) -> None:
    """Begin a new owner, which only the first of the workers has found."""
    for each in workers:
        each.line.me = replace(
            each.line.me, crew=crew, place=each.line.me.place or each.line.me.number
        )
        await each.cut()
    await group.next_owner()
    await workers[0].mend()


async def waits(search: asyncio.Task[bytes], worker: Follower) -> bool:
    for _ in range(10):
        await worker.line.digest()
    return not search.done()


async def test_a_search_ends_when_the_last_worker_has_come(group: Followers) -> None:
    early, late = await group.follower(1), await group.follower(2)
    await late.connect(BOB)
    (kept,) = late.gateway.sessions
    await take_over(group, 2, early, late)
    searches = [asyncio.create_task(early.line.find(each)) for each in (kept, "0" * 32)]
    assert all([await waits(each, early) for each in searches])
    await late.mend()
    found, lost = await asyncio.wait_for(asyncio.gather(*searches), WAIT_S)
    assert (bool(found), lost) == (True, b"")


async def test_a_worker_and_its_successor_count_once(group: Followers) -> None:
    old, new = await group.follower(1), await group.follower(2)
    new.line.me = replace(new.line.me, place=1)
    await take_over(group, 2, old, new)
    await new.mend()
    search = asyncio.create_task(old.line.find("0" * 32))
    assert await waits(search, old)
    search.cancel()


@pytest.mark.parametrize("reason", ["another node works", "an earlier version"])
async def test_a_search_waits_if_workers_may_be_missing(group: Followers, reason: str) -> None:
    worker = await group.follower()
    await take_over(group, 0 if reason == "an earlier version" else 1, worker)
    if reason == "another node works":
        group.owner._unharmed = lambda: [Address("127.0.0.2", 7000)]
    search = asyncio.create_task(worker.line.find("0" * 32))
    assert await waits(search, worker)
    search.cancel()


async def test_a_search_waits_for_a_worker_that_has_just_lost_its_wire(
    group: Followers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(owner, "ARRIVE_S", 0.0)
    asking, stalled = await group.follower(1), await group.follower(2)
    await stalled.connect(BOB)
    (kept,) = stalled.gateway.sessions
    await stalled.cut()
    await until(lambda: len(group.owner.workers) == 1)
    monkeypatch.setattr(owner, "REJOIN_S", 2.0)
    search = asyncio.create_task(asking.line.find(kept))
    assert await waits(search, asking)
    await stalled.mend()
    assert await search
