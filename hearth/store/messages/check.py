"""Integrity checks for message records and the journal."""

import struct
from collections.abc import Iterator
from typing import Any

import lmdb

from hearth.core.messages.log import EntryKind
from hearth.core.messages.record import decode_record, verify_checksum
from hearth.store.messages.gaps import KeyRanges
from hearth.store.messages.journal import decode_journal_row

_key = struct.Struct(">QQ")
_number = struct.Struct(">Q")


def check_integrity(
    txn: "lmdb.Transaction[bytes]",
    messages: Any,
    journal: Any,
    purged: Any,
    gaps: KeyRanges,
    tail_rows: int,
) -> Iterator[str]:
    """Report corrupt records, journal gaps and lost messages outside the known `gaps`.

    Only the last `tail_rows` journal rows are compared with the records.
    """
    with txn.cursor(messages) as cursor:
        for key, value in cursor.iternext():
            yield from check_record(key, value)
    with txn.cursor(purged) as cursor:
        purged_ids = {_number.unpack(key)[0] for key in cursor.iternext(values=False)}
    last_kinds: dict[tuple[int, int], int] = {}
    with txn.cursor(journal) as cursor:
        last = _number.unpack(cursor.key())[0] if cursor.last() else 0
        expected = 0
        for key, value in cursor.iternext() if cursor.first() else ():
            n = _number.unpack(key)[0]
            if expected and n != expected:
                yield f"The journal skips from row {expected - 1} to row {n}."
            expected = n + 1
            if n <= last - tail_rows:
                continue
            try:
                entries = decode_journal_row(value)
            except ValueError as error:
                yield f"Journal row {n} cannot be read: {error}."
                continue
            for kind, channel, id in entries:
                last_kinds[channel, id] = kind
    for (channel, id), kind in last_kinds.items():
        key = _key.pack(channel, id)
        exists = txn.get(key, db=messages) is not None
        if not exists and key in gaps:
            continue
        if exists and kind == EntryKind.DELETE:
            yield f"Message {id} of channel {channel} exists, but the journal deleted it."
        elif not exists and kind != EntryKind.DELETE and channel not in purged_ids:
            yield f"Message {id} of channel {channel} is lost, but the journal has it."


def check_record(key: bytes, value: bytes) -> Iterator[str]:
    """Yield what is wrong with one message."""
    if len(key) != _key.size:
        yield f"The key {key.hex()} belongs to no message."
        return
    channel, id = _key.unpack(key)
    try:
        message = decode_record(verify_checksum(key, value))
    except ValueError as error:
        yield f"Message {id} of channel {channel} cannot be read: {error}."
        return
    if (message.channel_id, message.id) != (channel, id):
        yield (
            f"Message {id} of channel {channel} says it is"
            f" {message.id} of channel {message.channel_id}."
        )
