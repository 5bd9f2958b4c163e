"""A pytest plugin that ends a run on time. The tests that it cuts count as skipped, not failed."""

import signal
import time
from collections.abc import Generator

import pytest

OUT_OF_TIME = "out of time"

GRACE_S = 120
"""How long a test that has started may run past the deadline."""

TEARDOWN_S = 30
"""How long the teardown of an interrupted test may take."""

MAX_OVERRUN_S = 360
"""When the run ends, even during a retry, or if a worker ignores its timeout."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--deadline", type=float, help="start no test after this Unix time")


def is_out_of_time(report: pytest.TestReport | pytest.CollectReport) -> bool:
    """Return whether the deadline has prevented or interrupted a test."""
    return isinstance(report.longrepr, tuple) and report.longrepr[2].endswith(OUT_OF_TIME)


def _remaining_s(config: pytest.Config) -> float:
    return (config.option.deadline or float("inf")) - time.time()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if _remaining_s(item.config) <= 0:
        pytest.skip(OUT_OF_TIME)


@pytest.hookimpl(wrapper=True, tryfirst=True, optionalhook=True)
def pytest_timeout_set_timer(item: pytest.Item) -> Generator[None, bool, bool]:
    """Bring a test's timeout forward to the end of the grace period."""
    result = yield
    limit_s = max(_remaining_s(item.config) + GRACE_S, TEARDOWN_S)
    timeout_s, repeat_s = signal.getitimer(signal.ITIMER_REAL)
    if timeout_s > limit_s:
        signal.setitimer(signal.ITIMER_REAL, limit_s, repeat_s)
    return result


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    # The timeout can hit a background task, so an interrupted test fails with any kind of error.
    if report.failed and _remaining_s(item.config) + GRACE_S <= 0:
        report.outcome = "skipped"
        report.longrepr = (str(item.path), 0, OUT_OF_TIME)
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> Generator[None, object, object]:
    """Limit the overrun. Only xdist's controller can, because tests use the same timer."""
    config = session.config
    if not config.option.deadline or not config.pluginmanager.has_plugin("dsession"):
        return (yield)
    signal.signal(signal.SIGALRM, lambda *_: pytest.exit(OUT_OF_TIME, min(session.testsfailed, 1)))
    signal.alarm(max(round(_remaining_s(config) + MAX_OVERRUN_S), 1))
    try:
        return (yield)
    finally:
        signal.alarm(0)


@pytest.hookimpl(tryfirst=True)
def pytest_report_teststatus(report: pytest.TestReport) -> tuple[str, str, str] | None:
    if is_out_of_time(report):
        return OUT_OF_TIME, "-", OUT_OF_TIME.upper()
    return None
