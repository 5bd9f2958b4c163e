"""Running servers with many communities, friendships and DMs."""

from __future__ import annotations

import asyncio
import os
import random
import tempfile
import time
from collections.abc import Generator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from msgspec import Struct

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.dms.models import Recipient, dm_pair_key
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.users.models import User
from hearth.core.users.relationships import Relationship
from hearth.store.metadata.backends import open_metadata
from perf.scenarios.cluster.failover import error_with_logs
from perf.support.harness import CORES, BenchmarkError, LoadGenerator, descendants, progress
from perf.support.seed import API, create_token
from tests.support.cluster.nodes import Node, cluster, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, kill, start_all
from tests.support.harness import Server
from tests.support.services import postgres
from tests.support.services.s3 import S3Server

MEMBERS, CHANNELS = 100, 5
"""Size of each community."""

GUILDS, FRIENDS = 2, 4
"""Communities and friends of each user. Friends have a DM."""

ACCOUNTS_PER_SESSION = 10
"""One of this many accounts is online."""

CONCURRENCY = 300
"""Number of requests at the same time, over all servers."""

TIMEOUT_S, LOGIN_S = 600, 0.03
"""Timeout for a command of a load generator, and its increase for each login, in seconds."""


@dataclass
class SeededUser:
    """An account, with one channel of each of its communities."""

    id: int
    token: str
    channels: list[int] = field(default_factory=list[int])


def _population(accounts: int) -> tuple[list[SeededUser], list[Struct]]:
    """Return users and their rows. The result depends only on the number of accounts."""
    ids, wall_ms, chance = (
        SnowflakeGenerator(0),
        int(time.time() - 3600) * 1000,
        random.Random(accounts),
    )
    users: list[SeededUser] = []
    rows: list[Struct] = []
    for number in range(accounts):
        stored, token = create_token(ids.generate(wall_ms), wall_ms)
        users.append(SeededUser(stored.user_id, token))
        rows += User(id=stored.user_id, username=f"member{number}"), stored
    mixed = [item for _ in range(GUILDS) for item in chance.sample(users, accounts)]
    for start in range(0, len(mixed), MEMBERS):
        key, *channels = (ids.generate(wall_ms) for _ in range(1 + CHANNELS))
        rows.append(Guild(id=key, name="Perf", owner_id=mixed[start].id))
        rows.append(Role(id=key, guild_id=key, name="@everyone", permissions=DEFAULT_PERMISSIONS))
        text = ChannelType.GUILD_TEXT
        rows += (Channel(id=channel, guild_id=key, type=text, name="talk") for channel in channels)
        for who in mixed[start : start + MEMBERS]:
            rows.append(Member(guild_id=key, user_id=who.id, joined_at_ms=wall_ms))
            who.channels.append(chance.choice(channels))
    ring = [item.id for item in chance.sample(users, accounts)]
    for distance in range(1, 1 + FRIENDS // 2):
        for place, one in enumerate(ring):
            key, two = ids.generate(wall_ms), ring[place - distance]
            pair = dm_pair_key(one, two)
            rows.append(Channel(id=key, guild_id=None, type=ChannelType.DM, name="", pair=pair))
            for me, other in ((one, two), (two, one)):
                rows.append(Recipient(channel_id=key, user_id=me, joined_at_ms=wall_ms, open=True))
                rows.append(Relationship(user_id=me, other_id=other, type=1, since_ms=wall_ms))
    return users, rows


async def _store(server: Server, rows: list[Struct]) -> None:
    store = await open_metadata(server.data, server.env.get("HEARTH_STORAGE_METADATA"))
    for start in range(0, len(rows), 10_000):
        await store.commit(rows[start : start + 10_000], [])
    await store.close()


def store_rows(server: Server, rows: list[Struct]) -> None:
    """Create a server without a cluster, and add these rows to its metadata."""
    env = server.env
    server.env = {name: value for name, value in env.items() if "_CLUSTER_" not in name}
    server.start().stop()
    server.env = env
    server.log.unlink()
    asyncio.run(_store(server, rows))


def _fill(server: Server, accounts: int) -> list[SeededUser]:
    """Create and fill a server. Return the users who come online."""
    progress(f"  seeding {accounts} accounts")
    users, rows = _population(accounts)
    store_rows(server, rows)
    return users[: accounts // ACCOUNTS_PER_SESSION]


class Population:
    """The users who come online, and the servers at which they do."""

    def __init__(
        self, stack: ExitStack, gateway_nodes: Sequence[Server], people: list[SeededUser]
    ) -> None:
        self._stack, self.frontends, self.people = stack, gateway_nodes, people
        self._threads = stack.enter_context(ThreadPoolExecutor(len(gateway_nodes)))
        self._wait_s = TIMEOUT_S + LOGIN_S * len(people)
        self._loads: dict[Server, LoadGenerator] = {}

    def enter(self) -> int:
        """Log all users in, and return their number."""
        nodes = self.frontends
        for place, node in enumerate(nodes):
            server: Any = node
            server.name = node.data.name
            self._loads[node] = self._stack.enter_context(LoadGenerator(server, *CORES))
            users = self.people[place :: len(nodes)]
            paths = [(f"{API}/channels/{i}/messages", p.token) for p in users for i in p.channels]
            files = {
                "tokens": [who.token for who in users],
                "posts": [f"POST {path} {token}" for path, token in paths],
                "pages": [f"GET {path}?limit=50 {token}" for path, token in paths],
            }
            for name, lines in files.items():
                node.data.with_suffix(f".{name}").write_text("\n".join([*lines, ""]))
        item, window = len(self.people) // len(nodes), max(1, 64 // len(nodes))
        self._ask("open", {"tokens": "tokens"}, n=item, window=window, calm=1, wait=self._wait_s)
        return item * len(nodes)

    def run(self, requests: str, **pacing: float) -> int:
        """Send `posts` or `pages`, and return their number. c/load.c describes `pacing`."""
        values = {
            "conns": CONCURRENCY // len(self.frontends),
            "size": 100,
            "sleeps": 1,
            "shared": 1,
            "wait": self._wait_s,
        }
        responses = self._ask("run", {"requests": requests}, **pacing, **values)
        return sum(answer["acked"] for answer in responses)

    def leave(self) -> None:
        """Log all users out."""
        self._ask("logout", {})

    def lost(self) -> int:
        """Return the number of sessions that have ended."""
        responses = self._ask("idle", {}, seconds=0.01)
        return sum(max(answer["gone"], answer["told_off"]) for answer in responses)

    def _ask(self, command: str, files: dict[str, str], **values: object) -> list[dict[str, Any]]:
        """Give a command to all load generators at once, each with the files of its server."""

        def ask(node: Server) -> dict[str, Any]:
            own = {name: node.data.with_suffix(f".{suffix}") for name, suffix in files.items()}
            seed = 1 + self.frontends.index(node)  # Paced requests must not arrive in lockstep.
            return self._loads[node].ask(command, self._wait_s, seed=seed, **own, **values)

        return [*self._threads.map(ask, self._loads)]


def _wait_for_workers(server: Server, count: int) -> None:
    latest = time.monotonic() + START_TIMEOUT_S
    while server.log.read_text().count("ready worker=") < count:
        assert time.monotonic() < latest, "the workers do not start"
        time.sleep(0.2)


def _lower_priority(node: Node) -> None:
    """Lower the priority of a node's workers. A hundred would starve the leases on two cores."""
    assert node.process is not None
    for pid in {*descendants(node.process.pid)[1:]} - {*descendants(node.member())}:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, int(thread.name), 15)


@contextmanager
def run_on_one_machine(accounts: int, workers: int) -> Generator[Population]:
    """Run one server with several workers."""
    with ExitStack() as stack:
        path = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hearth-perf-")))
        server = Server(path / "node", HEARTH_SERVER_WORKERS=str(workers))
        users = _fill(server, accounts)
        stack.callback(server.start().stop)
        _wait_for_workers(server, workers)
        yield Population(stack, [server], users)


@contextmanager
def create_cluster(
    count: int, workers: int
) -> Generator[tuple[list[Node], postgres.PostgresServer]]:
    """Start the engines for `count` nodes, which the caller starts. Failures quote their logs."""
    with ExitStack() as stack:
        path = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hearth-perf-")))
        s3 = S3Server(path)
        stack.callback(s3.kill)
        database = postgres.PostgresServer(connections=count * (20 + 3 * workers))
        stack.callback(database.delete)
        nodes = asyncio.run(cluster(path, s3, database.create(), count))
        for node in nodes:
            stack.callback(kill, node)
        try:
            yield nodes, database
        except (AssertionError, BenchmarkError, ExceptionGroup, OSError) as error:
            raise error_with_logs(path, error) from error


@contextmanager
def run_in_cluster(
    accounts: int, gateway_nodes: int, workers: int
) -> Generator[tuple[Population, list[Node]]]:
    """Run two leaders, and `gateway_nodes` nodes for users. Yield all nodes too."""
    with create_cluster(2 + gateway_nodes, workers) as (nodes, database), ExitStack() as stack:
        for node in nodes:
            node.env["HEARTH_CLUSTER_ROLES"] = "jobs" if node in nodes[:2] else "gateway,rest"
            node.env["HEARTH_SERVER_WORKERS"] = "1" if node in nodes[:2] else str(workers)
        users = _fill(nodes[0], accounts)
        database.run("ANALYZE", nodes[0].env["HEARTH_STORAGE_METADATA"].rpartition("/")[2])
        for node in nodes:
            asyncio.run(asyncio.wait_for(start_all([node]), START_TIMEOUT_S))
            _wait_for_workers(node, int(node.env["HEARTH_SERVER_WORKERS"]))
            if workers > 1:
                _lower_priority(node)
        asyncio.run(wait_balanced(nodes))
        yield Population(stack, nodes[2:], users), nodes
