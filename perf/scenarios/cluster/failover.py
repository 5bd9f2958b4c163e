"""Measures a three-node cluster: chat downtime on failover, and CPU time per process."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Generator
from contextlib import AsyncExitStack, contextmanager
from pathlib import Path
from typing import Any

from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    cpu_ns,
    descendants,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import ClusterGuild, Outage, take_down, three_nodes
from tests.support.harness import Client
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server

FAILURES: dict[str, tuple[Outage, int]] = {
    "outage.kill": ("kill", 0),
    "outage.freeze": ("freeze", 0),
    "outage.cut": ("cut", 0),
    "outage.stop": ("stop", 0),
    "outage.other": ("freeze", 1),
}
"""The kind of each failure, and its node, counted from the leader."""

GOAL_S = 5

OUTAGE_S = 5.5
"""Duration of the failure of a node that is not the leader, in seconds."""

CONCURRENCY = 16
"""Number of users who send requests concurrently."""

WORKERS = 4
"""Number of workers on the other two nodes, to measure the cost of further ones."""

READERS = 64
"""Number of connections that read without a pause."""

WORKLOADS = "post", "page", "channels", "login"

Workload = Callable[[Client], Awaitable[object]]


def error_with_logs(place: Path, error: Exception) -> BenchmarkError:
    """Return an error with the last warnings of the nodes in a folder."""
    logs = "".join(path.read_text() for path in place.glob("node*.log"))
    errors = sorted(line for line in logs.splitlines() if "Z info " not in line and "Z " in line)
    return BenchmarkError("\n".join([repr(error), *errors[-10:]]))


@contextmanager
def run_cluster(
    *, apart: bool = False, roles: tuple[str, ...] = (), **env: Any
) -> Generator[list[Node]]:
    """Run three nodes during the block. A failure names their errors."""
    with tempfile.TemporaryDirectory() as place:
        s3 = S3Server(Path(place))
        try:
            with three_nodes(Path(place), s3, apart=apart, roles=roles, **env) as nodes:
                yield nodes
        except (AssertionError, ExceptionGroup, OSError) as error:
            raise error_with_logs(Path(place), error) from error
        finally:
            s3.kill()


async def _pause_s(crowd: ClusterGuild, outage: Outage, place: int) -> float:
    traffic = await crowd.traffic()
    async with asyncio.timeout(90), traffic.running(), crowd.failure(outage, place) as node:
        await asyncio.sleep(OUTAGE_S if place else 0)
        await traffic.flows(without=node)
    progress(f"  {outage} {node.data.name}: {traffic.pause_s(node):.1f} s")
    return traffic.pause_s(node)


@scenario(*FAILURES)
def outage(scale: Scale) -> list[Result]:
    found: dict[str, Values] = {key: [] for key in FAILURES}
    with run_cluster(apart=True) as nodes:
        crowd = ClusterGuild(nodes)
        for key in [*FAILURES] * ((scale.rounds + 1) // 2):
            found[key].append(asyncio.run(_pause_s(crowd, *FAILURES[key])))
    return [
        Result(key, format_spread(its, 1), f"≤ {GOAL_S}", max(its) <= GOAL_S)
        for key, its in found.items()
    ]


class CpuBenchmark:
    """Users at the second node, while the first one is the leader."""

    def __init__(self, nodes: list[Node], scale: Scale) -> None:
        self.nodes, self.scale = nodes, scale
        self.guild_env = GuildEnv(nodes[1])
        self.people = [self.guild_env.member("cat") for _ in range(CONCURRENCY)]

    async def post(self, who: Client) -> None:
        await self.guild_env.say(who, "word " * 20)

    async def converse(self) -> None:
        """Write a page of messages. A tenth each has a reply, a mention or a reaction."""
        guild_env, last = self.guild_env, ""
        for number in range(50):
            who, text = self.people[number % 5], "word " * 20
            extra = {"message_reference": {"message_id": last}} if number % 10 == 3 else {}
            text += f"<@{self.people[0].id}>" if number % 10 == 6 else ""
            last = (await guild_env.say(who, text, **extra))["id"]
            if number % 10 == 9:
                path = f"/channels/{guild_env.channel}/messages/{last}/reactions/🔥/@me"
                assert (await who.call("PUT", path)).status == 204

    def pids(self) -> tuple[int, int]:
        """Return the processes of the leader and of the users' worker."""
        assert self.nodes[1].process is not None
        _, *started = descendants(self.nodes[1].process.pid)
        return self.nodes[0].member(), next(pid for pid in started if pid != self.nodes[1].member())

    def read_us(self, path: str) -> list[Values]:
        """Return `cpu_us` of a read, while the worker gets as many as it can answer."""
        node: Any = self.nodes[1]
        node.name, pids = "node", self.pids()
        requests = node.data.with_name("requests")
        requests.write_text("".join(f"GET /api/v10{path} {who.token}\n" for who in self.people))
        found: list[Values] = [[], []]
        count = self.scale.of(5_000, 200)
        with LoadGenerator(node) as load:
            for _ in range(1 + self.scale.rounds):
                before = [*map(cpu_ns, pids)]
                load.ask("run", requests=requests, conns=READERS, count=count)
                for its, pid, was in zip(found, pids, before, strict=True):
                    its.append((cpu_ns(pid) - was) / 1000 / count)
        return [its[1:] for its in found]

    async def login(self, who: Client) -> None:
        await (await who.connect()).close()

    async def cpu_us(self, workload: Workload, people: list[Client], times: int) -> list[Values]:
        """Return the CPU time per operation in each round, for the leader and the users' worker."""

        async def repeat(who: Client) -> None:
            for _ in range(self.scale.of(times, 10)):
                await workload(who)

        pids = self.pids()
        found: list[Values] = [[], []]
        for _ in range(1 + self.scale.rounds):
            before = [*map(cpu_ns, pids)]
            await asyncio.gather(*map(repeat, people))
            for its, pid, was in zip(found, pids, before, strict=True):
                its.append((cpu_ns(pid) - was) / 1000 / len(people) / self.scale.of(times, 10))
        return [its[1:] for its in found]  # The first round warms up.

    async def heard(
        self, workload: Workload, people: list[Client], times: int, each: int
    ) -> list[Values]:
        """Return `cpu_us` while `each` users listen on each of the other two nodes."""
        async with AsyncExitStack() as stack:
            for node in self.nodes[1:] * each:
                who = self.guild_env.member("dan")
                who.server = node
                stack.push_async_callback((await who.connect()).close)
            return await self.cpu_us(workload, people, times)

    async def further_us(self) -> Values:
        """Return what one more worker with listeners adds to the leader's time for a message."""
        alone = self.post, self.people[:1], 100, 5 * WORKERS
        few, _ = await self.heard(*alone)
        await self.people[0].close()
        for node in self.nodes[1:]:
            async with take_down(node, "stop"):
                node.env["HEARTH_SERVER_WORKERS"] = str(WORKERS)
        many, _ = await self.heard(*alone)
        progress(
            f"  one message at a time: {format_spread(few, 0)} µs, with more workers "
            f"{format_spread(many, 0)}"
        )
        return [(item - median(few)) / (2 * (WORKERS - 1)) for item in many]

    async def measure(self) -> dict[str, Values]:
        guild_env, found = self.guild_env, dict[str, Values]()
        try:
            costs = {"post": await self.heard(self.post, self.people, 40, 1)}
            await self.converse()
            page = f"/channels/{guild_env.channel}/messages?limit=50"
            for name, path in (("page", page), ("channels", f"/guilds/{guild_env.guild}/channels")):
                costs[name] = await asyncio.to_thread(self.read_us, path)
            costs["login"] = await self.heard(self.login, self.people, 10, 1)
            for name, both in costs.items():
                found[f"cluster.{name}.owner"], found[f"cluster.{name}.door"] = both
            return found | {"cluster.further": await self.further_us()}
        finally:
            for who in self.people:
                await who.close()


@scenario(
    *(f"cluster.{workload}.{of}" for workload in WORKLOADS for of in ("owner", "door")),
    "cluster.further",
)
def cluster(scale: Scale) -> list[Result]:
    with run_cluster(roles=("jobs", "gateway,rest", "gateway,rest")) as nodes:
        found = asyncio.run(CpuBenchmark(nodes, scale).measure())
    return [Result(key, format_spread(its, 0), "", None) for key, its in found.items()]
