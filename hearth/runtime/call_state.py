"""State that an aggregate needs only while it is handling calls."""

import asyncio
import sys
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from hearth.core.rate_limits import RateLimitBucket
from hearth.util.fair_queue import FairQueue
from hearth.util.outside_lock import holding


class CallState:
    """An aggregate's lock, short-window rate limits and in-flight nonces."""

    __slots__ = ("_batch_lock", "_entrance", "buckets", "calls", "inflight", "lock")

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self._batch_lock: asyncio.Lock | None = None
        self._entrance: FairQueue | None = None
        self.calls = 0
        """How many calls hold or await the lock, which is briefly free between holders."""
        self.buckets: dict[tuple[str, int | str, int], RateLimitBucket] = {}
        self.inflight: dict[bytes, asyncio.Future[None]] = {}

    @property
    def batch_lock(self) -> asyncio.Lock:
        """Orders the operations that declare `releases_lock`. Take it before `lock`."""
        if self._batch_lock is None:
            self._batch_lock = asyncio.Lock()
        return self._batch_lock

    @asynccontextmanager
    async def locked_in_turn(self) -> AsyncGenerator[None]:
        """Hold the lock. Each person has one place in its queue, so no backlog holds up others."""
        if self.calls == 1:  # Nobody else is here.
            await self.lock.acquire()
        else:
            self._entrance = self._entrance or FairQueue(sys.maxsize, per_person=1)
            async with self._entrance.turn():
                await self.lock.acquire()
        try:
            yield
        finally:
            self.lock.release()

    @asynccontextmanager
    async def unlocked(self) -> AsyncGenerator[None]:
        """Release the lock for the duration of the block."""
        self.lock.release()
        try:
            with holding(None):
                yield
        finally:
            await self._reacquire()

    async def _reacquire(self) -> None:
        """Take the lock even if the task is canceled, because the dispatcher will release it."""
        try:
            await self.lock.acquire()
        except asyncio.CancelledError:
            await self._reacquire()
            raise

    def prune(self, now: float) -> bool:
        """Delete expired limits; return whether nothing is left."""
        self.buckets = {
            key: bucket for key, bucket in self.buckets.items() if bucket.resets_at > now
        }
        return self.is_idle

    @property
    def is_idle(self) -> bool:
        """Whether no call or rate limit is active."""
        return not (self.calls or self.buckets or self.inflight)
