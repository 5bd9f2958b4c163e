"""Walks the tables of a log file that may be damaged, and notes which key ranges are unreadable."""

import struct
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import pairwise

from hearth.core.messages.record import has_valid_checksum
from hearth.store.messages.gaps import MAX_KEY, Gap
from hearth.store.messages.journal import is_journal_row
from hearth.store.messages.pages import META_PAGES, NO_PAGE, Branch, PageFile, Row, Tree

_MAX_DEPTH = 32
_YEAR_10000_MS = 253_402_300_800_000

RowTest = Callable[[bytes, bytes], bool]

ROW_TESTS: dict[bytes, RowTest] = {
    b"messages": has_valid_checksum,
    b"journal": is_journal_row,
    b"pins": lambda key, value: len(key) == 16 and _is_time(value),
    b"marks": lambda key, value: len(key) > 25 and len(key) == 25 + key[16] and len(value) == 8,
    b"tallies": lambda key, value: len(key) > 16 and len(value) >= 16 and not any(value[:4]),
    b"nonces": lambda key, value: len(value) == 16,
    b"purged": lambda key, value: len(key) == 8 and not value,
    b"newest": lambda key, value: (len(key) == 8 or key == b"row") and len(value) == 8,
    b"meta": lambda key, value: True,
}
"""Whether a row can belong to a table. The order tells whose a page without a parent is."""


class LogScan:
    """One pass over the newest transaction whose list of tables is readable."""

    def __init__(self, file: PageFile) -> None:
        self.file = file
        self.trees: dict[bytes, Tree] = {}
        self.holes: dict[bytes, list[Gap]] = defaultdict(list)
        """The ranges of each table in which rows may be missing."""
        self.is_broken = False
        """Whether the structure is damaged, so that LMDB must not open the file."""
        self.is_newest = False
        """Whether the transaction is known to be the last one."""
        self.used_leaves = bytearray(file.page_count)
        self._meta = file.metas[0] if file.metas else None
        self._reached = bytearray(file.page_count)
        self._free = bytearray(file.page_count)
        self._unwritten = 0
        """Free pages beyond the end of the file."""
        self.knows_free_pages = False
        self._entries = 0
        self._choose_transaction()

    def _choose_transaction(self) -> None:
        metas = self.file.metas
        catalogs = [self.file.read_catalog(meta) or {} for meta in metas]
        usable = [n for n, catalog in enumerate(catalogs) if _is_catalog(catalog)]
        if usable:
            self._meta = metas[usable[0]]
            self.trees = catalogs[usable[0]]
            self._reached[self._meta.catalog.root] = True
        if len(metas) == META_PAGES:
            is_new_file = metas[0].txn_id == 0 and metas[0].catalog.root == NO_PAGE
            self.is_newest = is_new_file or (0 in usable and metas[0].txn_id == metas[1].txn_id + 1)
        self.is_broken = not self.is_newest

    def probe(self) -> bool:
        """Return whether the pages that every start reads are sound. This takes a few reads."""
        for name, tree in self.trees.items():
            if tree.root == NO_PAGE and not tree.flags:
                continue
            page = self.file.read(tree.root)
            for _ in range(min(tree.depth, _MAX_DEPTH) - 1):
                page = self.file.read(page.children[-1][1]) if isinstance(page, Branch) else None
            if page is None or isinstance(page, Branch) or tree.flags:
                return False
            is_valid = ROW_TESTS.get(name, _accept_row)
            if name != b"messages" and not all(is_valid(*row) for row in page.rows):
                return False
        return not self.is_broken

    def is_truncated(self) -> bool:
        """Return whether the file ends before its last used page. Free ones can be unwritten."""
        if not self.file.metas:
            return False
        missing = self.file.metas[0].last_page + 1 - self.file.page_count
        if missing <= 0:
            return False
        self.read_free_list()
        return missing != self._unwritten

    def read_free_list(self) -> None:
        """Learn which pages are free. Call this before `iter_rows`."""
        if self._meta is None:
            return
        free = bytearray(self.file.page_count)
        for rows in self._walk_tree(b"", self._meta.free_list, _is_page_list):
            for _, value in rows:
                for number in _parse_page_list(value):
                    if not META_PAGES <= number <= self._meta.last_page:
                        self.is_broken = True
                    elif number >= len(free):
                        self._unwritten += 1
                    else:
                        self.is_broken |= bool(free[number] or self._reached[number])
                        free[number] = True
        self.is_broken |= bool(self.holes.pop(b"", None))
        if not self.is_broken:
            self._free = free
            self.knows_free_pages = True

    def is_live(self, number: int) -> bool:
        """Return whether a page is known to be in use. A free one can hold deleted rows."""
        return self.knows_free_pages and not self._free[number]

    def iter_rows(self, name: bytes) -> Iterator[list[Row]]:
        """Yield a table's valid rows in order, a page at a time."""
        if name in self.trees:
            self.is_broken |= bool(self.trees[name].flags)
            yield from self._walk_tree(name, self.trees[name], ROW_TESTS.get(name, _accept_row))
            # The server verifies messages as it reads them, and skips a bad journal row.
            self.is_broken |= bool(self.holes[name]) and name not in (b"messages", b"journal")
        elif not self.trees and not self.is_newest:
            self.holes[name].append(Gap(b"", MAX_KEY))

    def run(self, checkpoint: Callable[[], None] = lambda: None) -> None:
        """Read the whole file. `checkpoint` is called for each page, and may raise."""
        self.read_free_list()
        for name in self.trees or ROW_TESTS:
            for _ in self.iter_rows(name):
                checkpoint()
        pages = META_PAGES + self._reached.count(1) + self._free.count(1) + self._unwritten
        self.is_broken |= self._meta is None or pages != self._meta.last_page + 1

    def _walk_tree(self, name: bytes, tree: Tree, is_valid: RowTest) -> Iterator[list[Row]]:
        self._entries = 0
        if tree.root != NO_PAGE:
            yield from self._walk(name, is_valid, tree.root, Gap(b"", MAX_KEY), 1, tree.depth)
        self.is_broken |= self._entries != tree.entries

    def _walk(
        self, name: bytes, is_valid: RowTest, number: int, bounds: Gap, level: int, depth: int
    ) -> Iterator[list[Row]]:
        page = self.file.read(number) if level <= _MAX_DEPTH else None
        if page is None or not self._claim(number):
            self._skip(name, bounds)
        elif isinstance(page, Branch):
            keys = [bounds.low, *(key for key, _ in page.children[1:]), bounds.high]
            if name and not _is_ascending(keys):  # The free list's keys are little-endian.
                self._skip(name, bounds)
                return
            for (_, child), (low, high) in zip(page.children, pairwise(keys), strict=True):
                yield from self._walk(name, is_valid, child, Gap(low, high), level + 1, depth)
        else:
            self._entries += len(page.rows)
            self.is_broken |= level != depth or not all(map(self._claim, page.overflow))
            keys = [key for key, _ in page.rows]
            if name and (keys[0] < bounds.low or not _is_ascending([*keys, bounds.high])):
                self._skip(name, bounds)
                return
            rows = [row for row in page.rows if is_valid(*row)]
            if len(rows) < len(keys):
                self.holes[name] += _find_holes(keys, {key for key, _ in rows}, bounds)
            self.used_leaves[number] = bool(rows)
            yield rows

    def _claim(self, number: int) -> bool:
        """Mark a page as reached. Return False if it is free, or has another parent."""
        if self._free[number]:
            self.knows_free_pages = False  # Either the pointer or the list is wrong.
            return False
        was_reached = self._reached[number]
        self._reached[number] = True
        return not was_reached

    def _skip(self, name: bytes, bounds: Gap) -> None:
        self.is_broken = True
        self.holes[name].append(bounds)


def _is_catalog(catalog: dict[bytes, Tree]) -> bool:
    # LMDB would create an empty table in place of one whose name has changed.
    # Early logs lack some tables, and one that has been a replica of Cassandra has further ones.
    names = catalog.keys()
    return b"messages" in names and (names <= ROW_TESTS.keys() or names >= ROW_TESTS.keys())


def _accept_row(key: bytes, value: bytes) -> bool:
    return True


def _find_holes(keys: list[bytes], valid: set[bytes], bounds: Gap) -> Iterator[Gap]:
    """Yield the range between the neighbors of each bad row, whose own key may be the damage."""
    for index, key in enumerate(keys):
        if key not in valid:
            low = next((each + b"\0" for each in keys[index::-1] if each in valid), bounds.low)
            high = next((each for each in keys[index:] if each in valid), bounds.high)
            yield Gap(low, high)


def _is_ascending(keys: list[bytes]) -> bool:
    return all(map(bytes.__lt__, keys, keys[1:]))


def _is_time(value: bytes) -> bool:
    return len(value) == 8 and int.from_bytes(value) < _YEAR_10000_MS


def _is_page_list(key: bytes, value: bytes) -> bool:
    return len(key) == 8 and len(value) >= 8 * (1 + int.from_bytes(value[:8], "little"))


def _parse_page_list(value: bytes) -> tuple[int, ...]:
    return struct.unpack_from(f"<{int.from_bytes(value[:8], 'little')}Q", value, 8)
