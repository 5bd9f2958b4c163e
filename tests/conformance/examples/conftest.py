"""Runs bot programs in a network namespace, from which they reach the test's server only.

The lines that set a library's addresses come from docs/bots/libraries.md.
"""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from tests.support.cluster import namespaces
from tests.support.conformance.sandbox import BotSandbox
from tests.support.harness import Server, reserve_port
from tests.support.requirements import unsupported


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """A running server with high rate limits, which leaves slow machines time to answer."""
    if not namespaces.can_create_namespaces():
        unsupported("network namespaces")
    running = Server(
        tmp_path_factory.mktemp("examples") / "data",
        HEARTH_INTERACTIONS_ANSWER_SECONDS="15",
        HEARTH_INTERACTIONS_BY_HTTP="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=f"127.0.0.1:{reserve_port()}",
    ).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def stage(server: Server, tmp_path: Path) -> AsyncIterator[BotSandbox]:
    """A new guild with two connected members. No program may report a fault."""
    created = BotSandbox(server, tmp_path)
    try:
        await created.ann.connect()
        await created.bob.connect()
        yield created
    finally:
        faults = await created.close()
    assert faults == []
