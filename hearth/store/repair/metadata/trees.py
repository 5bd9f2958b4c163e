"""Finds the pages of each table and index, including those that nothing points to anymore."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

from msgspec import Struct

from hearth.store.repair.metadata.pages import Page, PageFile
from hearth.store.repair.metadata.shapes import Shape

Span = tuple[int, int]
"""The first and last rowid of a range."""

ALL_ROWS: Span = -(1 << 63), (1 << 63) - 1

_SAMPLE_CELLS = 8


class SchemaEntry(NamedTuple):
    """A table's or index's first page and definition."""

    root: int
    sql: str | None


class Tree(Struct):
    """The pages that have a tree's records, and the ranges whose pages are missing."""

    pages: dict[int, Span] = {}
    holes: list[Span] = []


class Forest:
    """The trees of a file. It remembers which pages it has accounted for."""

    def __init__(self, file: PageFile) -> None:
        self._file = file
        self._claimed = file.free_pages()
        self._unreadable: set[int] = set()

    def read_schema(self) -> dict[str, SchemaEntry]:
        """Return the readable entries of the schema."""
        tree = self.walk(1, is_table=True)
        entries: dict[str, SchemaEntry] = {}
        for number in [*tree.pages, *(self._unclaimed() if tree.holes else ())]:
            page = self._file.parse(number)
            if page is None or not (page.is_table and page.is_leaf):
                continue
            for cell in page.cells:
                if not cell.start.count(b"table", 0, 16) + cell.start.count(b"index", 0, 16):
                    continue
                match self._file.record(cell):
                    case ["table" | "index", str(name), str(), int(root), str() | None as sql]:
                        entries[name] = SchemaEntry(root, sql)
                        self._claim(number, page)
                    case _:
                        pass
        uses = Counter(entry.root for entry in entries.values())
        return {name: entry for name, entry in entries.items() if uses[entry.root] == 1}

    def find_trees(
        self, schema: Mapping[str, SchemaEntry], shapes: Mapping[str, Shape]
    ) -> dict[str, Tree]:
        """Return a tree for each table, and for each index that the schema still has."""
        trees = {name: Tree(holes=[ALL_ROWS]) for name in shapes}
        rootless = [name for name in shapes if name not in schema]
        for name, entry in schema.items():
            if name in shapes:
                accepts = partial(self._belongs, shapes[name])
                trees[name] = self.walk(entry.root, is_table=True, accepts=accepts)
            elif not (entry.sql or "").startswith("CREATE TABLE"):
                trees[name] = self.walk(entry.root, is_table=False)
            elif not rootless:  # Another program's table. Otherwise, its name may be damaged.
                self.walk(entry.root, is_table=True)
        if damaged := [shape for name, shape in shapes.items() if trees[name].holes]:
            self._adopt_orphans(trees, damaged, rootless)
        return trees

    def walk(
        self,
        root: int,
        *,
        is_table: bool,
        accepts: Callable[[Page, Span], bool] = lambda page, span: True,
    ) -> Tree:
        """Follow a tree from its root. `accepts` rejects leaves that a bad pointer leads to."""
        tree = Tree()
        seen: set[int] = set()
        pending = [(root, ALL_ROWS)]
        while pending:
            number, span = pending.pop()
            page = None if number in seen else self._file.parse(number)
            if page is None or page.is_table != is_table:
                self._unreadable.add(number)
                tree.holes.append(span)
                continue
            # Only a root can be empty.
            if page.is_leaf and not (accepts(page, span) if page.cells else number == root):
                tree.holes.append(span)
                continue
            seen.add(number)
            self._claim(number, page)
            if page.is_leaf or not is_table:
                tree.pages[number] = span
            if not page.is_leaf:
                pending += reversed([*_children(page, span)])
                if not page.is_whole:
                    tree.holes.append(span)
        return tree

    def records(self, tree: Tree) -> Iterator[tuple[int, list[Any] | None, Span]]:
        """Yield each rowid, record and page range. A record of None stands for unreadable ones."""
        for number, span in tree.pages.items():
            page = self._page(number)
            for cell in page.cells:
                yield cell.rowid, self._file.record(cell), span
            if not page.is_whole:
                yield 0, None, span

    def _adopt_orphans(
        self, trees: dict[str, Tree], damaged: list[Shape], rootless: list[str]
    ) -> None:
        """Give each detached subtree to the only damaged table that its rows fit."""
        orphans = self._find_orphans()
        # If every page is accounted for, then only pointers were lost.
        is_complete = not self._file.is_truncated and {*self._unclaimed()} <= self._unreadable
        candidates = [self._find_owners(orphan, trees, damaged) for orphan in orphans]
        has_all_roots = len(orphans) == len(rootless) == len(damaged)
        if has_all_roots and all(map(list[str].__contains__, candidates, rootless)):
            candidates = [[name] for name in rootless]  # Roots are allocated in this order.
        filled = {(name, ALL_ROWS) for name in rootless if has_all_roots}
        unsure: set[str] = set()
        for orphan, names in zip(orphans, candidates, strict=True):
            if (leaf := self._first_leaf(orphan)) is None:
                continue
            if len(names) != 1 or orphan.holes:
                unsure.update(names or trees)
            if len(names) == 1:
                tree = trees[names[0]]
                tree.pages |= orphan.pages
                filled |= {(names[0], hole) for hole in tree.holes if _overlaps(leaf, hole)}
        for name, hole in filled:
            if is_complete and name not in unsure:
                trees[name].holes.remove(hole)

    def _find_orphans(self) -> list[Tree]:
        """Return the table subtrees that no tree has reached, in the order of their top pages."""
        tops: set[int] = set()
        children: set[int] = set()
        for number in self._unclaimed():
            page = self._file.parse(number)
            if page is not None and page.is_whole:
                self._claim(number, page)
                if page.is_table:
                    tops.add(number)
                if not page.is_leaf:
                    children.update(child for child, _ in _children(page, ALL_ROWS))
        return [self.walk(number, is_table=True) for number in sorted(tops - children)]

    def _find_owners(self, orphan: Tree, trees: dict[str, Tree], shapes: list[Shape]) -> list[str]:
        """Return the tables that a subtree may belong to."""
        if (leaf := self._first_leaf(orphan)) is None:
            return [shape.name for shape in shapes]
        fitting = [shape for shape in shapes if all(self._fits(shape, leaf))]
        if len(fitting) > 1:
            fitting = [
                shape
                for shape in fitting
                if any(_overlaps(leaf, hole) for hole in trees[shape.name].holes)
            ]
        width = len(self._file.record(leaf.cells[-1]) or ())
        exact = [shape for shape in fitting if len(shape.types) == width]
        return [shape.name for shape in exact or fitting]

    def _belongs(self, shape: Shape, page: Page, span: Span) -> bool:
        # A single large row can fill a page, and be damaged.
        return _overlaps(page, span) and (any(self._fits(shape, page)) or len(page.cells) == 1)

    def _fits(self, shape: Shape, page: Page) -> Iterator[bool]:
        for cell in page.cells[:_SAMPLE_CELLS]:
            yield len(shape.read_row(cell.rowid, self._file.record(cell))) == len(shape.types)

    def _first_leaf(self, tree: Tree) -> Page | None:
        return next((page for page in map(self._page, tree.pages) if page.cells), None)

    def _page(self, number: int) -> Page:
        page = self._file.parse(number)
        assert page is not None
        return page

    def _claim(self, number: int, page: Page) -> None:
        self._claimed.add(number)
        for cell in page.cells:
            if cell.overflow:
                self._claimed.update(each for each, _ in self._file.overflow_pages(cell))

    def _unclaimed(self) -> list[int]:
        return [number for number in range(1, self._file.count + 1) if number not in self._claimed]


def _children(page: Page, span: Span) -> Iterator[tuple[int, Span]]:
    low, high = span
    for cell in page.cells:
        yield cell.child, (low, cell.rowid)
        low = min(cell.rowid + 1, ALL_ROWS[1])
    yield page.last_child, (low, high)


def _overlaps(page: Page, span: Span) -> bool:
    return any(span[0] <= cell.rowid <= span[1] for cell in page.cells)
