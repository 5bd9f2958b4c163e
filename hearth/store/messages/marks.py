"""Pins and reactions in the message log: pins, marks of users, and tallies of these marks.

Each key begins with the key of a message: channel ID, message ID.

    pins     key                               when, in epoch milliseconds
    tallies  key, name                         count, order of the first mark, label
    marks    key, length of name, name, user   when, in epoch milliseconds

A tally's count is the number of its marks. A tally without marks is deleted.
"""

import struct
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Any

import lmdb

from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
    MarkCount,
    MessageMarks,
)
from hearth.store.messages.gaps import KeyRanges

_key = struct.Struct(">QQ")
_number = struct.Struct(">Q")
_tally = struct.Struct(">QQ")
_MAX_UINT64 = (1 << 64) - 1
_KEY_BYTES = _key.size
_USER_ID_BYTES = _number.size

if TYPE_CHECKING:
    Txn = lmdb.Transaction[bytes]
    Cursor = lmdb.Cursor[bytes]


class MarkTables:
    """The pin, tally and mark tables. The caller supplies the transaction."""

    def __init__(self, env: "lmdb.Environment", txn: "Txn") -> None:
        self._pins = env.open_db(b"pins", txn=txn)
        self._tallies = env.open_db(b"tallies", txn=txn)
        self._marks = env.open_db(b"marks", txn=txn)

    def by_name(self) -> dict[bytes, Any]:
        """Return the handles of the tables by name."""
        return {b"pins": self._pins, b"tallies": self._tallies, b"marks": self._marks}

    # Changes. The message exists.

    def apply(self, txn: "Txn", key: bytes, entry: LogEntry) -> Exception | None:
        """Apply an entry for a pin or mark. Return why it cannot be applied, or None."""
        match entry.kind:
            case EntryKind.MARK:
                return self._mark(txn, key, entry)
            case EntryKind.UNMARK:
                return self._unmark(txn, key, entry)
            case EntryKind.CLEAR:
                return None if self._clear(txn, key, entry.name) else EntryNotFoundError()
            case EntryKind.PIN:
                return self._pin(txn, key, entry)
            case _:
                return None if txn.delete(key, db=self._pins) else EntryNotFoundError()

    def drop(self, txn: "Txn", key: bytes) -> None:
        """Delete everything that is attached to a deleted message."""
        txn.delete(key, db=self._pins)
        with txn.cursor(self._tallies) as cursor:
            if not cursor.set_range(key) or cursor.key()[:_KEY_BYTES] != key:
                return
        self._delete_range(txn, self._tallies, key)
        self._delete_range(txn, self._marks, key)

    def _mark(self, txn: "Txn", key: bytes, entry: LogEntry) -> Exception | None:
        name = entry.name
        stored = txn.get(key + name, db=self._tallies)
        if stored is None:
            others = [
                value for other, value in self._message_tallies(txn, key) if other[:1] == name[:1]
            ]
            if entry.limit is not None and len(others) >= entry.limit:
                return EntryLimitError()
            order = max((_tally.unpack_from(value)[1] for value in others), default=0) + 1
            count, label = 0, entry.label
        else:
            count, order = _tally.unpack_from(stored)
            label = stored[_tally.size :]
        mark = mark_prefix(key, name) + _number.pack(entry.user_id)
        if not txn.put(mark, _number.pack(entry.at_ms), overwrite=False, db=self._marks):
            return EntryExistsError()
        txn.put(key + name, _tally.pack(count + 1, order) + label, db=self._tallies)
        return None

    def _unmark(self, txn: "Txn", key: bytes, entry: LogEntry) -> Exception | None:
        name = entry.name
        if not txn.delete(mark_prefix(key, name) + _number.pack(entry.user_id), db=self._marks):
            return EntryNotFoundError()
        stored = txn.get(key + name, db=self._tallies) or _tally.pack(0, 0)
        count, order = _tally.unpack_from(stored)
        if count > 1:
            value = _tally.pack(count - 1, order) + stored[_tally.size :]
            txn.put(key + name, value, db=self._tallies)
        else:
            txn.delete(key + name, db=self._tallies)
        return None

    def _clear(self, txn: "Txn", key: bytes, name: bytes) -> bool:
        """Delete all marks of a name, or of a family of names. Return whether there were any."""
        names = [
            other
            for other, _ in self._message_tallies(txn, key)
            if other == name or (len(name) == 1 and other[:1] == name)
        ]
        for other in names:
            txn.delete(key + other, db=self._tallies)
            self._delete_range(txn, self._marks, mark_prefix(key, other))
        return bool(names)

    def _pin(self, txn: "Txn", key: bytes, entry: LogEntry) -> Exception | None:
        if self.is_pinned(txn, key):
            return EntryExistsError()
        pins = self.pins(txn, entry.channel_id)
        if entry.limit is not None and len(pins) >= entry.limit:
            return EntryLimitError()
        txn.put(key, _number.pack(entry.pin_time_ms(pins)), db=self._pins)
        return None

    def _delete_range(self, txn: "Txn", table: Any, prefix: bytes) -> None:
        with txn.cursor(table) as cursor:
            found = cursor.set_range(prefix)
            while found and cursor.key().startswith(prefix):
                cursor.delete()
                found = bool(cursor.key())

    # Reads

    def _message_tallies(self, txn: "Txn", key: bytes) -> list[tuple[bytes, bytes]]:
        """Return the tallies of one message as (name, value)."""
        result: list[tuple[bytes, bytes]] = []
        with txn.cursor(self._tallies) as cursor:
            if cursor.set_range(key):
                for other, value in cursor.iternext():
                    if other[:_KEY_BYTES] != key:
                        break
                    result.append((other[_KEY_BYTES:], value))
        return result

    def read(
        self, txn: "Txn", channel_id: int, ids: Sequence[int], user_id: int
    ) -> dict[int, MessageMarks]:
        """Return what is attached to these messages. One without pins and marks costs two seeks."""
        ids = sorted(ids)
        pinned: dict[int, int] = {}
        tallies: dict[int, list[tuple[int, MarkCount]]] = {}
        with txn.cursor(self._pins) as cursor:
            for id in _seek_messages(cursor, channel_id, ids):
                pinned[id] = _number.unpack(cursor.value())[0]
        with txn.cursor(self._tallies) as cursor:
            for id in _seek_messages(cursor, channel_id, ids):
                full_key, value = cursor.item()
                key, name = full_key[:_KEY_BYTES], full_key[_KEY_BYTES:]
                count, order = _tally.unpack_from(value)
                mark = mark_prefix(key, name) + _number.pack(user_id)
                mine = txn.get(mark, db=self._marks) is not None
                tally = MarkCount(name, count, mine, value[_tally.size :])
                tallies.setdefault(id, []).append((order, tally))
        marks_by_id = {id: MessageMarks(at_ms) for id, at_ms in pinned.items()}
        for id, entries in tallies.items():
            entries.sort(key=lambda entry: entry[0])
            marks_by_id[id] = MessageMarks(pinned.get(id), tuple(tally for _, tally in entries))
        return marks_by_id

    def mark_users(
        self, txn: "Txn", channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        """Return up to `limit` users with IDs above `after` who set this mark, by ID."""
        users: list[int] = []
        if limit <= 0 or after >= _MAX_UINT64:
            return users
        prefix = mark_prefix(_key.pack(channel_id, id), name)
        with txn.cursor(self._marks) as cursor:
            if cursor.set_range(prefix + _number.pack(after + 1)):
                for key in cursor.iternext(values=False):
                    if not key.startswith(prefix):
                        break
                    users.append(_number.unpack(key[-_USER_ID_BYTES:])[0])
                    if len(users) == limit:
                        break
        return users

    def is_pinned(self, txn: "Txn", key: bytes) -> bool:
        """Return whether a message is pinned."""
        return txn.get(key, db=self._pins) is not None

    def pins(self, txn: "Txn", channel_id: int) -> list[tuple[int, int]]:
        """Return a channel's pins as (time, message ID), newest first."""
        result: list[tuple[int, int]] = []
        prefix = _number.pack(channel_id)
        with txn.cursor(self._pins) as cursor:
            if cursor.set_range(prefix):
                for key, value in cursor.iternext():
                    if not key.startswith(prefix):
                        break
                    result.append((_number.unpack(value)[0], _key.unpack(key)[1]))
        result.sort(reverse=True)
        return result

    def check_integrity(self, txn: "Txn", messages: Any, gaps: KeyRanges) -> Iterator[str]:
        """Report incorrect tallies, and orphaned rows outside the gaps."""
        orphans: set[bytes] = set()
        for table in (self._pins, self._tallies, self._marks):
            with txn.cursor(table) as cursor:
                keys = (key[:_KEY_BYTES] for key in cursor.iternext(values=False))
                orphans.update(key for key, _ in groupby(keys) if txn.get(key, db=messages) is None)
        for key in sorted(key for key in orphans if key not in gaps):
            yield f"{_describe_key(key)} does not exist, but has pins or reactions."
        with txn.cursor(self._marks) as cursor:
            runs = groupby(cursor.iternext(values=False), lambda key: key[:-_USER_ID_BYTES])
            for prefix, keys in runs:
                key, name = prefix[:_KEY_BYTES], prefix[_KEY_BYTES + 1 :]
                count = sum(1 for _ in keys)
                value = txn.get(key + name, db=self._tallies)
                recorded = 0 if value is None else _tally.unpack_from(value)[0]
                if recorded != count:
                    yield (
                        f"{_describe_key(key)} has {count} marks {name!r}, but its tally says"
                        f" {recorded}."
                    )
        with txn.cursor(self._tallies) as cursor, txn.cursor(self._marks) as marks:
            for full_key, value in cursor.iternext():
                prefix = mark_prefix(full_key[:_KEY_BYTES], full_key[_KEY_BYTES:])
                if not marks.set_range(prefix) or not marks.key().startswith(prefix):
                    recorded = _tally.unpack_from(value)[0]
                    name = full_key[_KEY_BYTES:]
                    yield (
                        f"{_describe_key(full_key)} has 0 marks {name!r}, but its tally says"
                        f" {recorded}."
                    )


def _seek_messages(cursor: "Cursor", channel_id: int, ids: Sequence[int]) -> Iterator[int]:
    """Move `cursor` to each row of the messages `ids`, in order, and yield the message's ID."""
    index = 0
    found = bool(ids) and cursor.set_range(_key.pack(channel_id, ids[0]))
    while found:
        channel, id = _key.unpack(cursor.key()[:_KEY_BYTES])
        if channel != channel_id:
            return
        index = bisect_left(ids, id, index)
        if index == len(ids):
            return
        if ids[index] == id:
            yield id
            found = cursor.next()
        else:
            found = cursor.set_range(_key.pack(channel_id, ids[index]))


def mark_prefix(key: bytes, name: bytes) -> bytes:
    """Return the start of the keys of a message's marks with one name."""
    return b"%b%c%b" % (key, len(name), name)


def _describe_key(key: bytes) -> str:
    channel, id = _key.unpack(key[:_KEY_BYTES])
    return f"Message {id} of channel {channel}"
