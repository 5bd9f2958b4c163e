"""Measures servers with many guilds: CPU time, and the downtime when the leader is killed."""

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

from perf.scenarios.cluster.failover import GOAL_S
from perf.support.harness import BenchmarkError, cpu_ns, format_spread, progress
from perf.support.population import Population, SeededUser, run_in_cluster, run_on_one_machine
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.cluster.nodes import Node, coordinator
from tests.support.cluster.outages import kill, start_all
from tests.support.cluster.text_traffic import FailoverClient, Listener
from tests.support.harness import Client, Server, wait_until
from tests.support.integration.workers import leader_pid

PARTS = "login", "posts", "pages", "pause", "stop", "lost"

POST_INTERVAL_S = 200
"""Time between two messages of a user who is online, in seconds."""

SAMPLED_USERS = 40
"""Number of users whose messages count only once their own session has them."""

WARMUP_S = 12.0
"""Time in which a node that has started takes over its partitions, in seconds."""


async def _pause_s(population: Population, fail: Callable[[], object], seconds: float) -> float:
    """Post in all guilds during a failure, and return the longest wait of any user."""
    chance, waits = random.Random(1), [0.0]

    def visitor(who: SeededUser) -> tuple[Client, int, list[Server]]:
        frontend = chance.choice(population.frontends)
        return Client(frontend, who.id, who.token, name=""), who.channels[0], [frontend]

    async def write(who: FailoverClient) -> None:
        began = time.monotonic()
        body = {"content": "word " * 20, "nonce": secrets.token_hex(8), "enforce_nonce": True}
        session = who.session if isinstance(who, Listener) else None
        id = (await who.retry_request(http, "POST", json=body))["id"]
        while isinstance(who, Listener) and session and session is who.session:
            if id in session.messages:
                break
            await asyncio.sleep(0.02)
        waits.append(time.monotonic() - began)

    listeners = [Listener(*visitor(who)) for who in chance.sample(population.people, SAMPLED_USERS)]
    http = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
    async with asyncio.timeout(seconds + 120), http, asyncio.TaskGroup() as group:
        listening = [group.create_task(listener.run(http)) for listener in listeners]
        await wait_until(lambda: all(listener.session for listener in listeners))
        rate, began = max(10, len(population.people) / POST_INTERVAL_S), time.monotonic()
        async with asyncio.TaskGroup() as writing:
            for number in range(int(seconds * rate)):
                if number == int(rate):
                    fail()
                other = FailoverClient(*visitor(chance.choice(population.people)))
                is_watched = number >= rate and not number % 4
                writing.create_task(write(chance.choice(listeners) if is_watched else other))
                await asyncio.sleep(began + number / rate - time.monotonic())
        for task in listening:
            task.cancel()
    # On one machine, the leader has a quarter of the sessions itself.
    lost = sum(listener.sessions != [listener.session] for listener in listeners)
    if lost > (0 if len(population.frontends) > 1 else SAMPLED_USERS // 2):
        raise BenchmarkError(f"{lost} of {SAMPLED_USERS} watched sessions were lost")
    progress(f"  longest wait: {max(waits):.1f} s")
    return max(waits)


def _cpu_ms(nodes: list[Node], work: Callable[[], int], rounds: int) -> str:
    """Return the CPU time for a unit of `work`: of the leaders, and of the workers with users."""
    leaders = [node.member() for node in nodes[:2]]
    gateway_nodes = [(item.process.pid, item.member()) for item in nodes[2:] if item.process]

    def used() -> tuple[int, int]:
        return sum(map(cpu_ns, leaders)), sum(
            cpu_ns(node) - cpu_ns(member) for node, member in gateway_nodes
        )

    found: list[Values] = [[], []]
    for _ in range(rounds):
        before, count = used(), work()
        for its, was, now in zip(found, before, used(), strict=True):
            its.append((now - was) / 1e6 / count)
    shown = " / ".join(map(format_spread, found))
    progress(f"  {shown} ms")
    return shown


async def _stop(gateway_nodes: list[Node]) -> tuple[float, int]:
    """Stop the last node; return the seconds, and how many of its sessions the others lack."""

    async def sessions(nodes: list[Node]) -> int:
        return int(sum([await node.metric("hearth_sessions") or 0 for node in nodes]))

    before, began, process = (
        await sessions(gateway_nodes),
        time.monotonic(),
        gateway_nodes[-1].process,
    )
    assert process is not None
    process.send_signal(signal.SIGTERM)
    await asyncio.to_thread(process.wait)
    return time.monotonic() - began, before - await sessions(gateway_nodes[:-1])


def _measure(
    key: str, scale: Scale, accounts: int, gateway_nodes: int, workers: int
) -> list[Result]:
    rounds, seconds = (scale.rounds + 1) // 2, scale.of(8, 1)
    with run_in_cluster(accounts, gateway_nodes, workers) as (population, nodes):
        costs = {"login": _cpu_ms(nodes, population.enter, 1)}
        for name in "posts", "pages":
            population.run(name, seconds=seconds)
            costs[name] = _cpu_ms(nodes, partial(population.run, name, seconds=seconds), rounds)
        pauses: Values = []
        for _ in range(rounds):
            time.sleep(WARMUP_S)
            fail = partial(kill, asyncio.run(coordinator(nodes[:2])))
            pauses.append(asyncio.run(_pause_s(population, fail, scale.of(30, 8))))
            asyncio.run(start_all(nodes[:2]))
        lost = population.lost()
        stop_s, lacking = asyncio.run(_stop(nodes[2:]))
        lost += lacking
    return [
        *(Result(f"{key}.{name}", its, "", None) for name, its in costs.items()),
        Result(f"{key}.pause", format_spread(pauses, 1), f"≤ {GOAL_S}", max(pauses) <= GOAL_S),
        Result(f"{key}.stop", f"{stop_s:.0f}", "", None),
        Result(f"{key}.lost", str(lost), "0", not lost),
    ]


@scenario(*(f"town.{part}" for part in PARTS))
def cluster_100k_users(scale: Scale) -> list[Result]:
    return _measure("town", scale, scale.of(100_000, 1_000), gateway_nodes=3, workers=1)


@scenario(*(f"city.{part}" for part in PARTS))
def cluster_500k_users(scale: Scale) -> list[Result]:
    return _measure("city", scale, scale.of(500_000, 1_000), gateway_nodes=3, workers=1)


@scenario(*(f"hundred.{part}" for part in PARTS))
def cluster_100_workers(scale: Scale) -> list[Result]:
    return _measure("hundred", scale, scale.of(10_000, 1_000), scale.of(5, 2), scale.of(20, 2))


@scenario("townworkers")
def workers_100k_users(scale: Scale) -> list[Result]:
    with run_on_one_machine(scale.of(100_000, 1_000), workers=4) as population:
        population.enter()

        def fail() -> None:
            os.kill(leader_pid(population.frontends[0]), signal.SIGKILL)

        rounds = range((scale.rounds + 1) // 2)
        pauses = [asyncio.run(_pause_s(population, fail, scale.of(30, 4))) for _ in rounds]
    return [Result("townworkers", format_spread(pauses, 1), "≤ 2", max(pauses) <= 2)]
