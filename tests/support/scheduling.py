"""A pytest plugin that spreads tests over processes and CI jobs by their recorded time."""

import os
import re
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.support.costs import Cost, process_tree, recorded_costs
from tests.support.exclusive import is_exclusive
from tests.support.tiers import tier

REAL_TIME = (
    "tests/e2e/voice/test_call_view.py",
    "tests/e2e/voice/test_encryption.py",
    "tests/e2e/voice/test_remotes.py",
    "tests/e2e/voice/test_p2p.py",
    "tests/e2e/client/test_firefox.py",
    "tests/e2e/voice/test_turn.py",
    "tests/e2e/voice/test_voice.py",
    "tests/e2e/voice/test_failures.py",
    "tests/e2e/voice/test_websocket.py",
    "tests/integration/storage/test_cassandra_ring.py",
    "tests/sfu/test_browsers.py",
    "tests/sfu/test_networks.py",
)
"""Files with a steady load, such as audio and video. Two at once would starve each other."""

REAL_TIME_NICE = -6

MAX_WORKERS = 8
UNRECORDED = Cost(1, 1)


def group(nodeid: str) -> str:
    """Return the group of tests that one process runs: a file, whose tests share a server.

    All tests of a client library form one group, because their API calls are compared at the end.
    The tests of packages share one build.
    """
    if is_exclusive(nodeid):
        return "exclusive"
    file = nodeid.partition("::")[0]
    if file in REAL_TIME:
        return "real time"
    folder = file.rpartition("/")[0]
    return folder if folder.startswith(("tests/conformance/", "tests/packages")) else file


class ByFile(LoadFileScheduling):
    """Hand out groups in the order in which pytest collected them."""

    def _split_scope(self, nodeid: str) -> str:
        return group(nodeid)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByFile:
    """Choose how tests are distributed to processes (`pytest -n`)."""
    config.option.loadscopereorder = False  # xdist would sort by the number of tests.
    return ByFile(config, log)


@pytest.hookimpl(optionalhook=True, tryfirst=True)
def pytest_xdist_auto_num_workers() -> int:
    """Use one worker more than there are cores, because tests also wait."""
    return min(len(os.sched_getaffinity(0)) + 1, MAX_WORKERS)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """Give real-time tests more of the CPU: their steady load alone can use up an equal share."""
    if group(item.nodeid) != "real time" or not hasattr(item.config, "workerinput"):
        return (yield)
    _renice_sessions(REAL_TIME_NICE)
    try:
        return (yield)
    finally:
        _renice_sessions(0)


def _renice_sessions(nice: int) -> None:
    for pid in process_tree():
        with suppress(OSError):  # It takes root, and a kernel with autogroups.
            Path(f"/proc/{pid}/autogroup").write_text(str(nice))


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", default="1/1", help="run one of several equal parts, such as 2/3")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Generator[None, None, None]:
    """Keep this shard's groups, longest first, so that all workers finish together."""
    yield
    match = re.fullmatch(r"(\d+)/(\d+)", config.option.shard)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError("--shard takes a part and the number of parts, such as 2/3")
    loads_s = [0.0] * int(match[2])
    ranks: dict[str, int] = {}
    for name, duration_s in _group_durations(config, items).most_common():
        shard = loads_s.index(min(loads_s))
        loads_s[shard] += duration_s
        if shard + 1 == int(match[1]):
            ranks[name] = len(ranks)
    config.hook.pytest_deselected(items=[item for item in items if group(item.nodeid) not in ranks])
    items[:] = sorted(
        (item for item in items if group(item.nodeid) in ranks),
        key=lambda item: (is_exclusive(item.nodeid), ranks[group(item.nodeid)]),
    )


def _group_durations(config: pytest.Config, items: list[pytest.Item]) -> Counter[str]:
    costs = recorded_costs(config.rootpath)
    files = {(group(item.nodeid), tier(item), item.nodeid.partition("::")[0]) for item in items}
    durations: Counter[str] = Counter()
    for name, file_tier, file in sorted(files):
        durations[name] += costs.get((file_tier, file), UNRECORDED).elapsed_s
    return durations
