"""Parses the pages of an SQLite file that SQLite itself rejects.

The format is described at https://www.sqlite.org/fileformat2.html.
"""

import os
import struct
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from hearth.store.filesystem import CHUNK_BYTES
from hearth.store.sql.wal import BLOCK_BYTES, BlockReader, read_wal, wal_path

GARBLED = object()
"""Stands for a value that Hearth cannot have written."""

MAX_RECORD_BYTES = 32 << 20

_MAGIC = b"SQLite format 3\0"
_FILE_HEADER_BYTES = 100
_PAGE_SIZES = {1 << bits: 1 << bits for bits in range(9, 16)} | {1: 1 << 16}
_PAGE_HEADER = struct.Struct(">BHHHB")
_INDEX_INTERIOR, _TABLE_INTERIOR, _INDEX_LEAF, _TABLE_LEAF = _KINDS = 2, 5, 10, 13
_INTEGER_BYTES = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8}
_CONSTANTS = {0: None, 8: 0, 9: 1}
_MIN_CELL_BYTES = 4


class Cell(NamedTuple):
    """An entry of a page. Its record has `size` bytes, and continues on the page `overflow`."""

    child: int
    rowid: int
    size: int = 0
    start: bytes = b""
    overflow: int = 0


class Page(NamedTuple):
    """A B-tree page. It `is_whole` if its cells and free space account for all its bytes."""

    is_table: bool
    is_leaf: bool
    cells: list[Cell]
    last_child: int
    is_whole: bool


def write_image(database: Path, image: Path) -> bool:
    """Copy what is readable of a database and its WAL. Return whether the WAL is damaged."""
    with image.open("wb") as target:
        with suppress(FileNotFoundError), database.open("rb", buffering=0) as file:
            size = os.fstat(file.fileno()).st_size // BLOCK_BYTES * BLOCK_BYTES
            reader = BlockReader(file.fileno())
            for offset in range(0, size, CHUNK_BYTES):
                target.write(reader.read(offset, min(CHUNK_BYTES, size - offset)))
        wal = read_wal(database)
        if not wal.offsets:
            return wal.is_damaged
        with wal_path(database).open("rb", buffering=0) as file:
            reader = BlockReader(file.fileno())
            blank = bytes(wal.page_bytes)
            for number, offset in wal.offsets.items():
                if 0 < number <= wal.page_count:
                    target.seek((number - 1) * wal.page_bytes)
                    target.write(blank if offset is None else reader.read(offset, wal.page_bytes))
        target.truncate(wal.page_count * wal.page_bytes)
    return wal.is_damaged


class PageFile:
    """The pages of an open file, numbered from 1."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        header = os.pread(descriptor, _FILE_HEADER_BYTES, 0)
        self._header = header if header.startswith(_MAGIC) else b""
        self._size = _PAGE_SIZES.get(int.from_bytes(self._header[16:18]), BLOCK_BYTES)
        self.count = os.fstat(descriptor).st_size // self._size
        self.is_truncated = self.count < max(1, int.from_bytes(self._header[28:32]))

    def free_pages(self) -> set[int]:
        """Return the pages on the freelist, as far as it is readable."""
        free: set[int] = set()
        trunk = int.from_bytes(self._header[32:36])
        while trunk not in free and (content := self._read(trunk)):
            free.add(trunk)
            trunk, count = struct.unpack_from(">II", content)
            with suppress(struct.error):
                free.update(struct.unpack_from(f">{count}I", content, 8))
        return free

    def parse(self, number: int) -> Page | None:
        """Return a page's readable cells, or None if it isn't a B-tree page."""
        if not (content := self._read(number)):
            return None
        at = _FILE_HEADER_BYTES if number == 1 else 0
        kind, free_block, count, cells_at, used = _PAGE_HEADER.unpack_from(content, at)
        is_leaf = kind in (_INDEX_LEAF, _TABLE_LEAF)
        pointers_at = at + (8 if is_leaf else 12)
        cells_at = cells_at or 1 << 16
        if kind not in _KINDS or not pointers_at + 2 * count <= cells_at <= self._size:
            return None
        cells: list[Cell] = []
        for pointer in dict.fromkeys(struct.unpack_from(f">{count}H", content, pointers_at)):
            with suppress(IndexError):
                cell, end = self._parse_cell(content, kind, pointer)
                if cells_at <= pointer and end <= self._size:
                    cells.append(cell)
                    used += max(_MIN_CELL_BYTES, end - pointer)
        previous = 0
        while previous < free_block <= self._size - _MIN_CELL_BYTES:
            previous = free_block
            free_block, size = struct.unpack_from(">HH", content, free_block)
            used += size
        is_whole = len(cells) == count and used == self._size - cells_at
        last_child = 0 if is_leaf else int.from_bytes(content[at + 8 : at + 12])
        return Page(kind in (_TABLE_INTERIOR, _TABLE_LEAF), is_leaf, cells, last_child, is_whole)

    def overflow_pages(self, cell: Cell) -> Iterator[tuple[int, bytes]]:
        """Yield the pages with the rest of a record, and their parts, up to the first bad one."""
        number = cell.overflow
        left = cell.size - len(cell.start)
        while 0 < left <= MAX_RECORD_BYTES and any(content := self._read(number)):
            following = int.from_bytes(content[:4])
            part = content[4 : 4 + left]
            left -= len(part)
            if bool(left) != bool(following):
                return
            yield number, part
            number = following

    def record(self, cell: Cell) -> list[Any] | None:
        """Return a cell's values, or None if it is malformed. Lost overflow is `GARBLED`."""
        content = cell.start + b"".join(part for _, part in self.overflow_pages(cell))
        try:
            return _decode_record(content, cell.size)
        except IndexError:
            return None

    def _read(self, number: int) -> bytes:
        if not 0 < number <= self.count:
            return b""
        return os.pread(self._descriptor, self._size, (number - 1) * self._size)

    def _parse_cell(self, content: bytes, kind: int, at: int) -> tuple[Cell, int]:
        """Return a cell and its end."""
        child = rowid = size = 0
        if kind in (_INDEX_INTERIOR, _TABLE_INTERIOR):
            child = int.from_bytes(content[at : at + 4])
            at += 4
        if kind != _TABLE_INTERIOR:
            size, at = _read_varint(content, at)
        if kind in (_TABLE_INTERIOR, _TABLE_LEAF):
            rowid, at = _read_varint(content, at)
            if rowid >= 1 << 63:
                rowid -= 1 << 64
        max_local = self._size - 35 if kind == _TABLE_LEAF else (self._size - 12) * 64 // 255 - 23
        if size <= max_local:
            return Cell(child, rowid, size, content[at : at + size]), at + size
        min_local = (self._size - 12) * 32 // 255 - 23
        local = min_local + (size - min_local) % (self._size - 4)
        end = at + (local if local <= max_local else min_local)
        overflow = int.from_bytes(content[end : end + 4])
        return Cell(child, rowid, size, content[at:end], overflow), end + 4


def _read_varint(content: bytes, at: int) -> tuple[int, int]:
    value = 0
    for position in range(at, at + 8):
        value = value << 7 | content[position] & 0x7F
        if content[position] < 0x80:
            return value, position + 1
    return value << 8 | content[at + 8], at + 9


def _decode_record(content: bytes, size: int) -> list[Any] | None:
    header_end, at = _read_varint(content, 0)
    end = header_end
    values: list[Any] = []
    while at < header_end:
        kind, at = _read_varint(content, at)
        if kind in _CONSTANTS:
            values.append(_CONSTANTS[kind])
            continue
        length = _INTEGER_BYTES.get(kind, (kind - 12) // 2)
        if length < 0:  # The schema has no floating-point columns.
            return None
        field = content[end : end + length]
        values.append(_decode_value(kind, field) if len(field) == length else GARBLED)
        end += length
    return values if values and at == header_end and end == size else None


def _decode_value(kind: int, field: bytes) -> Any:
    if kind in _INTEGER_BYTES:
        return int.from_bytes(field, signed=True)
    try:
        return field.decode() if kind % 2 else field
    except UnicodeDecodeError:
        return GARBLED
