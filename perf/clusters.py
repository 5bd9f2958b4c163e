"""Measures three nodes: the pause of text after a failure, and the CPU time of each process."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Awaitable, Callable, Generator
from contextlib import AsyncExitStack, contextmanager
from pathlib import Path
from typing import Any

from perf.harness import Failed, Load, cpu_ns, descendants, median, say, spread
from perf.rows import Figure, Scale, Values, row
from tests.doors.conftest import Den
from tests.harness import Client
from tests.nodes import Node
from tests.outages import Crowd, Outage, away, three_nodes
from tests.s3_server import S3Server

FAILURES: dict[str, tuple[Outage, int]] = {
    "outage.kill": ("kill", 0),
    "outage.freeze": ("freeze", 0),
    "outage.cut": ("cut", 0),
    "outage.stop": ("stop", 0),
    "outage.other": ("freeze", 1),
}
"""The kind of each failure, and its node, counted from the owner."""

GOAL_S = 5

AWAY_S = 5.5
"""Duration of the failure of a node that is not the owner, in seconds."""

AT_ONCE = 16
"""Number of people who send requests at the same time."""

WORKERS = 4
"""Number of workers on the other two nodes, to measure the cost of further ones."""

READERS = 64
"""Number of connections that read without a pause."""

DEEDS = "post", "page", "channels", "login"

Deed = Callable[[Client], Awaitable[object]]


def failure(place: Path, error: Exception) -> Failed:
    """Return an error with the last warnings of the nodes in a folder."""
    logs = "".join(each.read_text() for each in place.glob("node*.log"))
    errors = sorted(line for line in logs.splitlines() if "Z info " not in line and "Z " in line)
    return Failed("\n".join([repr(error), *errors[-10:]]))


@contextmanager
def running(
    *, apart: bool = False, roles: tuple[str, ...] = (), **env: Any
) -> Generator[list[Node]]:
    """Run three nodes during the block. A failure names their errors."""
    with tempfile.TemporaryDirectory() as place:
        s3 = S3Server(Path(place))
        try:
            with three_nodes(Path(place), s3, apart=apart, roles=roles, **env) as nodes:
                yield nodes
        except (AssertionError, ExceptionGroup, OSError) as error:
            raise failure(Path(place), error) from error
        finally:
            s3.kill()


async def _pause_s(crowd: Crowd, outage: Outage, place: int) -> float:
    traffic = await crowd.traffic()
    async with asyncio.timeout(90), traffic.running(), crowd.failure(outage, place) as node:
        await asyncio.sleep(AWAY_S if place else 0)
        await traffic.flows(without=node)
    say(f"  {outage} {node.data.name}: {traffic.pause_s(node):.1f} s")
    return traffic.pause_s(node)


@row(*FAILURES)
def outage(scale: Scale) -> list[Figure]:
    found: dict[str, Values] = {key: [] for key in FAILURES}
    with running(apart=True) as nodes:
        crowd = Crowd(nodes)
        for key in [*FAILURES] * ((scale.rounds + 1) // 2):
            found[key].append(asyncio.run(_pause_s(crowd, *FAILURES[key])))
    return [
        Figure(key, spread(its, 1), f"≤ {GOAL_S}", max(its) <= GOAL_S) for key, its in found.items()
    ]


class Costs:
    """People at the second node, while the first one is the owner."""

    def __init__(self, nodes: list[Node], scale: Scale) -> None:
        self.nodes, self.scale = nodes, scale
        self.den = Den(nodes[1])
        self.people = [self.den.member("cat") for _ in range(AT_ONCE)]

    async def post(self, who: Client) -> None:
        await self.den.say(who, "word " * 20)

    async def converse(self) -> None:
        """Write a page of messages. A tenth each has a reply, a mention or a reaction."""
        den, last = self.den, ""
        for number in range(50):
            who, text = self.people[number % 5], "word " * 20
            more = {"message_reference": {"message_id": last}} if number % 10 == 3 else {}
            text += f"<@{self.people[0].id}>" if number % 10 == 6 else ""
            last = (await den.say(who, text, **more))["id"]
            if number % 10 == 9:
                path = f"/channels/{den.channel}/messages/{last}/reactions/🔥/@me"
                assert (await who.call("PUT", path)).status == 204

    def pids(self) -> tuple[int, int]:
        """Return the processes of the owner and of the people's worker."""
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
        with Load(node) as load:
            for _ in range(1 + self.scale.rounds):
                before = [*map(cpu_ns, pids)]
                load.ask("run", requests=requests, conns=READERS, count=count)
                for its, pid, was in zip(found, pids, before, strict=True):
                    its.append((cpu_ns(pid) - was) / 1000 / count)
        return [its[1:] for its in found]

    async def login(self, who: Client) -> None:
        await (await who.connect()).close()

    async def cpu_us(self, deed: Deed, people: list[Client], times: int) -> list[Values]:
        """Return the CPU time for one deed by round: of the owner, and of the people's worker."""

        async def repeat(who: Client) -> None:
            for _ in range(self.scale.of(times, 10)):
                await deed(who)

        pids = self.pids()
        found: list[Values] = [[], []]
        for _ in range(1 + self.scale.rounds):
            before = [*map(cpu_ns, pids)]
            await asyncio.gather(*map(repeat, people))
            for its, pid, was in zip(found, pids, before, strict=True):
                its.append((cpu_ns(pid) - was) / 1000 / len(people) / self.scale.of(times, 10))
        return [its[1:] for its in found]  # The first round warms up.

    async def heard(self, deed: Deed, people: list[Client], times: int, each: int) -> list[Values]:
        """Return `cpu_us` while `each` people listen on each of the other two nodes."""
        async with AsyncExitStack() as stack:
            for node in self.nodes[1:] * each:
                who = self.den.member("dan")
                who.server = node
                stack.push_async_callback((await who.connect()).close)
            return await self.cpu_us(deed, people, times)

    async def further_us(self) -> Values:
        """Return what one more worker with listeners adds to the owner's time for a message."""
        alone = self.post, self.people[:1], 100, 5 * WORKERS
        few, _ = await self.heard(*alone)
        await self.people[0].close()
        for node in self.nodes[1:]:
            async with away(node, "stop"):
                node.env["HEARTH_SERVER_WORKERS"] = str(WORKERS)
        many, _ = await self.heard(*alone)
        say(f"  one message at a time: {spread(few, 0)} µs, with more workers {spread(many, 0)}")
        return [(each - median(few)) / (2 * (WORKERS - 1)) for each in many]

    async def measure(self) -> dict[str, Values]:
        den, found = self.den, dict[str, Values]()
        try:
            costs = {"post": await self.heard(self.post, self.people, 40, 1)}
            await self.converse()
            page = f"/channels/{den.channel}/messages?limit=50"
            for name, path in (("page", page), ("channels", f"/guilds/{den.guild}/channels")):
                costs[name] = await asyncio.to_thread(self.read_us, path)
            costs["login"] = await self.heard(self.login, self.people, 10, 1)
            for name, both in costs.items():
                found[f"cluster.{name}.owner"], found[f"cluster.{name}.door"] = both
            return found | {"cluster.further": await self.further_us()}
        finally:
            for who in self.people:
                await who.close()


@row(*(f"cluster.{deed}.{of}" for deed in DEEDS for of in ("owner", "door")), "cluster.further")
def cluster(scale: Scale) -> list[Figure]:
    with running(roles=("jobs", "gateway,rest", "gateway,rest")) as nodes:
        found = asyncio.run(Costs(nodes, scale).measure())
    return [Figure(key, spread(its, 0), "", None) for key, its in found.items()]
