"""People and communities take turns, and nobody's backlog takes every slot."""

import asyncio
import random
import threading
import time
from collections import Counter

import pytest

from hearth.util import fair_queue
from hearth.util.fair_queue import FairQueue, on_behalf_of, share_loop
from hearth.util.loop import run_loop


class Visitors:
    """Tasks that each hold a slot until the test lets them go."""

    def __init__(self, queue):
        self.queue = queue
        self.inside = []
        self.tasks = []

    async def send(self, *requesters):
        for requester in requesters:
            with on_behalf_of(*requester):
                self.tasks.append(asyncio.create_task(self._visit(requester)))
        await self.settle()

    async def _visit(self, requester):
        async with self.queue.turn():
            visit = requester, asyncio.Event()
            self.inside.append(visit)
            try:
                await visit[1].wait()
            finally:
                self.inside.remove(visit)

    async def settle(self):
        for _ in range(6):
            await asyncio.sleep(0)

    async def finish_one(self):
        requester, done = self.inside[0]
        done.set()
        await self.settle()
        return requester

    async def finish_all(self):
        order = []
        while self.inside:
            order.append(await self.finish_one())
        assert all(task.done() for task in self.tasks)
        return order


async def test_a_backlog_delays_others_by_one_task():
    visitors = Visitors(FairQueue())
    await visitors.send(*[("ann",)] * 3, ("bob",), ("cat",))
    assert await visitors.finish_all() == [("ann",), ("bob",), ("cat",), ("ann",), ("ann",)]


async def test_many_communities_give_a_person_no_more_turns():
    visitors = Visitors(FairQueue())
    await visitors.send(("ann", 1), ("ann", 2), ("ann", 3), ("bob", 4))
    assert (await visitors.finish_all())[1] == ("bob", 4)


async def test_many_members_give_a_community_no_more_turns():
    visitors = Visitors(FairQueue())
    await visitors.send(("ann", 1), ("bob", 1), ("cat", 1), ("dan", 2))
    assert (await visitors.finish_all())[1] == ("dan", 2)


async def test_members_of_one_community_take_turns():
    visitors = Visitors(FairQueue())
    await visitors.send(*[("ann", 1)] * 3, ("bob", 1))
    assert (await visitors.finish_all())[1] == ("bob", 1)


@pytest.mark.parametrize("seed", range(20))
async def test_shares_hold_and_no_slot_is_lost_to_cancellations(seed):
    rng = random.Random(seed)
    queue = FairQueue(4, per_person=2, per_community=3)
    visitors = Visitors(queue)
    for _ in range(60):
        await visitors.send((rng.choice("abc"), rng.choice([1, 1, 2])))
        if visitors.inside and rng.random() < 0.4:
            visitors.inside[0][1].set()
        # A cancellation can meet a task before, at and after the moment of its turn.
        for _ in range(rng.randrange(4)):
            await asyncio.sleep(0)
        if rng.random() < 0.4:
            rng.choice(visitors.tasks).cancel()
        await visitors.settle()
        held = Counter(key for requester, _ in visitors.inside for key in requester)
        assert len(visitors.inside) <= 4
        assert all(count <= (2 if isinstance(key, str) else 3) for key, count in held.items())
    await visitors.finish_all()
    await visitors.send(("a", 1), ("b", 2), ("c", 3), ("d", 4))
    assert len(visitors.inside) == 4
    await visitors.finish_all()
    assert not queue.is_full(1)


async def test_a_full_queue_refuses_those_who_fill_it_first():
    visitors = Visitors(FairQueue())

    def is_refused(person):
        with on_behalf_of(person):
            return visitors.queue.is_full(2)

    await visitors.send(("ann",), ("ann",))
    assert (is_refused("ann"), is_refused("bob")) == (True, False)
    await visitors.send(("bob",), ("cat",))
    assert is_refused("dan")
    await visitors.finish_all()


async def test_a_thread_keeps_its_slot_after_its_caller_gives_up():
    queue, release = FairQueue(), threading.Event()
    visitors = Visitors(queue)
    caller = asyncio.create_task(queue.run(release.wait))
    await visitors.settle()
    caller.cancel()
    await visitors.settle()
    assert queue.is_full(1)
    release.set()
    assert await queue.run(lambda: "next") == "next"


async def test_the_work_of_a_community_does_not_starve_its_members():
    visitors = Visitors(FairQueue())
    await visitors.send(*[(0, 7)] * 3, ("ann", 7))
    assert await visitors.finish_all() == [(0, 7), ("ann", 7), (0, 7), (0, 7)]


def test_a_burst_of_slow_requests_lets_others_go_in_between(monkeypatch):
    monkeypatch.setattr(fair_queue, "MAX_LOOP_SHARE_S", 0.005)
    events = []

    async def request(person):
        with on_behalf_of(person):
            await share_loop()
        events.append(person)
        time.sleep(0.006)  # noqa: ASYNC251 - work on the event loop
        asyncio.get_running_loop().call_soon(events.append, "|")

    async def burst():
        await asyncio.gather(*map(request, ["ann", "ann", "ann", "bob"]))

    run_loop(burst())
    assert events[:3] == ["ann", "bob", "|"]
    assert "ann ann" not in " ".join(events)
