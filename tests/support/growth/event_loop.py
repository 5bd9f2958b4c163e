"""An event loop that can skip its waits, so background work ends without real delays."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from math import inf

_IDLE_ROUNDS = 3
"""A thread's result needs a few iterations to reach the task that waits for it."""


class SkippingLoop(asyncio.SelectorEventLoop):
    """Follows the real time until it is moved on. Unlike `VirtualLoop`, it waits for threads."""

    _ready: deque[asyncio.Handle]
    _scheduled: list[asyncio.TimerHandle]
    _skipped_s = 0.0

    def time(self) -> float:
        return super().time() + self._skipped_s

    def jump(self, seconds: float) -> None:
        """Move the time forward at once."""
        self._skipped_s += seconds

    def cancel_timers(self) -> None:
        """Cancel all timers, which would outlive the server that has set them."""
        for timer in self._scheduled:
            timer.cancel()

    async def skip(self, seconds: float, wait_for_threads: Callable[[], Awaitable[bool]]) -> None:
        """Run everything that is due within `seconds`.

        `wait_for_threads` returns whether there was anything to wait for.
        """
        end = self.time() + seconds
        while True:
            idle_rounds = 0
            while idle_rounds < _IDLE_ROUNDS:
                is_busy = await wait_for_threads() or self._ready
                idle_rounds = 0 if is_busy else idle_rounds + 1
            timers = [timer for timer in self._scheduled if not timer.cancelled()]
            due = min((timer.when() for timer in timers), default=inf)
            if due > end:
                return
            self.jump(max(0.0, due - self.time()))


def get_skipping_loop() -> SkippingLoop:
    """Return the running loop."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SkippingLoop)
    return loop
