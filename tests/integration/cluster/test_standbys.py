"""The primaries of PostgreSQL and Valkey fail under three nodes."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.cluster.nodes import assignment
from tests.support.cluster.outages import ClusterGuild, three_nodes
from tests.support.cluster.standbys import (
    PROMOTE_DELAY_S,
    RESUME_TIMEOUT_S,
    ReplicatedStorage,
    replicated_storage,
)
from tests.support.harness import Client, poll_until, wait_until
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(300)]


@pytest.fixture
def engines(tmp_path: Path) -> Iterator[ReplicatedStorage]:
    with replicated_storage(tmp_path) as created:
        yield created


@pytest.fixture
def crowd(tmp_path: Path, s3: S3Server, engines: ReplicatedStorage) -> Iterator[ClusterGuild]:
    extra = {"HEARTH_STORAGE_COUNTERS": engines.counters}
    with three_nodes(tmp_path, s3, database=engines.metadata, **extra) as nodes:
        yield ClusterGuild(nodes)


async def test_the_nodes_go_on_with_the_standby_and_the_replica(
    crowd: ClusterGuild, engines: ReplicatedStorage
) -> None:
    """A leader and the primary of PostgreSQL fail together, as if they had shared a machine."""
    traffic = await crowd.traffic()
    async with traffic.running():
        await engines.lose_valkey()
        async with crowd.failure("kill", 0) as node, engines.database_lost():
            await traffic.flows(node)
            before = {*engines.replica.keys("counters")}
            await crowd.create_guild()
            await wait_until(lambda: {*engines.replica.keys("counters")} - before)


async def test_all_nodes_leave_a_primary_that_hangs(
    crowd: ClusterGuild, engines: ReplicatedStorage
) -> None:
    """Leaders and workers switch to the standby, and no partition moves."""
    traffic = await crowd.traffic()
    before = await asyncio.to_thread(assignment, crowd.nodes[0])
    ann = crowd.people[0]

    async def goes_on(who: Client) -> None:
        async def writes() -> bool:
            response = await who.post("/guilds", {"name": "Den"})
            assert response.status in (201, 503), response.body
            return response.status == 201

        async def identifies() -> bool:
            try:
                return bool(await who.connect())  # The worker itself reads the account.
            except TimeoutError:
                assert who.gateway is not None
                assert await who.gateway.closed() == 4000
                return False
            finally:
                await who.close()

        await poll_until(writes)
        await poll_until(identifies)

    async with traffic.running(), engines.database_lost(hangs=True):
        async with asyncio.timeout(PROMOTE_DELAY_S + RESUME_TIMEOUT_S):
            clients = [Client(node, ann.id, ann.token, name=ann.name) for node in crowd.nodes]
            await asyncio.gather(*map(goes_on, clients))
    assert await asyncio.to_thread(assignment, crowd.nodes[0]) == before
