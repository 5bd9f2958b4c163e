"""After random use of both sides, a finished move equals a fresh import and has leaked nothing."""

import pytest

from tests.support.bridge_walk.comparison import compare_with_discord, compare_with_import
from tests.support.bridge_walk.steps import BridgeWalk
from tests.support.harness import Server
from tests.support.integration.bridge import followed, running_discord
from tests.support.sizes import seeds, size


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bridge")
    with running_discord(folder) as (old, front):
        new, fresh = (
            Server(folder / name, **front.settings()).start() for name in ("new", "fresh")
        )
        yield old, front, new, fresh
        assert (new.stop(), fresh.stop()) == (0, 0)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("seed", seeds(1, 30))
async def test_a_move_loses_no_message_and_leaks_none(servers, seed):
    old, front, new, fresh = servers
    front.bodies.clear()
    async with followed(old, front, new) as it:
        walk = BridgeWalk(it, seed)
        await walk.prepare()
        try:
            await walk.run(size(0, 80))
            await it.finish()
            assert {gap["reason"] for gap in (await it.status())["gaps"]} <= {"bridge_rejected"}
            await compare_with_import(walk, fresh)
            await compare_with_discord(walk)
        except AssertionError as failure:
            failure.add_note(f"HEARTH_SEEDS={seed} took these steps: {', '.join(walk.log)}")
            raise
