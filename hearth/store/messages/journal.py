"""The journal of the message log: one row for each transaction, which its consumers follow."""

import logging
import struct
from collections.abc import Iterator, Sequence
from typing import Annotated, Any

import lmdb
import msgspec

from hearth.core.messages.log import EntryKind, JournalRow

logger = logging.getLogger(__name__)

_VERSION = 1

_TAIL_ENTRIES = 1_000
"""Entries that `max_created_id` reads. Fewer messages than this are ever written at one time."""

_number = struct.Struct(">Q")
_encode_row = msgspec.msgpack.Encoder().encode
_Id = Annotated[int, msgspec.Meta(ge=0)]
_decode_row = msgspec.msgpack.Decoder(tuple[tuple[int, _Id, _Id], ...]).decode


def append(
    txn: "lmdb.Transaction[bytes]", journal: Any, entries: Sequence[tuple[int, int, int]]
) -> int:
    """Write the row of a transaction. Return its number, which follows the last one."""
    with txn.cursor(journal) as cursor:
        n = _number.unpack(cursor.key())[0] + 1 if cursor.last() else 1
        cursor.put(_number.pack(n), encode_journal_row(entries), append=True)
    return n


def last_row(txn: "lmdb.Transaction[bytes]", journal: Any) -> int:
    """Return the number of the last row, or 0 if there never was one."""
    with txn.cursor(journal) as cursor:
        return _number.unpack(cursor.key())[0] if cursor.last() else 0


def iter_rows(txn: "lmdb.Transaction[bytes]", journal: Any, after: int) -> Iterator[JournalRow]:
    """Yield the rows after `after`.

    A corrupt row is logged and yielded empty, because consumers would otherwise be stuck on it.
    """
    with txn.cursor(journal) as cursor:
        if cursor.set_range(_number.pack(max(after + 1, 0))):
            for key, value in cursor.iternext():
                n = _number.unpack(key)[0]
                try:
                    entries = decode_journal_row(value)
                except ValueError as error:
                    logger.error("damaged journal row n=%d reason=%s", n, error)
                    entries = ()
                yield JournalRow(n, entries)


def max_created_id(txn: "lmdb.Transaction[bytes]", journal: Any) -> int:
    """Return the greatest ID among the messages created last, or 0 if the journal has none.

    Messages that are written concurrently may be out of order, so more than one is read.
    """
    greatest = seen = 0
    with txn.cursor(journal) as cursor:
        for value in cursor.iterprev(keys=False):
            try:
                entries = decode_journal_row(value)
            except ValueError:  # Corrupt; `hearth admin check` names the row.
                continue
            greatest = max([greatest, *(id for kind, _, id in entries if kind == EntryKind.CREATE)])
            seen += len(entries)
            if greatest and seen >= _TAIL_ENTRIES:
                break
    return greatest


def trim(txn: "lmdb.Transaction[bytes]", journal: Any, before: int, limit: int) -> int:
    """Delete up to `limit` of the oldest rows before row `before`. Return how many there were."""
    deleted = 0
    with txn.cursor(journal) as cursor:
        # The last row stays, because the next one gets its number from it.
        end = min(_number.pack(max(before, 0)), cursor.key()) if cursor.last() else b""
        found = cursor.first()
        while found and deleted < limit and cursor.key() < end:
            cursor.delete()
            deleted += 1
            found = bool(cursor.key())
    return deleted


def encode_journal_row(entries: Sequence[tuple[int, int, int]]) -> bytes:
    """Return the stored form of a row's entries."""
    return bytes([_VERSION]) + _encode_row(entries)


def is_journal_row(key: bytes, value: bytes) -> bool:
    """Return whether a row is well-formed, with a number that a journal can reach."""
    try:
        decode_journal_row(value)
    except ValueError:
        return False
    return len(key) == _number.size and key.startswith(bytes(3))


def decode_journal_row(value: bytes) -> tuple[tuple[int, int, int], ...]:
    """Return the entries of a journal row. Raises ValueError if it is corrupt."""
    if value[:1] != bytes([_VERSION]):
        raise ValueError(f"its version {value[:1].hex()} is unknown")
    return _decode_row(value[1:])
