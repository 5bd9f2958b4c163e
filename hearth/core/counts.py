"""Counts that last for minutes or hours, in a form that another process can continue."""

from typing import NamedTuple

Key = int | str | tuple[int | str | None, ...] | None
"""The thing that is counted. It is equal in every process."""

_FEW = 1_000
"""Number of counts up to which expired ones may stay."""


class Count(NamedTuple):
    """An amount that is forgotten at `ends`. Its key must wait `until`. Times are monotonic."""

    amount: int
    ends: float
    until: float = 0.0


class Counts:
    """Counts by key. Beyond `most` keys, those that changed the longest ago are forgotten."""

    def __init__(self, most: int = 1_000_000) -> None:
        self.rows: dict[Key, Count] = {}
        self.changed: set[Key] | None = None
        """Keys that changed since they were saved. None if nothing saves them."""
        self._most = most
        self._tidy_at = _FEW

    def get(self, key: Key, now: float) -> Count | None:
        """Return the count of a key, unless it has expired."""
        count = self.rows.get(key)
        return count if count is not None and now < count.ends else None

    def put(self, key: Key, count: Count | None) -> None:
        """Replace the count of a key. None deletes it."""
        self.rows.pop(key, None)
        if count is not None:
            self._store(key, count)
        if self.changed is not None:
            self.changed.add(key)

    def inherit(self, key: Key, earlier: Count, now: float) -> None:
        """Add the count of an earlier process, unless this process has deleted the key."""
        if (own := self.get(key, now)) is not None:
            amount = own.amount + earlier.amount
            self.put(key, Count(amount, max(own.ends, earlier.ends), max(own.until, earlier.until)))
        elif key not in (self.changed or ()):
            self._store(key, earlier)

    def tidy(self, now: float) -> None:
        """Delete expired counts, if the number of counts has doubled since the last time."""
        if len(self.rows) >= self._tidy_at:
            for key in [key for key, each in self.rows.items() if each.ends <= now]:
                self._forget(key)
            self._tidy_at = max(_FEW, 2 * len(self.rows))

    def _store(self, key: Key, count: Count) -> None:
        while len(self.rows) >= self._most:
            self._forget(next(iter(self.rows)))
        self.rows[key] = count

    def _forget(self, key: Key) -> None:
        del self.rows[key]
        if self.changed is not None:
            self.changed.discard(key)
