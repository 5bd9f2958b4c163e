"""Finds metadata in files that consist of boxes: MP4, QuickTime, HEIC, AVIF, CR3 and JPEG XL.

Sources: ISO 14496-12, ISO 23008-12, ISO 18181-2, the XMP specification (part 3).
"""

import re
import struct
from collections.abc import Callable, Iterator
from functools import cache, partial
from itertools import chain, islice, repeat
from typing import NamedTuple

from hearth.core.messages.files.images import sniff_image_type
from hearth.core.messages.files.strip_metadata import embedded, mpeg, texts
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, MalformedFileError

MAX_DEPTH = 6

MAX_SAMPLE_OVERLAP = 4
"""All samples together may be this many times the file. Only a damaged file's overlap at all."""

_CONTAINERS = frozenset({b"moov", b"trak", b"mdia", b"mpvd"})
"""`mpvd` is the video of a motion photo."""

_REMOVED = frozenset({b"free", b"skip", b"sefd", b"Exif", b"xml ", b"brob", b"jumb", b"jbrd"})
"""Padding, where dashcams and editors leave metadata, Samsung's trailer, and JPEG XL's metadata."""

_KEPT_USER_DATA = frozenset(b"name titl kind tagc hnti hinf".split())
_TEXT_USER_DATA = frozenset(b"\xa9nam \xa9ART \xa9alb \xa9gen \xa9cpy \xa9cmt \xa9des".split())

_PICTURE_TYPES = (b"\0\0\0\x0d", b"\0\0\0\x0e")
"""The types of a tag with a JPEG or PNG image."""

_KEPT_KEY = re.compile(
    rb"(com\.apple\.quicktime\.)?(title|artist|album|genre|copyright|comment|description|artwork)"
)

_PRIVATE_ITEM = re.compile(rb"[+-]\d{1,3}\.\d+[+-]\d{1,3}\.\d+|\d{4}-\d\d-\d\dT\d\d")
"""Coordinates or a time among the tags of a song."""

_PRIVATE_UUIDS = frozenset(
    {
        bytes.fromhex("be7acfcb97a942e89c71999491e3afac"),  # XMP
        bytes.fromhex("d8fec3d61b0e483c92975828877ec481"),  # Content credentials
        bytes.fromhex("33c7a4d2b81d4723a0baf1a3e097ad38"),  # IPTC
        b"JpgTiffExif->JP2",
    }
)
_CANON = bytes.fromhex("85c0b687820f11e08111f4ce462b6a48")

_DASHCAM_BLOCK = b"freeGPS "
_MAX_DASHCAM_BLOCK_BYTES = 1 << 17
"""Most have 32 KiB. A larger size is no size, and erasing that much would destroy frames."""

_NO_EXIF = b"\0\0\0\0MM\0*\0\0\0\x08\0\0\0\0\0\0"
"""An empty Exif item for HEIC and AVIF. Some decoders reject an invalid one."""


class _Box(NamedTuple):
    """A box: its name, the position of its header, and the bounds of its content."""

    name: bytes
    header: int
    start: int
    end: int

    def to_padding(self) -> tuple[Edit, Edit]:
        """Return the edits that turn the box into padding."""
        return (self.header + 4, self.header + 8, b"free"), (self.start, self.end, b"")


class _SampleBudget:
    """Bounds the samples of all tracks. In a crafted file, each track can claim the whole file."""

    def __init__(self, file_bytes: int) -> None:
        self._file_bytes = file_bytes
        self._left_bytes = MAX_SAMPLE_OVERLAP * file_bytes

    def limit(self, samples: Iterator[tuple[int, int]]) -> Iterator[tuple[int, int]]:
        """Yield samples until the budget is spent."""
        for start, end in samples:
            self._left_bytes -= max(1, min(end, self._file_bytes) - start)
            if self._left_bytes < 0:
                return
            yield start, end


_Fragments = dict[bytes, list[tuple[_Box, int, int]]]
"""The track fragments by track ID, each with its base position and its default sample size."""


def edits(data: FileData) -> Iterator[Edit]:
    """Clean a file. The title and cover of music stay."""
    root = _Box(b"", 0, 0, len(data))
    yield from _child_edits(data, root, 0, 0, _SampleBudget(len(data)))
    yield from mpeg.camcorder_edits(data)
    yield from _unindexed_dashcam_edits(data)
    if sniff_image_type(data[:64]) is not None and not _find_box(
        data, root, b"mdat"
    ):  # A corrupt photo.
        yield from embedded.block_edits(data)


def _child_edits(
    data: FileData, parent: _Box, base: int, depth: int, budget: _SampleBudget
) -> Iterator[Edit]:
    """Clean the boxes in `parent`. The positions of samples count from `base`."""
    fragments = cache(partial(_index_fragments, data, parent))
    for box in _iter_boxes(data, parent.start, parent.end):
        name, _, start, end = box
        if name == b"trak":
            yield from _telemetry_edits(data, box, base, fragments, budget)
        if name in _CONTAINERS and depth < MAX_DEPTH:
            inner_base = start if name == b"mpvd" else base
            yield from _child_edits(data, box, inner_base, depth + 1, budget)
        elif name in (b"mvhd", b"tkhd", b"mdhd"):  # The times of creation and modification.
            yield start + 4, min(end, start + (20 if data[start : start + 1] == b"\1" else 12)), b""
        elif name == b"udta":
            yield from _user_data_edits(data, box)
        elif (
            name == b"meta"
            and depth == 0
            and _find_box(data, box._replace(start=start + 4), b"iinf")
        ):
            try:
                yield from _metadata_items(data, start + 4, end)
            except (MalformedFileError, IndexError):
                yield from embedded.block_edits(data)
        elif name == b"uuid":
            yield from _uuid_edits(data, box, is_top=depth == 0)
        elif name == b"gps ":  # The index of a dashcam's positions, which lie between the frames.
            for pos, size in _iter_table(data, box, 8, ">II"):
                if data[pos + 4 : pos + 12] == _DASHCAM_BLOCK:
                    yield pos + 8, pos + size, b""
        elif name == b"meta":
            yield from _keyed_tag_edits(data, box)
        elif name in _REMOVED:
            yield from box.to_padding()


def _unindexed_dashcam_edits(data: FileData) -> Iterator[Edit]:
    """Erase the blocks with positions that a dashcam writes between frames but never lists."""
    pos = 4
    while (found := data.find(_DASHCAM_BLOCK, pos)) >= 0:
        size = int.from_bytes(data[found - 4 : found])
        pos = found + len(_DASHCAM_BLOCK)
        if size <= _MAX_DASHCAM_BLOCK_BYTES:
            end = found - 4 + size
            yield found + 4, end, b""
            pos = max(pos, end)


def _uuid_edits(data: FileData, box: _Box, *, is_top: bool) -> Iterator[Edit]:
    kind = data[box.start : box.start + 16]
    if kind == _CANON:
        for inner in _iter_boxes(data, box.start + 16, box.end):
            if inner.name == b"CMT4":
                yield from embedded.directory_edits(data, inner.start, is_gps=True)
            elif inner.name == b"CNTH":
                yield from inner.to_padding()
    elif kind in _PRIVATE_UUIDS or (is_top and sniff_image_type(data[:64]) is not None):
        yield box.start + 16, box.end, b""


def _user_data_edits(data: FileData, parent: _Box) -> Iterator[Edit]:
    """Keep only titles and chapters: each maker has its own boxes for location and camera."""
    for box in _iter_boxes(data, parent.start, parent.end):
        # Some programs move a phone's metadata (handler `mdta`) to where song titles are stored.
        if box.name == b"meta" and b"mdta" not in data[box.start : box.start + 32]:
            tags = _find_box(data, box._replace(start=box.start + 4), b"ilst")
            for tag in _iter_boxes(data, tags.start, tags.end) if tags else ():
                yield from _tag_edits(data, tag)
        elif box.name == b"meta":
            yield from _keyed_tag_edits(data, box)
        elif box.name in _TEXT_USER_DATA:
            yield from texts.edits(data, box.start + 4, box.end)
        elif box.name == b"chpl":
            yield from _chapter_edits(data, box)
        elif box.name not in _KEPT_USER_DATA:
            yield from box.to_padding()


def _chapter_edits(data: FileData, box: _Box) -> Iterator[Edit]:
    """Clean the titles in a list of chapters. A time and a length precede each."""
    pos = box.start + (9 if data[box.start : box.start + 1] == b"\1" else 5)
    while (start := pos + 9) <= box.end:
        pos = min(start + data[start - 1], box.end)
        yield from texts.edits(data, start, pos)


def _tag_edits(data: FileData, tag: _Box) -> Iterator[Edit]:
    """Clean one of a song's tags."""
    name = _find_box(data, tag, b"name")
    if tag.name == b"covr" or data[tag.start + 8 : tag.start + 12] in _PICTURE_TYPES:
        yield from embedded.attachment_edits(data, tag.start, tag.end)
    elif _PRIVATE_ITEM.search(data, tag.start, tag.end) or (
        name and texts.is_location_name(data[name.start : name.end])
    ):
        yield from tag.to_padding()
    else:
        yield from texts.edits(data, tag.start + 16, tag.end)


def _keyed_tag_edits(data: FileData, meta: _Box) -> Iterator[Edit]:
    """Keep only the titles of QuickTime's metadata, whose tags are numbered by a list of keys."""
    has_version = data[meta.start + 4 : meta.start + 8] != b"hdlr"
    inside = meta._replace(start=meta.start + 4 * has_version)
    keys, tags = _find_box(data, inside, b"keys"), _find_box(data, inside, b"ilst")
    names = _iter_boxes(data, keys.start + 8, keys.end) if keys else ()
    kept = {
        number.to_bytes(4)
        for number, key in enumerate(names, 1)
        if _KEPT_KEY.fullmatch(data, key.start, key.end)
    }
    if not kept or tags is None:
        yield from meta.to_padding()
        return
    for tag in _iter_boxes(data, tags.start, tags.end):
        yield from _tag_edits(data, tag) if tag.name in kept else tag.to_padding()


def _telemetry_edits(
    data: FileData,
    track: _Box,
    base: int,
    fragments: Callable[[], _Fragments | None],
    budget: _SampleBudget,
) -> Iterator[Edit]:
    """Clean a track in which an action camera, a drone or a phone logs its sensors."""
    handler = _find_box(data, track, b"mdia", b"hdlr")
    kind = data[handler.start + 8 : handler.start + 12] if handler else b""
    in_fragments = _iter_fragment_samples(data, track, fragments)
    samples = budget.limit(chain(_iter_samples(data, track, base), in_fragments))
    if kind in (b"text", b"sbtl", b"subt"):
        for start, end in samples:
            yield from texts.edits(data, start + 2, end)  # A length precedes the text.
    elif kind in (b"meta", b"camm") and data[8:12] != b"crx ":  # CR3 has its white balance there.
        yield from ((start, end, b"") for start, end in samples)
        if fragments() is None:  # Fragments would refer to a missing track.
            yield from track.to_padding()


def _iter_samples(data: FileData, track: _Box, base: int) -> Iterator[tuple[int, int]]:
    """Yield start and end of each sample of a track."""
    size_box, runs, narrow, wide = (
        _find_box(data, track, b"mdia", b"minf", b"stbl", name)
        for name in (b"stsz", b"stsc", b"stco", b"co64")
    )
    if size_box is None or runs is None or (chunks := narrow or wide) is None:
        return
    fixed = int.from_bytes(data[size_box.start + 4 : size_box.start + 8])
    sizes = repeat((fixed,), len(data) // fixed) if fixed else _iter_table(data, size_box, 12, ">I")
    counts, count = {first: count for first, count, _ in _iter_table(data, runs, 8, ">III")}, 0
    for number, (offset,) in enumerate(_iter_table(data, chunks, 8, ">I" if narrow else ">Q"), 1):
        count, pos = counts.get(number, count), min(base + offset, len(data))
        for (size,) in islice(sizes, count):
            yield pos, pos + size
            pos += size


def _iter_fragment_samples(
    data: FileData, track: _Box, fragments: Callable[[], _Fragments | None]
) -> Iterator[tuple[int, int]]:
    """Yield start and end of a track's samples in the fragments that follow the movie."""
    header, by_track = _find_box(data, track, b"tkhd"), fragments()
    if header is None or by_track is None:
        return
    id_at = header.start + (20 if data[header.start : header.start + 1] == b"\1" else 12)
    # Further tracks with this ID would only repeat the work.
    for part, base, size in by_track.pop(data[id_at : id_at + 4], ()):
        yield from _iter_runs(data, part, base, size)


def _index_fragments(data: FileData, movie: _Box) -> _Fragments | None:
    """Read a movie's fragments once for all its tracks. Return None if it has no fragments."""
    extension = _find_box(data, movie, b"mvex")
    if extension is None:
        return None
    default_sizes = {
        data[box.start + 4 : box.start + 8]: int.from_bytes(data[box.start + 16 : box.start + 20])
        for box in _iter_boxes(data, extension.start, extension.end)
        if box.name == b"trex"
    }
    by_track: _Fragments = {}
    for fragment in _iter_boxes(data, movie.end, len(data)):
        if fragment.name == b"moov":  # The rest belongs to another movie.
            break
        if fragment.name != b"moof":
            continue
        for part in _iter_boxes(data, fragment.start, fragment.end):
            if part.name == b"traf" and (defaults := _find_box(data, part, b"tfhd")):
                track_id = data[defaults.start + 4 : defaults.start + 8]
                fields, _ = _read_fields(data, defaults, {1: 8, 2: 4, 8: 4, 0x10: 4})
                size = fields.get(0x10, default_sizes.get(track_id, 0))
                entry = part, fields.get(1, fragment.header), size
                by_track.setdefault(track_id, []).append(entry)
    return by_track


def _iter_runs(data: FileData, part: _Box, base: int, size: int) -> Iterator[tuple[int, int]]:
    """Yield the samples of a track fragment. `size` is that of samples which name none."""
    pos = base
    for run in _iter_boxes(data, part.start, part.end):
        if run.name != b"trun":
            continue
        fields, row = _read_fields(data, run, {1: 4, 4: 4})
        pos = base + fields[1] if 1 in fields else pos
        columns = int.from_bytes(data[run.start + 2 : run.start + 3]) & 15
        for _ in range(min(int.from_bytes(data[run.start + 4 : run.start + 8]), len(data))):
            size_at = row + 4 * (columns & 1)
            end = pos + (int.from_bytes(data[size_at : size_at + 4]) if columns & 2 else size)
            if row > run.end or pos >= len(data):
                break
            yield pos, end
            pos, row = end, row + 4 * columns.bit_count()


def _read_fields(data: FileData, box: _Box, sizes: dict[int, int]) -> tuple[dict[int, int], int]:
    """Return a fragment box's optional fields by the flags that announce them, and their end."""
    flags, pos = int.from_bytes(data[box.start : box.start + 4]), box.start + 8
    fields: dict[int, int] = {}
    for flag, size in sizes.items():
        if flags & flag:
            fields[flag] = int.from_bytes(data[pos : pos + size])
            pos += size
    return fields, pos


def _iter_table(data: FileData, box: _Box, skip: int, row: str) -> Iterator[tuple[int, ...]]:
    rows = data[box.start + skip : box.end]
    return struct.iter_unpack(row, rows[: len(rows) - len(rows) % struct.calcsize(row)])


def _metadata_items(data: FileData, start: int, end: int) -> Iterator[Edit]:
    """Yield where the metadata items of a `meta` box have their data."""
    inside = {name: (pos, after) for name, _, pos, after in _iter_boxes(data, start, end)}
    if b"iinf" not in inside or b"iloc" not in inside:
        raise MalformedFileError
    pos, after = inside[b"iinf"]
    wide = data[pos] > 0
    replacements: dict[int, bytes] = {}
    for name, _, info, _ in _iter_boxes(data, pos + (8 if wide else 6), after):
        if name == b"infe" and data[info] >= 2:
            id_bytes = 2 if data[info] == 2 else 4
            kind = data[info + 6 + id_bytes : info + 10 + id_bytes]
            if kind in (b"Exif", b"mime"):
                item = int.from_bytes(data[info + 4 : info + 4 + id_bytes])
                replacements[item] = _NO_EXIF if kind == b"Exif" else b""
    stored = inside.get(b"idat", (0, 0))[0]
    for item, in_idat, offset, length in _iter_extents(data, inside[b"iloc"][0]):
        if item in replacements:
            begin = offset + (stored if in_idat else 0)
            yield begin, begin + length if length else len(data), replacements[item]


def _iter_extents(data: FileData, at: int) -> Iterator[tuple[int, bool, int, int]]:
    """Yield (item ID, is relative to `idat`, offset, length) for each extent."""
    version = data[at]
    sizes = data[at + 4], data[at + 5]
    offset_size, length_size, base_size = sizes[0] >> 4, sizes[0] & 15, sizes[1] >> 4
    index_size = sizes[1] & 15 if version else 0
    at += 6

    def number(size: int) -> int:
        nonlocal at
        if at + size > len(data):
            raise MalformedFileError
        at += size
        return int.from_bytes(data[at - size : at])

    for _ in range(number(2 if version < 2 else 4)):
        item = number(2 if version < 2 else 4)
        in_idat = bool(version and number(2) & 15)
        number(2)  # data_reference_index
        base = number(base_size)
        for _ in range(number(2)):
            number(index_size)
            offset = base + number(offset_size)
            yield item, in_idat, offset, number(length_size)


def _find_box(data: FileData, parent: _Box, name: bytes, *deeper: bytes) -> _Box | None:
    for box in _iter_boxes(data, parent.start, parent.end):
        if box.name == name:
            return _find_box(data, box, *deeper) if deeper else box
    return None


def _iter_boxes(data: FileData, at: int, end: int) -> Iterator[_Box]:
    """Yield the boxes up to the first corrupt one."""
    while at + 8 <= end:
        length, name, inside = int.from_bytes(data[at : at + 4]), data[at + 4 : at + 8], at + 8
        if length == 1:
            length, inside = int.from_bytes(data[at + 8 : at + 16]), at + 16
        after = end if length == 0 else at + length
        if after < inside:
            return
        yield _Box(name, at, inside, min(after, end))
        at = after
