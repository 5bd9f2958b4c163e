"""Values that are loaded from Cassandra before the calls that need them."""

import time
from collections.abc import Container
from typing import Generic, TypeVar

from msgspec import UNSET, Struct, UnsetType

from hearth.core.caches import BoundedDict

K = TypeVar("K")
V = TypeVar("V")

PRELOAD_TTL_S = 60.0

MAX_PRELOADS = 50_000
"""Above this number, the oldest preloads expire early."""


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
        self._slots = BoundedDict[K, Slot[V]](MAX_PRELOADS)

    def reserve(self, key: K, partition: int) -> Slot[V]:
        """Return a key's slot, and renew it. Call this before the read that fills it."""
        slot = self._slots[key] = self._slots.get(key) or Slot[V](partition)
        slot.expires_at = time.monotonic() + PRELOAD_TTL_S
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
