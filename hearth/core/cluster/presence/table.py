"""A node's copy of all origins' slots, indexed by user and by version."""

import struct
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from typing import Protocol

from hearth.core.cluster.presence.records import (
    LostClientRecord,
    OriginDelta,
    PresenceRecord,
    SessionRecord,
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
"""Index "s": origin and slot. The value is the slot's version."""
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

    def put(self, key: bytes, value: bytes) -> None: ...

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

    def sessions(self, user_ids: Iterable[int]) -> dict[int, list[SessionRecord]]:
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
            edit = _Edit(self, self._store)
            for delta in deltas:
                for update in delta.updates:
                    edit.write_slot(delta.origin, update)
                version = delta.updates[-1].version
                self._store.put(_PREFIX.pack(b"o", delta.origin), version.to_bytes(8))
            return edit.finish()

    def remove(self, origin: int) -> tuple[TableChanges, bool]:
        """Remove a page of an origin's slots, and return whether it was the last one too."""
        with self._store.transaction(write=True):
            edit = _Edit(self, self._store)
            rows = self._store.scan(_PREFIX.pack(b"s", origin), limit=PAGE_SIZE)
            for key, _ in rows:
                edit.clear_slot(origin, _SLOT_KEY.unpack(key)[2])
                self._store.delete(key)
            if is_done := len(rows) < PAGE_SIZE:
                self._store.delete(_PREFIX.pack(b"o", origin))
            else:
                self._store.put(_PREFIX.pack(b"o", origin), bytes(8))
            return edit.finish(), is_done


class _Edit:
    """Changes slots within a transaction, and works out what that means for their users."""

    def __init__(self, table: PresenceTable, store: OrderedStore) -> None:
        self._table, self._store = table, store
        self._before: dict[int, list[SessionRecord]] = {}
        self._changes = TableChanges()

    def clear_slot(self, origin: int, slot: int) -> None:
        version = self._store.get(_SLOT_KEY.pack(b"s", origin, slot))
        if version is None:
            return
        key = _PREFIX.pack(b"v", origin) + version
        _, user_id = _PLACE.unpack(self._store.get(key) or b"")
        self._store.delete(key)
        if user_id:
            self._remember(user_id)
            self._store.delete(_USER_KEY.pack(b"u", user_id, origin, slot))

    def write_slot(self, origin: int, update: SlotUpdate) -> None:
        store, slot, user_id = self._store, update.slot, update.user_id
        self.clear_slot(origin, slot)
        store.put(_SLOT_KEY.pack(b"s", origin, slot), update.version.to_bytes(8))
        store.put(_VERSION_KEY.pack(b"v", origin, update.version), _PLACE.pack(slot, user_id))
        if update.record:
            self._remember(user_id)
            store.put(_USER_KEY.pack(b"u", user_id, origin, slot), update.record)
            if isinstance(record := decode_record(update.record), LostClientRecord):
                self._changes.lost.append((user_id, record.last_seen_ms))

    def _remember(self, user_id: int) -> None:
        if user_id not in self._before:
            self._before[user_id] = live_sessions(self._table.records(user_id))

    def finish(self) -> TableChanges:
        changes, people = self._changes, self._table.count_people()
        for user_id, before in self._before.items():
            after = live_sessions(self._table.records(user_id))
            people += _is_person(after) - _is_person(before)
            old = {session.session_id: session.presence for session in before}
            new = {session.session_id: session.presence for session in after}
            if old == new:
                continue
            changes.users.append(user_id)
            changes.ended += [(user_id, session_id) for session_id in old if session_id not in new]
            if merge_presences(user_id, old.values()) != merge_presences(user_id, new.values()):
                changes.visible.append(user_id)
        self._store.put(_PEOPLE_KEY, people.to_bytes(8))
        return changes


def _is_person(sessions: Sequence[SessionRecord]) -> bool:
    return bool(sessions) and not sessions[0].bot
