"""A phone reads, writes and uploads, while its link changes and its page comes and goes.

The seed fixes the steps, which are printed, but not their timing. All seeds share one server.
"""

from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import Browser

from tests.support.commute.rig import Rig, Trip, run_rig
from tests.support.commute.walk import Walk
from tests.support.e2e.browser import LARGE_AUDIO_BUFFER_JS, LOW_CPU_ARGS
from tests.support.page_walk.comparison import PROBE
from tests.support.sizes import seeds, size


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def rig(tmp_path_factory: pytest.TempPathFactory, chromium: Browser) -> AsyncIterator[Rig]:
    async with run_rig(tmp_path_factory.mktemp("commute"), chromium, LOW_CPU_ARGS) as running:
        yield running


@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", seeds(1, 30))
async def test_a_commute_delivers_everything_once(rig: Rig, seed: int) -> None:
    async with Trip(rig, seed, PROBE + LARGE_AUDIO_BUFFER_JS) as trip:
        walk = Walk(trip, seed)
        for _ in range(size(1, 2)):
            await walk.take_leg()
        await walk.arrive()
