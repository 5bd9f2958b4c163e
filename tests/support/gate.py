"""A pytest plugin that splits the slow tier in two: CI's gate, and the heavy tests.

A test is in the gate if its file is cheap, if it checks for loss or leaks, or if it is listed
here. All other tests, and all further variants, are heavy.
"""

import re
from pathlib import Path

import pytest

from tests.support.costs import Costs, recorded_costs
from tests.support.retry_policy import broken_promise
from tests.support.scheduling import ALL_SHARES, WORKER_SHARES, shares
from tests.support.tiers import file_of

LISTED = (
    # One journey each for chat, a call, a package and a cluster.
    "tests/e2e/client/test_chat.py::test_messages_can_be_answered_edited_pinned_and_deleted",
    "tests/e2e/voice/test_voice.py::test_two_users_talk_and_a_moderator_mutes_and_moves_them",
    "tests/packages/test_first_start.py::test_two_users_talk_after_the_first_start",
    "tests/integration/cluster/test_chaos.py::test_a_failure_loses_and_doubles_no_message",
    # The upgrade from the last release.
    "tests/integration/upgrades/test_earlier_versions.py",
    # A test for loss whose name doesn't say so.
    "tests/integration/lifecycle/test_walk.py",
    # The sweeps with lowered thresholds.
    "tests/integration/thresholds/",
    # A library's API calls are compared only if all of its tests have run.
    "tests/conformance/discord_js/",
    "tests/conformance/discord_py/",
)
"""Prefixes of test IDs. `make check` fails if one of them matches no test."""

MAX_CHEAP_S = 4

MAX_MINUTES = 35
SLOWDOWN = 2
"""The gate must fit on a machine that is this much slower than the one that recorded the costs."""

OVERHEAD_S = 360
"""What the costs leave out: installation, `make check`, collection, and builds that files share."""


def is_in_gate(test: str, costs: Costs) -> bool:
    """Return whether a slow test function is in the gate. A file without a cost is not cheap."""
    if test.startswith(LISTED) or broken_promise(test):
        return True
    return costs.get(("slow", file_of(test)), float("inf")) <= MAX_CHEAP_S


def list_tests(root: Path, file: str) -> list[str]:
    """Return the IDs of a file's test functions, without importing it."""
    names = re.findall(r"^(?:async )?def (test_\w+)", (root / file).read_text(), re.MULTILINE)
    return [f"{file}::{name}" for name in names]


def estimate_minutes(root: Path) -> float:
    """Return how long the whole gate takes on the slow machine."""
    costs = recorded_costs(root)
    total_s = OVERHEAD_S
    for (tier, file), cost_s in costs.items():
        tests = list_tests(root, file)
        if tier == "fast":
            total_s += cost_s * WORKER_SHARES / ALL_SHARES
        elif selected := sum(is_in_gate(test, costs) for test in tests):
            # The file's shared fixtures count as one more test.
            fraction = (selected + 1) / (len(tests) + 1)
            total_s += cost_s * fraction * shares(file) / ALL_SHARES
    return total_s * SLOWDOWN / 60


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", choices=["gate", "heavy"], help="run one part of the slow tier")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep the tests of the chosen part."""
    if not config.option.part:
        return
    costs = recorded_costs(config.rootpath)
    selected = {item: _part(item, costs) == config.option.part for item in items}
    config.hook.pytest_deselected(items=[item for item in items if not selected[item]])
    items[:] = [item for item in items if selected[item]]


def _part(item: pytest.Item, costs: Costs) -> str:
    if item.get_closest_marker("rotates"):
        return "heavy"
    return "gate" if is_in_gate(item.nodeid.partition("[")[0], costs) else "heavy"
