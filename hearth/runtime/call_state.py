"""Data that an aggregate needs only while calls arrive."""

import asyncio

from hearth.core.rate_limits import RateLimitBucket


class CallState:
    """The lock of an aggregate (`lock`), its short rate limits and running nonces."""

    __slots__ = ("buckets", "calls", "inflight", "lock")

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.calls = 0
        """Number of calls that hold the lock or wait for it.

        Between two holders, the lock is free.
        """
        self.buckets: dict[tuple[str, int | str, int], RateLimitBucket] = {}
        self.inflight: dict[bytes, asyncio.Future[None]] = {}

    def prune(self, now: float) -> bool:
        """Delete expired limits; return whether nothing is left."""
        self.buckets = {
            key: bucket for key, bucket in self.buckets.items() if bucket.resets_at > now
        }
        return self.is_idle

    @property
    def is_idle(self) -> bool:
        """Whether no call is running or counted."""
        return not (self.calls or self.buckets or self.inflight)
