"""Reads type, length and size of sounds and videos from their headers.

This file reads two families of containers, a few bytes at a time: ISO base media (ISO 14496-12:
MP4, M4A, QuickTime) and Matroska (RFC 9559: WebM). Invalid headers count as missing.
"""

import struct
from collections.abc import Callable, Iterator
from math import isfinite
from typing import Any, NamedTuple

from msgspec import Struct

MAX_DURATION_S = 30 * 86_400
"""Longer durations are treated as invalid."""

HEAD_BYTES = 64
"""Bytes from the beginning of a file that are enough to recognize its type."""

MAX_SIDE = 1 << 15
MAX_ELEMENTS = 10_000
"""Maximum number of boxes or elements that are read."""

ReadAt = Callable[[int, int], bytes]
"""`read(at, length)` returns up to `length` bytes of the file from position `at`."""


class MediaInfo(Struct, frozen=True, gc=False, kw_only=True):
    """Properties detected from a file's content, or None where they do not apply.

    `placeholder` is a base64 ThumbHash: a blurred preview to show while the image loads.
    """

    content_type: str | None = None
    width: int | None = None
    height: int | None = None
    placeholder: str | None = None
    duration_ms: int | None = None
    animated: bool = False


def media_fields(file: MediaInfo) -> dict[str, Any]:
    """Return the fields of `MediaInfo` that a file has, to copy them into another object."""
    return {name: getattr(file, name) for name in MediaInfo.__struct_fields__}


class UnknownMediaError(ValueError):
    """The file is not in a supported audio or video format."""


_AUDIO_SIGNATURES: tuple[tuple[bytes, int, bytes, str], ...] = (
    (b"ID3", 0, b"", "audio/mpeg"),
    (b"fLaC", 0, b"", "audio/flac"),
    (b"#!AMR\n", 0, b"", "audio/amr"),
    (b"#!AMR-WB\n", 0, b"", "audio/amr-wb"),
    (b"OggS", 0, b"", "audio/ogg"),
    (b"RIFF", 8, b"WAVE", "audio/wav"),
    (b"FORM", 8, b"AIFF", "audio/aiff"),
    (b"FORM", 8, b"AIFC", "audio/aiff"),
)

_IMAGE_BRANDS = frozenset({b"heic", b"heix", b"heim", b"heis", b"mif1", b"msf1", b"avif", b"avis"})
"""Brands of ISO base media files that are images."""


def sniff_audio_type(head: bytes) -> str | None:
    """Return the type of a sound file by its first bytes, or None for videos and other files."""
    for begin, offset, then, type in _AUDIO_SIGNATURES:
        if head.startswith(begin) and head.startswith(then, offset):
            return "video/ogg" if b"\x80theora" in head else type
    # An ADTS frame: 12 sync bits, layer 0, and a valid sample rate.
    if len(head) > 6 and head[0] == 0xFF and head[1] & 0xF6 == 0xF0 and head[2] >> 2 & 15 < 13:
        return "audio/aac"
    # An MPEG layer III frame without a tag: 11 sync bits, and only valid values.
    if len(head) > 2 and head[0] == 0xFF and head[1] & 0xE6 == 0xE2:
        return "audio/mpeg" if head[2] >> 4 != 15 and head[2] & 0x0C != 0x0C else None
    return None


def is_iso_media(head: bytes) -> bool:
    """Return whether the first bytes are those of an MP4 or QuickTime file."""
    return head[4:8] == b"ftyp" and head[8:12] not in _IMAGE_BRANDS


def may_be_media(head: bytes) -> bool:
    """Return whether the first bytes look like a sound or a video."""
    return (
        is_iso_media(head)
        or head.startswith(b"\x1a\x45\xdf\xa3")
        or sniff_audio_type(head) is not None
    )


def read_headers(read: ReadAt, size: int) -> MediaInfo:
    """Parse MP4 or WebM headers. Raises `UnknownMediaError` for other files."""
    begin = read(0, 12)
    try:
        state = (
            _parse_iso_media(read, size) if begin[4:8] == b"ftyp" else _parse_matroska(read, size)
        )
    except (struct.error, IndexError, OverflowError, ZeroDivisionError):
        raise UnknownMediaError("it is corrupt") from None
    if not state.tracks:
        raise UnknownMediaError("it is empty")
    sized = 0 < state.width <= MAX_SIDE and 0 < state.height <= MAX_SIDE
    return MediaInfo(
        content_type=("video/" if state.has_video else "audio/") + state.subtype,
        duration_ms=to_duration_ms(state.duration_s),
        width=state.width if sized else None,
        height=state.height if sized else None,
    )


def to_duration_ms(seconds: float | None) -> int | None:
    """Convert to milliseconds, or return None for an implausible value."""
    if seconds is None or not isfinite(seconds) or not 0 < seconds <= MAX_DURATION_S:
        return None
    return max(1, round(seconds * 1000))


class _ParseState:
    """The properties parsed so far."""

    def __init__(self, subtype: str) -> None:
        self.subtype = subtype
        self.duration_s = 0.0
        self.tracks = 0
        self.has_video = False
        self.width = self.height = 0
        self.budget = MAX_ELEMENTS

    def step(self) -> None:
        self.budget -= 1
        if self.budget < 0:
            raise UnknownMediaError("it has too many parts")


class _Element(NamedTuple):
    """A box or element: its name, and where its content begins and ends."""

    name: bytes
    start: int
    end: int


# ISO base media


def _iter_boxes(read: ReadAt, start: int, end: int, state: _ParseState) -> Iterator[_Element]:
    offset = start
    while offset + 8 <= end:
        state.step()
        head = read(offset, 16)
        length, name, inside = struct.unpack_from(">I", head)[0], head[4:8], offset + 8
        if length == 1:
            length, inside = struct.unpack_from(">Q", head, 8)[0], offset + 16
        after = end if length == 0 else offset + length
        if after < inside or after > end:
            return
        yield _Element(name, inside, after)
        offset = after


def _parse_iso_media(read: ReadAt, size: int) -> _ParseState:
    brand = read(8, 4)
    state = _ParseState("quicktime" if brand == b"qt  " else "mp4")
    for part in _iter_boxes(read, 0, size, state):
        if part.name == b"moov":
            _parse_movie(read, part, state)
            break
    if not state.has_video:
        state.subtype = "mp4"
    return state


def _parse_movie(read: ReadAt, movie: _Element, state: _ParseState) -> None:
    scale, length = 0, 0
    for part in _iter_boxes(read, movie.start, movie.end, state):
        if part.name == b"mvhd":
            head = read(part.start, 32)
            form, offset = (">IQ", 20) if head[0] == 1 else (">II", 12)
            scale, length = struct.unpack_from(form, head, offset)
        elif part.name == b"mvex":
            # A fragmented file has its length here, if it is known.
            for inner in _iter_boxes(read, part.start, part.end, state):
                if inner.name == b"mehd" and not length:
                    head = read(inner.start, 12)
                    (length,) = struct.unpack_from(">Q" if head[0] == 1 else ">I", head, 4)
        elif part.name == b"trak":
            _parse_track(read, part, state)
    if scale:
        state.duration_s = length / scale


def _parse_track(read: ReadAt, track: _Element, state: _ParseState) -> None:
    width = height = 0
    kind = b""
    for part in _iter_boxes(read, track.start, track.end, state):
        if part.name == b"tkhd":
            head = read(part.start, 96)
            a, b, _, c, d = struct.unpack_from(">5i", head, 52 if head[0] == 1 else 40)
            offset = 88 if head[0] == 1 else 76
            width, height = (side >> 16 for side in struct.unpack_from(">2I", head, offset))
            if not a and not d and b and c:  # turned by 90 degrees
                width, height = height, width
        elif part.name == b"mdia":
            for inner in _iter_boxes(read, part.start, part.end, state):
                if inner.name == b"hdlr":
                    kind = read(inner.start + 8, 4)
    if kind in (b"vide", b"soun"):
        state.tracks += 1
    if kind == b"vide" and not state.has_video:
        state.has_video, state.width, state.height = True, width, height


# Matroska

_EBML, _DOCTYPE = b"\x1a\x45\xdf\xa3", b"\x42\x82"
_SEGMENT, _INFO, _TRACKS, _CLUSTER = (
    b"\x18\x53\x80\x67", b"\x15\x49\xa9\x66", b"\x16\x54\xae\x6b", b"\x1f\x43\xb6\x75",
)  # fmt: skip
_SCALE, _DURATION = b"\x2a\xd7\xb1", b"\x44\x89"
_ENTRY, _KIND, _VIDEO, _WIDTH, _HEIGHT = b"\xae", b"\x83", b"\xe0", b"\xb0", b"\xba"


def _iter_elements(read: ReadAt, start: int, end: int, state: _ParseState) -> Iterator[_Element]:
    offset = start
    while offset < end:
        state.step()
        head = read(offset, 12)
        first = _vint_length(head[0])
        second = _vint_length(head[first])
        size = int.from_bytes(head[first : first + second]) & (1 << 7 * second) - 1
        if len(head) < first + second:
            return
        inside = offset + first + second
        # All bits set means an unknown size: up to the end of the parent element.
        after = end if size == (1 << 7 * second) - 1 else inside + size
        yield _Element(head[:first], inside, min(after, end))
        offset = after


def _vint_length(byte: int) -> int:
    """Return the length of a variable-length number; raise IndexError above eight bytes."""
    if not byte:
        raise IndexError
    return 9 - byte.bit_length()


def _parse_matroska(read: ReadAt, size: int) -> _ParseState:
    state = _ParseState("webm")
    for part in _iter_elements(read, 0, size, state):
        if part.name == _EBML:
            for inner in _iter_elements(read, part.start, part.end, state):
                if inner.name == _DOCTYPE and read(inner.start, 8) == b"matroska":
                    state.subtype = "x-matroska"
        elif part.name == _SEGMENT:
            _parse_segment(read, part, state)
            break
    return state


def _parse_segment(read: ReadAt, segment: _Element, state: _ParseState) -> None:
    for part in _iter_elements(read, segment.start, segment.end, state):
        if part.name == _CLUSTER:
            return
        if part.name == _INFO:
            scale, length = 1_000_000, 0.0
            for inner in _iter_elements(read, part.start, part.end, state):
                if inner.name == _SCALE:
                    scale = _read_uint(read, inner)
                elif inner.name == _DURATION:
                    form = ">f" if inner.end - inner.start == 4 else ">d"
                    (length,) = struct.unpack_from(form, read(inner.start, 8))
            state.duration_s = length * scale / 1e9
        elif part.name == _TRACKS:
            for inner in _iter_elements(read, part.start, part.end, state):
                if inner.name == _ENTRY:
                    _parse_track_entry(read, inner, state)


def _parse_track_entry(read: ReadAt, entry: _Element, state: _ParseState) -> None:
    kind = width = height = 0
    for part in _iter_elements(read, entry.start, entry.end, state):
        if part.name == _KIND:
            kind = _read_uint(read, part)
        elif part.name == _VIDEO:
            for inner in _iter_elements(read, part.start, part.end, state):
                if inner.name == _WIDTH:
                    width = _read_uint(read, inner)
                elif inner.name == _HEIGHT:
                    height = _read_uint(read, inner)
    if kind in (1, 2):
        state.tracks += 1
    if kind == 1 and not state.has_video:
        state.has_video, state.width, state.height = True, width, height


def _read_uint(read: ReadAt, part: _Element) -> int:
    if part.end - part.start > 8:
        raise IndexError
    return int.from_bytes(read(part.start, part.end - part.start))
