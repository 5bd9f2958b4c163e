"""Finds location, time and camera in Matroska and WebM videos (RFC 9559)."""

import re
from collections.abc import Iterator

from hearth.core.messages.files.strip_metadata.edits import Edit, FileData

_SEGMENT, _INFO, _TAGS, _TAG = 0x18538067, 0x1549A966, 0x1254C367, 0x7373
_SIMPLE_TAG, _DATE, _CRC = 0x67C8, 0x4461, 0xBF

_PRIVATE = re.compile(
    rb"\x45\xa3.{1,8}?[\w.-]{0,60}(location|gps|xyz|make|model|creation|date_recorded)",
    re.IGNORECASE | re.DOTALL,
)
"""The TagName element of a tag that is removed."""

MAX_DEPTH = 3


def edits(data: FileData, start: int = 0, end: int | None = None, depth: int = 0) -> list[Edit]:
    """Turn the private elements into padding."""
    result: list[Edit] = []
    checksums: list[Edit] = []
    for id, pos, inside, after in _iter_elements(data, start, len(data) if end is None else end):
        if id in (_SEGMENT, _INFO, _TAGS, _TAG) and depth < MAX_DEPTH:
            result += edits(data, inside, after, depth + 1)
        elif id == _DATE or (id == _SIMPLE_TAG and _PRIVATE.search(data, inside, after)):
            result.append(_void(pos, after))
        elif id == _CRC:
            checksums.append(_void(pos, after))
    return result + checksums if result else []


def _void(start: int, end: int) -> Edit:
    width = min(8, end - start - 1)
    return start, end, b"\xec" + (1 << 7 * width | end - start - 1 - width).to_bytes(width)


def _iter_elements(data: FileData, at: int, end: int) -> Iterator[tuple[int, int, int, int]]:
    """Yield ID, start, start of the content and end. Elements of unknown size are entered."""
    while at < end and (size_at := at + 9 - data[at].bit_length()) < end:
        width = 9 - data[size_at].bit_length()
        inside, unknown = size_at + width, (1 << 7 * width) - 1
        if inside > end or width > 8:
            return
        size = int.from_bytes(data[size_at:inside]) & unknown
        after = inside if size == unknown else min(inside + size, end)
        yield int.from_bytes(data[at:size_at]), at, inside, after
        at = after
