"""Limits the log-ins that a process runs at once, so that a crowd waits with little memory."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

MOST = 128
"""Maximum log-ins at once. Each takes 20 KiB until the owner has shown the user's presence."""

HOLD_S = 2.0
"""Time after which a log-in no longer counts, in seconds. Log-ins go on while no owner answers."""


class Logins:
    """The log-ins of one process. Only one of each user counts, so nobody can take all places."""

    def __init__(self, most: int = MOST, hold_s: float = HOLD_S) -> None:
        self._places = asyncio.Semaphore(most)
        self._hold_s = hold_s
        self._users: set[int] = set()
        """Users who have a place or wait for one."""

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
