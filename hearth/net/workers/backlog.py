"""Lets the requests that have piled up in a worker reach a new owner a few at a time.

Otherwise, the owner would answer all requests of one worker before the oldest one of the next.
"""

import asyncio
from collections import deque

MAX_IN_FLIGHT = 32
"""Maximum open requests of one worker while the limit holds."""

CHECK_INTERVAL_S, MAX_CHECKS = 2.0, 6
"""Time between two looks whether the limit still helps, and their maximum number."""


class RequestBacklog:
    """The requests that wait for a place, the oldest first."""

    def __init__(self) -> None:
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._free = 0
        self._has_progress = False
        """Whether a request was answered since the last look."""
        self._timer: asyncio.TimerHandle | None = None
        self.empty = asyncio.Event()
        """Set while no request waits."""
        self.empty.set()

    @property
    def is_limited(self) -> bool:
        """Whether a request needs a place."""
        return self._timer is not None

    def limit(self) -> None:
        """Limit the requests until a look finds that none waits or moves, or until the last one."""
        self.lift()
        self._free = MAX_IN_FLIGHT
        self._schedule_check(MAX_CHECKS)

    def lift(self) -> None:
        """End the limit, and let all waiting requests go on."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        while self._waiting:
            self.release()

    async def acquire(self) -> None:
        """Wait for a place. Call `release` after the answer."""
        if self._free:
            self._free -= 1
            return
        self._waiting.append(asyncio.get_running_loop().create_future())
        self.empty.clear()
        await self._waiting[-1]

    def release(self) -> None:
        """Give a place to the oldest request that still waits."""
        self._has_progress = True
        self._free += 1
        while self._waiting and self._free:
            if not (waiter := self._waiting.popleft()).done():
                waiter.set_result(None)
                self._free -= 1
        if not self._waiting:
            self.empty.set()

    def _schedule_check(self, remaining: int) -> None:
        self._has_progress = False
        self._timer = asyncio.get_running_loop().call_later(
            CHECK_INTERVAL_S, self._check, remaining - 1
        )

    def _check(self, remaining: int) -> None:
        if remaining and self._waiting and self._has_progress:
            self._schedule_check(remaining)
        else:
            self.lift()
