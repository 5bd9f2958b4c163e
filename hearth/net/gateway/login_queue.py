"""Batches logins and limits their concurrency, to save CPU and memory in a login storm."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

MAX_CONCURRENT_LOGINS = 128
"""Each login holds 20 KiB while it runs."""

SLOT_TIMEOUT_S = 2.0
"""A slow login loses its slot after this time, so logins continue without a leader."""

BATCH_THRESHOLD = 4
"""Batching starts once this many logins are in progress."""

BATCH_SIZE, BATCH_DELAY_S = 32, 0.1
"""A batch starts when it is full or after this delay.

Its logins share SQL statements and thread switches. Unbatched, each takes 40% longer.
"""


class LoginQueue:
    """Admission control for logins. A user takes one slot at most, so nobody can hog them."""

    def __init__(
        self,
        max_concurrent: int = MAX_CONCURRENT_LOGINS,
        slot_timeout_s: float = SLOT_TIMEOUT_S,
        batch_delay_s: float = BATCH_DELAY_S,
    ) -> None:
        self._slots = asyncio.Semaphore(max_concurrent)
        self._slot_timeout_s, self._batch_delay_s = slot_timeout_s, batch_delay_s
        self._users: set[int] = set()
        """Users who hold or await a slot."""
        self._batch: tuple[asyncio.Event, asyncio.TimerHandle] | None = None
        """The open batch's release event and timer."""
        self._batch_size = 0

    async def wait_for_batch(self) -> None:
        """Under load, wait until the next batch is released."""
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
        """Acquire a slot for the duration of the block."""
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
