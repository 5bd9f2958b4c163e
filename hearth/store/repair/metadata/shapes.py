"""The columns, keys and indexes of each table, according to the migrations."""

import sqlite3
from collections.abc import Sequence
from typing import Any, NamedTuple

from hearth.store.metadata.check import check_value
from hearth.store.metadata.schema import TABLES

Values = dict[str, Any]
"""Some or all columns of a row."""

HISTORY_TABLE = "_sqlite_migrations"

MODELS = {table.name: table for table in TABLES}

_TYPES = {"INTEGER": int, "TEXT": str, "BLOB": bytes}


class IndexShape(NamedTuple):
    """An index on plain columns. It `is_full` if it lists every row."""

    name: str
    columns: list[str]
    is_full: bool


class Shape:
    """A table's columns, keys and indexes."""

    def __init__(self, sql: sqlite3.Connection, name: str) -> None:
        self.name = name
        self.types: dict[str, type] = {}
        self.key: list[str] = []
        self.defaults: Values = {}
        self._nullable: set[str] = set()
        self._json = set(MODELS[name].json_columns if name in MODELS else ())
        info = sql.execute(f"PRAGMA main.table_info({name})").fetchall()
        for _, column, kind, is_required, default, is_key in info:
            self.types[column] = _TYPES[kind]
            if is_key:
                self.key.append(column)
            elif not is_required:
                self._nullable.add(column)
                self.defaults[column] = None
            if default is not None:
                (self.defaults[column],) = sql.execute(f"SELECT {default}").fetchone()
        has_alias = [self.types[column] for column in self.key] == [int]
        self.alias = self.key[0] if has_alias else None
        """The column that SQLite stores as the rowid."""
        references = sql.execute(f"PRAGMA main.foreign_key_list({name})").fetchall()
        self.parents: dict[str, tuple[str, str]] = {
            row[3]: (row[2], row[4] or "rowid") for row in references
        }
        """The table and column that each foreign key refers to."""
        self.cascading: list[str] = [row[3] for row in references if row[6] == "CASCADE"]
        """The columns whose parent takes the row with it."""
        self.indexes: list[IndexShape] = []
        for _, index, _, _, is_partial in sql.execute(f"PRAGMA main.index_list({name})").fetchall():
            columns = [row[2] for row in sql.execute(f"PRAGMA main.index_info({index})")]
            if None not in columns:
                is_full = not is_partial or index == f"{name}_spare"
                self.indexes.append(IndexShape(index, columns, is_full))

    def read_row(self, rowid: int, record: Sequence[Any] | None) -> Values:
        """Return the plausible values of a table's record."""
        if record is None or len(record) > len(self.types):
            return {}
        # A record lacks the columns that were added after it was written.
        values = self.defaults | dict(zip(self.types, record, strict=False))
        if len(values) < len(self.types):
            return {}
        if self.alias is not None:
            if values[self.alias] is not None:
                return {}
            values[self.alias] = rowid
        return {name: values[name] for name in self.types if self._allows(name, values[name])}

    def read_entry(self, index: IndexShape, record: Sequence[Any] | None) -> Values:
        """Return the values of an index's record, or none unless all are plausible."""
        if record is None or len(record) != len(index.columns) + 1:
            return {}
        values = dict(zip(index.columns, record, strict=False))
        rowid = record[-1]
        if type(rowid) is not int or (self.alias and values.setdefault(self.alias, rowid) != rowid):
            return {}
        return values if all(self._allows(*item) for item in values.items()) else {}

    def _allows(self, column: str, value: Any) -> bool:
        if value is None:
            return column in self._nullable
        if type(value) is not self.types[column]:
            return False
        return column not in self._json or check_value(MODELS[self.name], column, value) is None


def load_shapes(sql: sqlite3.Connection) -> dict[str, Shape]:
    """Return the shapes of all tables, in the order of their creation."""
    names = sql.execute("SELECT name FROM main.sqlite_schema WHERE type = 'table' ORDER BY rowid")
    return {name: Shape(sql, name) for (name,) in names.fetchall()}
