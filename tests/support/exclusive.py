"""A pytest plugin that runs selected tests after all other xdist workers have finished.

Each worker holds a shared file lock until it has run its last test. The exclusive tests are
scheduled last, and their worker upgrades its lock before it starts them.
"""

import fcntl
from collections.abc import Generator
from pathlib import Path
from typing import IO

import pytest

EXCLUSIVE_TESTS = {
    "test_a_direct_call_switches_to_the_server_without_gaps",
    "test_controls_on_each_transport",
    "test_firefox_chromium_and_a_bot_share_a_call_through_network_faults",
    "test_users_in_firefox_and_chromium_hear_and_see_each_other",
    "test_the_call_goes_on_before_the_proxy_notices",
    "test_two_users_talk_and_a_moderator_mutes_and_moves_them",
}
"""Real-time media tests that fail on a busy CPU. The scheduler sees test IDs, but no markers."""

_LOCK = pytest.StashKey[IO[bytes]]()


def is_exclusive(nodeid: str) -> bool:
    """Return whether a test needs an idle machine."""
    return nodeid.partition("[")[0].rpartition("::")[2] in EXCLUSIVE_TESTS


def pytest_sessionstart(session: pytest.Session) -> None:
    config = session.config
    if hasattr(config, "workerinput"):
        # The workers' temporary directories share one parent per run.
        lock = Path(config.option.basetemp).with_name("exclusive.lock").open("wb")
        fcntl.flock(lock, fcntl.LOCK_SH)
        config.stash[_LOCK] = lock


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Wait for the other workers before the test's timeout starts."""
    if _LOCK in item.config.stash and is_exclusive(item.nodeid):
        fcntl.flock(item.config.stash[_LOCK], fcntl.LOCK_EX)
    return (yield)


def pytest_sessionfinish(session: pytest.Session) -> None:
    if _LOCK in session.config.stash:
        with session.config.stash[_LOCK] as lock:
            # Closing alone would keep the lock if a forked child still has the descriptor.
            fcntl.flock(lock, fcntl.LOCK_UN)
