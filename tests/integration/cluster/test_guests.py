"""A guest sees nothing beyond their call on partial replicas, also when their session moves."""

import asyncio
from collections.abc import Iterator

import pytest

from tests.support.cluster.nodes import Node, leader_of, wait_connected
from tests.support.cluster.outages import three_nodes
from tests.support.integration.guests import visit
from tests.support.integration.guilds import GuildEnv
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(400)]


@pytest.fixture
def nodes(tmp_path_factory: pytest.TempPathFactory, s3: S3Server) -> Iterator[list[Node]]:
    folder = tmp_path_factory.mktemp("guests")
    with three_nodes(folder, s3, HEARTH_REGISTRATION_GUESTS="on") as created:
        yield created


async def test_a_guest_sees_no_mark(nodes: list[Node]) -> None:
    await wait_connected(nodes)
    env = await asyncio.to_thread(GuildEnv, nodes[0])
    leader = await leader_of(nodes, env.guild)
    near, far = (node for node in nodes if node is not leader)
    async with visit(env, near) as call:
        await call.play(far)
