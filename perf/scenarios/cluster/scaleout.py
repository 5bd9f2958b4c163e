"""Grows one cluster from one node to three and six, and measures what each node adds."""

from __future__ import annotations

import asyncio
import os
import random
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from msgspec import Struct

from hearth.core.cluster.partitions import PARTITIONS, partition_of
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.users.models import User
from perf.scenarios.cluster.presence import presence_results
from perf.support.harness import cpu_ns, format_spread, median, progress
from perf.support.population import Population, SeededUser, create_cluster, store_rows
from perf.support.registry import Result, Scale, scenario
from perf.support.seed import create_token
from tests.support.cluster.nodes import Node, assignment, shared_valkey, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, start_all
from tests.support.cluster.resumes import resume_after_kill
from tests.support.harness import Client
from tests.support.integration.guilds import GuildEnv
from tests.support.services import cassandra

GUILDS = 600
POSTS_PER_NODE_S = 20
"""Six nodes and their engines must keep up with this rate on two cores."""

MAX_SHARES = {3: 40, 6: 22}
"""The goal for the busiest node's share of the CPU, in percent, by cluster size."""

MAX_GROWTH = 1.25


@dataclass
class Cost:
    """The CPU milliseconds for one unit of work."""

    nodes: list[float]
    leaders: float
    engines: list[float]

    @property
    def total(self) -> float:
        return sum(self.nodes)

    def __str__(self) -> str:
        parts = self.leaders, self.total - self.leaders, *self.engines
        return " / ".join(f"{part:.2f}" for part in parts)


def _seed(node: Node, count: int) -> dict[int, SeededUser]:
    """Store guilds created at random times in one year. Return their owners by guild ID."""
    ids, chance, year_ms = SnowflakeGenerator(0), random.Random(count), 365 * 86_400_000
    owners: dict[int, SeededUser] = {}
    rows: list[Struct] = []
    for wall_ms in sorted(chance.sample(range(54 * year_ms, 55 * year_ms), count)):
        guild, channel, user = (ids.generate(wall_ms + chance.randrange(99_999)) for _ in range(3))
        stored, token = create_token(user, int(time.time() * 1000))
        owners[guild] = SeededUser(user, token, [channel])
        rows += [
            User(id=user, username=f"member{len(owners)}"),
            stored,
            Guild(id=guild, name="Perf", owner_id=user),
            Role(id=guild, guild_id=guild, name="@everyone", permissions=DEFAULT_PERMISSIONS),
            Channel(id=channel, guild_id=guild, type=ChannelType.GUILD_TEXT, name="talk"),
            Member(guild_id=guild, user_id=user, joined_at_ms=wall_ms),
        ]
    store_rows(node, rows)
    return owners


def total_cpu_ns(pid: int) -> float:
    """Like `cpu_ns`, but include children that have exited, such as PostgreSQL's backends."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return cpu_ns(pid) + (int(fields[13]) + int(fields[14])) * 1e9 / os.sysconf("SC_CLK_TCK")


def _disk_mb(node: Node) -> float:
    files = (path for path in node.data.rglob("*") if not path.name.startswith("search.db"))
    return sum(path.stat().st_blocks for path in files if path.is_file()) * 512 / 1e6


class GrowingCluster:
    """Six nodes, of which the first few run. `engines` are the storage servers' process IDs."""

    def __init__(self, nodes: list[Node], engines: Sequence[int], scale: Scale) -> None:
        self._all, self._engines, self._scale = nodes, engines, scale
        self.nodes: list[Node] = []
        self._owners = _seed(nodes[0], scale.of(GUILDS, 60))

    def grow(self, size: int) -> float:
        """Start more nodes. Return the percentage of partitions that moved."""
        before = assignment(self.nodes[0]) if self.nodes else []
        self.nodes = self._all[:size]
        for step in (start_all, wait_balanced):
            asyncio.run(asyncio.wait_for(step(self.nodes), START_TIMEOUT_S))
        pairs = zip(before, assignment(self.nodes[0]), strict=False)
        return 100 * sum(old != new for old, new in pairs) / PARTITIONS

    @contextmanager
    def population(self, sessions: int = 1) -> Generator[Population]:
        """Spread the same number of sessions over the nodes, with `sessions` for each user."""
        users = [user for user in self._owners.values() for _ in range(sessions)]
        with ExitStack() as stack:
            population = Population(stack, self.nodes, users[: len(self._owners)])
            yield population
            population.leave()  # Disconnected sessions would keep receiving events.
            asyncio.run(self._wait_for_logouts())

    async def _wait_for_logouts(self) -> None:
        for node in self.nodes:
            await node.shows("hearth_sessions", 0)

    def cost(self, work: Callable[[], int]) -> Cost:
        """Run `work`, which returns how many units it did."""
        size = len(self.nodes)
        pids = [node.process.pid for node in self.nodes if node.process]
        pids += [*(node.member() for node in self.nodes), *self._engines]
        before, units = [*map(total_cpu_ns, pids)], work()
        used = [
            (total_cpu_ns(pid) - was) / 1e6 / units for pid, was in zip(pids, before, strict=True)
        ]
        cost = Cost(used[:size], sum(used[size : 2 * size]), used[2 * size :])
        progress(f"  {size} nodes, {units} units: {cost} ms")
        return cost

    def paced_posts(self, population: Population) -> list[Cost]:
        """Return each round's cost of a post, at the same rate for every node."""
        population.run("posts", count=len(self._owners) // len(self.nodes))
        seconds = self._scale.of(10, 2)
        work = partial(population.run, "posts", seconds=seconds, rate=POSTS_PER_NODE_S)
        return [self.cost(work) for _ in range(self._scale.rounds)]

    def saturate(self, population: Population, requests: str, count: int) -> Cost:
        """Return the cost of a request when they are sent without a pause."""
        per_node = self._scale.of(count, count // 20) // len(self.nodes)
        return self.cost(partial(population.run, requests, count=per_node))

    async def cold_page_queries(self) -> list[float]:
        """Return the queries for the first read of channels that the newest node has taken over."""
        node, leaders, counts = self.nodes[-1], assignment(self.nodes[0]), list[float]()
        name, metric = node.data.name, 'hearth_cassandra_queries_total{kind="read"}'
        for guild in [id for id in self._owners if leaders[partition_of(id)][0] == name][:25]:
            owner = self._owners[guild]
            client = Client(node, owner.id, owner.token, name="")
            assert (await client.get(f"/guilds/{guild}")).status == 200
            before = (await node.metrics())[metric]
            page = await client.get(f"/channels/{owner.channels[0]}/messages?limit=50")
            assert (page.status, bool(page.body)) == (200, True)
            counts.append((await node.metrics())[metric] - before)
            await client.close()
        return counts

    async def bystander_bytes_per_dm(self) -> float:
        """Return the most bus traffic that any node without the two users gets for a read DM."""
        env, count = await asyncio.to_thread(GuildEnv, self.nodes[0]), self._scale.of(500, 50)
        await env.bob.connect()
        dm = await env.ann.post("/users/@me/channels", {"recipient_id": str(env.bob.id)})
        path = f"/channels/{dm.body['id']}/messages"

        async def received() -> list[float]:
            metrics = [await node.metrics() for node in self.nodes[1:]]
            return [values["hearth_bus_received_bytes_total"] for values in metrics]

        before = await received()
        for _ in range(count):
            await env.ann.post(path, {"content": f"<@{env.bob.id}> {'word ' * 20}"})
            message = await env.bob.event("MESSAGE_CREATE")
            assert (await env.bob.post(f"{path}/{message['id']}/ack", {})).status < 300
        after = await received()
        await asyncio.gather(env.ann.close(), env.bob.close())
        return max(now - was for was, now in zip(before, after, strict=True)) / count


def _result(key: str, value: object, goal: str = "", met: bool | None = None) -> Result:
    progress(f"  {key}: {value}")
    return Result(f"scaleout.{key}", str(value), goal, met)


def _compare(size: int, costs: list[Cost], alone: list[Cost]) -> list[Result]:
    shares = [100 * max(cost.nodes) / cost.total for cost in costs]
    growth = [cost.total / median([cost.total for cost in alone]) for cost in costs]
    goal = MAX_SHARES[size]
    return [
        _result(f"share{size}", format_spread(shares, 1), f"≤ {goal}", median(shares) <= goal),
        _result(
            f"growth{size}", format_spread(growth), f"≤ {MAX_GROWTH}", median(growth) <= MAX_GROWTH
        ),
    ]


def _measure(cluster: GrowingCluster, scale: Scale) -> Generator[Result]:
    cluster.grow(1)
    with cluster.population() as population:
        population.enter()
        alone = cluster.paced_posts(population)
    yield _result("paced", format_spread([cost.total for cost in alone]))

    cluster.grow(3)
    with cluster.population() as population:
        yield _result("login", cluster.cost(population.enter))
        yield from _compare(3, cluster.paced_posts(population), alone)
        before = [*map(_disk_mb, cluster.nodes)]
        yield _result("post", cluster.saturate(population, "posts", 50_000))
        grown = max(_disk_mb(node) - was for node, was in zip(cluster.nodes, before, strict=True))
        yield _result("disk", f"{grown:.1f}", "< 5", grown < 5)
        yield _result("page", cluster.saturate(population, "pages", 3_000))

    moved = cluster.grow(4)
    yield _result("moved", f"{moved:.0f}", "≤ 30", moved <= 30)
    queries = asyncio.run(cluster.cold_page_queries())
    yield _result("queries", format_spread(queries, 0), "≤ 4", max(queries) <= 4)

    cluster.grow(6)
    with cluster.population() as population:
        population.enter()
        yield from _compare(6, cluster.paced_posts(population), alone)
    with cluster.population(sessions=6) as population:
        population.enter()
        yield _result("spread", cluster.saturate(population, "posts", 12_000))
    stray = asyncio.run(cluster.bystander_bytes_per_dm())
    yield _result("dm", f"{stray:.1f}", "< 5", stray < 5)
    sessions = scale.of(1000, 20)
    resumed = asyncio.run(resume_after_kill(cluster.nodes, sessions))
    yield _result("resumed", resumed, str(sessions), resumed == sessions)


@scenario(
    *(f"scaleout.{key}" for key in ("growth6", "post", "spread", "page", "login")),
    "scaleout.guild.full",
)
def cluster_growth(scale: Scale) -> list[Result]:
    with create_cluster(6, workers=1) as (nodes, database):
        engines = cassandra.pid(), database.pid(), shared_valkey().process.pid
        results = [*_measure(GrowingCluster(nodes, engines, scale), scale)]
    return [*results, *presence_results(scale)]
