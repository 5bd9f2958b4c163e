"""A node's copy of all origins' slots, indexed by user and by version."""

import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from operator import attrgetter
from typing import Protocol

from hearth.core.cluster.presence.records import (
    OriginDelta,
    PresenceRecord,
    SlotUpdate,
    TableChanges,
    decode_record,
    live_sessions,
)
from hearth.core.users.presence import merge_presences

# A key's first byte names its index.
_PREFIX = struct.Struct(">cQ")
"""An index and a user or origin. The index "o" has each origin's version under this key."""
_USER_KEY = struct.Struct(">cQQI")
"""Index "u": user, origin and slot. The value is the record."""
_SLOT_KEY = struct.Struct(">cQI")
"""Index "s": origin and slot. The value is a `_CONTENT`."""
_CONTENT = struct.Struct(">QQ")
"""A slot's version and user."""
_VERSION_KEY = struct.Struct(">cQQ")
"""Index "v": origin and version. The value is a `_PLACE`."""
_PLACE = struct.Struct(">IQ")
"""A slot and its user."""
_PEOPLE_KEY = b"p"

PAGE_SIZE = 1000
"""Rows per step of a long scan or removal."""


class OrderedStore(Protocol):
    """A sorted key-value store that one process writes and all processes of a node read."""

    def transaction(self, *, write: bool = False) -> AbstractContextManager[None]:
        """Group calls atomically. Writes need one, and it raises OSError if they fail."""
        ...

    def get(self, key: bytes) -> bytes | None: ...

    def put(self, key: bytes, value: bytes) -> bytes | None:
        """Store a value, and return the previous one."""
        ...

    def delete(self, key: bytes) -> None: ...

    def scan(self, prefix: bytes, start: bytes = b"", limit: int = -1) -> list[tuple[bytes, bytes]]:
        """Return up to `limit` rows with a prefix, from the key `start` on."""
        ...


class PresenceTable:
    """The presence records of the whole cluster."""

    def __init__(self, store: OrderedStore) -> None:
        self._store = store

    def records(self, user_id: int) -> list[PresenceRecord]:
        """Return what all origins have published about a user."""
        return [decode_record(value) for _, value in self._store.scan(_PREFIX.pack(b"u", user_id))]

    def sessions(self, user_ids: Iterable[int]) -> dict[int, list[PresenceRecord]]:
        """Return the sessions of those users who have any."""
        with self._store.transaction():
            return {
                user_id: sessions
                for user_id in user_ids
                if (records := self.records(user_id)) and (sessions := live_sessions(records))
            }

    def user_ids(self) -> Iterator[int]:
        """Yield every user with a session. The table may change meanwhile."""
        start = 0
        while rows := self._store.scan(b"u", _PREFIX.pack(b"u", start), PAGE_SIZE):
            page: set[int] = {_USER_KEY.unpack(key)[1] for key, _ in rows}
            yield from self.sessions(page)
            start = max(page) + 1

    def count_people(self) -> int:
        """Return the number of users with a session, excluding bots."""
        return int.from_bytes(self._store.get(_PEOPLE_KEY) or b"")

    def versions(self) -> dict[int, int]:
        """Return each origin's version, which is 0 while the origin is being removed."""
        rows = self._store.scan(b"o")
        return {_PREFIX.unpack(key)[1]: int.from_bytes(value) for key, value in rows}

    def delta(self, origin: int, after: int, limit: int) -> OriginDelta:
        """Return the first `limit` of an origin's slots that changed after a version."""
        store, start = self._store, _VERSION_KEY.pack(b"v", origin, after + 1)
        updates: list[SlotUpdate] = []
        with store.transaction():
            for key, place in store.scan(_PREFIX.pack(b"v", origin), start, limit):
                slot, user_id = _PLACE.unpack(place)
                record = store.get(_USER_KEY.pack(b"u", user_id, origin, slot)) or b""
                updates.append(SlotUpdate(_VERSION_KEY.unpack(key)[2], slot, user_id, record))
        return OriginDelta(origin, after, updates)

    def apply(self, deltas: Sequence[OriginDelta]) -> TableChanges:
        """Store nonempty deltas that continue from their origins' versions. Raises OSError."""
        with self._store.transaction(write=True):
            edit = _Edit(self._store)
            for delta in deltas:
                for update in delta.updates:
                    edit.write_slot(delta.origin, update)
                version = delta.updates[-1].version
                self._store.put(_PREFIX.pack(b"o", delta.origin), version.to_bytes(8))
            return edit.finish(self.count_people())

    def remove(self, origin: int) -> tuple[TableChanges, bool]:
        """Remove a page of an origin's slots, and return whether it was the last one too."""
        with self._store.transaction(write=True):
            edit = _Edit(self._store)
            rows = self._store.scan(_PREFIX.pack(b"s", origin), limit=PAGE_SIZE)
            for key, content in rows:
                edit.unlink(origin, _SLOT_KEY.unpack(key)[2], content)
                self._store.delete(key)
            if is_done := len(rows) < PAGE_SIZE:
                self._store.delete(_PREFIX.pack(b"o", origin))
            else:
                self._store.put(_PREFIX.pack(b"o", origin), bytes(8))
            return edit.finish(self.count_people()), is_done


class _Edit:
    """Changes slots within a transaction, and works out what that means for their users.

    Every node runs this for every change in the cluster, so it reads each user only once.
    """

    def __init__(self, store: OrderedStore) -> None:
        self._store = store
        self._before: dict[int, list[PresenceRecord]] = {}
        self._records: dict[int, dict[bytes, PresenceRecord]] = {}

    def write_slot(self, origin: int, update: SlotUpdate) -> None:
        store, slot, user_id = self._store, update.slot, update.user_id
        content = _CONTENT.pack(update.version, user_id)
        if old := store.put(_SLOT_KEY.pack(b"s", origin, slot), content):
            self.unlink(origin, slot, old, user_id)
        store.put(_VERSION_KEY.pack(b"v", origin, update.version), _PLACE.pack(slot, user_id))
        if user_id:
            key = _USER_KEY.pack(b"u", user_id, origin, slot)
            self._records_of(user_id)[key] = decode_record(update.record)
            store.put(key, update.record)

    def unlink(self, origin: int, slot: int, content: bytes, next_user_id: int = 0) -> None:
        """Remove a slot's previous content from the other indexes."""
        version, user_id = _CONTENT.unpack(content)
        self._store.delete(_VERSION_KEY.pack(b"v", origin, version))
        if user_id and user_id != next_user_id:
            key = _USER_KEY.pack(b"u", user_id, origin, slot)
            del self._records_of(user_id)[key]
            self._store.delete(key)

    def _records_of(self, user_id: int) -> dict[bytes, PresenceRecord]:
        records = self._records.get(user_id)
        if records is None:
            rows = self._store.scan(_PREFIX.pack(b"u", user_id))
            records = self._records[user_id] = {key: decode_record(raw) for key, raw in rows}
            self._before[user_id] = live_sessions(records.values())
        return records

    def finish(self, people: int) -> TableChanges:
        changes = TableChanges()
        for user_id, before in self._before.items():
            records = self._records[user_id].values()
            after = live_sessions(records)
            if before == after or [*map(_appearance, before)] == [*map(_appearance, after)]:
                continue
            changes.users.append(user_id)
            if not (before and after) and not (before or after)[0].bot:
                people += 1 if after else -1
            if _looks_different(before, after):
                changes.visible.append(user_id)
            for session_id in {*map(_session_id, before)}.difference(map(_session_id, after)):
                changes.ended.append((user_id, session_id))
                for record in records:
                    if record.last_seen_ms and record.session_id == session_id:
                        changes.lost[user_id] = record.last_seen_ms
        self._store.put(_PEOPLE_KEY, people.to_bytes(8))
        return changes


_session_id: Callable[[PresenceRecord], str] = attrgetter("session_id")
_appearance = attrgetter("session_id", "client", "put")


def _looks_different(before: list[PresenceRecord], after: list[PresenceRecord]) -> bool:
    if not (before and after):  # A first login or last logout needs no merging.
        return any(session.put is None or session.put.is_visible for session in before or after)
    old, new = ([session.presence for session in sessions] for sessions in (before, after))
    return merge_presences(0, old) != merge_presences(0, new)
