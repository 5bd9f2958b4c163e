"""Repeats the chat and moderation scenarios on PostgreSQL, Cassandra and S3."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.async_api import Browser

from tests.e2e.accessibility.test_without_mouse import SCENARIOS, skip_axe
from tests.support.cluster.outages import three_nodes
from tests.support.harness import PASSWORD, Client, Server
from tests.support.services.s3 import S3Server

pytestmark = pytest.mark.slow


@pytest.fixture
def server(tmp_path: Path, s3: S3Server) -> Iterator[Server]:
    """A node that cannot become the leader, with ann and bob in a guild."""
    roles = "jobs", "voice", "gateway,rest,voice"
    with three_nodes(tmp_path, s3, roles=roles, front=2) as nodes:
        node = nodes[2]
        for name in ("ann", "bob"):
            node.admin_call("create_user", {"username": name, "password": PASSWORD})
        node.join(node.guild("Den", "ann")[0], "bob")
        yield node
        assert not any("Traceback" in node.log.read_text() for node in nodes)


@pytest.mark.parametrize("name", SCENARIOS)
async def test_a_scenario_works_in_a_cluster(
    server: Server,
    browser: Browser,
    clients: Callable[[str], Client],
    name: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    skip_axe(monkeypatch)
    await SCENARIOS[name](server, browser, clients)
