"""Runs expensive work one task at a time, and lets users take turns."""

import asyncio
from collections import Counter
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from hearth.core.errors import rate_limited

MAX_PENDING_USERS = 32
MAX_PENDING_PER_USER = 16


class FairQueue:
    """A lock for which only one task of each user competes. Their other tasks wait behind it."""

    def __init__(self) -> None:
        self._lock = asyncio.Lock()
        self._user_locks: dict[int, asyncio.Lock] = {}
        self._pending = Counter[int]()

    @asynccontextmanager
    async def turn(self, user_id: int) -> AsyncGenerator[None]:
        """Wait for the user's turn. Raises a rate limit error if the queue is too long."""
        is_full = user_id not in self._pending and len(self._pending) >= MAX_PENDING_USERS
        if is_full or self._pending[user_id] >= MAX_PENDING_PER_USER:
            raise rate_limited(1.0)
        self._pending[user_id] += 1
        try:
            async with self._user_locks.setdefault(user_id, asyncio.Lock()), self._lock:
                yield
        finally:
            self._pending[user_id] -= 1
            if not self._pending[user_id]:
                del self._pending[user_id], self._user_locks[user_id]
