"""The newest message ID of each channel, in a table of the message log.

    newest   channel ID   message ID
             "row"        the last row of the journal that the table knows

READY has the newest ID of every channel. Without this table, each of them would cost a read from
the disk. If the journal's last row differs, an earlier version of Hearth has written to the log;
the table is then rebuilt.
"""

import struct
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

import lmdb

_key = struct.Struct(">QQ")
_number = struct.Struct(">Q")
_pack, _unpack = _number.pack, _number.unpack
_MAX_UINT64 = (1 << 64) - 1
_JOURNAL_ROW_KEY = b"row"

if TYPE_CHECKING:
    Txn = lmdb.Transaction[bytes]
    Cursor = lmdb.Cursor[bytes]


class ChannelHeads:
    """The table in an open environment; `messages` is the table of messages."""

    def __init__(self, env: "lmdb.Environment", txn: "Txn", messages: Any, row: int) -> None:
        """Open the table, and rebuild it unless it is current as of journal row `row`."""
        self.table = env.open_db(b"newest", txn=txn)
        self._messages = messages
        stored_row = txn.get(_JOURNAL_ROW_KEY, db=self.table)
        if stored_row != (_pack(row) if row else None):
            txn.drop(self.table, delete=False)
            for channel_id, id in _scan_heads(txn, messages):
                txn.put(_pack(channel_id), _pack(id), db=self.table)
            if row:
                txn.put(_JOURNAL_ROW_KEY, _pack(row), db=self.table)

    def get(self, txn: "Txn", channel_id: int) -> int | None:
        """Return the newest ID of a channel, or None if it has no messages."""
        value = txn.get(_pack(channel_id), db=self.table)
        return None if value is None else _unpack(value)[0]

    def all(self, txn: "Txn") -> dict[int, int]:
        """Return the newest ID of each channel that has messages, by channel ID."""
        with txn.cursor(self.table) as cursor:
            return {
                _unpack(key)[0]: _unpack(value)[0]
                for key, value in cursor.iternext()
                if key != _JOURNAL_ROW_KEY
            }

    def refresh(self, txn: "Txn", channel_ids: Iterable[int], row: int | None = None) -> None:
        """Update channels whose messages changed in the journal's row `row`, or outside it."""
        with txn.cursor(self._messages) as cursor:
            for channel_id in channel_ids:
                last = last_message_id(cursor, channel_id)
                if last is None:
                    txn.delete(_pack(channel_id), db=self.table)
                else:
                    txn.put(_pack(channel_id), _pack(last), db=self.table)
        if row is not None:
            txn.put(_JOURNAL_ROW_KEY, _pack(row), db=self.table)

    def check_integrity(self, txn: "Txn") -> Iterator[str]:
        """Yield a message for each channel whose row is wrong."""
        recorded, scanned = self.all(txn), dict(_scan_heads(txn, self._messages))
        for channel_id in sorted(recorded.keys() | scanned.keys()):
            recorded_id, actual_id = recorded.get(channel_id), scanned.get(channel_id)
            if recorded_id != actual_id:
                yield (
                    f"Channel {channel_id} ends with message {actual_id}, but its table says"
                    f" {recorded_id}."
                )


def last_message_id(cursor: "Cursor", channel_id: int) -> int | None:
    """Return the newest ID of a channel, found by a cursor on the messages."""
    found = seek_last(cursor, _key.pack(channel_id, _MAX_UINT64))
    while found and len(cursor.key()) != _key.size:  # A corrupt key, which `check` names.
        found = cursor.prev()
    channel, id = _key.unpack(cursor.key()) if found else (None, None)
    return id if channel == channel_id else None


def seek_last(cursor: "Cursor", key: bytes) -> bool:
    """Move `cursor` to the greatest key up to `key`. Return False if there is none."""
    if not cursor.set_range(key):
        return cursor.last()
    return cursor.key() == key or cursor.prev()


def _scan_heads(txn: "Txn", messages: Any) -> Iterator[tuple[int, int]]:
    """Yield each channel with messages and its newest ID, with a few seeks for each."""
    with txn.cursor(messages) as cursor:
        found = cursor.first()
        while found:
            if len(cursor.key()) != _key.size:
                found = cursor.next()
                continue
            channel, _ = _key.unpack(cursor.key())
            last = last_message_id(cursor, channel)
            if last is not None:
                yield channel, last
            found = cursor.set_range(_key.pack(channel, _MAX_UINT64))
