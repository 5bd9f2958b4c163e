"""The supervised loop, in virtual time."""

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from functools import wraps
from itertools import cycle, repeat
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from hearth.config import Config
from hearth.config.sections import NetworkConfig, ServerConfig
from hearth.core.errors import INTERNAL, UNKNOWN_GUILD, ApiError
from hearth.core.ports.errors import DatabaseUnavailableError, StorageFullError
from hearth.net.voice.heartbeat import LEADER_TIMEOUT_S, VoiceNodeHeartbeat
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.periodic import (
    STABLE_AFTER_S,
    Backoff,
    RetryLaterError,
    list_failing_tasks,
    supervise,
)
from hearth.server.network import monitor
from hearth.util.network_status import NetworkStatus
from tests.support.sfu import virtual_time


def in_virtual_time(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    @wraps(test)
    def run(**fixtures: object) -> None:
        virtual_time.run(test(**fixtures))

    return run


class Script:
    """A supervised task whose runs raise, await or return the given outcomes, and then succeed."""

    def __init__(self, outcomes: Iterable[Any], interval_s: float, **options: Any) -> None:
        self._outcomes = iter(outcomes)
        self._started_at = asyncio.get_running_loop().time()
        self.times: list[float] = []
        self.task = asyncio.create_task(supervise("oven", self._step, interval_s, **options))

    async def _step(self) -> float | None:
        self.times.append(round(asyncio.get_running_loop().time() - self._started_at, 2))
        outcome = next(self._outcomes, None)
        if isinstance(outcome, BaseException):
            raise outcome
        if callable(outcome):
            return await outcome()
        return outcome


@in_virtual_time
async def test_the_backoff_doubles_up_to_the_interval_and_resets() -> None:
    script = Script([*[TimeoutError()] * 5, None, KeyError()], 10)
    await asyncio.sleep(40)
    assert script.times == [0, 1, 3, 7, 15, 25, 35, 36]


@in_virtual_time
async def test_failures_never_delay_a_heartbeat() -> None:
    script = Script(repeat(KeyError()), 0.25)
    await asyncio.sleep(1.1)
    assert script.times == [0, 0.25, 0.5, 0.75, 1]


@in_virtual_time
async def test_delay_result_wakeup_and_pause_set_the_schedule() -> None:
    wakeup = asyncio.Event()
    script = Script(
        [3],
        10,
        delay_s=2,
        wakeup=wakeup,
        pause=lambda _: asyncio.sleep(0.5),
        until=lambda: len(script.times) == 4,
    )
    await asyncio.sleep(7)
    wakeup.set()
    await asyncio.wait_for(script.task, 100)
    assert script.times == [2, 5.5, 7.5, 18]


@pytest.mark.parametrize(("ends_on_wakeup", "retried_at"), [(False, 5), (True, 0.1)])
@in_virtual_time
async def test_a_wakeup_cannot_make_failures_spin(ends_on_wakeup: bool, retried_at: float) -> None:
    wakeup = asyncio.Event()

    async def fail() -> None:
        wakeup.set()
        raise KeyError

    script = Script([fail], 60, wakeup=wakeup, backoff=Backoff(5, 5, ends_on_wakeup))
    await asyncio.sleep(10)
    assert script.times == [0, retried_at]


@in_virtual_time
async def test_a_bug_is_logged_and_the_task_goes_on(caplog: pytest.LogCaptureFixture) -> None:
    """Replays https://github.com/Rapptz/discord.py/issues/2151, where the loop ended silently."""
    script = Script(repeat(ZeroDivisionError()), 3)
    await asyncio.sleep(10)
    assert script.times == [0, 1, 3, 6, 9]
    assert caplog.text.count("job failed name=oven") == caplog.text.count("Traceback") == 1


@in_virtual_time
async def test_a_stray_cancellation_is_a_failure(caplog: pytest.LogCaptureFixture) -> None:
    """Replays https://github.com/bvis/aegis-hass/pull/172: a closing client cancels a request."""
    request = asyncio.get_running_loop().create_future()
    script = Script([lambda: request], 10)
    await asyncio.sleep(2)
    request.cancel()
    await asyncio.sleep(12)
    assert script.times == [0, 3, 13]
    assert "CancelledError" in caplog.text


@in_virtual_time
async def test_a_failed_task_group_is_not_a_cancellation() -> None:
    async def fail_in_group() -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(AsyncMock(side_effect=KeyError)())

    script = Script([fail_in_group], 10)
    await asyncio.sleep(12)
    assert script.times == [0, 1, 11]


async def hang() -> None:
    await asyncio.sleep(10_000)


async def swallow_cancellation() -> None:
    with suppress(asyncio.CancelledError):
        await hang()


async def fail_in_cleanup() -> None:
    try:
        await hang()
    finally:
        raise OSError


@pytest.mark.parametrize("outcome", [None, KeyError(), hang, swallow_cancellation, fail_in_cleanup])
@in_virtual_time
async def test_cancellation_is_immediate(outcome: object) -> None:
    script = Script([outcome], 10)
    await asyncio.sleep(0.5)
    script.task.cancel()
    await asyncio.sleep(0.001)
    assert script.task.cancelled()
    assert len(asyncio.all_tasks()) == 1


@in_virtual_time
async def test_a_flapping_task_floods_no_log(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO", "hearth")
    Script(cycle([KeyError(), None]), 10)
    await asyncio.sleep(700)
    assert [message.split()[1] for message in caplog.messages] == ["failed", "recovered"] * 2
    assert "oven" not in list_failing_tasks()


@pytest.mark.parametrize(
    ("error", "is_reported"),
    [
        (KeyError(), True),
        (ApiError(INTERNAL), True),
        (ApiError(UNKNOWN_GUILD), True),
        (StorageFullError("full"), False),
        (DatabaseUnavailableError("down", 1), False),
        (NotLeaderError(1), False),
        (RetryLaterError(), False),
    ],
)
@in_virtual_time
async def test_only_lasting_errors_are_reported(error: Exception, is_reported: bool) -> None:
    script = Script(repeat(error), 10)
    await asyncio.sleep(59)
    assert "oven" not in list_failing_tasks()
    await asyncio.sleep(10)
    assert ("oven" in list_failing_tasks()) == is_reported
    script.task.cancel()
    await asyncio.wait([script.task])
    assert "oven" not in list_failing_tasks()


@pytest.mark.parametrize(("outcome", "wait_s"), [(None, 0), (hang, STABLE_AFTER_S)])
@in_virtual_time
async def test_a_success_or_a_long_run_is_a_recovery(outcome: object, wait_s: float) -> None:
    Script([*[KeyError()] * 3, outcome], 100, backoff=Backoff(100, 100))
    await asyncio.sleep(150)
    assert "oven" not in list_failing_tasks()
    await asyncio.sleep(100 + wait_s)
    assert "oven" in list_failing_tasks()
    await asyncio.sleep(100)
    assert "oven" not in list_failing_tasks()


@in_virtual_time
async def test_port_mappings_outlive_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mapper = AsyncMock(owned=set(), close=lambda: asyncio.sleep(0))
    mapper.refresh.side_effect = [NetworkStatus(), KeyError(), NetworkStatus()]
    monkeypatch.setattr("hearth.server.network.port_mapper.PortMapper", lambda *_: mapper)
    monkeypatch.setattr(monitor, "local_ipv4", lambda: "127.0.0.1")
    config = Config(server=ServerConfig(data=tmp_path), network=NetworkConfig(port_mapping=True))
    assert config.voice.stun is None
    async with monitor.monitor_network(config, (), ()):
        await asyncio.sleep(monitor.POLL_INTERVAL_S + 2)
    assert mapper.refresh.await_count == 3


@in_virtual_time
async def test_rooms_are_muted_on_time_while_heartbeats_fail() -> None:
    gateway = Mock(aggregate_ids=[7])
    gateway.runtime.clock.now = asyncio.get_running_loop().time
    gateway.runtime.placement.leaders.side_effect = KeyError
    heartbeat = VoiceNodeHeartbeat(gateway, Mock(), AsyncMock())
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(heartbeat.run(), LEADER_TIMEOUT_S + 1.1)
    gateway.set_stale.assert_called_with({7})
