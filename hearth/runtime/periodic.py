"""The supervised loop, which repeats a task until it is canceled, whatever the task raises."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf
from typing import NamedTuple

from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.retry import backoff_s

logger = logging.getLogger(__name__)

FIRST_RETRY_DELAY_S = 1.0

MAX_RETRY_DELAY_S = 60.0
"""The longest backoff of a task without an interval."""

MIN_WAKE_DELAY_S = 0.1
"""The pause after a failure that no wakeup shortens. A task may set its own wakeup."""

LOG_INTERVAL_S = 600.0
"""A task logs each kind of error at most once in this period."""

ALERT_AFTER_ERRORS = 3
ALERT_AFTER_S = 60.0

STABLE_AFTER_S = 600.0
"""A run that lasts this long counts as a recovery, because a healthy service never returns."""

Pause = Callable[[float], Awaitable[None]]
"""Postpones a run that is due. It takes the seconds that the loop had planned to wait."""


class Backoff(NamedTuple):
    """The wait after a failed run, which doubles from `first_s` to `max_s`."""

    first_s: float
    max_s: float
    ends_on_wakeup: bool = False


class RetryLaterError(Exception):
    """The task has reported a problem itself, and only needs the backoff."""


class _Health:
    """One loop's failures since its last success."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.failures = 0
        self._errors = 0
        """The failures that no outage explains."""
        self._first_error_at = inf
        self._logged_at: dict[object, float] = {}
        self._is_logged = False

    def record_failure(self, error: BaseException) -> None:
        self.failures += 1
        if isinstance(error, RetryLaterError):
            return
        now = asyncio.get_running_loop().time()
        self._log(error, now)
        if _is_outage(error):  # A full disk and a database that is down have their own alerts.
            return
        self._errors += 1
        self._first_error_at = min(self._first_error_at, now)
        if self._errors >= ALERT_AFTER_ERRORS and now - self._first_error_at >= ALERT_AFTER_S:
            _failing.add(self)

    def record_success(self) -> None:
        if self._is_logged:
            logger.info("job recovered name=%s failures=%d", self.name, self.failures)
        self._is_logged = False
        self.failures = self._errors = 0
        self._first_error_at = inf
        _failing.discard(self)

    def _log(self, error: BaseException, now: float) -> None:
        reason = failure_reason(error) if isinstance(error, ApiError | StorageError) else None
        kind = reason or type(error)
        if now - self._logged_at.get(kind, -inf) < LOG_INTERVAL_S:
            return
        self._logged_at[kind] = now
        self._is_logged = True
        if reason:
            logger.warning("job delayed name=%s reason=%s", self.name, reason)
        else:
            logger.error("job failed name=%s failures=%d", self.name, self.failures, exc_info=error)


_failing: set[_Health] = set()
"""Belongs to the process, because some loops start before its runtime exists."""


def list_failing_tasks() -> list[str]:
    """Return the names of this process's tasks that keep failing."""
    return sorted({health.name for health in _failing})


async def supervise(
    name: str,
    step: Callable[[], Awaitable[float | None]],
    interval_s: float = inf,
    *,
    delay_s: float = 0.0,
    wakeup: asyncio.Event | None = None,
    pause: Pause | None = None,
    backoff: Backoff | None = None,
    until: Callable[[], bool] = lambda: False,
) -> None:
    """Repeat `step` until canceled, or until `until` returns True after a run.

    The first run waits for `delay_s`. Each later one waits for the seconds that `step` returns, or
    else for `interval_s`. `wakeup` ends either wait, and is cleared before each run.

    The default backoff never exceeds the interval, so a failure delays no heartbeat or renewal.
    """
    if backoff is None:
        backoff = Backoff(
            FIRST_RETRY_DELAY_S, interval_s if 0 < interval_s < inf else MAX_RETRY_DELAY_S
        )
    health = _Health(name)
    owner = asyncio.current_task()
    assert owner is not None
    earlier_cancellations = owner.cancelling()

    def is_canceled() -> bool:
        return owner.cancelling() > earlier_cancellations

    async def repeat() -> None:
        if delay_s:
            await _wait(delay_s, wakeup)
        while True:
            if wakeup is not None:
                wakeup.clear()
            wait_s = await _attempt(step, health, is_canceled)
            if until():
                return
            if health.failures:
                await _back_off(backoff, health.failures, wakeup)
                continue
            if wait_s is None:
                wait_s = interval_s
            await _wait(wait_s, wakeup)
            if pause is not None:
                await pause(wait_s)

    try:
        # A separate task keeps the owner's cancellations apart from those within a step. Before
        # Python 3.13, a TaskGroup that fails leaves its task marked as being canceled.
        await asyncio.create_task(repeat(), name=name)
    finally:
        _failing.discard(health)


async def run_periodically(
    name: str, interval_s: float, work: Callable[[], object], pause: Pause | None = None
) -> None:
    """Supervise a plain function, and wait for one interval before its first call."""

    async def step() -> None:
        work()

    await supervise(name, step, interval_s, delay_s=interval_s, pause=pause)


async def _attempt(
    step: Callable[[], Awaitable[float | None]], health: _Health, is_canceled: Callable[[], bool]
) -> float | None:
    wait_s = stable = None
    if health.failures:
        stable = asyncio.get_running_loop().call_later(STABLE_AFTER_S, health.record_success)
    try:
        wait_s = await step()
    except asyncio.CancelledError as error:
        if is_canceled():
            raise
        health.record_failure(error)  # The step has awaited something that others canceled.
    except Exception as error:  # noqa: BLE001 - it is logged
        health.record_failure(error)
    else:
        health.record_success()
    finally:
        if stable is not None:
            stable.cancel()
    if is_canceled():  # The step has swallowed the cancellation, or its cleanup has failed.
        raise asyncio.CancelledError
    return wait_s


async def _back_off(backoff: Backoff, failures: int, wakeup: asyncio.Event | None) -> None:
    wait_s = backoff_s(failures - 1, backoff.first_s, backoff.max_s)
    if backoff.ends_on_wakeup:
        await asyncio.sleep(MIN_WAKE_DELAY_S)
        await _wait(wait_s - MIN_WAKE_DELAY_S, wakeup)
    else:
        await asyncio.sleep(wait_s)


async def _wait(wait_s: float, wakeup: asyncio.Event | None) -> None:
    if wakeup is None:
        await asyncio.sleep(wait_s)
    elif wakeup.is_set():
        await asyncio.sleep(0)  # A step that never yields must not block the event loop.
    else:
        with suppress(TimeoutError):
            async with asyncio.timeout(None if wait_s == inf else wait_s):
                await wakeup.wait()


def _is_outage(error: BaseException) -> bool:
    if isinstance(error, ApiError):
        return error.error.status == 503
    return isinstance(error, StorageError)
