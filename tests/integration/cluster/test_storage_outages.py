"""All three nodes lose Cassandra or PostgreSQL, and recover."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from hearth.core.cluster.health import REMOTE_GRACE_S
from hearth.core.cluster.leases import LEASE_S
from tests.support.cluster import namespaces
from tests.support.cluster.nodes import (
    Node,
    cluster,
    isolate_nodes,
    wait_connected,
    wait_for_leader,
)
from tests.support.cluster.outages import kill, start_all
from tests.support.harness import WAIT_TIMEOUT_S, ApiResponse, Client, poll_until
from tests.support.requirements import unsupported
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

OUTAGE_S = LEASE_S + REMOTE_GRACE_S + 3.0
"""Duration of an outage. A leader that was cut off alone would be replaced in this time."""


class Scene:
    """Three nodes, and a user at each of them who writes to one channel."""

    def __init__(self, nodes: list[Node], first: Node, cables: namespaces.NamespaceBridge) -> None:
        self.nodes, self.owner, self.cables = nodes, first, cables
        ann = first.create_user("ann")
        self.guild, channel = first.guild("Den", "ann")
        self.people = [Client(node, ann.id, ann.token, name="ann") for node in nodes]
        self.place = f"/channels/{channel}/messages"
        self.acknowledged: list[str] = []
        self._epoch: float | None = None

    async def begin(self) -> None:
        """Write a message at each node."""
        for who in self.people:
            assert (await self.say(who)).status == 200
        self._epoch = await self.owner.metric("hearth_cluster_epoch")

    async def say(self, who: Client) -> ApiResponse:
        """Post a message, and remember it if it is acknowledged."""
        response = await who.post(self.place, {"content": "hello"})
        if response.status == 200:
            self.acknowledged.append(response.body["id"])
        return response

    async def has_history(self, who: Client) -> bool:
        """Return whether a node shows exactly the acknowledged messages."""
        found: list[str] = []
        while True:
            page = await who.get(f"{self.place}?limit=100&after={found[-1] if found else 1}")
            assert page.status == 200, page.body
            if not page.body:
                return found == sorted(self.acknowledged, key=int)
            found += [item["id"] for item in reversed(page.body)]

    async def during_outage(self, check: Callable[[Client], Awaitable[None]]) -> None:
        """Repeat a check at each node, and read the history there, until the outage is over."""
        end = time.monotonic() + OUTAGE_S

        async def is_over() -> bool:
            await asyncio.gather(*map(check, self.people))
            for who in self.people:
                assert await self.has_history(who)
            return time.monotonic() > end

        await poll_until(is_over)

    async def end(self) -> None:
        """Check that the leader has stayed, and that the next leader has the same messages."""
        assert await wait_for_leader(self.nodes) is self.owner
        for who, node in zip(self.people, self.nodes, strict=True):
            assert await node.metric("hearth_cluster_epoch") == self._epoch
            assert await self.has_history(who)
        assert await asyncio.to_thread(self.owner.stop) == 0
        others = [node for node in self.nodes if node is not self.owner]
        next_owner = await wait_for_leader(others)
        await wait_connected(others)
        assert await self.has_history(self.people[self.nodes.index(next_owner)])


def check_refusal(answer: ApiResponse, reason: str) -> None:
    assert (answer.status, answer.code, answer.body["reason"]) == (503, 130000, reason)
    assert int(answer.headers["Retry-After"]) == answer.body["retry_after"] > 0


async def until_accepted(call: Callable[[], Awaitable[ApiResponse]]) -> None:
    async def is_accepted() -> bool:
        response = await call()
        assert response.status < 300 or response.status == 503, response.body
        return response.status < 300

    async with asyncio.timeout(WAIT_TIMEOUT_S):
        await poll_until(is_accepted)


@pytest.fixture
def database() -> Iterator[postgres.PostgresServer]:
    """Start a PostgreSQL that tests may stop."""
    running = postgres.PostgresServer()
    yield running
    running.delete()


@pytest.fixture
async def scene(
    tmp_path: Path, s3: S3Server, database: postgres.PostgresServer
) -> AsyncIterator[Scene]:
    if not namespaces.can_create_namespaces():
        unsupported("network namespaces")
    nodes = await cluster(tmp_path, s3, database.create(), count=3)
    with ExitStack() as stack:
        stack.callback((cables := isolate_nodes(nodes)).close)
        for node in nodes:
            stack.callback(kill, node)
        await asyncio.to_thread(nodes[0].start)
        await start_all(nodes)
        await wait_connected(nodes)
        created = await asyncio.to_thread(Scene, nodes, await wait_for_leader(nodes), cables)
        await created.begin()
        yield created
        for who in created.people:
            await who.close()


async def test_all_nodes_refuse_messages_while_cassandra_is_away(scene: Scene) -> None:
    async def is_refused(who: Client) -> None:
        check_refusal(await scene.say(who), "messages away")

    scene.cables.refuse(cassandra.port())
    await scene.during_outage(is_refused)
    scene.cables.refuse(cassandra.port(), False)
    for who in scene.people:
        await until_accepted(lambda who=who: scene.say(who))
    await scene.end()


async def test_all_nodes_refuse_changes_while_postgresql_is_away(
    scene: Scene, database: postgres.PostgresServer
) -> None:
    """Messages go on, because the guild is in memory."""
    place = f"/guilds/{scene.guild}/channels"

    async def only_writes_messages(who: Client) -> None:
        check_refusal(await who.post(place, {"name": "refused"}), "database away")
        assert (await scene.say(who)).status == 200

    await asyncio.to_thread(database.stop, "immediate")
    await scene.during_outage(only_writes_messages)
    await asyncio.to_thread(database.start)
    for who in scene.people:
        await until_accepted(lambda who=who: who.post(place, {"name": "kept"}))
        assert (await scene.say(who)).status == 200
    await scene.end()
    stored = await next(item for item in scene.people if item.server.process).get(place)
    names = [item["name"] for item in stored.body]
    assert (names.count("kept"), names.count("refused")) == (len(scene.people), 0)
