"""The bounded caches: one is limited by its number of entries, and one by their size.

For the results of a pure function, use `functools.lru_cache`, or `sized_lru_cache` if a member
chooses their size.
"""

from collections import OrderedDict
from collections.abc import Callable, Hashable
from functools import lru_cache, update_wrapper
from typing import Any, TypeVar

K = TypeVar("K")
V = TypeVar("V")

ENTRY_BYTES = 400
"""The memory that an entry of a `ByteCache` takes without its payload."""

MAX_CACHED_BYTES = 16 << 20
"""A `sized_lru_cache` is emptied whenever it has taken in this much."""


def sized_lru_cache(max_entries: int, *, size: Callable[[Any, tuple[Any, ...]], int]):
    """Like `lru_cache`, and as fast for a hit. `size` gets a new result, and its arguments."""

    def decorate(function: Callable[..., V]):
        added_bytes = 0

        @lru_cache(max_entries)
        def cached(*args: Hashable) -> V:
            nonlocal added_bytes
            result = function(*args)
            entry_bytes = size(result, args)
            added_bytes += entry_bytes
            if added_bytes > MAX_CACHED_BYTES:
                cached.cache_clear()
                added_bytes = entry_bytes
            return result

        update_wrapper(cached, function)
        return cached

    return decorate


class BoundedDict(OrderedDict[K, V]):
    """A dict that evicts the entry that was assigned longest ago.

    A read is as fast as in a plain dict, and renews nothing. To renew an entry, assign it again.
    """

    def __init__(self, max_entries: int) -> None:
        super().__init__()
        self._max_entries = max_entries

    def __setitem__(self, key: K, value: V) -> None:
        super().__setitem__(key, value)
        self.move_to_end(key)
        if len(self) > self._max_entries:
            self.popitem(last=False)


class ByteCache:
    """A least-recently-used cache that is bounded in bytes."""

    def __init__(self, max_bytes: int) -> None:
        self.size_bytes = 0
        self._max_bytes = max_bytes
        self._entries = OrderedDict[Hashable, tuple[Any, int]]()

    def get(self, key: Hashable) -> Any:
        """Return a value, or None."""
        entry = self._entries.get(key)
        if entry is None:
            return None
        self._entries.move_to_end(key)
        return entry[0]

    def put(self, key: Hashable, value: object, payload_bytes: int = 0) -> None:
        """Store or replace a value."""
        self.discard(key)
        self._entries[key] = value, ENTRY_BYTES + payload_bytes
        self.size_bytes += ENTRY_BYTES + payload_bytes
        while self.size_bytes > self._max_bytes:
            self.size_bytes -= self._entries.popitem(last=False)[1][1]

    def discard(self, key: Hashable) -> None:
        """Remove a value if it is there."""
        self.size_bytes -= self._entries.pop(key, (None, 0))[1]
