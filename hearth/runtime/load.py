"""Counts the calls of clients that run now, so that work without hurry can let them pass."""

import asyncio
from time import monotonic
from typing import Final

POLL_INTERVAL_S: Final = 0.001
"""Time between two looks."""

MAX_WAIT_S: Final = 0.02
"""Maximum time that other work waits. A server that always has calls must notify people too."""

MIN_SLICE_S, MAX_SLICE_S = 0.00025, 0.005
"""Time for which other work keeps the event loop: between calls, and while calls never end."""

LOOP_STEPS_PER_REQUEST: Final = 2
"""Turns of the event loop that a request needs before it counts as a call."""

BUSY_CALLS_PER_S: Final = 3.0
"""Calls from which on a server is in use. A page that watches an import makes fewer."""

RATE_WINDOW_S: Final = 1.0
"""Time over which the calls are counted for that."""


class LoadTracker:
    """The calls that run. Use it as a context manager around each call."""

    __slots__ = ("_counted_at", "_is_busy", "_slice_ends_at", "_started", "is_saturated", "running")

    def __init__(self) -> None:
        self.running = 0
        self.is_saturated = False
        """Whether patient work has lately found no moment without calls."""
        self._started, self._counted_at, self._is_busy = 0, monotonic(), False
        self._slice_ends_at = 0.0

    def __enter__(self) -> None:
        self.running += 1
        self._started += 1

    def __exit__(self, *_: object) -> None:
        self.running -= 1

    @property
    def is_busy(self) -> bool:
        """Whether calls have lately been frequent."""
        now = monotonic()
        if (elapsed := now - self._counted_at) >= RATE_WINDOW_S:
            self._is_busy = self._started >= BUSY_CALLS_PER_S * elapsed
            self._started, self._counted_at = 0, now
        return self._is_busy

    async def wait_for_idle(self) -> None:
        """Give the event loop a turn, and wait until no call runs, for at most `MAX_WAIT_S`.

        Call this between two steps of work that nobody waits for.
        """
        await asyncio.sleep(0)
        for _ in range(int(MAX_WAIT_S / POLL_INTERVAL_S)):
            if not self.running:
                break
            await asyncio.sleep(POLL_INTERVAL_S)

    async def yield_if_due(self, *, low_priority: bool = True) -> None:
        """Stop for a moment if the time for other work is over. Call this between small pieces.

        On a server in use, the stop is a real sleep, because the log's writer needs the
        interpreter. `low_priority` work also waits for the end of running calls. Work that a call
        may be waiting for must not.
        """
        stopped = monotonic()
        if stopped < self._slice_ends_at:
            return
        deadline = stopped + MAX_WAIT_S if low_priority and not self.is_saturated else 0.0
        if self.running or self.is_busy:
            await asyncio.sleep(POLL_INTERVAL_S)
            for _ in range(LOOP_STEPS_PER_REQUEST):
                if not self.running:
                    await asyncio.sleep(0)
        else:
            await asyncio.sleep(0)
        while self.running and (now := monotonic()) < deadline:
            stopped = now
            await asyncio.sleep(POLL_INTERVAL_S)
        if low_priority:
            self.is_saturated = self.running > 0
        resumed = monotonic()
        # A full event loop returns late. Work longer then, or a backlog would only grow.
        earned_s = min((resumed - stopped) / 4, MAX_SLICE_S) if self.running else 0.0
        self._slice_ends_at = resumed + max(earned_s, MIN_SLICE_S)
