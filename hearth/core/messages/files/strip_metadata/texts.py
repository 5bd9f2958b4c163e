"""Finds a location in text: in tags, subtitles, XMP and other XML. The rest of the text stays."""

import re
from collections.abc import Iterator

from hearth.core.messages.files.strip_metadata.edits import Edit, FileData

_NAME = rb"location|gps|xyz|latitude|longt?itude|coordinates|geotag"

_LOCATION_NAME = re.compile(_NAME, re.IGNORECASE)

_DEGREES = rb"(?:[NSEW]:? ?)?[+-]?\d{1,3}\.\d{4,}(?:\xc2?\xb0)?"
_COORDINATES = re.compile(
    # ISO 6709, as converters copy it from a phone's video.
    rb"(?:[+-]\d{1,3}\.\d{2,}){2}"
    # A pair of degrees, but not the arguments that position a subtitle.
    rb"|(?<![\d.,(])" + _DEGREES + rb"(?:(?:,? ?[NS])?[,;] ?| ?[NS] | (?=[EW]))" + _DEGREES +
    # The logs of drones, dashcams and field recorders, to the end of the line.
    rb"|(?:GPS|HOME|Loc Position|(?i:\blat|\blon|latitude|longt?itude))"
    rb"\"? ?[(:=][ \":NSEW+-]*\d+(?:\.\d|\xc2?\xb0)[^\r\n\0]*"
    rb"|G[PN](?:RMC|GGA|GLL),[^\r\n\0]*"
)

# Names are bounded, and an unclosed element ends with the text. Otherwise, the cost is quadratic.
_XML_NAME = (
    rb"(?:(?!xmlns:)[\w-]+:)?(?:\w{0,64}?(?:" + _NAME + rb")\w{0,64}|City|State|Country(?:Code)?)"
)
_XML_FIELD = re.compile(
    rb"<(" + _XML_NAME + rb")(?:\s[^<>]*?)?(?:/>|>.*?(?:</\1\s*>|\Z))"
    rb"|\s" + _XML_NAME + rb"\s*=\s*(?:\"[^\"]*\"|'[^']*')",
    re.IGNORECASE | re.DOTALL,
)

_ZEROS = bytes.maketrans(b"123456789", b"0" * 9)


def is_location_name(name: bytes) -> bool:
    """Return whether a tag of this name holds a location."""
    return _LOCATION_NAME.search(name) is not None


def mask(text: bytes) -> bytes:
    """Return a text in which the digits of coordinates are zeros. It may be in UTF-16."""
    masked = bytearray(text)
    for step, first in ((1, 0), (2, 0), (2, 1)) if b"\0" in text else ((1, 0),):
        masked[first::step] = _COORDINATES.sub(
            lambda match: match[0].translate(_ZEROS), bytes(masked[first::step])
        )
    return bytes(masked)


def edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Mask the coordinates in a text."""
    text = data[start:end]
    if (masked := mask(text)) != text:
        yield start, end, masked


def xml_edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Replace the elements and attributes that hold a location with spaces."""
    text = data[start:end]
    cleaned = mask(_XML_FIELD.sub(lambda match: b" " * len(match[0]), text))
    if cleaned != text:
        yield start, end, cleaned
