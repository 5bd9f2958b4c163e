"""Measures what a login costs a worker whose other sessions share none of its guilds."""

import asyncio
import time
from collections.abc import Sequence
from contextlib import ExitStack
from itertools import count, islice
from typing import NamedTuple

import psycopg
from msgspec import Struct

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.partial import MAX_SHARED_MEMBERS
from hearth.core.guilds.roles import Role
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.users.models import User
from hearth.net.gateway.ready import is_small
from perf.support.evening.dataset import TIERS, Tier
from perf.support.evening.page import Page, Recorder
from perf.support.evening.wire import Link
from perf.support.harness import cpu_ns, rss_bytes
from perf.support.population import Population, SeededUser, create_cluster, store_rows
from perf.support.registry import Result, Scale, scenario
from perf.support.seed import create_token
from tests.support.cluster.nodes import Node, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, start_all
from tests.support.harness import Client

MAX_KB = 250
WARM_UP_SHARE = 0.25
"""These logins fill the free heap and load what a worker needs only once."""

IDLE_S = 2
JOINED_MS = 1_700_000_000_000
ID_STEP = 1 << 22

MIXES = {
    "replicas": [Tier(500, 1, 20)] * 10,
    # A worker holds no other member of a large guild, so more would only slow down the setup.
    "evening": [t if is_small(t.members) else Tier(300, 1, t.channels) for t in TIERS],
}
SHARED_TIERS = [Tier(MAX_SHARED_MEMBERS + 1, 1, tier.channels) for tier in TIERS]
"""The baseline, whose replicas stay partial."""

_ADD_OFFLINE_MEMBERS = """
WITH added AS (
    INSERT INTO users (id, username, global_name)
    SELECT %(guild)s + i, 'u' || %(guild)s + i, 'Name ' || i FROM generate_series(1, %(count)s) i
    RETURNING id
)
INSERT INTO members (guild_id, user_id, joined_at_ms) SELECT %(guild)s, id, %(joined)s FROM added
"""


class Dataset:
    """Users who have no guild and no fellow member in common, except by `add_fellow`."""

    def __init__(self) -> None:
        self._ids = count(1 << 60, ID_STEP)
        self._rows: list[Struct] = []
        self._offline: dict[int, int] = {}
        self.bystanders: list[SeededUser] = []
        """The members who are online at another node."""

    def add_user(self, tiers: Sequence[Tier] = ()) -> SeededUser:
        """Return a new user with one new guild of each tier."""
        user_id = next(self._ids)
        stored, token = create_token(user_id, int(time.time() * 1000))
        self._rows += User(id=user_id, username=f"u{user_id}"), stored
        return SeededUser(user_id, token, [self._add_guild(user_id, tier) for tier in tiers])

    def add_fellow(self, other: SeededUser) -> SeededUser:
        """Return a new user in the guilds of another."""
        user = self.add_user()
        user.channels = other.channels
        guilds = [channel - ID_STEP for channel in other.channels]
        self._rows += (Member(guild_id=i, user_id=user.id, joined_at_ms=JOINED_MS) for i in guilds)
        return user

    def _add_guild(self, owner_id: int, tier: Tier) -> int:
        guild, *channels = islice(self._ids, 1 + tier.channels)
        online = [self.add_user() for _ in range(tier.online - 1)]
        self.bystanders += online
        self._offline[guild] = tier.members - tier.online
        text, user_ids = ChannelType.GUILD_TEXT, [owner_id, *(user.id for user in online)]
        self._rows += [
            Guild(id=guild, name="Perf", owner_id=owner_id),
            Role(id=guild, guild_id=guild, name="@everyone", permissions=DEFAULT_PERMISSIONS),
            *(Channel(id=i, guild_id=guild, type=text, name="general") for i in channels),
            *(Member(guild_id=guild, user_id=i, joined_at_ms=JOINED_MS) for i in user_ids),
        ]
        return channels[0]

    def store(self, node: Node) -> None:
        """Write the users and guilds to the node's database."""
        store_rows(node, self._rows)
        with psycopg.connect(node.env["HEARTH_STORAGE_METADATA"]) as connection:
            connection.execute("SET session_replication_role = replica")  # Skips foreign keys.
            for guild, offline in self._offline.items():
                values = {"guild": guild, "count": offline, "joined": JOINED_MS}
                connection.execute(_ADD_OFFLINE_MEMBERS, values)
            connection.execute("ANALYZE")


async def _load_guilds(node: Node, user: SeededUser) -> None:
    client = Client(node, user.id, user.token, name="")
    responses = await asyncio.gather(*(client.get(f"/channels/{i}") for i in user.channels))
    assert {response.status for response in responses} == {200}
    await client.close()


class LoginCost(NamedTuple):
    worker_kb: float
    worker_ms: float
    leader_ms: float


async def login_cost(node: Node, nodes: Sequence[Node], users: list[SeededUser]) -> LoginCost:
    """Return the slope between some logins at `node` and four times as many."""
    for user in {user.channels[0]: user for user in users}.values():
        await _load_guilds(nodes[0], user)
    pid = int(node.log.read_text().rpartition("ready worker=")[2].split("pid=")[1].split()[0])
    leaders, recorder = [other.member() for other in nodes], Recorder()
    pages: list[Page] = []

    async def log_in(group: list[SeededUser]) -> None:
        for user in group:
            pages.append(Page(Link(node.port, None), user.token, False, tasks, recorder))
            await pages[-1].load_idle(str(user.channels[0]))
            pages[-1].acknowledge_events()

    def read_totals() -> list[float]:
        worker = rss_bytes(pid, "RssAnon") / 1e3, cpu_ns(pid) / 1e6
        return [time.monotonic(), *worker, sum(map(cpu_ns, leaders)) / 1e6]

    def since(before: list[float]) -> list[float]:
        return [now - was for was, now in zip(before, read_totals(), strict=True)]

    async with asyncio.TaskGroup() as tasks:
        warm_up = round(len(users) * WARM_UP_SHARE)
        await log_in(users[:warm_up])
        await asyncio.sleep(IDLE_S)
        before = read_totals()
        await asyncio.sleep(IDLE_S)
        idle_s, _, *idle_ms = since(before)
        before = read_totals()
        await log_in(users[warm_up:])
        seconds, kb, *used_ms = since(before)
        for page in pages:
            page.close()
    net_ms = (ms - idle * seconds / idle_s for ms, idle in zip(used_ms, idle_ms, strict=True))
    return LoginCost(*(cost / (len(users) - warm_up) for cost in (kb, *net_ms)))


def _measure(dataset: Dataset, users: dict[str, list[SeededUser]]) -> dict[str, LoginCost]:
    with create_cluster(1 + len(users), workers=1) as (nodes, _), ExitStack() as stack:
        dataset.store(nodes[0])
        for node in nodes:
            node.host = "127.0.0.1"
        nodes[0].start()  # Its data directory turns the database into a cluster's.
        for step in start_all, wait_balanced:
            asyncio.run(asyncio.wait_for(step(nodes), START_TIMEOUT_S))
        Population(stack, nodes[:1], dataset.bystanders).enter()
        return {
            mix: asyncio.run(login_cost(node, nodes, users[mix]))
            for mix, node in zip(users, nodes[1:], strict=True)
        }


@scenario(
    *(f"scaleout.{mix}.{cost}" for mix in MIXES for cost in ("memory", "cpu")),
    "scaleout.unshared",
    rounds=1,
)
def cold_logins(scale: Scale) -> list[Result]:
    # The free heap of a new worker would hide much of the memory of fewer logins.
    dataset, size = Dataset(), scale.of(160, 4)
    users = {mix: [dataset.add_user(tiers) for _ in range(size)] for mix, tiers in MIXES.items()}
    # These logins take little memory, so it takes more of them to see it.
    owner = dataset.add_user(SHARED_TIERS)
    users["shared"] = [dataset.add_fellow(owner) for _ in range(5 * size)]
    costs = _measure(dataset, users)
    results: list[Result] = []
    for mix in MIXES:
        kb, cpu_ms, _ = costs[mix]
        results += [
            Result(f"scaleout.{mix}.memory", f"{kb:.0f}", f"≤ {MAX_KB}", kb <= MAX_KB),
            Result(f"scaleout.{mix}.cpu", f"{cpu_ms:.1f}", "", None),
        ]
    pairs = zip(costs["evening"], costs["shared"], strict=True)
    added = " / ".join(f"{max(0, unshared - shared):.1f}" for unshared, shared in pairs)
    detail = {mix: [round(value, 1) for value in cost] for mix, cost in costs.items()}
    return [*results, Result("scaleout.unshared", added, "", None, detail)]
