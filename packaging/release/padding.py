"""Removes the padding from shared libraries.

Some wheels align each segment to 2 MiB, which adds megabytes of zeros. Addresses stay as they are,
so only the file offsets in the ELF headers change.
"""

import struct
from pathlib import Path

PAGE_BYTES = 65_536
"""The largest page size of the supported architectures."""

_MAGIC = b"\x7fELF\x02\x01"  # 64 bits, little-endian.
_WORD = struct.Struct("<Q")
_HEADER = struct.Struct("<32xQQ6xHHHH2x")
_SEGMENT = struct.Struct("<8xQ16xQ8xQ")
_SECTION = struct.Struct("<4xI16xQQ")
_TABLE_OFFSET_FIELDS = 32, 40
_SEGMENT_OFFSET_FIELD = 8
_SEGMENT_ALIGNMENT_FIELD = 48
_SECTION_OFFSET_FIELD = 24
_SHT_NOBITS = 8


def remove_padding(library: Path) -> None:
    """Delete the whole pages that no header, segment or section covers."""
    data = bytearray(library.read_bytes())
    if not data.startswith(_MAGIC):
        return
    segments, sections, segment_bytes, segment_count, section_bytes, section_count = (
        _HEADER.unpack_from(data)
    )
    used = [
        (0, _HEADER.size),
        (segments, segment_bytes * segment_count),
        (sections, section_bytes * section_count),
    ]
    offset_fields: list[int] = [*_TABLE_OFFSET_FIELDS]
    for index in range(segment_count):
        entry = segments + index * segment_bytes
        offset, size, alignment = _SEGMENT.unpack_from(data, entry)
        used.append((offset, size))
        offset_fields.append(entry + _SEGMENT_OFFSET_FIELD)
        _WORD.pack_into(data, entry + _SEGMENT_ALIGNMENT_FIELD, min(alignment, PAGE_BYTES))
    for index in range(section_count):
        entry = sections + index * section_bytes
        kind, offset, size = _SECTION.unpack_from(data, entry)
        used.append((offset, 0 if kind == _SHT_NOBITS else size))
        offset_fields.append(entry + _SECTION_OFFSET_FIELD)

    gaps = _find_gaps(used)
    if not gaps:
        return
    for field in offset_fields:
        (offset,) = _WORD.unpack_from(data, field)
        removed = sum(len(gap) for gap in gaps if gap.stop <= offset)
        _WORD.pack_into(data, field, offset - removed)
    for gap in reversed(gaps):
        del data[gap.start : gap.stop]
    library.write_bytes(data)


def _find_gaps(used: list[tuple[int, int]]) -> list[range]:
    """Return the space between (offset, size) pairs, in multiples of a page."""
    gaps: list[range] = []
    end = 0
    for offset, size in sorted(used):
        pages = (offset - end) // PAGE_BYTES
        if pages > 0:
            gaps.append(range(end, end + pages * PAGE_BYTES))
        end = max(end, offset + size)
    return gaps
