"""Expiring counters that can be handed over to another process."""

from typing import NamedTuple

CounterKey = int | str | tuple[int | str | None, ...] | None
"""Must have the same value in every process."""

MAX_KEYS = 1_000_000

_MIN_PRUNE_SIZE = 1_000
"""Smaller tables are not pruned."""


class CounterValue(NamedTuple):
    """A count that expires at `ends`, and blocks its key until `until`. Times are monotonic."""

    amount: int
    ends: float
    until: float = 0.0


class CounterTable:
    """Counters by key. Beyond `max_keys`, the least recently updated are evicted."""

    def __init__(self, max_keys: int = MAX_KEYS) -> None:
        self.rows: dict[CounterKey, CounterValue] = {}
        self.changed: set[CounterKey] | None = None
        """Keys that changed since they were saved. None if nothing saves them."""
        self._max_keys = max_keys
        self._prune_at = _MIN_PRUNE_SIZE

    def get(self, key: CounterKey, now: float) -> CounterValue | None:
        """Return the count of a key, unless it has expired."""
        count = self.rows.get(key)
        return count if count is not None and now < count.ends else None

    def put(self, key: CounterKey, count: CounterValue | None) -> None:
        """Replace the count of a key. None deletes it."""
        self.rows.pop(key, None)
        if count is not None:
            self._store(key, count)
        if self.changed is not None:
            self.changed.add(key)

    def merge(self, key: CounterKey, earlier: CounterValue, now: float) -> None:
        """Add the count of an earlier process, unless this process has deleted the key."""
        if (own := self.get(key, now)) is not None:
            amount = own.amount + earlier.amount
            self.put(
                key,
                CounterValue(amount, max(own.ends, earlier.ends), max(own.until, earlier.until)),
            )
        elif key not in (self.changed or ()):
            self._store(key, earlier)

    def prune(self, now: float) -> None:
        """Delete expired counts, if the number of counts has doubled since the last time."""
        if len(self.rows) >= self._prune_at:
            for key in [key for key, count in self.rows.items() if count.ends <= now]:
                self._evict(key)
            self._prune_at = max(_MIN_PRUNE_SIZE, 2 * len(self.rows))

    def _store(self, key: CounterKey, count: CounterValue) -> None:
        while len(self.rows) >= self._max_keys:
            self._evict(next(iter(self.rows)))
        self.rows[key] = count

    def _evict(self, key: CounterKey) -> None:
        del self.rows[key]
        if self.changed is not None:
            self.changed.discard(key)
