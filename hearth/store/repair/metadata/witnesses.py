"""Reads a damaged table, and compares its rows with its indexes.

An index is a witness: it says which rows existed, and repeats some of their values.
"""

# ruff: noqa: S608
from collections import Counter
from collections.abc import Mapping
from itertools import groupby
from typing import Any

import msgspec

from hearth.store.repair.metadata.draft import Draft, matching
from hearth.store.repair.metadata.shapes import IndexShape, Shape, Values
from hearth.store.repair.metadata.trees import Forest, Span, Tree
from hearth.store.sql.integrity import COSMETIC_COLUMNS

_TABLE = -1
"""The source of what is left of a row in the table itself. Other sources are index numbers."""


class TableSalvage:
    """Moves one table's certain rows into the draft, and leaves notes on the others.

    `scratch.staged` has the readable rows, with a bit in `_listed` for each index that agrees.
    `scratch.testimony` has the index entries that match no row. With `may_be_stale`, any page may
    be an earlier version, so a single copy of a row proves nothing.
    """

    def __init__(self, draft: Draft, forest: Forest, shape: Shape, *, may_be_stale: bool) -> None:
        self._draft = draft
        self._sql = draft.sql
        self._forest = forest
        self._shape = shape
        self._may_be_stale = may_be_stale
        self._gaps: set[Span] = set()
        self._complete: list[IndexShape] = []
        """The undamaged indexes that list every row."""

    def run(self, trees: Mapping[str, Tree]) -> None:
        """Salvage the table."""
        shape = self._shape
        columns = ", ".join(shape.types)
        self._sql.execute(
            f"CREATE TABLE scratch.staged (_id INTEGER PRIMARY KEY, _listed DEFAULT 0, {columns})"
        )
        self._sql.execute(
            "CREATE TABLE scratch.testimony (id, source, content, PRIMARY KEY (id, source))"
        )
        self._stage_rows(trees[shape.name])
        for source, index in enumerate(shape.indexes):
            if index.name in trees:
                self._compare(source, index, trees[index.name])
        self._match_renumbered_rows()
        self._weigh_testimony()
        for row in self._draft.select("SELECT * FROM staged"):
            self._keep_undisputed(row)
        if not any(shape.alias or {*shape.key} <= {*index.columns} for index in self._complete):
            for span in self._gaps:
                self._draft.add_gap(shape.name, span)
        self._sql.execute("DROP TABLE staged")
        self._sql.execute("DROP TABLE testimony")

    def _stage_rows(self, tree: Tree) -> None:
        self._gaps.update(tree.holes)
        for rowid, record, span in self._forest.records(tree):
            values = self._shape.read_row(rowid, record)
            if len(values) < len(self._shape.types):
                self._gaps.add(span)
                if values:
                    self._testify(rowid, _TABLE, values)
            elif not self._draft.insert("staged", {"_id": rowid} | values):
                # One of the two has a damaged rowid.
                self._sql.execute("DELETE FROM staged WHERE _id = ?", [rowid])
                self._gaps |= {span, (rowid, rowid)}

    def _compare(self, source: int, index: IndexShape, tree: Tree) -> None:
        is_whole = not tree.holes
        confirm = f"UPDATE staged SET _listed = _listed | {1 << source} WHERE _id = ? AND "
        confirm += matching(index.columns)
        for _, record, _ in self._forest.records(tree):
            if record is None or not (values := self._shape.read_entry(index, record)):
                is_whole = False
            elif not self._sql.execute(confirm, [record[-1], *record[:-1]]).rowcount:
                self._testify(record[-1], source, values)
        if is_whole and index.is_full:
            self._complete.append(index)

    def _testify(self, rowid: int, source: int, values: Values) -> None:
        content = msgspec.msgpack.encode(values)
        self._sql.execute("REPLACE INTO testimony VALUES (?, ?, ?)", [rowid, source, content])

    def _match_renumbered_rows(self) -> None:
        """Pair index entries with the rows that differ from them only in the rowid."""
        if self._gaps:
            return
        entries: list[tuple[int, int, bytes]] = [*self._sql.execute("SELECT * FROM testimony")]
        for rowid, source, content in entries:
            values = msgspec.msgpack.decode(content)
            values.pop(self._shape.alias, None)
            unlisted = f"SELECT _id FROM staged WHERE NOT _listed & {1 << source}"
            query = f"{unlisted} AND {matching(values)}"
            twin = self._sql.execute(query, [*values.values()]).fetchone()
            if twin is not None and self._shape.indexes[source].is_full:
                move = "UPDATE OR IGNORE testimony SET id = ? WHERE id = ? AND source = ?"
                self._sql.execute(move, [twin[0], rowid, source])

    def _weigh_testimony(self) -> None:
        entries = self._sql.execute("SELECT * FROM testimony ORDER BY id, source")
        for rowid, group in groupby(entries, lambda entry: entry[0]):
            claims = {source: msgspec.msgpack.decode(content) for _, source, content in group}
            if (row := self._draft.find("staged", {"_id": rowid})) is None:
                self._recover(rowid, claims)
            else:
                self._sql.execute("DELETE FROM staged WHERE _id = ?", [rowid])
                self._settle(row, claims)

    def _recover(self, rowid: int, claims: dict[int, Values]) -> None:
        """Assemble a row that the table lacks."""
        if [*claims] == [_TABLE] and self._complete:
            return
        if len(claims) == 1 and not any(low <= rowid <= high for low, high in self._gaps):
            # The table has missed an insertion, or the index a deletion.
            if self._complete == [self._shape.indexes[min(claims)]]:
                self._draft.add_gap(self._shape.name, (rowid, rowid))
            return
        values: Values = {}
        for claim in claims.values():
            values |= claim
        self._keep(values, {*values} if self._may_be_stale else set())

    def _settle(self, row: Values, claims: dict[int, Values]) -> None:
        """Choose between the values of a row and of its index entries."""
        shape = self._shape
        values = {column: row[column] for column in shape.types}
        versions = [values, *claims.values()]
        keys = [{name: (values | each)[name] for name in shape.key} for each in versions]
        earlier = [found for key in keys if (found := self._draft.find_in_backup(shape.name, key))]
        unsure: set[str] = set()
        for column in shape.types:
            votes = Counter([row[column]])
            for source, index in enumerate(shape.indexes):
                copies = (column in index.columns) + (column == shape.alias)
                if copies and source in claims:
                    votes[claims[source][column]] += copies
                elif row["_listed"] >> source & 1:
                    votes[row[column]] += copies
            if len(votes) > 1:
                values[column], is_sure = self._elect(column, votes, earlier)
                if self._may_be_stale or not is_sure:
                    unsure.add(column)
        self._keep(values, unsure)

    def _elect(self, column: str, votes: Counter[Any], earlier: list[Values]) -> tuple[Any, bool]:
        """Return the most likely value, and whether it is certain."""
        (first, most), (second, fewer) = votes.most_common(2)
        if most > fewer:
            return first, True
        if column in self._shape.parents:
            table, key = self._shape.parents[column]
            valid = [value for value in votes if self._draft.find(f"main.{table}", {key: value})]
            if len(valid) == 1:
                return valid[0], True
        known = [value for value in votes if any(row[column] == value for row in earlier)]
        if len(known) == 1:
            # After a lost write, the backup agrees with the outdated copy.
            is_harmless = column in self._shape.key or column in COSMETIC_COLUMNS
            return known[0], is_harmless or _is_bit_flip(first, second)
        return first, False

    def _keep_undisputed(self, row: Values) -> None:
        del row["_id"]
        listed = row.pop("_listed")
        if not listed and len(self._complete) > 1:
            return  # The table has missed a deletion.
        is_unsure = not listed and bool(self._complete)
        if self._may_be_stale:
            indexes = enumerate(self._shape.indexes)
            is_unsure = any(index.is_full and not listed >> n & 1 for n, index in indexes)
        self._keep(row, {*row} if is_unsure else set())

    def _keep(self, values: Values, unsure: set[str]) -> None:
        name = self._shape.name
        is_certain = not unsure and len(values) == len(self._shape.types)
        if not (is_certain and self._draft.insert(f"main.{name}", values)):
            self._draft.add_remnant(name, values, unsure)


def _is_bit_flip(first: object, second: object) -> bool:
    """Return whether two strings differ in one bit. Numbers often do so after a real change."""
    if isinstance(first, str) and isinstance(second, str):
        return _is_bit_flip(first.encode(), second.encode())
    if isinstance(first, bytes) and isinstance(second, bytes):
        return (int.from_bytes(first) ^ int.from_bytes(second)).bit_count() == 1
    return False
