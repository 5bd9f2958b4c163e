"""The primaries of PostgreSQL and Valkey fail under three nodes."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.harness import until
from tests.outages import Crowd, three_nodes
from tests.s3_server import S3Server
from tests.standbys import Pairs, pairs

pytestmark = [pytest.mark.soak, pytest.mark.timeout(300)]


@pytest.fixture
def engines(tmp_path: Path) -> Iterator[Pairs]:
    with pairs(tmp_path) as made:
        yield made


@pytest.fixture
def crowd(tmp_path: Path, s3: S3Server, engines: Pairs) -> Iterator[Crowd]:
    more = {"HEARTH_STORAGE_COUNTERS": engines.counters}
    with three_nodes(tmp_path, s3, database=engines.metadata, **more) as nodes:
        yield Crowd(nodes)


async def test_the_nodes_go_on_with_the_standby_and_the_replica(
    crowd: Crowd, engines: Pairs
) -> None:
    """The owner and the primary of PostgreSQL fail together, as if they had shared a machine."""
    traffic = await crowd.traffic()
    async with traffic.running():
        await engines.lose_valkey()
        async with crowd.failure("kill", 0) as node, engines.database_lost():
            await traffic.flows(node)
            before = {*engines.replica.keys("counters")}
            await crowd.create_guild()
            await until(lambda: {*engines.replica.keys("counters")} - before)
