"""Finds location, time and camera in Matroska and WebM files (RFC 9559)."""

import re
import zlib
from collections.abc import Iterator

from hearth.core.messages.files.strip_metadata import embedded, isobmff, texts
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData

_SEGMENT, _INFO, _TAGS, _TAG = 0x18538067, 0x1549A966, 0x1254C367, 0x7373
_SIMPLE_TAG, _TAG_NAME, _DATE, _CRC = 0x67C8, 0x45A3, 0x4461, 0xBF
_TRACKS, _TRACK, _TRACK_NUMBER, _TRACK_TYPE, _CODEC = 0x1654AE6B, 0xAE, 0xD7, 0x83, 0x86
_CLUSTER, _BLOCK_GROUP, _BLOCK, _SIMPLE_BLOCK = 0x1F43B675, 0xA0, 0xA1, 0xA3
_ATTACHMENTS, _ATTACHMENT, _FILE_DATA, _TAG_BINARY = 0x1941A469, 0x61A7, 0x465C, 0x4485

_CHAPTERS = (0x1043A770, 0x45B9, 0xB6, 0x80)
"""The elements around the title of a chapter."""

_PARENTS = frozenset(
    {_SEGMENT, _INFO, _TAGS, _TAG, _SIMPLE_TAG, _TRACKS, _ATTACHMENTS, _ATTACHMENT, *_CHAPTERS}
)

_TEXTS = frozenset({0x4487, 0x7BA9, 0x85})
"""The value of a tag, and the titles of the file and of a chapter."""

_METADATA = b"\x21"
"""The type of a track with data."""

_PRIVATE = re.compile(rb"make|model|creation|date_recorded", re.IGNORECASE)
"""Names of tags that are removed, besides those of a location."""

MAX_DEPTH = 8

MAX_SUBTITLE_BYTES = 1 << 20
"""Limit on one decompressed subtitle."""


def edits(data: FileData) -> list[Edit]:
    """Turn the private elements into padding, and clean subtitles and attachments."""
    return _child_edits(data, 0, len(data), {}, 0)


def _child_edits(
    data: FileData, start: int, end: int, logs: dict[int, bool], depth: int
) -> list[Edit]:
    """Clean the children of an element. `logs` collects the tracks that can log a position."""
    result: list[Edit] = []
    checksums: list[Edit] = []
    for id, pos, inside, after in _iter_elements(data, start, end):
        if id == _DATE or (id == _SIMPLE_TAG and _is_private(data, inside, after)):
            result.append(_void(pos, after))
        elif id in _PARENTS or (logs and id in (_CLUSTER, _BLOCK_GROUP)):
            result += (
                _child_edits(data, inside, after, logs, depth + 1) if depth < MAX_DEPTH else []
            )
        elif id == _TRACK:
            logs |= _find_log(data, inside, after)
        elif id in (_BLOCK, _SIMPLE_BLOCK) and inside < after:
            result += _block_edits(data, inside, after, logs)
        elif id in _TEXTS:
            result += texts.edits(data, inside, after)
        elif id in (_FILE_DATA, _TAG_BINARY):
            result += _attachment_edits(data, inside, after)
        elif id == _CRC:
            checksums.append(_void(pos, after))
    return result + checksums if result else []


def _read_children(data: FileData, start: int, end: int) -> dict[int, bytes]:
    return {id: data[inside:after] for id, _, inside, after in _iter_elements(data, start, end)}


def _is_private(data: FileData, start: int, end: int) -> bool:
    name = _read_children(data, start, end).get(_TAG_NAME, b"")
    return texts.is_location_name(name) or _PRIVATE.search(name) is not None


def _find_log(data: FileData, start: int, end: int) -> dict[int, bool]:
    """Return the number of a subtitle or data track, with whether it consists of text."""
    track = _read_children(data, start, end)
    is_text = track.get(_CODEC, b"").startswith((b"S_TEXT", b"S_ASS", b"S_SSA", b"D_WEBVTT"))
    if not is_text and track.get(_TRACK_TYPE) != _METADATA:
        return {}
    return {int.from_bytes(track.get(_TRACK_NUMBER, b"")): is_text}


def _block_edits(data: FileData, start: int, end: int, logs: dict[int, bool]) -> Iterator[Edit]:
    width = 9 - data[start].bit_length()
    number = int.from_bytes(data[start : start + width]) & (1 << 7 * width) - 1
    content = start + width + 3  # A time and flags follow the track's number.
    if logs.get(number):
        yield from _subtitle_edits(data, content, end)
    elif number in logs:
        yield content, end, b""


def _subtitle_edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Clean one subtitle. Its track may be compressed, and no plain text is valid zlib data."""
    inflater = zlib.decompressobj()
    try:
        text = inflater.decompress(data[start:end], MAX_SUBTITLE_BYTES)
    except zlib.error:
        text = b""
    if not inflater.eof:
        yield from texts.edits(data, start, end)
    elif (masked := texts.mask(text)) != text:
        # Players ignore the zeros that follow. A subtitle that no longer fits becomes blank.
        packed = zlib.compress(masked, level=9)
        yield start, end, packed if len(packed) <= end - start else zlib.compress(b" ")


def _attachment_edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    yield from embedded.attachment_edits(data, start, end)
    if data[start + 4 : start + 8] == b"ftyp":
        for first, last, replacement in isobmff.edits(data[start:end]):
            yield start + first, min(start + last, end), replacement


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
