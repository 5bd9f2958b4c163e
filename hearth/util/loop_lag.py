"""Measures event loop lag."""

import asyncio
from collections import deque
from itertools import islice

SAMPLE_INTERVAL_S = 0.25
RECENT_SAMPLES, MAX_SAMPLES = 40, 240
"""Sample counts for ten seconds, and for the one-minute history."""


class LoopLagMonitor:
    """Measures the running event loop four times a second, until `close`."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._samples: deque[float] = deque(maxlen=MAX_SAMPLES)
        self._due = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._schedule()

    @property
    def worst_s(self) -> float:
        """The longest delay in the last ten seconds."""
        return max(islice(reversed(self._samples), RECENT_SAMPLES), default=0.0)

    @property
    def worst_of_minute_s(self) -> float:
        """The longest delay in the last minute."""
        return max(self._samples, default=0.0)

    def close(self) -> None:
        """Stop measuring. Idempotent."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _sample(self) -> None:
        self._samples.append(max(0.0, self._loop.time() - self._due))
        self._schedule()

    def _schedule(self) -> None:
        self._due = self._loop.time() + SAMPLE_INTERVAL_S
        self._timer = self._loop.call_at(self._due, self._sample)
