"""Work without hurry lets the calls of clients pass."""

import asyncio

import pytest

from hearth.world.calls import MOST_S, Calls


async def test_other_work_waits_for_running_calls() -> None:
    calls = Calls()
    await asyncio.wait_for(calls.let_pass(), MOST_S)
    with calls:
        with calls:
            waiting = asyncio.create_task(calls.let_pass())
            await asyncio.sleep(0)
            await asyncio.sleep(0)
        assert not waiting.done()
    await waiting


async def test_calls_without_end_delay_other_work_only_for_a_moment() -> None:
    calls = Calls()
    with calls:
        async with asyncio.timeout(10):
            await calls.let_pass()
        assert calls.running == 1
    assert calls.running == 0


async def test_patient_work_goes_on_after_the_call_or_notes_the_crowd() -> None:
    calls = Calls()
    with calls:
        waiting = asyncio.create_task(calls.share())
        await asyncio.sleep(0)
        assert not waiting.done()
    await waiting
    assert not calls.crowded
    with calls:
        async with asyncio.timeout(10):
            while not calls.crowded:
                await calls.share()
    async with asyncio.timeout(10):
        while calls.crowded:
            await calls.share()


def test_a_server_is_in_use_while_calls_are_frequent(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hearth.world.calls.RATE_S", 1e-9)
    calls = Calls()
    assert not calls.in_use
    for _ in range(100):
        with calls:
            pass
    assert calls.in_use
    assert not calls.in_use
