"""Compresses JSON so that the size of the result doesn't depend on the values of its secrets.

A secret goes into a stored block (RFC 1951 3.2.4). The compressor gets as many zero bytes in its
place, and its output for those is dropped. Later blocks thus have the right distances to the text
before the secret, but never refer to the secret, because JSON has no zero bytes.
"""

import struct
import zlib
from typing import Final

from hearth.net.compression.policy import Spans, find_secrets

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


def deflate_blocks(compressor: "zlib._Compress", data: bytes, secrets: Spans) -> bytes:  # pyright: ignore[reportPrivateUsage]
    """Compress everything but the secrets. The caller must flush `compressor`."""
    pieces: list[bytes] = []
    done = 0
    for start, end in secrets:
        pieces += compressor.compress(data[done:start]), compressor.flush(zlib.Z_SYNC_FLUSH)
        for offset in range(start, end, _MAX_STORED_BYTES):
            block = data[offset : min(offset + _MAX_STORED_BYTES, end)]
            pieces += stored_header(len(block)), block
        if end < len(data):
            compressor.compress(bytes(end - start))
            compressor.flush(zlib.Z_SYNC_FLUSH)
        done = end
    return b"".join((*pieces, compressor.compress(data[done:])))


def deflate_json(data: bytes, dictionary: bytes = b"") -> bytes | None:
    """Return a raw deflate stream, or None if `data` should be sent as it is."""
    level, window_bits, memory = (6, 13, 5) if len(data) < _SMALL_BYTES else (2, 15, 7)
    compressor = zlib.compressobj(level, wbits=-window_bits, memLevel=memory, zdict=dictionary)
    stream = deflate_blocks(compressor, data, find_secrets(data)) + compressor.flush()
    return stream if len(stream) < len(data) else None


def gzip_json(data: bytes) -> bytes | None:
    """Return the result of `deflate_json` in the gzip format."""
    stream = deflate_json(data)
    return stream and _GZIP_HEADER + stream + struct.pack("<II", zlib.crc32(data), len(data))
