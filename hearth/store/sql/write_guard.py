"""Fails a write if a damaged index would make it change a wrong row, or miss one.

A write searches for the rows of its condition, for conflicts, for parents, and for the rows that
refer to a deleted one. The last three follow from the schema, so a new table needs nothing.
"""

# ruff: noqa: S608
import re
import sqlite3
from collections.abc import Sequence
from functools import cached_property, lru_cache, partial
from typing import NamedTuple

from hearth.store.sql.database import Value
from hearth.store.sql.lookups import ForeignKey, Lookups, list_values, read_foreign_keys
from hearth.store.sql.spares import CACHED_STATEMENTS, Spares

_INSERT = re.compile(r"INSERT INTO (\w+) \(([^)]*)\)\s(.*?)(?: ON CONFLICT .*)?", re.S)
_CHANGE = re.compile(r"(?:DELETE FROM|UPDATE) (\w+)( SET (?:(?!SELECT).)*?)?(?: WHERE (.*))?", re.S)
_KEY_LIST = re.compile(r"(\(\w+ = \?(?: AND \w+ = \?)*\))(?: OR \1)*")
_WRITE = re.compile(r"\s*(?:INSERT|REPLACE|UPDATE|DELETE|WITH)\b", re.I)

_LOGINS = frozenset({"tokens", "authorizations"})
"""Rows that refer to these act for a user, so even a table without a spare copy is scanned."""

_ROWIDS = "SELECT value FROM json_each(?)"


class _Search(NamedTuple):
    """The expressions that verify one search."""

    table: str
    doubt: str
    deleted_rowids: str = "NULL"


class _Check(NamedTuple):
    """One statement for several searches, because each statement releases the GIL."""

    sql: str
    tables: list[str]


class WriteGuard:
    """Verifies the searches of one connection."""

    def __init__(self, raw: sqlite3.Connection, spares: Spares) -> None:
        self._raw = raw
        self._spares = spares
        # A start needs little of the schema, so each part waits for its first use.
        self._lookups = lru_cache(None)(partial(Lookups, raw))
        self._plan_insert = lru_cache(CACHED_STATEMENTS)(self._plan_insert)
        self._plan_keys = lru_cache(CACHED_STATEMENTS)(self._plan_keys)
        self._plan_cascade = lru_cache(None)(self._plan_cascade)

    @cached_property
    def _foreign_keys(self) -> list[ForeignKey]:
        return read_foreign_keys(self._raw)

    def execute(self, sql: str, parameters: Sequence[Value]) -> None:
        """Run a statement. Raises `DamagedMetadataError` if damage changes its effect."""
        if insert := _INSERT.fullmatch(sql):
            table, columns, source = insert.groups()
            self._verify_insert(table, columns, source, parameters[: source.count("?")])
        elif change := _CHANGE.fullmatch(sql):
            table, assignments, where = change.groups("")
            values, deletes = parameters[assignments.count("?") :], not assignments
            if key := _KEY_LIST.fullmatch(where):
                self._verify_key_list(table, key[1], values, deletes)
            else:
                count = self._verify_condition(table, where or "1", values, deletes)
                # While it deletes, SQLite searches again, and can meet other entries than before.
                if self._raw.execute(sql, parameters).rowcount != count:
                    raise self._spares.report_damage(table)
                return
        elif _WRITE.match(sql):
            raise ValueError(f"A write of this form can't be verified: {sql}")
        self._raw.execute(sql, parameters)

    def verify_keys(self, table: str, column: str, values: Sequence[Value], scans: bool) -> None:
        """Raise `DamagedMetadataError` if damage would change which rows have these values."""
        self._run(self._plan_keys(table, (column,), len(values), scans, False), values)

    def _verify_insert(
        self, table: str, columns: str, source: str, parameters: Sequence[Value]
    ) -> None:
        if not source.startswith(("VALUES", "SELECT v.*")):
            self._spares.verify_selection(self._raw, source, parameters)
        self._run(self._plan_insert(table, columns, source), parameters)

    def _verify_key_list(
        self, table: str, key: str, parameters: Sequence[Value], deletes: bool
    ) -> None:
        columns = tuple(re.findall(r"\w+(?= =)", key))
        count = len(parameters) // len(columns)
        scans = self._lookups(table).has_spare
        self._run(self._plan_keys(table, columns, count, scans, deletes), parameters)

    def _verify_condition(
        self, table: str, where: str, parameters: Sequence[Value], deletes: bool
    ) -> int:
        """Verify the rows that any other condition chooses, and return their count."""
        source = f"FROM {table} WHERE {where}"
        self._spares.verify_selection(self._raw, f"SELECT rowid {source}", parameters)
        query = f"SELECT count(*), json_group_array(rowid) {source}"
        count, rowids = self._raw.execute(query, parameters).fetchone()
        if deletes and count:
            self._run(self._plan_cascade(table), [rowids])
        return count

    def _run(self, check: _Check | None, parameters: Sequence[Value]) -> None:
        """Run a check, and then those for the rows that its deletions reach."""
        if check is None:
            return
        row = self._raw.execute(check.sql, parameters).fetchone()
        for table, is_doubted, rowids in zip(check.tables, row[::2], row[1::2], strict=True):
            if is_doubted:
                self._spares.require_intact(self._raw, [table])
            if rowids not in (None, "[]"):
                self._run(self._plan_cascade(table), [rowids])

    def _plan_insert(self, table: str, columns: str, source: str) -> _Check | None:
        names = {*columns.split(", ")}
        keys = [(table, {name: name for name in key}) for key in self._lookups(table).unique_keys]
        for reference in self._foreign_keys:
            parent_key = {to: own for own, to in reference.columns.items()}
            # A parent with an ID is found without an index.
            if reference.child == table and [*parent_key] not in (["id"], ["rowid"]):
                keys.append((reference.parent, parent_key))
        searches = [
            _Search(searched, self._lookups(searched).build_doubt(key, may_scan=False))
            for searched, key in keys
            if names.issuperset(key.values())
        ]
        return _combine(f"wanted ({columns}) AS ({source})", searches)

    def _plan_keys(
        self,
        table: str,
        columns: tuple[str, ...],
        count: int,
        scans: bool,
        deletes: bool,
    ) -> _Check | None:
        search = self._plan_search(table, {name: name for name in columns}, scans, deletes)
        return _combine(list_values(columns, count), [search])

    def _plan_cascade(self, table: str) -> _Check | None:
        """Return the check for the rows that refer to deleted ones. It takes their row IDs."""
        searches: list[_Search] = []
        columns: set[str] = set()
        for child, _, on_delete, keys in self._references_to(table):
            scans = table in _LOGINS or self._lookups(child).has_spare
            searches.append(self._plan_search(child, keys, scans, on_delete == "CASCADE"))
            columns.update(keys.values())
        names = ", ".join(sorted(columns))
        rows = f"SELECT {names} FROM {table} WHERE rowid IN ({_ROWIDS})"
        return _combine(f"wanted ({names}) AS ({rows})", searches)

    def _plan_search(self, table: str, keys: dict[str, str], scans: bool, deletes: bool) -> _Search:
        lookups = self._lookups(table)
        doubt = lookups.build_doubt(keys, may_scan=scans)
        if deletes and self._references_to(table):
            return _Search(table, doubt, lookups.select_rowids(keys))
        return _Search(table, doubt)

    def _references_to(self, table: str) -> list[ForeignKey]:
        return [reference for reference in self._foreign_keys if reference.parent == table]


def _combine(wanted: str, searches: Sequence[_Search]) -> _Check | None:
    needed = [search for search in searches if search != _Search(search.table, "0")]
    if not needed:
        return None
    results = ", ".join(f"{search.doubt}, ({search.deleted_rowids})" for search in needed)
    return _Check(f"WITH {wanted} SELECT {results}", [search.table for search in needed])
