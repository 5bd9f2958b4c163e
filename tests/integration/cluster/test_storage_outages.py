"""All three nodes lose Cassandra, Valkey or PostgreSQL, and recover without moving a partition."""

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
    assignment,
    cluster,
    isolate_nodes,
    leader_of,
    shared_valkey,
    wait_balanced,
)
from tests.support.cluster.outages import kill, start_all
from tests.support.harness import WAIT_TIMEOUT_S, ApiResponse, Client, poll_until
from tests.support.requirements import unsupported
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(300)]

OUTAGE_S = LEASE_S + REMOTE_GRACE_S + 3.0
"""Duration of an outage. A leader that was cut off alone would be replaced in this time."""


class Scene:
    """Three nodes, and a user at each of them who writes to one channel."""

    def __init__(self, nodes: list[Node], cables: namespaces.NamespaceBridge) -> None:
        self.nodes, self.cables = nodes, cables
        ann = nodes[0].create_user("ann")
        self.guild, channel = nodes[0].guild("Den", "ann")
        self.people = [Client(node, ann.id, ann.token, name="ann") for node in nodes]
        self.place = f"/channels/{channel}/messages"
        self.acknowledged: list[str] = []

    async def begin(self) -> None:
        """Write a message at each node."""
        for who in self.people:
            assert (await self.say(who)).status == 200
        self._assignment = assignment(self.nodes[0])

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

    async def during_outage(
        self, check: Callable[[Client], Awaitable[None]], seconds: float = OUTAGE_S
    ) -> None:
        """Repeat a check at each node until the outage is over."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            await asyncio.gather(*map(check, self.people), asyncio.sleep(0.5))

    async def recover(self) -> None:
        """Check that every node accepts posts again, and that no partition has moved."""
        for who in self.people:
            await until_accepted(lambda who=who: self.say(who))
        for who in self.people:
            assert await self.has_history(who)
        assert assignment(self.nodes[0]) == self._assignment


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
        await wait_balanced(nodes)
        created = await asyncio.to_thread(Scene, nodes, cables)
        await created.begin()
        yield created
        for who in created.people:
            await who.close()


async def test_an_outage_of_any_engine_moves_and_loses_nothing(
    scene: Scene, database: postgres.PostgresServer
) -> None:
    await lose_cassandra(scene)
    await lose_postgresql(scene, database)
    await lose_valkey(scene)
    leader = await leader_of(scene.nodes, scene.guild)
    assert await asyncio.to_thread(leader.stop) == 0
    who = next(who for who in scene.people if who.server is not leader)
    assert await scene.has_history(who)
    names = [item["name"] for item in (await who.get(f"/guilds/{scene.guild}/channels")).body]
    assert (names.count("kept"), names.count("refused")) == (len(scene.people), 0)


async def lose_cassandra(scene: Scene) -> None:
    async def is_refused(who: Client) -> None:
        check_refusal(await scene.say(who), "messages away")

    scene.cables.refuse(cassandra.port())
    await scene.during_outage(is_refused)
    scene.cables.refuse(cassandra.port(), False)
    await scene.recover()


async def lose_valkey(scene: Scene) -> None:
    async def probe(who: Client) -> ApiResponse:
        return await who.post(f"/channels/{channel['id']}/messages", {"content": "hello"})

    async def is_refused(who: Client) -> None:
        response = await probe(who)
        assert (response.status, "Retry-After" in response.headers) == (503, True)
        assert await scene.has_history(who)

    # The first post can be stored although it is refused, so it stays out of the checked history.
    channel = (await scene.people[0].post(f"/guilds/{scene.guild}/channels", {"name": "b"})).body
    scene.cables.refuse(shared_valkey().port)
    await scene.during_outage(is_refused)
    scene.cables.refuse(shared_valkey().port, False)
    for who in scene.people:
        await until_accepted(lambda who=who: probe(who))
    await scene.recover()


async def lose_postgresql(scene: Scene, database: postgres.PostgresServer) -> None:
    """Messages go on, because the guild is in memory."""
    place, turn = f"/guilds/{scene.guild}/channels", asyncio.Lock()

    async def only_writes_messages(who: Client) -> None:
        check_refusal(await who.post(place, {"name": "refused"}), "database away")
        async with turn:  # Another node's post could be stored, but not yet acknowledged.
            assert (await scene.say(who)).status == 200
            assert await scene.has_history(who)

    await asyncio.to_thread(database.stop, "immediate")
    await scene.during_outage(only_writes_messages, 30.0)
    await asyncio.to_thread(database.start)
    for who in scene.people:
        await until_accepted(lambda who=who: who.post(place, {"name": "kept"}))
        assert (await scene.say(who)).status == 200
    await scene.recover()
