"""The session records that one worker publishes."""

from collections import OrderedDict
from collections.abc import Hashable
from itertools import takewhile

from hearth.core.cluster.presence.records import (
    OriginDelta,
    PresenceRecord,
    SlotUpdate,
    decode_record,
    encode_record,
)

RECYCLE_S = 120.0
"""How long an expired record of an ended session waits to be overwritten, which saves a change."""


class Origin:
    """An array of slots with one record each. Every change takes the next version.

    A deletion frees a slot, and a later record reuses it. Tombstones thus need no garbage
    collection, and a peer can catch up from any version. A restarted process needs a new `id`.
    """

    def __init__(self, id: int) -> None:
        self.id = id
        self.version = 0
        self._slots: dict[int, SlotUpdate] = {}
        """In version order."""
        self._slot_by_key: dict[Hashable, int] = {}
        self._deadlines: dict[Hashable, float] = {}
        self._recyclable = OrderedDict[int, float]()
        """Slots with an expired record, and when to clear them."""
        self._free: list[int] = []

    def get(self, key: Hashable) -> PresenceRecord | None:
        """Return a record, unless it is about to be deleted."""
        slot = self._slot_by_key.get(key)
        if slot is None or key in self._deadlines:
            return None
        return decode_record(self._slots[slot].record)

    def put(self, key: Hashable, user_id: int, record: PresenceRecord) -> None:
        """Add or replace a record, and cancel its deletion."""
        if key not in self._slot_by_key:
            self._slot_by_key[key] = self._allocate()
        self._deadlines.pop(key, None)
        self._write(self._slot_by_key[key], user_id, encode_record(record))

    def delete_at(self, key: Hashable, deadline: float) -> None:
        """Schedule a record's deletion, unless one is scheduled already."""
        if key in self._slot_by_key:
            self._deadlines.setdefault(key, deadline)

    def expire(self, now: float) -> None:
        """Delete the records that are due."""
        for key in [key for key, deadline in self._deadlines.items() if deadline <= now]:
            deadline, slot = self._deadlines.pop(key), self._slot_by_key.pop(key)
            if decode_record(self._slots[slot].record).ended:
                self._recyclable[slot] = deadline + RECYCLE_S
            else:
                self._clear(slot)
        while self._recyclable and next(iter(self._recyclable.values())) <= now:
            self._clear(self._recyclable.popitem(last=False)[0])

    def delta(self, after: int) -> OriginDelta:
        """Return everything that changed after a version."""
        newer = takewhile(lambda update: update.version > after, reversed(self._slots.values()))
        return OriginDelta(self.id, after, [*newer][::-1])

    def _allocate(self) -> int:
        if self._recyclable:
            return self._recyclable.popitem(last=False)[0]
        return self._free.pop() if self._free else len(self._slots)

    def _clear(self, slot: int) -> None:
        self._free.append(slot)
        self._write(slot, 0, b"")

    def _write(self, slot: int, user_id: int, record: bytes) -> None:
        self.version += 1
        self._slots.pop(slot, None)
        self._slots[slot] = SlotUpdate(self.version, slot, user_id, record)
