"""State that an aggregate needs only while it is handling calls."""

import asyncio

from hearth.core.rate_limits import RateLimitBucket


class CallState:
    """An aggregate's lock, short-window rate limits and in-flight nonces."""

    __slots__ = ("buckets", "calls", "inflight", "lock")

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.calls = 0
        """How many calls hold or await the lock, which is briefly free between holders."""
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
        """Whether no call or rate limit is active."""
        return not (self.calls or self.buckets or self.inflight)
