"""The stored form of a message, and the checksum that detects corruption.

A record is one version byte (1), then a msgpack array of the message's fields. The message log
keeps it behind a checksum:

    1 byte    2, which marks a checksummed record
    4 bytes   CRC-32 of the key and the record, big-endian
    …         the record

Logs written before checksums existed hold bare records. Both forms are readable forever: golden
files under tests/unit/golden keep one of every form ever written.

CRC-32 is in the standard library and detects every burst error up to 32 bits. SHA-256 and BLAKE2
are slower and wouldn't stop an attacker, who could rewrite the hash too. xxHash would add a
dependency for a negligible gain.
"""

import struct
from zlib import crc32

import msgspec
from msgspec.structs import replace

from hearth.core.caches import sized_lru_cache
from hearth.core.ids import CORRECTIONS, clock_shift_ms, created_ms, raw_ms
from hearth.core.messages.models import Message

RECORD_VERSION = 1
"""The first byte of every record. Appending fields does not require a new version."""

_VERSION_PREFIX = bytes([RECORD_VERSION])
_ARRAY_HEADER = struct.Struct(">BH")
_FIELDS = Message.__struct_fields__
_RARE_FIELDS = _FIELDS[_FIELDS.index("own_time_ms") :][::-1]
"""The last fields, in reverse. Few messages need them, so a record omits trailing ones."""
_PREFIXES = [
    _VERSION_PREFIX + _ARRAY_HEADER.pack(0xDC, len(_FIELDS) - omitted)
    for omitted in range(len(_RARE_FIELDS) + 1)
]
_CHECKSUM_TAG = 2
_CHECKSUM_PREFIX = bytes([_CHECKSUM_TAG])
_checksum = struct.Struct(">BI")
_key = struct.Struct(">QQ")

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Message).decode


class CorruptRecordError(ValueError):
    """A record is corrupt, or was written by a newer version of Hearth."""


def encode_record(message: Message) -> bytes:
    """Return the record of `message`. It stores the time if the ID was ahead of the clock."""
    if message.own_time_ms is None:
        id = message.id
        # A clock that has only fallen behind gives no time worth keeping.
        is_certain = CORRECTIONS and CORRECTIONS[-1].is_final
        if is_certain and created_ms(id) != raw_ms(id) + clock_shift_ms(id):
            message = replace(message, own_time_ms=created_ms(id))
    omitted = 0
    for name in _RARE_FIELDS:
        if getattr(message, name) is not None:
            break
        omitted += 1  # None takes one byte.
    return _PREFIXES[omitted] + _encode(message)[_ARRAY_HEADER.size : -omitted or None]


@sized_lru_cache(2048, size=lambda _, args: len(args[0]))
def decode_record(record: bytes) -> Message:
    """Decode a record, or raise `CorruptRecordError`.

    Missing fields get their defaults, and unknown ones are ignored. Results are cached, because
    journal consumers and many clients read a message right after it is written.
    """
    if record[:1] != _VERSION_PREFIX:
        if not record:
            raise CorruptRecordError("the message record is empty")
        raise CorruptRecordError(
            f"message record version {record[0]} is unknown; this Hearth reads 1"
        )
    try:
        return _decode(record[1:])
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise CorruptRecordError(f"the message record is damaged: {error}") from error


def add_checksum(key: bytes, record: bytes) -> bytes:
    """Prefix a record with a checksum that also covers its key."""
    return _checksum.pack(_CHECKSUM_TAG, crc32(key + record)) + record


def has_valid_checksum(key: bytes, stored: bytes) -> bool:
    """Return whether a stored value is intact. For scans, which would only churn the cache."""
    try:
        verify_checksum.__wrapped__(key, stored)
    except (CorruptRecordError, struct.error):
        return False
    return len(key) == _key.size


@sized_lru_cache(2048, size=lambda record, _: len(record))
def verify_checksum(key: bytes, stored: bytes) -> bytes:
    """Verify a stored value and return its record, or raise `CorruptRecordError`.

    A legacy record without a checksum must at least decode to the message that `key` names. Results
    are cached, as in `decode_record`.
    """
    if stored[:1] == _CHECKSUM_PREFIX and len(stored) >= _checksum.size:
        record = stored[_checksum.size :]
        if _checksum.unpack_from(stored)[1] != crc32(key + record):
            raise CorruptRecordError("its checksum does not match")
        return record
    message = decode_record(stored)
    if _key.pack(message.channel_id, message.id) != key:
        raise CorruptRecordError(f"it says it is {message.id} of channel {message.channel_id}")
    return stored
