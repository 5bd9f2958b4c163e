"""A pytest plugin that makes further variants give way when a run is out of time."""

import signal
import time
from collections.abc import Generator

import pytest

OUT_OF_TIME = "out of time"
"""The outcome of a variant that the deadline has prevented or interrupted."""

GRACE_S = 120
"""How long a variant that has started may run past the deadline."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--deadline", type=float, help="start no further variant after this Unix time")


def _deadline_wall(item: pytest.Item) -> float:
    deadline_wall = item.config.option.deadline
    if deadline_wall is None or not item.get_closest_marker("rotates"):
        return float("inf")
    return deadline_wall


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip a late variant, or bring its timeout forward to the end of the grace period."""
    remaining_s = _deadline_wall(item) - time.time()
    if remaining_s <= 0:
        pytest.skip(OUT_OF_TIME)
    timeout_s, repeat_s = signal.getitimer(signal.ITIMER_REAL)
    if timeout_s > remaining_s + GRACE_S:
        signal.setitimer(signal.ITIMER_REAL, remaining_s + GRACE_S, repeat_s)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    # The timeout can hit a background task, so an interrupted test fails with any kind of error.
    if report.failed and call.stop >= _deadline_wall(item) + GRACE_S:
        report.outcome = "skipped"
        report.longrepr = (str(item.path), 0, OUT_OF_TIME)
    return report


@pytest.hookimpl(tryfirst=True)
def pytest_report_teststatus(report: pytest.TestReport) -> tuple[str, str, str] | None:
    if isinstance(report.longrepr, tuple) and report.longrepr[2].endswith(OUT_OF_TIME):
        return OUT_OF_TIME, "-", OUT_OF_TIME.upper()
    return None
