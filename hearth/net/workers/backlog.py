"""Throttles the requests that piled up in a worker while there was no leader.

Otherwise, the new leader would serve one worker's whole backlog before the next worker's oldest
request.

Serving the oldest first keeps the worst wait close to the failover time, provided loading keeps up
with new requests. Ordering in the leader would need an age on every frame and a priority on every
step.
"""

import asyncio
from collections import deque

MAX_IN_FLIGHT = 32
"""Maximum in-flight requests per worker while throttled."""

CHECK_INTERVAL_S, MAX_CHECKS = 2.0, 6
"""How often, and at most how many times, to check whether throttling still helps."""


class RequestBacklog:
    """Requests waiting for a slot, oldest first."""

    def __init__(self) -> None:
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._free = 0
        self._has_progress = False
        """Whether a request has completed since the last check."""
        self._timer: asyncio.TimerHandle | None = None
        self.empty = asyncio.Event()
        """Set while the queue is empty."""
        self.empty.set()

    @property
    def is_limited(self) -> bool:
        """Whether requests are being throttled."""
        return self._timer is not None

    def limit(self) -> None:
        """Throttle until the queue is empty or stalled, or the checks run out."""
        self.lift()
        self._free = MAX_IN_FLIGHT
        self._schedule_check(MAX_CHECKS)

    def lift(self) -> None:
        """Stop throttling and release all waiting requests."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        while self._waiting:
            self.release()

    async def acquire(self) -> None:
        """Wait for a slot. Call `release` after the response."""
        if self._free:
            self._free -= 1
            return
        self._waiting.append(asyncio.get_running_loop().create_future())
        self.empty.clear()
        await self._waiting[-1]

    def release(self) -> None:
        """Pass the slot to the oldest waiting request."""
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
