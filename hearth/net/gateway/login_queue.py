"""Lets a crowd log in with little memory and time: in groups, and only so many at once."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

MAX_CONCURRENT_LOGINS = 128
"""Maximum log-ins at once. Each takes 20 KiB until the owner has shown the user's presence."""

SLOT_TIMEOUT_S = 2.0
"""Time after which a log-in no longer counts, in seconds. Log-ins go on while no owner answers."""

BATCH_THRESHOLD = 4
"""If this many log-ins are in progress, further ones form groups."""

BATCH_SIZE, BATCH_DELAY_S = 32, 0.1
"""A group begins when it has this size, or after this many seconds.

Its log-ins share their statements and thread switches. Alone, each needs two fifths more time.
"""


class LoginQueue:
    """The log-ins of one process. Only one of each user counts, so nobody can take all places."""

    def __init__(
        self,
        max_concurrent: int = MAX_CONCURRENT_LOGINS,
        slot_timeout_s: float = SLOT_TIMEOUT_S,
        batch_delay_s: float = BATCH_DELAY_S,
    ) -> None:
        self._slots = asyncio.Semaphore(max_concurrent)
        self._slot_timeout_s, self._batch_delay_s = slot_timeout_s, batch_delay_s
        self._users: set[int] = set()
        """Users who have a place or wait for one."""
        self._batch: tuple[asyncio.Event, asyncio.TimerHandle] | None = None
        """The start of the group that is forming, and its timer."""
        self._batch_size = 0

    async def wait_for_batch(self) -> None:
        """Wait for other log-ins if a crowd is coming."""
        if self._batch is None:
            if len(self._users) < BATCH_THRESHOLD:
                return
            timer = asyncio.get_running_loop().call_later(self._batch_delay_s, self._release_batch)
            self._batch, self._batch_size = (asyncio.Event(), timer), 0
        self._batch_size += 1
        if self._batch_size == BATCH_SIZE:
            asyncio.get_running_loop().call_soon(self._release_batch)
        await self._batch[0].wait()

    def _release_batch(self) -> None:
        if self._batch is not None:
            (released, timer), self._batch = self._batch, None
            timer.cancel()
            released.set()

    @asynccontextmanager
    async def slot(self, user_id: int) -> AsyncGenerator[None]:
        """Wait for a place, and keep it during the block."""
        if user_id in self._users:
            yield
            return
        timer: asyncio.TimerHandle | None = None

        def release() -> None:
            nonlocal timer
            if timer is not None:
                timer.cancel()
                timer = None
                self._slots.release()

        self._users.add(user_id)
        try:
            await self._slots.acquire()
            timer = asyncio.get_running_loop().call_later(self._slot_timeout_s, release)
            yield
        finally:
            self._users.remove(user_id)
            release()
