"""Background work yields to client requests."""

import asyncio
from math import inf

import pytest

from hearth.runtime.load import MAX_WAIT_S, LoadTracker


@pytest.fixture(autouse=True)
def _calls_stay_young(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hearth.runtime.load.MAX_URGENT_S", inf)


async def test_other_work_waits_for_running_calls() -> None:
    calls = LoadTracker()
    await asyncio.wait_for(calls.wait_for_idle(), MAX_WAIT_S)
    with calls.track_call():
        with calls.track_call():
            waiting = asyncio.create_task(calls.wait_for_idle())
            await asyncio.sleep(0)
            await asyncio.sleep(0)
        assert not waiting.done()
    await waiting


async def test_calls_without_end_delay_other_work_only_for_a_moment() -> None:
    calls = LoadTracker()
    with calls.track_call():
        async with asyncio.timeout(10):
            await asyncio.create_task(calls.wait_for_idle())
        assert calls.running == 1
    assert calls.running == 0


async def test_patient_work_goes_on_after_the_call_or_notes_the_crowd() -> None:
    calls = LoadTracker()
    with calls.track_call():
        waiting = asyncio.create_task(calls.yield_if_due())
        await asyncio.sleep(0)
        assert not waiting.done()
    await waiting
    assert not calls.is_saturated
    with calls.track_call():
        async with asyncio.timeout(10):
            while not calls.is_saturated:
                await asyncio.create_task(calls.yield_if_due())
    async with asyncio.timeout(10):
        while calls.is_saturated:
            await calls.yield_if_due()


@pytest.mark.parametrize("pause", ["wait_for_idle", "yield_if_due", "postpone"])
@pytest.mark.parametrize("call", ["its own", "an old one", "a young one"])
async def test_work_waits_only_for_young_calls_of_others(
    monkeypatch: pytest.MonkeyPatch, pause: str, call: str
) -> None:
    load, sleeps, real_sleep = LoadTracker(), list[float](), asyncio.sleep

    async def sleep(seconds: float) -> None:
        sleeps.append(seconds)
        await real_sleep(seconds)

    if call == "an old one":
        monkeypatch.setattr("hearth.runtime.load.MAX_URGENT_S", 0)
    monkeypatch.setattr(asyncio, "sleep", sleep)
    work = load.postpone(1) if pause == "postpone" else getattr(load, pause)()
    with load.track_call(), load.track_call():  # The console calls the operator's commands.
        await (work if call == "its own" else asyncio.create_task(work))
    assert any(sleeps) == (call == "a young one")


async def test_a_server_is_in_use_while_calls_are_frequent(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hearth.runtime.load.RATE_WINDOW_S", 1e-9)
    calls = LoadTracker()
    assert not calls.is_busy
    for _ in range(100):
        with calls.track_call():
            pass
    assert calls.is_busy
    assert not calls.is_busy


@pytest.mark.parametrize(
    ("interval_s", "busy_polls", "delay_s"),
    [(1.0, 0, 0.0), (1.0, 2, 0.02), (1.0, 99, 0.05), (3600.0, 99, 0.05), (0.05, 99, 0.0)],
)
async def test_periodic_work_waits_for_a_fan_out_within_its_slack(
    monkeypatch: pytest.MonkeyPatch, interval_s: float, busy_polls: int, delay_s: float
) -> None:
    sleeps: list[float] = []

    async def sleep(seconds: float) -> None:
        sleeps.append(seconds)

    load = LoadTracker()
    load.is_delivering = lambda: len(sleeps) <= busy_polls
    with monkeypatch.context() as patch:
        patch.setattr(asyncio, "sleep", sleep)
        await load.sleep(interval_s)
    assert sum(sleeps) - interval_s == pytest.approx(delay_s)
