"""The tests that run on every commit have a recorded cost, and fit into CI's time."""

from tests.support.costs import budget_faults
from tests.support.paths import ROOT


def test_each_slow_file_has_a_cost_and_their_sum_is_within_the_budget() -> None:
    faults = budget_faults(ROOT)
    assert not faults, "\n".join(faults)
