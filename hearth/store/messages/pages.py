"""Reads an LMDB file page by page, and trusts none of its bytes.

LMDB itself aborts or crashes on a bad page, and a read error in its memory map kills the process.
This reader knows only what the message log uses: named tables without duplicate keys.
"""

import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from hearth.store.filesystem import DAMAGE_ERRNOS

META_PAGES = 2

NO_PAGE = (1 << 64) - 1
"""The root of an empty table."""

_HEADER = struct.Struct("<Q2x3H")
"""Page number, flags, and the start and end of the free space."""
_OVERFLOW_HEADER = struct.Struct("<Q2xHI")
"""Page number, flags, and the number of pages."""
_NODE = struct.Struct("<I2H")
"""Size of the value, flags, size of the key. In a branch, the first two hold the child's number."""
_META = struct.Struct("<Q2xH4x2I16x48s48s2Q")
"""Page number, flags, magic, version, free list, catalog, last page, transaction ID."""
_TREE = struct.Struct("<I2H5Q")

_BRANCH, _LEAF, _OVERFLOW, _META_PAGE = 1, 2, 4, 8
_LARGE_VALUE, _TABLE_VALUE = 1, 2
_INTEGER_KEYS = 8
_MAGIC, _VERSION = 0xBEEFC0DE, 1
_PAGE_SIZES = 4096, 8192, 16_384, 32_768
_MAX_KEY_BYTES = 511
_MAX_VALUE_BYTES = 128 << 20

Row = tuple[bytes, bytes]


class Tree(NamedTuple):
    """The description of a B-tree. Only that of the free list has the page size."""

    page_size: int
    flags: int
    depth: int
    branch_pages: int
    leaf_pages: int
    overflow_pages: int
    entries: int
    root: int


class Meta(NamedTuple):
    """A transaction's meta page. `catalog` is the tree that lists the tables."""

    txn_id: int
    last_page: int
    free_list: Tree
    catalog: Tree


class Branch(NamedTuple):
    """The lowest key and the page number of each child. The first key means nothing."""

    children: list[tuple[bytes, int]]


class Leaf(NamedTuple):
    """A page's rows, and the pages of its large values. An unreadable value is empty."""

    rows: list[Row]
    overflow: list[int]


class PageFile:
    """An open data file. A missing one has no pages.

    While another process writes to the file, somebody must hold a read transaction.
    """

    def __init__(self, path: Path) -> None:
        self._descriptor = os.open(path if path.exists() else os.devnull, os.O_RDONLY)
        self.page_size = self._find_page_size()
        self.metas = self._read_metas()
        """The readable meta pages, newest first."""
        while self.metas != (again := self._read_metas()):  # A commit can tear a read.
            self.metas = again
        self.page_count = os.fstat(self._descriptor).st_size // self.page_size

    def close(self) -> None:
        """Close the file."""
        os.close(self._descriptor)

    def has_other_layout(self) -> bool:
        """Return whether this is a file of LMDB 1.0 or of a 32-bit system, which we can't parse."""
        offset = self._read_bytes(0, _META.size).find(_MAGIC.to_bytes(4, "little"))
        return not self.metas and offset not in (-1, _HEADER.size)

    def read(self, number: int, value_flags: int = 0) -> Branch | Leaf | None:
        """Return a page of a tree, or None if it is anything else."""
        if not META_PAGES <= number < self.page_count:
            return None
        data = self._read_bytes(number * self.page_size, self.page_size)
        try:
            own_number, flags, lower, upper = _HEADER.unpack_from(data)
            if own_number != number or lower % 2 or not _HEADER.size < lower <= upper:
                return None
            offsets = struct.unpack_from(f"<{(lower - _HEADER.size) // 2}H", data, _HEADER.size)
            if min(offsets) != upper:
                return None
            if flags == _BRANCH:
                return _parse_branch(data, offsets)
            if flags == _LEAF:
                return self._parse_leaf(data, offsets, value_flags)
        except struct.error:
            pass
        return None

    def read_catalog(self, meta: Meta) -> dict[bytes, Tree] | None:
        """Return a transaction's tables by name, or None. So few tables fit on one page."""
        page = self.read(meta.catalog.root, _TABLE_VALUE)
        if not isinstance(page, Leaf) or any(len(value) != _TREE.size for _, value in page.rows):
            return None
        return {name: Tree(*_TREE.unpack(value)) for name, value in page.rows}

    def iter_leaves(self, skipped: bytearray) -> Iterator[tuple[int, Leaf]]:
        """Yield each leaf page that isn't marked in `skipped`, whether or not it is in a tree."""
        for number in range(META_PAGES, self.page_count):
            if not skipped[number] and isinstance(page := self.read(number), Leaf):
                yield number, page

    def _parse_leaf(self, data: bytes, offsets: tuple[int, ...], value_flags: int) -> Leaf | None:
        leaf = Leaf([], [])
        used = 0
        for offset in offsets:
            size, flags, key_size = _NODE.unpack_from(data, offset)
            middle = offset + _NODE.size + key_size
            if flags == value_flags:
                end = middle + size
                value = data[middle:end]
            elif flags == _LARGE_VALUE:
                end = middle + 8
                value = self._read_overflow(int.from_bytes(data[middle:end], "little"), size, leaf)
            else:
                return None
            if not 0 < key_size <= _MAX_KEY_BYTES:
                return None
            leaf.rows.append((data[middle - key_size : middle], value))
            used += end - offset + end % 2
        return leaf if _fills_page(data, offsets, used) else None

    def _read_overflow(self, number: int, size: int, leaf: Leaf) -> bytes:
        if number >= self.page_count or size > _MAX_VALUE_BYTES:
            return b""
        data = self._read_bytes(number * self.page_size, _HEADER.size + size)
        if not data:
            return b""
        own_number, flags, count = _OVERFLOW_HEADER.unpack_from(data)
        fits = len(data) <= count * self.page_size and number + count <= self.page_count
        if own_number != number or flags != _OVERFLOW or not fits:
            return b""
        leaf.overflow.extend(range(number, number + count))
        return data[_HEADER.size :]

    def _find_page_size(self) -> int:
        for number in (1, 0):  # The second page proves the size by its position.
            for size in _PAGE_SIZES:
                if self._read_meta(number, size) is not None:
                    return size
        return min(os.sysconf("SC_PAGE_SIZE"), _PAGE_SIZES[-1])

    def _read_metas(self) -> list[Meta]:
        metas = (self._read_meta(number, self.page_size) for number in range(META_PAGES))
        return sorted(filter(None, metas), reverse=True)

    def _read_meta(self, number: int, page_size: int) -> Meta | None:
        data = self._read_bytes(number * page_size, _META.size)
        if not data:
            return None
        *header, free_list, catalog, last_page, txn_id = _META.unpack(data)
        meta = Meta(txn_id, last_page, Tree(*_TREE.unpack(free_list)), Tree(*_TREE.unpack(catalog)))
        if header != [number, _META_PAGE, _MAGIC, _VERSION] or meta.catalog.flags:
            return None
        if meta.free_list.page_size != page_size or meta.free_list.flags != _INTEGER_KEYS:
            return None
        return meta

    def _read_bytes(self, offset: int, size: int) -> bytes:
        """Return all these bytes, or none."""
        try:
            data = os.pread(self._descriptor, size, offset)
        except OSError as error:
            if error.errno not in DAMAGE_ERRNOS:
                raise
            return b""
        return data if len(data) == size else b""


def _parse_branch(data: bytes, offsets: tuple[int, ...]) -> Branch | None:
    branch = Branch([])
    used = 0
    for offset in offsets:
        low, high, key_size = _NODE.unpack_from(data, offset)
        end = offset + _NODE.size + key_size
        branch.children.append((data[end - key_size : end], low | high << 32))
        used += end - offset + end % 2
    return branch if _fills_page(data, offsets, used) else None


def _fills_page(data: bytes, offsets: tuple[int, ...], used_bytes: int) -> bool:
    """Return whether the nodes leave no space between them, as LMDB guarantees."""
    return min(offsets) + used_bytes == len(data)
