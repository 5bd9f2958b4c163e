"""The bounded caches in front of Cassandra."""

import time
from collections import OrderedDict
from collections.abc import Container, Hashable
from typing import Any, Generic, TypeVar

from msgspec import UNSET, Struct, UnsetType

K = TypeVar("K")
V = TypeVar("V")

ENTRY_BYTES = 400
"""The memory that an entry takes without its payload."""

PRELOAD_TTL_S = 60.0

MAX_PRELOADS = 50_000
"""Above this number, the oldest preloads expire early."""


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


class Slot(Struct, Generic[V]):
    """A preloaded value, which is UNSET while it loads."""

    partition: int
    expires_at: float = 0.0
    value: V | UnsetType = UNSET

    def fill(self, value: V) -> None:
        """Store the result of a read, unless a commit has overtaken it."""
        if self.value is UNSET:
            self.value = value


class Preloads(Generic[K, V]):
    """Values that stay in memory for a minute, and follow every commit."""

    def __init__(self) -> None:
        self._slots = OrderedDict[K, Slot[V]]()

    def reserve(self, key: K, partition: int) -> Slot[V]:
        """Return a key's slot, and renew it. Call this before the read that fills it."""
        slot = self._slots[key] = self._slots.pop(key, None) or Slot[V](partition)
        slot.expires_at = time.monotonic() + PRELOAD_TTL_S
        if len(self._slots) > MAX_PRELOADS:
            self._slots.popitem(last=False)
        return slot

    def get(self, key: K) -> V | UnsetType:
        """Return a value if it is loaded."""
        slot = self._slots.get(key)
        return UNSET if slot is None else slot.value

    def update(self, key: K, value: V) -> None:
        """Store a committed value if its key is reserved."""
        if (slot := self._slots.get(key)) is not None:
            slot.value = value

    def expire(self) -> None:
        """Drop the expired slots."""
        now = time.monotonic()
        while self._slots and next(iter(self._slots.values())).expires_at < now:
            self._slots.popitem(last=False)

    def retain(self, partitions: Container[int]) -> None:
        """Drop the slots of all other partitions."""
        for key in [key for key, slot in self._slots.items() if slot.partition not in partitions]:
            del self._slots[key]
