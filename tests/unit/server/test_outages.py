"""When a failing engine counts as an outage."""

import asyncio

import pytest

from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.server.storage import outages
from hearth.server.storage.outages import MAX_FAILED_CHECKS, OutageMonitor
from tests.support.harness import WAIT_TIMEOUT_S, wait_until


def reasons_after(monitor: OutageMonitor, checks: int) -> list[str]:
    for _ in range(checks):
        monitor.check()
    return monitor.reasons()


def test_only_consecutive_failures_count() -> None:
    monitor, brief = OutageMonitor(), [True] * (MAX_FAILED_CHECKS - 1)
    monitor.engines["messages away"] = iter([*brief, False, *brief, True, False]).__next__
    assert reasons_after(monitor, 2 * MAX_FAILED_CHECKS - 1) == []
    assert reasons_after(monitor, 1) == ["messages away"]
    assert reasons_after(monitor, 1) == []


async def test_an_idle_server_notices_a_hung_database_and_its_return(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(outages, "PROBE_INTERVAL_S", 0)
    monkeypatch.setattr(outages, "CHECK_INTERVAL_S", 0)
    monitor, commits = OutageMonitor(), asyncio.Queue[asyncio.Future[None]]()

    def commit() -> asyncio.Future[None]:
        commits.put_nowait(future := asyncio.Future[None]())
        return future

    async with asyncio.timeout(WAIT_TIMEOUT_S), asyncio.TaskGroup() as group:
        probing = group.create_task(monitor.probe_database(commit))
        hung = await commits.get()
        assert reasons_after(monitor, MAX_FAILED_CHECKS) == ["database away"]
        assert not monitor.is_database_failing
        hung.set_exception(DatabaseUnavailableError("No answer.", 1))
        retry = await commits.get()
        assert monitor.is_database_failing
        monkeypatch.setattr(outages, "PROBE_INTERVAL_S", 3600)
        retry.set_result(None)
        await wait_until(lambda: not monitor.is_database_failing)
        assert reasons_after(monitor, 1) == []
        probing.cancel()


@pytest.mark.parametrize("first", ["in doubt", "unexpected error"])
async def test_no_probe_is_the_last(monkeypatch: pytest.MonkeyPatch, first: str) -> None:
    for name in "PROBE_INTERVAL_S", "PROBE_TIMEOUT_S", "CHECK_INTERVAL_S":
        monkeypatch.setattr(outages, name, 0.001)
    monitor, commits = OutageMonitor(), [asyncio.Future[None]() for _ in range(3)]
    if first == "unexpected error":
        commits[0].set_exception(RuntimeError("could not read block 0"))
    commits[1].set_exception(DatabaseUnavailableError("Too many connections.", 1))
    commits[2].set_result(None)
    was_failing: list[bool] = []

    def commit() -> asyncio.Future[None]:
        was_failing.append(monitor.is_database_failing)
        return commits[min(len(was_failing), 3) - 1]

    probing = asyncio.create_task(monitor.probe_database(commit))
    await asyncio.wait_for(wait_until(lambda: len(was_failing) > 3), WAIT_TIMEOUT_S)
    probing.cancel()
    assert was_failing[:4] == [False, first != "in doubt", True, False]
