"""Strips metadata from PNG, JPEG, GIF and WebP files by copying only their image segments.

Pixels, color profiles and animation are preserved, and so are the orientation, a JPEG's clipping
paths and panorama, and what editors store in a PNG. Of trailing data, only a gain map stays.

Like a decoder, this module skips stray bytes instead of raising. A file with an image signature but
no pixels is kept up to the first trace of metadata.

Sources: PNG (W3C, third edition), JPEG (ITU T.81), GIF89a, WebP container specification, Exif 2.32.
"""

import re
import struct
import zlib
from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from itertools import islice

from hearth.core.messages.files.strip_metadata import texts
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, MalformedFileError
from hearth.core.messages.files.strip_metadata.gain_maps import gain_map_header, primary_header

MAX_EXTRA_IMAGES = 4
"""How many images after a JPEG are searched for its gain map."""


class SegmentAction(Enum):
    """The treatment of a segment of a file."""

    KEEP = 1
    PIXELS = 2
    """Keep it. It proves that the file is an image."""
    DROP = 3


KEEP, PIXELS, DROP = SegmentAction

Segment = tuple[int, int, SegmentAction | bytes]
"""A segment's start and end, and its action or replacement bytes."""

_PNG_KEPT = frozenset(
    b"IHDR PLTE IDAT IEND tRNS gAMA cHRM sRGB iCCP cICP mDCV cLLI sBIT bKGD pHYs"
    b" acTL fcTL fdAT".split()
)
_PNG_PRIVATE = frozenset(b"eXIf exIf zxIf tXMP tIME caBX dSIG iDOT meTa".split())
"""Metadata, and chunks that are wrong once others are gone."""

_PNG_TEXTS = (b"tEXt", b"zTXt", b"iTXt")
_PNG_PRIVATE_KEYWORD = re.compile(
    rb"XML:|Raw profile|(exif|xmp|iptc|date|photoshop|tiff)(:|$)|(create|modify)-date"
    rb"|(Author|Creation Time|Source|Make|Model)$",
    re.IGNORECASE,
)
_PNG_PROSE = (b"comment", b"description", b"title")

MAX_PROSE_BYTES = 1 << 20

_WEBP_KEPT = frozenset({b"VP8 ", b"VP8L", b"VP8X", b"ALPH", b"ANIM", b"ANMF", b"ICCP"})
_GIF_KEPT = frozenset({b"NETSCAPE2.0", b"ANIMEXTS1.0", b"ICCRGBG1012"})

_PHOTOSHOP = b"Photoshop 3.0\0"
_PATH_RESOURCES = range(2000, 3000)
"""Saved paths, and the name of the clipping path."""

_XMP = b"http://ns.adobe.com/xap/1.0/\0"
_PANORAMA_FIELD = re.compile(
    rb"GPano:(ProjectionType|UsePanoramaViewer|(?:Cropped|FullPano|InitialView|Pose)\w{1,40})"
    rb"(?:=[\"']|>)([\w.+-]{1,40})"
)
_PANORAMA = (
    b'<x:xmpmeta xmlns:x="adobe:ns:meta/">'
    b'<rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
    b'<rdf:Description xmlns:GPano="http://ns.google.com/photos/1.0/panorama/"%s/>'
    b"</rdf:RDF></x:xmpmeta>"
)

_TRACE = re.compile(
    rb"Exif\0\0|eXIf(?:II|MM)|EXIF.{4}(?:Exif|II|MM)|<\?xpacket begin|<x:xmpmeta", re.DOTALL
)
"""The beginning of Exif or XMP metadata, wherever it stands."""


def stripped_parts(type: str, data: FileData) -> list[memoryview | bytes]:
    """Return the file without its metadata, in parts that share the memory of `data`."""
    view = memoryview(data)
    kept: list[memoryview | bytes] = []
    has_pixels = False
    try:
        for start, end, action in _PARSERS[type](data):
            if isinstance(action, bytes):
                kept.append(action)
            elif action is not DROP:
                kept.append(view[start:end])
                has_pixels = has_pixels or action is PIXELS
    except (MalformedFileError, IndexError):
        pass  # The rest of the file is missing or cannot be parsed.
    if has_pixels:
        return kept
    trace = _TRACE.search(data)
    return [view if trace is None else view[: trace.start()]]


def _png_segments(data: FileData) -> Iterator[Segment]:
    yield 0, 8, KEEP
    exif = _png_exif(data)
    for start, end, name in _png_chunks(data):
        if name == b"IDAT":
            if exif:  # Browsers ignore an orientation that follows the pixels.
                yield start, start, exif
                exif = b""
            yield start, end, PIXELS
        else:
            yield start, end, KEEP if _keeps_png_chunk(data, start, end) else DROP


def png_edits(data: FileData, start: int) -> Iterator[Edit]:
    """Turn the private chunks of a PNG image inside another file into padding."""
    for pos, end, _ in _png_chunks(data, start):
        if end <= len(data) and not _keeps_png_chunk(data, pos, end):
            padding = b"paDd" + bytes(end - pos - 12)
            yield pos + 4, end, padding + zlib.crc32(padding).to_bytes(4)


def _keeps_png_chunk(data: FileData, start: int, end: int) -> bool:
    """Return whether a chunk is part of the image, or an editor's data such as a diagram."""
    name = data[start + 4 : start + 8]
    if name in _PNG_KEPT:
        return True
    chunk = data[start + 4 : end - 4]
    is_intact = zlib.crc32(chunk).to_bytes(4) == data[end - 4 : end]
    if name in _PNG_PRIVATE or not is_intact or _TRACE.search(chunk):
        return False
    if name not in _PNG_TEXTS:
        return True
    keyword, _, text = chunk[4:].partition(b"\0")
    if _PNG_PRIVATE_KEYWORD.match(keyword) or texts.is_location_name(keyword):
        return False
    if keyword.lower() not in _PNG_PROSE:
        return True
    if name == b"zTXt" or (name == b"iTXt" and text.startswith(b"\1")):
        packed = text[1:] if name == b"zTXt" else text[2:].split(b"\0", 2)[-1]
        try:
            text = zlib.decompressobj().decompress(packed, MAX_PROSE_BYTES)
        except zlib.error:
            return False
    return texts.mask(text) == text


def _png_chunks(data: FileData, start: int = 0) -> Iterator[tuple[int, int, bytes]]:
    """Yield the start, end and name of each chunk, up to the last one or the first damage."""
    pos = start + 8
    while (name := data[pos + 4 : pos + 8]).isalpha():
        end = pos + 12 + int.from_bytes(data[pos : pos + 4])
        yield pos, end, name
        if name == b"IEND":
            return
        pos = end


def _png_exif(data: FileData) -> bytes:
    """Return a chunk with the orientation, or nothing if the image is upright."""
    for start, end, name in _png_chunks(data):
        if name == b"eXIf":
            return _png_chunk(_minimal_exif(data[start + 8 : end - 4]))
    return b""


def _png_chunk(exif: bytes) -> bytes:
    if not exif:
        return b""
    typed_payload = b"eXIf" + exif
    return len(exif).to_bytes(4) + typed_payload + zlib.crc32(typed_payload).to_bytes(4)


def _jpeg_file_segments(data: FileData) -> list[Segment]:
    """Return the photo and its gain map, but no previews or depth maps."""
    photo = image = [*_jpeg_segments(data, 0)]
    if not any(data[start + 4 : start + 8] == b"MPF\0" for start, _, _ in photo):
        return photo
    for _ in range(MAX_EXTRA_IMAGES):
        if (start := data.find(b"\xff\xd8\xff", image[-1][1])) < 0:
            break
        image = [*_jpeg_segments(data, start)]
        header = gain_map_header(
            [data[at + 4 : end] for at, end, action in image if action is DROP]
        )
        if header and all(any(part[2] is PIXELS for part in parts) for parts in (photo, image)):
            image.insert(_header_index(data, image), (start, start, header))
            index = _header_index(data, photo)
            sizes = map(_stripped_size, (image, photo[:index], photo[index:]))
            photo.insert(index, (0, 0, primary_header(header, *sizes)))
            return photo + image
    return photo


def _header_index(data: FileData, segments: list[Segment]) -> int:
    """Return the position after the JFIF and Exif segments, which must come first."""
    markers = (data[start + 1] for start, _, _ in segments)
    return next(index for index, marker in enumerate(markers) if marker not in b"\xd8\xe0\xe1")


def _stripped_size(segments: list[Segment]) -> int:
    return sum(
        len(action) if isinstance(action, bytes) else end - start
        for start, end, action in segments
        if action is not DROP
    )


def _jpeg_segments(data: FileData, start: int) -> Iterator[Segment]:
    pos = start + 2
    yield start, pos, KEEP
    while True:
        pos = data.find(b"\xff", pos)
        if pos < 0 or pos + 4 > len(data):
            break
        marker = data[pos + 1]
        if marker == 0xD9:
            break
        end = pos + 2 + int.from_bytes(data[pos + 2 : pos + 4])
        if marker in (0x00, 0xFF) or end < pos + 4:  # padding, or a corrupt segment
            pos += 1
            continue
        if end > len(data):
            break
        if marker == 0xDA:
            end = _scan_end(data, end)
            yield pos, end, PIXELS
        elif marker == 0xE1 and data[pos + 4 : pos + 10] == b"Exif\0\0":
            yield pos, end, _jpeg_exif_segment(_minimal_exif(data[pos + 10 : end]))
        elif marker == 0xED and (paths := _jpeg_paths(data[pos + 4 : end])):
            yield pos, end, _jpeg_segment(marker, paths)
        elif marker == 0xE1 and (panorama := _jpeg_panorama(data[pos + 4 : end])):
            yield pos, end, _jpeg_segment(marker, panorama)
        else:
            yield (
                pos,
                end,
                KEEP if _is_essential_jpeg_segment(marker, data[pos + 4 : pos + 16]) else DROP,
            )
        pos = end
    # If the photo is cut short, decoders need the end marker to show the part that is there.
    yield pos, pos, b"\xff\xd9"


def _jpeg_exif_segment(exif: bytes) -> bytes:
    return _jpeg_segment(0xE1, b"Exif\0\0" + exif) if exif else b""


def _jpeg_segment(marker: int, content: bytes) -> bytes:
    return bytes((0xFF, marker)) + (len(content) + 2).to_bytes(2) + content


def _jpeg_paths(content: bytes) -> bytes:
    """Return a Photoshop segment with only its paths, or nothing if it has none."""
    paths, pos = b"", len(_PHOTOSHOP)
    while content.startswith(_PHOTOSHOP) and content.startswith(b"8BIM", pos):
        size_at = pos + 8 + (int.from_bytes(content[pos + 6 : pos + 7]) & ~1)
        size = int.from_bytes(content[size_at : size_at + 4])
        end = size_at + 4 + size + size % 2
        if int.from_bytes(content[pos + 4 : pos + 6]) in _PATH_RESOURCES and end <= len(content):
            paths += content[pos:end]
        pos = end
    return paths and _PHOTOSHOP + paths


def _jpeg_panorama(content: bytes) -> bytes:
    """Return an XMP segment with only the projection of a 360° photo, or nothing."""
    fields = dict(_PANORAMA_FIELD.findall(content))
    # A gain map gets its own XMP segment, and readers use only one.
    if not content.startswith(_XMP) or not fields or b"hdrgm:" in content:
        return b""
    attributes = b"".join(b' GPano:%s="%s"' % field for field in islice(fields.items(), 32))
    return _XMP + _PANORAMA % attributes


def _is_essential_jpeg_segment(marker: int, begin: bytes) -> bool:
    """Return whether a segment belongs to the image. Color information does, notes do not."""
    if 0xE0 <= marker <= 0xEF:
        return begin.startswith((b"JFIF\0", b"ICC_PROFILE\0", b"Adobe"))
    return marker != 0xFE


def _scan_end(data: FileData, at: int) -> int:
    """Return where the coded data of a scan ends: at the next marker, or at the end of the file."""
    while True:
        at = data.find(b"\xff", at)
        if at < 0:
            return len(data)
        if at + 1 == len(data):
            return at
        follows = data[at + 1]
        if follows and not 0xD0 <= follows <= 0xD7 and follows != 0xFF:
            return at
        at += 1 if follows == 0xFF else 2


def _gif_segments(data: FileData) -> Iterator[Segment]:
    pos = 13 + _color_table_size(data[10])
    yield 0, pos, KEEP
    while (match := _GIF_BLOCK.search(data, pos)) is not None:
        start, kind = match.start(), match[0]
        if kind == b"\x3b":
            yield start, start + 1, KEEP
            return
        if kind == b"\x2c":
            pos = _blocks_end(data, start + 11 + _color_table_size(data[start + 9]))
            yield start, pos, PIXELS
        else:
            pos = _blocks_end(data, start + 2)
            is_kept = data[start + 1] == 0xFF and data[start + 3 : start + 14] in _GIF_KEPT
            yield start, pos, KEEP if is_kept or data[start + 1] == 0xF9 else DROP


_GIF_BLOCK = re.compile(rb"[\x21\x2c\x3b]")
"""An extension, an image, or the end."""


def _color_table_size(flags: int) -> int:
    """Return the length of a GIF's color table."""
    return 3 << (flags & 7) + 1 if flags & 0x80 else 0


def _blocks_end(data: FileData, at: int) -> int:
    """Return the end of a run of GIF sub-blocks, which is past EOF if it is truncated."""
    while at < len(data) and data[at]:
        at += 1 + data[at]
    return at + 1


def _webp_segments(data: FileData) -> Iterator[Segment]:
    end = min(8 + int.from_bytes(data[4:8], "little"), len(data))
    chunks: list[tuple[int, int, bytes]] = []
    exif = b""
    pos = 12
    while pos + 8 <= end:
        name = data[pos : pos + 4]
        length = int.from_bytes(data[pos + 4 : pos + 8], "little")
        after = pos + 8 + length
        if name == b"EXIF":
            exif = _webp_chunk(_minimal_exif(data[pos + 8 : after].removeprefix(b"Exif\0\0")))
        elif name in _WEBP_KEPT:
            chunks.append((pos, after, name))
        pos = after + length % 2
    size = 4 + len(exif) + sum(after - pos + (after - pos) % 2 for pos, after, _ in chunks)
    yield 0, 12, b"RIFF" + size.to_bytes(4, "little") + b"WEBP"
    for pos, after, name in chunks:
        if name == b"VP8X":
            # Bits 3 and 2 of the flags announce Exif and XMP.
            flags = data[pos + 8] & ~0x0C | (0x08 if exif else 0)
            yield pos, after, data[pos : pos + 8] + bytes([flags]) + data[pos + 9 : after]
        else:
            yield pos, after, PIXELS if name in (b"VP8 ", b"VP8L", b"ANMF") else KEEP
        if after % 2 and after <= end:
            yield after, after + 1, b"\0"
    yield end, len(data), exif


def _webp_chunk(exif: bytes) -> bytes:
    return b"EXIF" + len(exif).to_bytes(4, "little") + exif if exif else b""


# Exif: only the orientation stays


def _minimal_exif(tiff: bytes) -> bytes:
    """Return Exif data with nothing but the orientation; empty if the photo is upright."""
    orientation = _orientation(tiff)
    if orientation == 1:
        return b""
    entry = struct.pack(">HHIHH", _ORIENTATION, 3, 1, orientation, 0)
    return b"MM\0*\0\0\0\x08\0\x01" + entry + b"\0\0\0\0"


_ORIENTATION = 0x0112


def _orientation(tiff: bytes) -> int:
    """Return the orientation that Exif data names; 1 is upright."""
    order = {b"II*\0": "<", b"MM\0*": ">"}.get(tiff[:4])
    if order is None:
        return 1
    try:
        (pos,) = struct.unpack_from(f"{order}I", tiff, 4)
        (count,) = struct.unpack_from(f"{order}H", tiff, pos)
        for entry in range(pos + 2, pos + 2 + 12 * count, 12):
            tag, _, _, value = struct.unpack_from(f"{order}HHIH", tiff, entry)
            if tag == _ORIENTATION:
                return value if 1 <= value <= 8 else 1
    except struct.error:
        pass
    return 1


_PARSERS: dict[str, Callable[[FileData], Iterable[Segment]]] = {
    "png": _png_segments,
    "jpeg": _jpeg_file_segments,
    "gif": _gif_segments,
    "webp": _webp_segments,
}
