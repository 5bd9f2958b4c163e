"""Exponential backoff after failed logins."""

from hearth.core.counters import CounterKey, CounterTable, CounterValue
from hearth.core.retry import backoff_s

MAX_KEYS = 50_000


class LoginThrottle(CounterTable):
    """Failures by key. After `free` failures, each one doubles the waiting time.

    The first wait is `base_s` and the longest `max_s`. A key is forgotten after an hour without
    failures. Beyond `keys` keys, the oldest are forgotten first. Times are in monotonic seconds.
    """

    FAILURE_TTL_S = 3600.0

    def __init__(self, *, base_s: float = 1.0, max_s: float = 300.0, keys: int = MAX_KEYS) -> None:
        super().__init__(keys)
        self._base_s = base_s
        self._max_s = max_s

    def retry_after(self, key: CounterKey, now: float) -> float:
        """Return the seconds that `key` has to wait; 0 if it may try now."""
        entry = self.rows.get(key)
        return 0.0 if entry is None else max(0.0, entry.until - now)

    def record_attempt(self, key: CounterKey, free: int, now: float) -> None:
        """Count an attempt as failed until `refund` or `reset` corrects that.

        The result is not known yet, but many attempts may run concurrently.
        """
        entry = self.get(key, now)
        count = 1 if entry is None else entry.amount + 1
        excess = count - free
        until = now + backoff_s(excess, self._base_s, self._max_s) if excess >= 0 else 0.0
        self.put(key, CounterValue(count, now + self.FAILURE_TTL_S, until))

    def refund(self, key: CounterKey) -> None:
        """Remove the last attempt of `key` from the count."""
        entry = self.rows.get(key)
        if entry is not None:
            self.put(key, CounterValue(max(0, entry.amount - 1), entry.ends))

    def reset(self, key: CounterKey) -> None:
        """Forget the failures of `key`."""
        self.put(key, None)
