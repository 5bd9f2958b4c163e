"""A busy server loses nothing when it stops, restarts, crashes or is restored."""
# ruff: noqa: T201

import pytest

from tests.support.harness import Server
from tests.support.lifecycle_walk.walk import Walk, plan_rounds
from tests.support.sizes import SOAK, seeds
from tests.support.variants import variants

SHORT_WALKS = {1: ["stop", "kill", "restart", "restore"], 2: ["kill_leader", "restart", "stop"]}


@pytest.mark.timeout(0 if SOAK else 600)
@pytest.mark.parametrize("workers", variants(1, 2))
@pytest.mark.parametrize("seed", seeds(1, 30))
async def test_lifecycle_walk(tmp_path, seed, workers):
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=str(workers)).start()
    walk = Walk(server, tmp_path, seed)
    await walk.run(plan_rounds(server, walk.random) if SOAK else SHORT_WALKS[workers])
    assert server.stop() == 0
    walk.check_log()
    print(f"{walk.succeeded.total()} calls of {len(walk.succeeded)} operations succeeded")
    assert walk.succeeded
