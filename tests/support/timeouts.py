"""A pytest plugin that keeps one hung test from hanging the whole run.

pytest-timeout fires once, and stops its timer at any failure. A teardown could then wait forever,
as could a test whose timeout was raised in a background task.
"""

import signal
from collections.abc import Generator

import pytest
from pytest_timeout import Settings

MAX_REPEAT_S = 60

_SETTINGS = pytest.StashKey[Settings]()


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer(item: pytest.Item, settings: Settings) -> Generator[None, bool, bool]:
    """Repeat the timeout until the test has ended."""
    result = yield
    if settings.method == "signal":
        item.stash[_SETTINGS] = settings
        signal.setitimer(signal.ITIMER_REAL, settings.timeout, min(settings.timeout, MAX_REPEAT_S))
    return result


@pytest.hookimpl(trylast=True)
def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    """Restart the timer for the teardown."""
    if settings := node.stash.get(_SETTINGS, None):
        node.config.hook.pytest_timeout_set_timer(item=node, settings=settings)
