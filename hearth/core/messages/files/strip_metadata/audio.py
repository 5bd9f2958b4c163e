"""Finds the tags in MP3, AAC, FLAC, Ogg, WAV, AIFF and CAF files, and in AVI videos.

Sound is never searched, because quiet samples can look like text. Sources: RFC 3533, RFC 9639,
the RIFF and AIFF specifications, Apple's Core Audio Format.
"""

import re
import zlib
from collections.abc import Iterator
from functools import partial
from typing import Literal

from hearth.core.messages.files.strip_metadata import embedded, tags, texts
from hearth.core.messages.files.strip_metadata.edits import (
    Edit,
    FileData,
    Span,
    apply_edits,
    span_edits,
)

MAX_DEPTH = 4

_TEXT_CHUNKS = re.compile(rb"I[A-Z]{3}|bext|guan|wamd|labl|note|ANNO|COMT|info|\d\d(tx|sb)")
"""Comments, the notes of field recorders, and subtitles."""

_XML_CHUNKS = (b"iXML", b"axml", b"_PMX", b"APPL")

_COMMENT_PACKETS = (b"\x03vorbis", b"OpusTags", b"\x81theora")

_REVERSED_BITS = bytes(int(f"{byte:08b}"[::-1], 2) for byte in range(256))


def edits(data: FileData) -> Iterator[Edit]:
    """Clean a file. Tag editors put ID3 and APE tags around every format."""
    start = 0
    while (end := tags.id3_end(data, start)) > start:
        yield from tags.id3_edits(data, start)
        start = end
    match data[start : start + 4]:
        case b"fLaC":
            yield from _flac_edits(data, start + 4)
        case b"OggS":
            yield from _ogg_edits(data, start)
        case b"RIFF" | b"RF64" | b"BW64":
            yield from _chunk_edits(data, start + 12, len(data), "little")
        case b"FORM":
            yield from _chunk_edits(data, start + 12, len(data), "big")
        case b"caff":
            yield from _caf_edits(data, start + 8)
        case _:
            pass
    yield from tags.trailer_edits(data)


def avi_edits(data: FileData) -> Iterator[Edit]:
    """Clean an AVI video, whose frames can have Exif data."""
    yield from embedded.edits(data)
    yield from _chunk_edits(data, 0, len(data), "little")


def _flac_edits(data: FileData, pos: int) -> Iterator[Edit]:
    is_last = False
    while not is_last and pos + 4 <= len(data):
        end = pos + 4 + int.from_bytes(data[pos + 1 : pos + 4])
        yield from tags.flac_block_edits(data, pos, min(end, len(data)))
        is_last, pos = data[pos] & 0x80, end


def _chunk_edits(
    data: FileData, pos: int, end: int, order: Literal["little", "big"], depth: int = 0
) -> Iterator[Edit]:
    large_size = 0
    while pos + 8 <= end:
        name, size = data[pos : pos + 4], int.from_bytes(data[pos + 4 : pos + 8], order)
        if name == b"data" and size == 0xFFFFFFFF:
            size = large_size or size
        start, after = pos + 8, min(pos + 8 + size, end)
        if name == b"ds64":  # RF64 has the size of its sound here.
            large_size = int.from_bytes(data[start + 8 : start + 16], order)
        elif name in (b"RIFF", b"LIST") and depth < MAX_DEPTH:
            yield from _chunk_edits(data, start + 4, after, order, depth + 1)
        elif name.lower() == b"id3 ":
            yield from tags.id3_edits(data, start)
        elif name in _XML_CHUNKS:
            yield from texts.xml_edits(data, start, after)
        elif _TEXT_CHUNKS.fullmatch(name):
            yield from texts.edits(data, start, after)
        # Some programs omit the padding after an odd size.
        pos = after + (size % 2 if data[after : after + 1] == b"\0" else 0)


def _caf_edits(data: FileData, pos: int) -> Iterator[Edit]:
    while pos + 12 <= len(data):
        end = min(pos + 12 + int.from_bytes(data[pos + 4 : pos + 12]), len(data))
        if data[pos : pos + 4] == b"info":
            yield from texts.edits(data, pos + 16, end)
        pos = end


# Ogg


def _ogg_edits(data: FileData, pos: int) -> Iterator[Edit]:
    """Clean the header packets of each stream, and correct the checksums of their pages."""
    headers: dict[bytes, list[list[Span]]] = {}
    streams: list[list[list[Span]]] = []
    pages: list[Span] = []
    for start, body, end in _iter_pages(data, pos):
        serial = data[start + 14 : start + 18]
        if data[start + 5] & 2:  # A stream begins. Chained streams can share their serial number.
            headers[serial] = [[]]
            streams.append(headers[serial])
        if (packets := headers.get(serial)) is None:
            continue
        pages.append((start, end))
        for size in data[start + 27 : body]:
            packets[-1].append((body, body + size))
            body += size
            if size < 255:
                packets.append([])
        if len(packets) > 2 and int.from_bytes(data[start + 6 : start + 14], signed=True) not in (
            0,
            -1,
        ):
            del headers[serial]  # Its sound has begun.
    changes = [edit for packets in streams for edit in _stream_edits(data, packets)]
    changes.sort(reverse=True)
    for start, end in pages:
        inside: list[Edit] = []
        while changes and changes[-1][0] < end:
            first, last, content = changes.pop()
            inside.append((first - start, last - start, content))
        if inside:
            page = b"".join(apply_edits(data[start:end], [(22, 26, b""), *inside]))
            yield start, end, page[:22] + _ogg_checksum(page) + page[26:]


def _iter_pages(data: FileData, pos: int) -> Iterator[tuple[int, int, int]]:
    """Yield the start, the start of the body and the end of each page."""
    while 0 <= (pos := data.find(b"OggS\0", pos)) <= len(data) - 27:
        body = pos + 27 + data[pos + 26]
        end = body + sum(data[pos + 27 : body])
        yield pos, body, end
        pos = end


def _stream_edits(data: FileData, packets: list[list[Span]]) -> Iterator[Edit]:
    """Clean a stream's comments and covers, which can span many pages."""
    codec = b"".join(data[start:end] for start, end in packets[0][:1])
    if codec.startswith(b"\x7fFLAC"):
        for spans in packets[1:]:
            yield from span_edits(data, spans, _flac_packet_edits)
    elif len(packets) > 1:
        yield from span_edits(data, packets[1], partial(_comment_packet_edits, codec))


def _flac_packet_edits(packet: bytes) -> Iterator[Edit]:
    if packet:
        yield from tags.flac_block_edits(packet, 0, len(packet))


def _comment_packet_edits(codec: bytes, packet: bytes) -> Iterator[Edit]:
    prefix = next((name for name in _COMMENT_PACKETS if packet.startswith(name)), b"")
    if prefix or codec.startswith(b"Speex"):
        yield from tags.comment_edits(packet, len(prefix), len(packet))


def _ogg_checksum(page: bytes) -> bytes:
    """Return Ogg's CRC, which is that of zlib with reversed bits and without its inversions."""
    checksum = zlib.crc32(page.translate(_REVERSED_BITS), 0xFFFFFFFF) ^ 0xFFFFFFFF
    return checksum.to_bytes(4).translate(_REVERSED_BITS)
