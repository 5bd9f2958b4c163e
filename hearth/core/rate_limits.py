"""Rate limits with fixed windows (Discord topic, "Rate limits")."""

from msgspec import Struct

from hearth.core.counters import CounterKey, CounterTable, CounterValue


class Rate(Struct, frozen=True, gc=False):
    """At most `limit` calls in each window of `per` seconds."""

    limit: int
    per: float = 1.0


class RateLimitStatus(Struct, frozen=True, gc=False):
    """The state of a rate limit, as reported to the caller. Times are in seconds."""

    bucket: str
    limit: int
    remaining: int
    reset_after: float


class RateLimitBucket:
    """The current window of one caller."""

    __slots__ = ("resets_at", "used")

    def __init__(self) -> None:
        self.used = 0
        self.resets_at = 0.0

    def count(self, limit: int, per: float, now: float) -> bool:
        """Count a call at `now` (monotonic seconds); return False if the window is full."""
        if now >= self.resets_at:
            self.resets_at = now + per
            self.used = 1
            return True
        if self.used >= limit:
            return False
        self.used += 1
        return True


class Quota(CounterTable):
    """Usage per user or other key, in a window that starts with the first use."""

    WINDOW_S = 3600.0

    def use(
        self, key: CounterKey, amount: int, limit: int, now: float, window_s: float = WINDOW_S
    ) -> float:
        """Count an amount and return 0, or return the seconds to wait if the quota is exceeded."""
        self.prune(now)
        used, ends, _ = self.get(key, now) or CounterValue(0, now + window_s)
        if used + amount > limit:
            return ends - now
        self.put(key, CounterValue(used + amount, ends))
        return 0.0

    def refund(self, key: CounterKey) -> None:
        """Give back one use."""
        if (count := self.rows.get(key)) is not None:
            self.put(key, count._replace(amount=count.amount - 1) if count.amount > 1 else None)
