"""Many seeds of the client's walks through keys and rosters, in `hearth/web/tests/e2ee/`."""

import pytest

from tests.support.sizes import seeds
from tests.support.vitest import VITEST_TIMEOUT_S, run_vitest

SEEDS_PER_RUN = 250
WALKS = {"whoever keeps their key": seeds(1000, 5000), "a lying server": seeds(250, 2000)}
RUNS = [
    pytest.param(name, chosen[first : first + SEEDS_PER_RUN], id=f"{name} {chosen[first]}")
    for name, chosen in WALKS.items()
    for first in range(0, len(chosen), SEEDS_PER_RUN)
]


@pytest.mark.timeout(VITEST_TIMEOUT_S + 30)
@pytest.mark.parametrize(("name", "chosen"), RUNS)
def test_walks(name: str, chosen: list[int]) -> None:
    selection = ",".join(map(str, chosen))
    run_vitest("tests/e2ee/walks.test.ts", "--reporter=dot", "-t", name, HEARTH_SEEDS=selection)
