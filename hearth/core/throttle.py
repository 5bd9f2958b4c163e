"""Waiting times after failed log-ins."""

from hearth.core.counts import Count, Counts, Key


class Throttle(Counts):
    """Failures by key. After `free` failures, each one doubles the waiting time.

    The first wait is `base_s` and the longest `most_s`. A key is forgotten after an hour without
    failures. Beyond `keys` keys, the oldest are forgotten first. Times are in monotonic seconds.
    """

    FORGET_S = 3600.0

    def __init__(self, *, base_s: float = 1.0, most_s: float = 300.0, keys: int = 50_000) -> None:
        super().__init__(keys)
        self._base_s = base_s
        self._most_s = most_s

    def wait(self, key: Key, now: float) -> float:
        """Return the seconds that `key` has to wait; 0 if it may try now."""
        kept = self.rows.get(key)
        return 0.0 if kept is None else max(0.0, kept.until - now)

    def attempt(self, key: Key, free: int, now: float) -> None:
        """Count an attempt as failed until `take_back` or `succeed` corrects that.

        The result is not known yet, but many attempts may run at the same time.
        """
        kept = self.get(key, now)
        count = 1 if kept is None else kept.amount + 1
        over = count - free
        until = now + min(self._base_s * 2 ** min(over, 30), self._most_s) if over >= 0 else 0.0
        self.put(key, Count(count, now + self.FORGET_S, until))

    def take_back(self, key: Key) -> None:
        """Remove the last attempt of `key` from the count."""
        kept = self.rows.get(key)
        if kept is not None:
            self.put(key, Count(max(0, kept.amount - 1), kept.ends))

    def succeed(self, key: Key) -> None:
        """Forget the failures of `key`."""
        self.put(key, None)
