"""Lets the requests that have piled up in a worker reach a new owner a few at a time.

Otherwise, the owner would answer all requests of one worker before the oldest one of the next.
"""

import asyncio
from collections import deque

AT_ONCE = 32
"""Maximum open requests of one worker while the limit holds."""

LOOK_S, LOOKS = 2.0, 6
"""Time between two looks whether the limit still helps, and their maximum number."""


class Backlog:
    """The requests that wait for a place, the oldest first."""

    def __init__(self) -> None:
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._free = 0
        self._has_moved = False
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
        self._free = AT_ONCE
        self._look_later(LOOKS)

    def lift(self) -> None:
        """End the limit, and let all waiting requests go on."""
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        while self._waiting:
            self.leave()

    async def enter(self) -> None:
        """Wait for a place. Call `leave` after the answer."""
        if self._free:
            self._free -= 1
            return
        self._waiting.append(asyncio.get_running_loop().create_future())
        self.empty.clear()
        await self._waiting[-1]

    def leave(self) -> None:
        """Give a place to the oldest request that still waits."""
        self._has_moved = True
        self._free += 1
        while self._waiting and self._free:
            if not (waiter := self._waiting.popleft()).done():
                waiter.set_result(None)
                self._free -= 1
        if not self._waiting:
            self.empty.set()

    def _look_later(self, left: int) -> None:
        self._has_moved = False
        self._timer = asyncio.get_running_loop().call_later(LOOK_S, self._look, left - 1)

    def _look(self, left: int) -> None:
        if left and self._waiting and self._has_moved:
            self._look_later(left)
        else:
            self.lift()
