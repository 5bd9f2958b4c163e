"""A pytest plugin that spreads test files over workers and CI jobs, without overloading the CPU.

Three workers have six shares of the machine. A worker waits until its next slow file's shares are
free, so two workers run beside a browser, and one beside a call.
"""

import fcntl
import os
import re
import time
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.support.costs import recorded_costs
from tests.support.tiers import file_of, tier

REAL_TIME = (
    "tests/e2e/client/test_firefox.py",
    "tests/e2e/cluster/test_rolling_upgrade.py",
    "tests/e2e/voice/",
    "tests/integration/cluster/test_round_trips.py",
    "tests/integration/storage/test_cassandra_ring.py",
    "tests/sfu/test_browsers.py",
    "tests/sfu/test_networks.py",
)
"""Tests with a steady load, such as audio and video, that fail on a busy CPU."""

BROWSERS = "tests/e2e/", "tests/packages/"

WORKER_SHARES = 2
BROWSER_SHARES = 3
ALL_SHARES = 6

MAX_WORKERS = 8
POLL_INTERVAL_S = 0.05

_HELD_SHARES = pytest.StashKey[IO[bytes]]()


def shares(file: str) -> int:
    """Return how much of the machine a slow file needs."""
    if file.startswith(REAL_TIME):
        return ALL_SHARES
    return BROWSER_SHARES if file.startswith(BROWSERS) else WORKER_SHARES


def group(nodeid: str) -> str:
    """Return the group of tests that one process runs: a file, whose tests share a server.

    All tests of a client library form one group, because their API calls are compared at the end.
    The tests of packages share one build.
    """
    file = file_of(nodeid)
    folder = file.rpartition("/")[0]
    return f"{folder}/" if folder.startswith(("tests/conformance/", "tests/packages")) else file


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


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(
    item: pytest.Item, nextitem: pytest.Item | None
) -> Generator[None, object, object]:
    """Hold a file's shares from its first test to its last. The wait precedes the timeout."""
    config = item.config
    if config.option.tier != "slow" or not hasattr(config, "workerinput"):
        return (yield)
    if _HELD_SHARES not in config.stash:
        config.stash[_HELD_SHARES] = _lock_shares(config, shares(file_of(item.nodeid)))
    try:
        return (yield)
    finally:
        if nextitem is None or nextitem.path != item.path:
            config.stash[_HELD_SHARES].close()
            del config.stash[_HELD_SHARES]


def _lock_shares(config: pytest.Config, count: int) -> IO[bytes]:
    """Lock one byte of a file for each share. Closing the file, or a crash, releases them."""
    total = max(config.workerinput["workercount"] * WORKER_SHARES, ALL_SHARES)
    if count == ALL_SHARES:
        count = total
    # The workers' temporary directories share one parent per run.
    file = Path(config.option.basetemp).with_name("shares.lock").open("wb")
    # One more byte is the queue. Without it, small requests would starve a large one.
    fcntl.lockf(file, fcntl.LOCK_EX, 1, total)
    locked: set[int] = set()
    while True:
        for share in range(total):
            with suppress(BlockingIOError):
                fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, share)
                locked.add(share)
            if len(locked) == count:
                fcntl.lockf(file, fcntl.LOCK_UN, 1, total)
                return file
        time.sleep(POLL_INTERVAL_S)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shard", help="run one of several equal parts, such as 2/3")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Generator[None, None, None]:
    """Keep this shard's groups, longest first, so that all workers finish together."""
    yield
    match = re.fullmatch(r"(\d+)/(\d+)", config.option.shard or "1/1")
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError("--shard takes a part and the number of parts, such as 2/3")
    loads = [0.0] * int(match[2])
    ranks: dict[str, int] = {}
    for name, load in _group_loads(config, items).most_common():
        shard = loads.index(min(loads))
        loads[shard] += load
        if shard + 1 == int(match[1]):
            ranks[name] = len(ranks)
    config.hook.pytest_deselected(items=[item for item in items if group(item.nodeid) not in ranks])
    items[:] = [item for item in items if group(item.nodeid) in ranks]
    items.sort(key=lambda item: ranks[group(item.nodeid)])
    if config.option.tier == "slow":
        # Files that need equal shares fit together without gaps.
        items.sort(key=lambda item: shares(group(item.nodeid)))


def _group_loads(config: pytest.Config, items: list[pytest.Item]) -> Counter[str]:
    costs = recorded_costs(config.rootpath)
    loads: Counter[str] = Counter()
    for file_tier, file in sorted({(tier(item), file_of(item.nodeid)) for item in items}):
        loads[group(file)] += costs.get((file_tier, file), 1) * shares(file)
    return loads
