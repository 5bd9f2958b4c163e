"""An in-process cluster with one worker, where Bob is logged in."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.net.cluster import link, router
from hearth.net.cluster.bus import failover, publisher, subscriber
from hearth.store.broker.memory import MemoryBroker
from tests.support.integration.bus import (
    ClusterWorker,
    InProcessCluster,
    in_process_cluster,
)
from tests.support.integration.gateway import BOB, GatewayEnv, MemoryClient


@pytest.fixture(autouse=True)
def short_delays(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in link, router, publisher, subscriber:
        monkeypatch.setattr(module, "RETRY_DELAY_S", 0.01)
    monkeypatch.setattr(failover, "BACKLOG_DELAY_S", 0.0)


@pytest.fixture
async def cluster(
    request: pytest.FixtureRequest, gateway_env: GatewayEnv, tmp_path: Path
) -> AsyncIterator[InProcessCluster]:
    is_hosted = getattr(request, "param", None) == "hosted"
    broker = None if is_hosted else MemoryBroker(gateway_env.clock)
    async with in_process_cluster(gateway_env, tmp_path, broker) as created:
        yield created


@pytest.fixture
async def worker(cluster: InProcessCluster) -> ClusterWorker:
    return await cluster.add_worker()


@pytest.fixture
async def bob(worker: ClusterWorker) -> MemoryClient:
    return await worker.log_in(BOB)
