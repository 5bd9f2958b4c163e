"""Values that are loaded from Cassandra before the calls that need them."""

import time
from collections import OrderedDict
from collections.abc import Container
from typing import Generic, TypeVar

from msgspec import UNSET, Struct, UnsetType

from hearth.core.caches import BoundedDict

K = TypeVar("K")
V = TypeVar("V")

PRELOAD_TTL_S = 60.0

MAX_PRELOADS = 50_000
"""Above this number, the oldest preloads expire early."""

MAX_RECENT_NONCES = 25_000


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


class RecentNonces:
    """Has the nonce of every message above a floor, so that a new nonce needs no query."""

    def __init__(self) -> None:
        self._ids = OrderedDict[bytes, int]()
        self._floor = 0

    def raise_floor(self, id: int) -> None:
        """Note that messages up to an ID may have nonces that aren't here."""
        self._floor = max(self._floor, id)

    def add(self, key: bytes, id: int) -> None:
        """Remember a committed nonce."""
        self._ids[key] = max(id, self._ids.pop(key, 0))
        if len(self._ids) > MAX_RECENT_NONCES:
            self.raise_floor(self._ids.popitem(last=False)[1])

    def may_have(self, key: bytes, above_id: int) -> bool:
        """Return False only if no message above an ID has a nonce."""
        return above_id < self._floor or key in self._ids
