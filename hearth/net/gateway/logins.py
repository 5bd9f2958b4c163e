"""Lets a crowd log in with little memory and time: in groups, and only so many at once."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

MOST = 128
"""Maximum log-ins at once. Each takes 20 KiB until the owner has shown the user's presence."""

HOLD_S = 2.0
"""Time after which a log-in no longer counts, in seconds. Log-ins go on while no owner answers."""

CROWD = 4
"""If this many log-ins are in progress, further ones form groups."""

GROUP, GATHER_S = 32, 0.1
"""A group begins when it has this size, or after this many seconds.

Its log-ins share their statements and thread switches. Alone, each needs two fifths more time.
"""


class Logins:
    """The log-ins of one process. Only one of each user counts, so nobody can take all places."""

    def __init__(
        self, most: int = MOST, hold_s: float = HOLD_S, gather_s: float = GATHER_S
    ) -> None:
        self._places = asyncio.Semaphore(most)
        self._hold_s, self._gather_s = hold_s, gather_s
        self._users: set[int] = set()
        """Users who have a place or wait for one."""
        self._group: tuple[asyncio.Event, asyncio.TimerHandle] | None = None
        """The start of the group that is forming, and its timer."""
        self._gathered = 0

    async def gather(self) -> None:
        """Wait for other log-ins if a crowd is coming."""
        if self._group is None:
            if len(self._users) < CROWD:
                return
            timer = asyncio.get_running_loop().call_later(self._gather_s, self._begin)
            self._group, self._gathered = (asyncio.Event(), timer), 0
        self._gathered += 1
        if self._gathered == GROUP:
            asyncio.get_running_loop().call_soon(self._begin)
        await self._group[0].wait()

    def _begin(self) -> None:
        if self._group is not None:
            (begun, timer), self._group = self._group, None
            timer.cancel()
            begun.set()

    @asynccontextmanager
    async def place(self, user_id: int) -> AsyncGenerator[None]:
        """Wait for a place, and keep it during the block."""
        if user_id in self._users:
            yield
            return
        timer: asyncio.TimerHandle | None = None

        def free() -> None:
            nonlocal timer
            if timer is not None:
                timer.cancel()
                timer = None
                self._places.release()

        self._users.add(user_id)
        try:
            await self._places.acquire()
            timer = asyncio.get_running_loop().call_later(self._hold_s, free)
            yield
        finally:
            self._users.remove(user_id)
            free()
