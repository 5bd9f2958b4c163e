"""Measures servers with many communities: CPU time, and the pause when the owner is killed."""

from __future__ import annotations

import asyncio
import os
import random
import secrets
import signal
import time
from collections.abc import Callable
from functools import partial

import aiohttp

from perf.clusters import GOAL_S
from perf.harness import Failed, cpu_ns, say, spread
from perf.population import Person, Town, in_a_cluster, on_one_machine
from perf.rows import Figure, Scale, Values, row
from tests.doors.test_workers import owner_of
from tests.harness import Client, Server, until
from tests.nodes import Node, owner
from tests.outages import kill, whole
from tests.traffic import Listener, Visitor

PARTS = "login", "posts", "pages", "pause", "stop", "lost"

EVERY_S = 200
"""Time between two messages of a person who is online, in seconds."""

WATCHED = 40
"""Number of people whose messages count only once their own session has them."""

CALM_S = 12.0
"""Time in which a node that has started gets its vote and all messages, in seconds."""


async def _pause_s(town: Town, fail: Callable[[], object], seconds: float) -> float:
    """Let people write in all communities during a failure; return the longest wait of anybody."""
    chance, waits = random.Random(1), [0.0]

    def visitor(who: Person) -> tuple[Client, int, list[Server]]:
        door = chance.choice(town.doors)
        return Client(door, who.id, who.token, name=""), who.channels[0], [door]

    async def write(who: Visitor) -> None:
        began = time.monotonic()
        body = {"content": "word " * 20, "nonce": secrets.token_hex(8), "enforce_nonce": True}
        session = who.session if isinstance(who, Listener) else None
        id = (await who.insist(http, "POST", json=body))["id"]
        while isinstance(who, Listener) and session and session is who.session:
            if id in session.messages:
                break
            await asyncio.sleep(0.02)
        waits.append(time.monotonic() - began)

    listeners = [Listener(*visitor(who)) for who in chance.sample(town.people, WATCHED)]
    http = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
    async with asyncio.timeout(seconds + 120), http, asyncio.TaskGroup() as group:
        listening = [group.create_task(each.run(http)) for each in listeners]
        await until(lambda: all(each.session for each in listeners))
        rate, began = max(10, len(town.people) / EVERY_S), time.monotonic()
        async with asyncio.TaskGroup() as writing:
            for number in range(int(seconds * rate)):
                if number == int(rate):
                    fail()
                other = Visitor(*visitor(chance.choice(town.people)))
                is_watched = number >= rate and not number % 4
                writing.create_task(write(chance.choice(listeners) if is_watched else other))
                await asyncio.sleep(began + number / rate - time.monotonic())
        for task in listening:
            task.cancel()
    # On one machine, the owner has a quarter of the sessions itself.
    lost = sum(each.sessions != [each.session] for each in listeners)
    if lost > (0 if len(town.doors) > 1 else WATCHED // 2):
        raise Failed(f"{lost} of {WATCHED} watched sessions were lost")
    say(f"  longest wait: {max(waits):.1f} s")
    return max(waits)


def _cpu_ms(nodes: list[Node], work: Callable[[], int], rounds: int) -> str:
    """Return the CPU time for a unit of `work`: of the owner, and of the workers with people."""
    pid = asyncio.run(owner(nodes[:2])).member()
    doors = [(each.process.pid, each.member()) for each in nodes[2:] if each.process]

    def used() -> tuple[int, int]:
        return cpu_ns(pid), sum(cpu_ns(node) - cpu_ns(member) for node, member in doors)

    found: list[Values] = [[], []]
    for _ in range(rounds):
        before, count = used(), work()
        for its, was, now in zip(found, before, used(), strict=True):
            its.append((now - was) / 1e6 / count)
    shown = " / ".join(map(spread, found))
    say(f"  {shown} ms")
    return shown


async def _stop(doors: list[Node]) -> tuple[float, int]:
    """Stop the last node; return the seconds, and how many of its sessions the others lack."""

    async def sessions(nodes: list[Node]) -> int:
        return int(sum([await each.metric("hearth_sessions") or 0 for each in nodes]))

    before, began, process = await sessions(doors), time.monotonic(), doors[-1].process
    assert process is not None
    process.send_signal(signal.SIGTERM)
    await asyncio.to_thread(process.wait)
    return time.monotonic() - began, before - await sessions(doors[:-1])


def _measure(key: str, scale: Scale, accounts: int, doors: int, workers: int) -> list[Figure]:
    rounds, seconds = (scale.rounds + 1) // 2, scale.of(8, 1)
    with in_a_cluster(accounts, doors, workers) as (town, nodes):
        costs = {"login": _cpu_ms(nodes, town.enter, 1)}
        for name in "posts", "pages":
            town.run(name, seconds)
            costs[name] = _cpu_ms(nodes, partial(town.run, name, seconds), rounds)
        pauses: Values = []
        for _ in range(rounds):
            time.sleep(CALM_S)
            fail = partial(kill, asyncio.run(owner(nodes[:2])))
            pauses.append(asyncio.run(_pause_s(town, fail, scale.of(30, 8))))
            asyncio.run(whole(nodes[:2]))
        lost = town.lost()
        stop_s, lacking = asyncio.run(_stop(nodes[2:]))
        lost += lacking
    return [
        *(Figure(f"{key}.{name}", its, "", None) for name, its in costs.items()),
        Figure(f"{key}.pause", spread(pauses, 1), f"≤ {GOAL_S}", max(pauses) <= GOAL_S),
        Figure(f"{key}.stop", f"{stop_s:.0f}", "", None),
        Figure(f"{key}.lost", str(lost), "0", not lost),
    ]


@row(*(f"town.{each}" for each in PARTS))
def town(scale: Scale) -> list[Figure]:
    return _measure("town", scale, scale.of(100_000, 1_000), doors=3, workers=1)


@row(*(f"city.{each}" for each in PARTS))
def city(scale: Scale) -> list[Figure]:
    return _measure("city", scale, scale.of(500_000, 1_000), doors=3, workers=1)


@row(*(f"hundred.{each}" for each in PARTS))
def hundred(scale: Scale) -> list[Figure]:
    return _measure("hundred", scale, scale.of(10_000, 1_000), scale.of(5, 2), scale.of(20, 2))


@row("townworkers")
def townworkers(scale: Scale) -> list[Figure]:
    with on_one_machine(scale.of(100_000, 1_000), workers=4) as town:
        town.enter()

        def fail() -> None:
            os.kill(owner_of(town.doors[0]), signal.SIGKILL)

        rounds = range((scale.rounds + 1) // 2)
        pauses = [asyncio.run(_pause_s(town, fail, scale.of(30, 4))) for _ in rounds]
    return [Figure("townworkers", spread(pauses, 1), "≤ 2", max(pauses) <= 2)]
