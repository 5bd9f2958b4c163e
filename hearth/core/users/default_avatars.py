"""Draws the default avatars: a head and shoulders on six background colors."""

import struct
import zlib
from functools import lru_cache

AVATAR_SIZE = 128

_BACKGROUNDS = (
    (0x58, 0x65, 0xA8),
    (0x6B, 0x70, 0x7B),
    (0x3C, 0x8D, 0x6B),
    (0xC7, 0x8A, 0x2C),
    (0xB5, 0x4A, 0x4F),
    (0xA8, 0x4F, 0x8C),
)
DEFAULT_AVATAR_COUNT = len(_BACKGROUNDS)
_FOREGROUND = (0xF4, 0xF1, 0xEA)


@lru_cache(DEFAULT_AVATAR_COUNT)
def default_avatar(index: int) -> bytes:
    """Return default avatar `index` (0 to 5) as a PNG."""
    palette = bytes([*_BACKGROUNDS[index], *_FOREGROUND])
    rows = b"".join(
        b"\0" + bytes([_is_foreground(x, y) for x in range(AVATAR_SIZE)])
        for y in range(AVATAR_SIZE)
    )
    head = struct.pack(">IIBBBBB", AVATAR_SIZE, AVATAR_SIZE, 8, 3, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        _png_chunk(name, data)
        for name, data in (
            (b"IHDR", head),
            (b"PLTE", palette),
            (b"IDAT", zlib.compress(rows, 9)),
            (b"IEND", b""),
        )
    )


def _is_foreground(x: int, y: int) -> bool:
    across = x - AVATAR_SIZE / 2 + 0.5
    head = across**2 + (y - 48) ** 2 <= 22**2
    shoulders = (across / 40) ** 2 + ((y - 124) / 42) ** 2 <= 1
    return head or shoulders


def _png_chunk(name: bytes, data: bytes) -> bytes:
    body = name + data
    return len(data).to_bytes(4) + body + zlib.crc32(body).to_bytes(4)
