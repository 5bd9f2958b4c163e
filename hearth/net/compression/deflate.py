"""Compresses JSON so that the size of the result doesn't depend on the values of its secrets.

A secret goes into a stored block (RFC 1951 3.2.4). The compressor gets as many zero bytes in its
place, and its output for those is dropped. Later blocks thus have the right distances to the text
before the secret, but never refer to the secret, because JSON has no zero bytes.

A segment is a run of blocks that ends at a byte boundary and refers to nothing before it. It fits
into any stream, so text that many streams contain is scanned and compressed only once.
"""

import struct
import zlib
from collections.abc import Sequence
from typing import Final

from hearth.net.compression.policy import Spans, find_secrets

GAP: Final = b"\0"
"""Marks the place of a segment in the text for `splice_json`."""

_MAX_STORED_BYTES: Final = 0xFFFF
_SMALL_BYTES: Final = 2048
"""Smaller data gets a thorough search, and small tables, which are faster to set up."""

_GZIP_HEADER: Final = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"
"""RFC 1952 2.3: deflate, without a name, time or operating system."""


def stored_header(length: int) -> bytes:
    """Return the header of a stored block that is not the last one.

    The block must begin at a byte boundary. `length` is at most 65,535 bytes.
    """
    return struct.pack("<xHH", length, length ^ 0xFFFF)


def stored_segment(data: bytes) -> bytes:
    """Return a segment with `data`, uncompressed."""
    if len(data) <= _MAX_STORED_BYTES:
        return stored_header(len(data)) + data
    starts = range(0, len(data), _MAX_STORED_BYTES)
    return b"".join([stored_segment(data[start : start + _MAX_STORED_BYTES]) for start in starts])


def _create_compressor(size: int, dictionary: bytes = b"") -> "zlib._Compress":  # pyright: ignore[reportPrivateUsage]
    level, window_bits, memory = (6, 13, 5) if size < _SMALL_BYTES else (2, 15, 7)
    return zlib.compressobj(level, wbits=-window_bits, memLevel=memory, zdict=dictionary)


def deflate_blocks(compressor: "zlib._Compress", data: bytes, secrets: Spans) -> bytes:  # pyright: ignore[reportPrivateUsage]
    """Compress everything but the secrets. The caller must flush `compressor`."""
    pieces: list[bytes] = []
    done = 0
    for start, end in secrets:
        pieces += compressor.compress(data[done:start]), compressor.flush(zlib.Z_SYNC_FLUSH)
        pieces.append(stored_segment(data[start:end]))
        if end < len(data):
            compressor.compress(bytes(end - start))
            compressor.flush(zlib.Z_SYNC_FLUSH)
        done = end
    return b"".join((*pieces, compressor.compress(data[done:])))


def deflate_json(data: bytes, dictionary: bytes = b"") -> bytes | None:
    """Return a raw deflate stream, or None if `data` should be sent as it is."""
    compressor = _create_compressor(len(data), dictionary)
    stream = deflate_blocks(compressor, data, find_secrets(data)) + compressor.flush()
    return stream if len(stream) < len(data) else None


def deflate_segment(data: bytes) -> bytes:
    """Return a segment with `data`: whole fields of an object, so that no secret is cut."""
    compressor = _create_compressor(len(data))
    blocks = deflate_blocks(compressor, data, find_secrets(data))
    return blocks + compressor.flush(zlib.Z_SYNC_FLUSH)


def splice_json(data: bytes, segments: Sequence[bytes], dictionary: bytes = b"") -> bytes:
    """Return a raw deflate stream of `data`, with one of `segments` in place of each `GAP`."""
    compressor, secrets = _create_compressor(len(data), dictionary), find_secrets(data)
    pieces: list[bytes] = []
    start = 0
    for text, segment in zip(data.split(GAP), [*segments, b""], strict=True):
        end = start + len(text)
        own = [
            (max(a - start, 0), min(b, end) - start) for a, b in secrets if a < end and b > start
        ]
        pieces.append(deflate_blocks(compressor, text, own))
        # The compressor doesn't see the segment, so it must forget all text before it.
        pieces += compressor.flush(zlib.Z_FULL_FLUSH if end < len(data) else zlib.Z_FINISH), segment
        start = end + len(GAP)
    return b"".join(pieces)


def gzip_json(data: bytes) -> bytes | None:
    """Return the result of `deflate_json` in the gzip format."""
    stream = deflate_json(data)
    return stream and _GZIP_HEADER + stream + struct.pack("<II", zlib.crc32(data), len(data))
