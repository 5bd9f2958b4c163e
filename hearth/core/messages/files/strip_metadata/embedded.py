"""Finds the location in TIFF and raw photos, and in the Exif and XMP blocks of other files.

The camera's name and its maker notes stay, because programs need them to develop a raw photo.
Sources: TIFF 6.0, BigTIFF, Exif 2.32, ISO 6709.
"""

import re
from collections.abc import Iterator
from typing import Literal

from hearth.core.messages.files.strip_metadata import segments, texts
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, apply_edits

MAX_DIRECTORIES, MAX_ENTRIES = 10_000, 1_000

MAX_GPS_VALUES = 4_096
"""Limit on the length of a GPS tag. The longest ones are short texts."""

TAG_BYTES = 64 << 10
"""How much of the start of a video is scanned for coordinates in text form."""

_GPS = 0x8825
_NESTED = (0x014A, 0x8769)
"""Tags that point to more directories: SubIFDs and Exif."""

_XMP, _IPTC_TAG, _CREDENTIALS = 0x02BC, 0x83BB, 0xCD41

_IPTC_PLACES = frozenset(bytes((2, number)) for number in (26, 27, 90, 92, 95, 100, 101))
"""The datasets that name a place, from the street to the country."""

_PNG_SIGNATURE = re.compile(rb"\x89PNG\r\n\x1a\n")
_ASF_SIGNATURE = b"\x30\x26\xb2\x75"

_PLAIN_TEXT = re.compile(rb"[^\0-\x08\x0e-\x1f]+\0?")

_TYPE_BYTES = {3: 2, 8: 2, 4: 4, 9: 4, 11: 4, 13: 4, 5: 8, 10: 8, 12: 8, 16: 8, 17: 8, 18: 8}

_EXIF = [
    re.compile(start + rb"(?=II\*\0|MM\0\*)", re.DOTALL)
    for start in (rb"Exif\0\0", rb"EXIF....", rb"\0TTW....", rb"8BIM\x04\x22\0\0....")
]
_TIFF = re.compile(rb"II\*\0|MM\0\*")
_IPTC = re.compile(rb"8BIM\x04\x04\0\0(....)(?=\x1c)", re.DOTALL)
_COORDINATES = re.compile(rb"(?:[+-]\0?(?:\d\0?){1,3}\.\0?(?:\d\0?){2,20}){2}")
"""Latitude and longitude in ASCII or UTF-16, as converters copy them from a phone's video."""


def tiff_edits(data: FileData) -> Iterator[Edit]:
    """Clean a TIFF file, and the JPEG previews in it."""
    yield from directory_edits(data, 0)
    yield from block_edits(data)


def edits(data: FileData) -> Iterator[Edit]:
    """Clean a non-TIFF raw photo, or a Photoshop, AVI, FLV or WMV file."""
    yield from block_edits(data)
    # A cover can precede the tags in the header of a WMV or WMA file.
    header_bytes = int.from_bytes(data[16:24], "little") if data[:4] == _ASF_SIGNATURE else 0
    for match in _COORDINATES.finditer(data, 0, min(header_bytes, len(data)) or TAG_BYTES):
        yield match.start(), match.end(), re.sub(rb"\d", b"0", match[0])


def attachment_edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Clean a cover, a GPS log or another file that is embedded, perhaps after a description."""
    content = data[start:end]
    found = [*block_edits(content)]
    if tiff := _TIFF.search(content, 0, 256):
        found += directory_edits(content, tiff.start())
    if _PLAIN_TEXT.fullmatch(content[-256:]):
        content = b"".join(apply_edits(content, found))
        found = [(0, len(content), texts.mask(content))]
    for first, last, replacement in found:
        if data[start + first : min(start + last, end)] != replacement:
            yield start + first, min(start + last, end), replacement


def block_edits(data: FileData) -> Iterator[Edit]:
    """Clean Exif, IPTC and XMP blocks and PNG images, wherever they are."""
    for match in _PNG_SIGNATURE.finditer(data):
        yield from segments.png_edits(data, match.start())
    for pattern in _EXIF:
        for match in pattern.finditer(data):
            yield from directory_edits(data, match.end())
    for match in _IPTC.finditer(data):
        yield from _iptc_edits(data, match.end(), match.end() + int.from_bytes(match[1]))
    pos, closing = 0, b"</x:xmpmeta>"
    while (start := data.find(b"<x:xmpmeta", pos)) >= 0 and (pos := data.find(closing, start)) >= 0:
        pos += len(closing)
        yield from texts.xml_edits(data, start, pos)


def _iptc_edits(data: FileData, pos: int, end: int) -> Iterator[Edit]:
    while pos < end and data[pos : pos + 1] == b"\x1c":
        start = pos + 5
        after = min(start + int.from_bytes(data[pos + 3 : start]), end)
        if data[pos + 1 : pos + 3] in _IPTC_PLACES:
            yield start, after, b" " * (after - start)
        pos = after


def directory_edits(data: FileData, base: int, *, is_gps: bool = False) -> Iterator[Edit]:
    """Clean the TIFF structure at `base`. With `is_gps`, its first directory is the location."""
    order: Literal["little", "big"] = "little" if data[base : base + 2] == b"II" else "big"

    def number(at: int, size: int) -> int:
        return int.from_bytes(data[at : at + size], order)

    word, count_bytes = (8, 8) if number(base + 2, 2) == 43 else (4, 2)
    entry_bytes = 4 + 2 * word

    def is_valid(entry: int, is_gps: bool) -> bool:
        limit = MAX_GPS_VALUES if is_gps else len(data)
        return 1 <= number(entry + 2, 2) <= max(_TYPE_BYTES) and number(entry + 4, word) <= limit

    pending, seen = [(number(base + word, word), is_gps)], {0}
    while pending and len(seen) < MAX_DIRECTORIES:
        offset, is_gps = pending.pop()
        if offset in seen:
            continue
        seen.add(offset)
        first = base + offset + count_bytes
        end = min(first + number(base + offset, count_bytes) * entry_bytes, len(data))
        entries = range(first, end, entry_bytes)
        valid = [entry for entry in entries[:MAX_ENTRIES] if is_valid(entry, is_gps)]
        if 2 * len(valid) < len(entries):
            continue  # An editor has left a stale offset, which can point into the pixels.
        for entry in valid:
            tag, unit = number(entry, 2), _TYPE_BYTES.get(number(entry + 2, 2), 1)
            count, value = number(entry + 4, word), entry + 4 + word
            if unit * count > word:
                value = base + number(value, word)
            if is_gps or tag == _CREDENTIALS:
                yield value, value + unit * count, b""
            elif tag == _XMP:
                yield from texts.xml_edits(data, value, value + unit * count)
            elif tag == _IPTC_TAG:
                yield from _iptc_edits(data, value, value + unit * count)
            elif tag == _GPS or tag in _NESTED:
                starts = range(value, value + unit * min(count, 64), unit)
                pending += [(number(pos, unit), tag == _GPS) for pos in starts]
        if is_gps:
            yield base + offset, end, b""
        else:
            pending.append((number(end, word), False))
