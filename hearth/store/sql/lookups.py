"""Builds the SQL that tells whether a search by key finds exactly the rows that have that key.

SQLite trusts an index. An entry with a flipped row ID leads to another row, and one with a flipped
key hides its own row, or sends the search past its neighbors.
"""

# ruff: noqa: S608
import json
import re
import sqlite3
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import NamedTuple

from hearth.store.sql.integrity import SPARE_CONDITION

_INDEXES = """
SELECT json_group_array(json_array(list.name, list."unique", json(
    (SELECT json_group_array(name) FROM pragma_index_info(list.name))
)))
FROM pragma_index_list(?1) list
WHERE NOT partial OR list.name = ?1 || '_spare'
    OR (SELECT sql LIKE '% IS NOT NULL' FROM sqlite_schema WHERE name = list.name)
"""

_ROWID_ALIAS = """
SELECT name FROM pragma_table_info(?1)
WHERE pk AND NOT EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk')
"""

_FOREIGN_KEYS = """
SELECT json_group_array(json_array(child, parent, action, json(columns))) FROM (
    SELECT t.name AS child, f."table" AS parent, f.on_delete AS action,
        json_group_object(f."from", coalesce(f."to", 'rowid')) AS columns
    FROM sqlite_schema t, pragma_foreign_key_list(t.name) f
    WHERE t.type = 'table' GROUP BY t.name, f.id
)
"""

_STATED_VALUES = (
    r"(?:= (?P<one>\?|\d+\b)"
    r"|IN \((?:(?P<list>\?(?:, ?\?)*)|(?P<array>SELECT value FROM json_each\(\?\)))\))"
)

Keys = Mapping[str, str]
"""For each column of a search, the column of the relation `wanted` that has its values."""


class Index(NamedTuple):
    name: str
    is_unique: int
    columns: list[str]


class ForeignKey(NamedTuple):
    child: str
    parent: str
    on_delete: str
    columns: dict[str, str]
    """The parent's column for each of the child's."""


def read_foreign_keys(raw: sqlite3.Connection) -> list[ForeignKey]:
    rows = json.loads(raw.execute(_FOREIGN_KEYS).fetchone()[0])
    return [ForeignKey(*row) for row in rows]


class Lookups:
    """The ways to search one table."""

    def __init__(self, raw: sqlite3.Connection, table: str) -> None:
        rows = json.loads(raw.execute(_INDEXES, [table]).fetchone()[0])
        indexes: dict[str, Index] = {row[0]: Index(*row) for row in rows}
        self._table = table
        self._spare = indexes.pop(f"{table}_spare", None)
        self._indexes = [*indexes.values()]
        self._rowid: list[str] = [*(raw.execute(_ROWID_ALIAS, [table]).fetchone() or ())]

    @property
    def has_spare(self) -> bool:
        return self._spare is not None

    @property
    def unique_keys(self) -> list[list[str]]:
        keys = [index.columns for index in self._indexes if index.is_unique]
        return [self._rowid, *keys] if self._rowid else keys

    def select_rowids(self, keys: Keys) -> str:
        """Return a query for the rows that have the keys, as one JSON array."""
        return (
            f"SELECT json_group_array(e.rowid) FROM {_distinct(keys)} k"
            f" CROSS JOIN {self._table} e ON {_equal(keys)}"
        )

    def build_doubt(self, keys: Keys, *, may_scan: bool) -> str:
        """Return the condition that a search for the keys finds a wrong row, or misses one.

        A second copy proves that no row is missing. If it isn't sorted by these keys, that takes a
        scan. Without `may_scan`, the entries around each key have to do.
        """
        if [*keys] == self._rowid:
            if self._spare is None:
                return "0"
            return f"(SELECT count(*) {self._search(keys, 'NOT INDEXED')}) <> ({self._count(keys)})"
        doubts: list[str] = []
        for index, used in self._choose_indexes(keys):
            is_counted = may_scan or self._is_spare_sorted_by(used)
            expected = f"({self._count(used)})" if is_counted else "count(*)"
            genuine = self._select_row(index, "own.rowid")
            doubts.append(
                f"(SELECT count(*) <> count(DISTINCT ({genuine})) OR count(*) <> {expected}"
                f" {self._search(used, f'INDEXED BY {index.name}')})"
            )
            if not is_counted:
                doubts.append(self._doubt_neighbors(index, used))
        return " OR ".join(doubts) or "0"

    def _choose_indexes(self, keys: Keys) -> list[tuple[Index, Keys]]:
        """Return each index that SQLite may choose, with the keys that it is sorted by."""
        choices: list[tuple[Index, Keys]] = [
            (index, {name: keys[name] for name in takewhile(keys.__contains__, index.columns)})
            for index in self._indexes
        ]
        longest = max((len(used) for _, used in choices), default=0)
        return [(index, used) for index, used in choices if used and len(used) == longest]

    def _is_spare_sorted_by(self, keys: Keys) -> bool:
        return self._spare is not None and self._spare.columns[0] in keys

    def _search(self, keys: Keys, hint: str) -> str:
        return f"FROM {_distinct(keys)} k CROSS JOIN {self._table} e {hint} WHERE {_equal(keys)}"

    def _count(self, keys: Keys) -> str:
        """Return a query that counts the rows in the spare copy, or else in the table itself."""
        hint = "NOT INDEXED" if self._spare is None else f"INDEXED BY {self._spare.name}"
        if self._is_spare_sorted_by(keys):
            source = self._search(keys, hint)
        else:
            values = ", ".join(f"+e.{name}" for name in keys)
            source = f"FROM {self._table} e {hint} WHERE ({values}) IN {_distinct(keys)}"
        return f"SELECT count(*) {source} AND {SPARE_CONDITION.replace('rowid', 'e.rowid')}"

    def _select_row(self, index: Index, result: str) -> str:
        """Return a query for the row of the index entry `e`, which is empty if the two differ."""
        equal = " AND ".join(f"own.{name} IS e.{name}" for name in index.columns)
        row = f"{self._table} own NOT INDEXED WHERE own.rowid = e.rowid"
        return f"SELECT {result} FROM {row} AND {equal}"

    def _doubt_neighbors(self, index: Index, keys: Keys) -> str:
        """Return the condition that the entry before or after a key's entries is altered.

        A binary search ends between two entries that it has compared. If both are genuine, no
        altered entry has misled it.
        """
        entry = ", ".join(f"e.{name}" for name in keys)
        key = ", ".join(f"k.{name}" for name in keys)
        differs = " OR ".join(f"+e.{name} IS NOT k.{name}" for name in keys)
        sides: list[str] = []
        for operator, direction in ((">=", "ASC"), ("<=", "DESC")):
            order = ", ".join(f"e.{name} {direction}" for name in keys)
            sides.append(
                f"(SELECT NOT EXISTS ({self._select_row(index, '1')})"
                f" FROM {self._table} e INDEXED BY {index.name}"
                f" WHERE ({entry}) {operator} ({key}) AND ({differs}) ORDER BY {order} LIMIT 1)"
            )
        return f"EXISTS (SELECT 1 FROM {_distinct(keys)} k WHERE {' OR '.join(sides)})"


def _distinct(keys: Keys) -> str:
    columns = ", ".join(f"{source} AS {name}" for name, source in keys.items())
    return f"(SELECT DISTINCT {columns} FROM wanted)"


def _equal(keys: Keys) -> str:
    return " AND ".join(f"e.{name} = k.{name}" for name in keys)


def list_values(columns: Sequence[str], count: int) -> str:
    """Return the definition of `wanted` as `count` rows of parameters."""
    row = f"({', '.join('?' * len(columns))})"
    return f"wanted ({', '.join(columns)}) AS (VALUES {', '.join([row] * count)})"


def derive_wanted(query: str, columns: Sequence[str]) -> tuple[str, Keys, list[int]]:
    """Return `wanted` for the leading columns whose values a query states.

    Also returns these columns, and the positions of their parameters.
    """
    sources: list[str] = []
    keys: dict[str, str] = {}
    positions: list[int] = []
    for column in columns:
        found = re.search(rf"\b{column} {_STATED_VALUES}", query)
        if found is None:
            break
        values = found["one"] or found["list"]
        rows = found["array"] or "VALUES " + ", ".join(f"({v})" for v in values.split(","))
        sources.append(f"({rows})")
        keys[column] = column
        first = query.count("?", 0, found.start())
        positions += range(first, first + found[0].count("?"))
    return f"wanted ({', '.join(keys)}) AS (SELECT * FROM {', '.join(sources)})", keys, positions
