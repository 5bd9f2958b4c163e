"""Tracks in-flight client calls, so background work can yield to them."""

import asyncio
from collections.abc import Callable
from time import monotonic
from typing import Final

POLL_INTERVAL_S: Final = 0.001
"""The poll interval."""

MAX_WAIT_S: Final = 0.02
"""The longest that background work waits. A constantly busy server must still notify users."""

MAX_URGENT_S: Final = 0.25
"""Background work stops yielding to a call at this age.

An export, a backup or a long poll would otherwise slow it to one step per `MAX_WAIT_S`.
"""

MIN_SLICE_S, MAX_SLICE_S = 0.00025, 0.005
"""Time slices for background work: between calls, and under constant load."""

LOOP_STEPS_PER_REQUEST: Final = 2
"""Event loop iterations before an incoming request registers as a call."""

BUSY_CALLS_PER_S: Final = 3.0
"""The server counts as busy from this many calls. A page that polls an import makes fewer."""

RATE_WINDOW_S: Final = 1.0
"""The window in which those calls are counted."""

READ_INTERVAL_S: Final = 0.003
"""The spacing of history reads while messages are being stored."""

TIMER_SLACK, MAX_TIMER_SLACK_S = 0.05, 0.05
"""How late periodic work may start: a fraction of its interval, up to a limit."""

SLACK_STEP_S: Final = 0.01
"""The poll interval of postponed work. A shorter one would itself slow a fan-out down."""


class _Call:
    """A context manager that lists a call while it runs."""

    __slots__ = ("_calls", "started_at", "task")

    def __init__(self, calls: dict["_Call", None]) -> None:
        self._calls = calls
        self.started_at = monotonic()
        self.task = asyncio.current_task()

    def __enter__(self) -> None:
        self._calls[self] = None

    def __exit__(self, *_: object) -> None:
        del self._calls[self]


class LoadTracker:
    """Knows the in-flight calls."""

    __slots__ = (
        "_calls",
        "_counted_at",
        "_is_busy",
        "_next_read_at",
        "_slice_ends_at",
        "_started",
        "is_delivering",
        "is_saturated",
    )

    def __init__(self) -> None:
        self._calls: dict[_Call, None] = {}
        """In the order in which they started."""
        self.is_delivering: Callable[[], bool] = lambda: False
        """Returns whether events are waiting to be written to sessions."""
        self.is_saturated = False
        """Whether low-priority work has recently failed to find an idle moment."""
        self._started, self._counted_at, self._is_busy = 0, monotonic(), False
        self._slice_ends_at = self._next_read_at = 0.0

    def track_call(self) -> _Call:
        """Return the context manager to put around a call."""
        self._started += 1
        return _Call(self._calls)

    @property
    def running(self) -> int:
        """The number of in-flight calls."""
        return len(self._calls)

    def _has_urgent_call(self) -> bool:
        """Return whether a young call is running, other than one that does this work itself."""
        for call in reversed(self._calls):
            if call.task is not asyncio.current_task():
                return monotonic() - call.started_at < MAX_URGENT_S
        return False

    @property
    def is_busy(self) -> bool:
        """Whether calls have been frequent recently."""
        now = monotonic()
        if (elapsed := now - self._counted_at) >= RATE_WINDOW_S:
            self._is_busy = self._started >= BUSY_CALLS_PER_S * elapsed
            self._started, self._counted_at = 0, now
        return self._is_busy

    def reserve_read(self, now: float) -> float:
        """Return how many seconds a history read must wait while messages are being stored.

        The log writer reacquires the GIL after every LMDB call, so back-to-back reads starve it.
        An isolated read never waits, and no read waits longer than `MAX_WAIT_S`.
        """
        delay_s = min(max(self._next_read_at - now, 0.0), MAX_WAIT_S)
        self._next_read_at = now + delay_s + READ_INTERVAL_S
        return delay_s

    async def sleep(self, interval_s: float) -> None:
        """Sleep between two runs of periodic work, then `postpone` it."""
        await asyncio.sleep(interval_s)
        await self.postpone(interval_s)

    async def postpone(self, interval_s: float) -> None:
        """Let calls and fan-outs finish before periodic work, within the slack of its interval.

        A fan-out yields between its steps, so work that starts then delays all remaining sessions.
        """
        for _ in range(int(min(interval_s * TIMER_SLACK, MAX_TIMER_SLACK_S) / SLACK_STEP_S)):
            if not (self._has_urgent_call() or self.is_delivering()):
                break
            await asyncio.sleep(SLACK_STEP_S)

    async def wait_for_idle(self) -> None:
        """Yield to the event loop, then wait up to `MAX_WAIT_S` for urgent calls to finish.

        Call this between steps of background work.
        """
        await asyncio.sleep(0)
        for _ in range(int(MAX_WAIT_S / POLL_INTERVAL_S)):
            if not self._has_urgent_call():
                break
            await asyncio.sleep(POLL_INTERVAL_S)

    async def yield_if_due(self, *, low_priority: bool = True) -> None:
        """Pause if the time slice is used up. Call this between small units of work.

        On a busy server this really sleeps, because the log writer needs the GIL. `low_priority`
        also waits for in-flight calls, so don't set it for work that a call may depend on.
        """
        stopped = monotonic()
        if stopped < self._slice_ends_at:
            return
        deadline = stopped + MAX_WAIT_S if low_priority and not self.is_saturated else 0.0
        if self._has_urgent_call() or self.is_busy:
            await asyncio.sleep(POLL_INTERVAL_S)
            for _ in range(LOOP_STEPS_PER_REQUEST):
                if not self._has_urgent_call():
                    await asyncio.sleep(0)
        else:
            await asyncio.sleep(0)
        while self._has_urgent_call() and (now := monotonic()) < deadline:
            stopped = now
            await asyncio.sleep(POLL_INTERVAL_S)
        if low_priority:
            self.is_saturated = self._has_urgent_call()
        resumed = monotonic()
        # A saturated loop resumes us late. Use a longer slice then, or the backlog would only grow.
        earned_s = min((resumed - stopped) / 4, MAX_SLICE_S) if self._has_urgent_call() else 0.0
        self._slice_ends_at = resumed + max(earned_s, MIN_SLICE_S)
