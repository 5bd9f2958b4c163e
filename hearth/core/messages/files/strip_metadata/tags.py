"""Removes the location from the tags of audio files. Titles, artists and covers stay.

Every tag keeps its length. Sources: ID3v2.2 to 2.4, APEv2, Vorbis I (section 5), RFC 9639.
"""

import base64
import binascii
import re
import zlib
from collections.abc import Iterator
from contextlib import suppress

from hearth.core.messages.files.strip_metadata import embedded, texts
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, apply_edits

MAX_INFLATED_BYTES = 64 << 20

FLAC_APPLICATION, FLAC_COMMENT, FLAC_PICTURE = 2, 4, 6

_ID3_HEADER = re.compile(rb"ID3[\2-\4]\0.[\0-\x7f]{4}", re.DOTALL)
_ID3_FRAME_NAME = re.compile(rb"[A-Z0-9]{3}[A-Z0-9 ]?")
_ID3_ENCODINGS = {b"\1": "utf-16", b"\2": "utf-16-be"}
_ID3V1_BYTES = 128

_UNSYNCHRONIZED, _EXTENDED, _HAS_FOOTER = 0x80, 0x40, 0x10
"""The flags of an ID3 tag."""

_PICTURE_COMMENTS = (b"METADATA_BLOCK_PICTURE", b"COVERART")


def clean_attachment(content: bytes) -> bytes:
    """Return a cover or another embedded file without its location."""
    return b"".join(apply_edits(content, embedded.attachment_edits(content, 0, len(content))))


# ID3


def id3_end(data: FileData, start: int) -> int:
    """Return the end of the ID3v2 tag at `start`, or `start` if there is none."""
    if not _ID3_HEADER.match(data[start : start + 10]):
        return start
    footer_bytes = 10 if data[start + 3] == 4 and data[start + 5] & _HAS_FOOTER else 0
    return start + 10 + _read_size(data[start + 6 : start + 10]) + footer_bytes


def id3_edits(data: FileData, start: int) -> Iterator[Edit]:
    """Clean an ID3v2 tag. Padding takes the place of removed frames."""
    end = id3_end(data, start)
    if end == start:
        return
    version, flags = data[start + 3], data[start + 5]
    body = data[start + 10 : start + 10 + _read_size(data[start + 6 : start + 10])]
    if flags & _UNSYNCHRONIZED and version < 4:
        body = body.replace(b"\xff\0", b"\xff")
    if flags & _EXTENDED and version > 2:  # It has only a checksum and hints.
        body = body[_read_size(body[:4]) + (4 if version == 3 else 0) :]
    frames: list[bytes] = []
    pos, is_changed = 0, False
    while (frame := _read_frame(body, pos, version)) is not None:
        name, frame_flags, content, pos = frame
        if version == 4 and (flags & _UNSYNCHRONIZED or frame_flags & 2):
            content, frame_flags = content.replace(b"\xff\0", b"\xff"), frame_flags & ~2
        cleaned = _clean_frame(name, frame_flags, content, version)
        is_changed = is_changed or cleaned != content
        if cleaned is not None:
            frames.append(_pack_frame(name, frame_flags, cleaned, version))
    rest = texts.mask(clean_attachment(body[pos:]))  # Padding, or frames that can't be parsed.
    if is_changed or rest != body[pos:]:
        header = data[start : start + 5] + b"\0" + _pack_size(end - start - 10)
        yield start, end, header + b"".join(frames) + rest


def _read_frame(body: bytes, pos: int, version: int) -> tuple[bytes, int, bytes, int] | None:
    """Return a frame's name, flags, content and end, or None after the last one."""
    width, header_bytes = (3, 6) if version == 2 else (4, 10)
    name, size = body[pos : pos + width], body[pos + width : pos + 2 * width]
    start = pos + header_bytes
    end = start + (_read_size(size) if version == 4 else int.from_bytes(size))
    if not _ID3_FRAME_NAME.fullmatch(name) or end > len(body):
        return None
    return name, int.from_bytes(body[pos + 2 * width : start]), body[start:end], end


def _pack_frame(name: bytes, flags: int, content: bytes, version: int) -> bytes:
    if version == 2:
        return name + len(content).to_bytes(3) + content
    size = _pack_size(len(content)) if version == 4 else len(content).to_bytes(4)
    return name + size + flags.to_bytes(2) + content


def _clean_frame(name: bytes, flags: int, content: bytes, version: int) -> bytes | None:
    """Return a frame's content without the location, or None to drop the frame."""
    is_compressed = flags & (0x08 if version == 4 else 0x80)
    size_bytes = 4 if is_compressed or (version == 4 and flags & 1) else 0
    prefix, value = content[:size_bytes], content[size_bytes:]
    if is_compressed:
        with suppress(zlib.error):
            value = zlib.decompressobj().decompress(value, MAX_INFLATED_BYTES)
        return content if _clean_frame(name, 0, value, version) == value else None
    if name.startswith(b"TXX"):
        text = value[1:].decode(_ID3_ENCODINGS.get(value[:1], "latin-1"), "replace")
        if texts.is_location_name(text.partition("\0")[0].encode()):
            return None
    if name == b"CHAP":  # A chapter has its own title and image.
        return prefix + texts.mask(clean_attachment(value))
    is_text = name.startswith((b"T", b"W", b"COM", b"USLT", b"ULT"))
    return prefix + (texts.mask(value) if is_text else clean_attachment(value))


def _read_size(digits: bytes) -> int:
    """Decode a number with seven bits in each byte."""
    return sum((digit & 0x7F) << 7 * place for place, digit in enumerate(reversed(digits)))


def _pack_size(size: int) -> bytes:
    return bytes(size >> shift & 0x7F for shift in (21, 14, 7, 0))


# The end of a file


def trailer_edits(data: FileData) -> Iterator[Edit]:
    """Clean the ID3 and APE tags that follow the sound."""
    end = len(data)
    if end >= _ID3V1_BYTES and data[end - _ID3V1_BYTES : end - _ID3V1_BYTES + 3] == b"TAG":
        yield from texts.edits(data, end - 31, end - 1)  # The comment.
        end -= _ID3V1_BYTES
    if end >= 20 and data[end - 10 : end - 7] == b"3DI":
        end = max(0, end - 20 - _read_size(data[end - 4 : end]))
        yield from id3_edits(data, end)
    if end >= 32 and data[end - 32 : end - 24] == b"APETAGEX":
        yield from _ape_edits(data, max(0, end - _read_length(data, end - 20)), end - 32)


def _ape_edits(data: FileData, pos: int, end: int) -> Iterator[Edit]:
    while (start := data.find(b"\0", pos + 8, end) + 1) > 0:
        after = min(start + _read_length(data, pos), end)
        if texts.is_location_name(data[pos + 8 : start]):
            yield start, after, b""
        elif data[pos + 4] & 2:  # A binary item.
            yield from embedded.attachment_edits(data, start, after)
        else:
            yield from texts.edits(data, start, after)
        pos = after


# Vorbis comments, which Opus, Speex, Theora and FLAC also use


def comment_edits(data: FileData, pos: int, end: int) -> Iterator[Edit]:
    """Clean the list of comments whose vendor string begins at `pos`."""
    pos += 4 + _read_length(data, pos)
    count, pos = _read_length(data, pos), pos + 4
    for _ in range(count):
        start = pos + 4
        if start > end:
            return
        pos = min(start + _read_length(data, pos), end)
        name, _, value = data[start:pos].partition(b"=")
        if texts.is_location_name(name):
            yield start, pos, b"_=".ljust(pos - start)
        elif name.upper() in _PICTURE_COMMENTS:
            with suppress(binascii.Error):
                picture = base64.b64decode(value + b"==")
                if (cleaned := clean_attachment(picture)) != picture:
                    yield pos - len(value), pos, base64.b64encode(cleaned).ljust(len(value), b"=")
        else:
            yield from texts.edits(data, pos - len(value), pos)


def flac_block_edits(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Clean one of FLAC's metadata blocks, including its header."""
    kind = data[start] & 0x7F
    if kind == FLAC_COMMENT:
        yield from comment_edits(data, start + 4, end)
    elif kind in (FLAC_APPLICATION, FLAC_PICTURE):
        yield from embedded.attachment_edits(data, start + 4, end)


def _read_length(data: FileData, pos: int) -> int:
    return int.from_bytes(data[pos : pos + 4], "little")
