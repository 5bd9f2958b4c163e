"""Runs each statement that reads an access rule on both copies, and fails it if the answers differ.

A common table expression hides a table of the same name. The second run is therefore the same
text, after one such *shadow* for each table that has a spare copy.
"""

# ruff: noqa: S608
import re
import sqlite3
import time
from collections.abc import Callable, Sequence
from functools import lru_cache
from math import inf
from typing import Any, TypeVar

import msgspec

from hearth.core.ports.errors import AlteredRuleError, DamagedMetadataError
from hearth.store.sql.database import Row, Value
from hearth.store.sql.integrity import (
    ALTERED_RULE,
    COSMETIC_COLUMNS,
    REPAIR_HINT,
    SPARE_CONDITION,
    find_table_fault,
)
from hearth.store.sql.lookups import Lookups, derive_wanted
from hearth.store.suspicion import report_suspicion

Result = TypeVar("Result")

Comparison = Callable[[sqlite3.Connection, str, str, Sequence[Value]], tuple[Result, bool]]
"""Runs a query and its twin in one statement. Returns the first result, and whether both agree."""

MAX_SCANNED_ROWS = 1_000
"""A spare copy is sorted by its key, so a search by another column has to scan it."""

GRANT_TABLES = frozenset(
    {
        "access_tokens", "channels", "claims", "commands", "former_access", "guilds", "identities",
        "imported_authors", "invites", "join_requests", "mail_addresses", "members", "passkeys",
        "recipients", "roles", "scheduled_messages", "thread_members", "users", "webhooks",
    }
)  # fmt: skip
"""Once one of these is too large to scan, such a search compares the rows that it finds, and checks
the index entries around its keys. Other tables are scanned at any size, as are all for a write."""

COMPLETE = "/* complete */"
"""Marks a query that must not miss a row at any size, such as the list for a revocation."""

_ALTERED_INDEX = "an index differs from its rows"

_SIZE_TTL_S = 5.0

CACHED_STATEMENTS = 512

_SCHEMA = (
    "SELECT json_group_array(tbl_name) FROM sqlite_schema"
    " WHERE type = 'index' AND name = tbl_name || '_spare'"
)

_SECONDARY_INDEXES = """
SELECT json_group_array(name) FROM pragma_index_list(?1) list
WHERE (SELECT name FROM pragma_index_info(list.name) WHERE seqno = 0)
    IS NOT (SELECT name FROM pragma_index_info(?1 || '_spare') WHERE seqno = 0)
"""

_COLUMNS = "SELECT json_group_array(json_array(name, pk)) FROM pragma_table_info(?)"

_INDEXED_TABLES = (
    "SELECT json_group_array(DISTINCT tbl_name) FROM sqlite_schema"
    " WHERE type = 'index' AND name IN (SELECT value FROM json_each(?))"
)

_INDEX_SEARCH = re.compile(r"INDEX (\w+) \((\w+=\?(?: AND \w+=\?)*)")

_SEVERAL_SEARCHES = re.compile(r" OR |\(SELECT (?!value FROM json_each)")

decode_rows = msgspec.json.Decoder(list[list[Any]]).decode


class Spares:
    """The spare copies in one file. Its connections share this object."""

    def __init__(self, raw: sqlite3.Connection) -> None:
        self._tables = frozenset(_read_json(raw, _SCHEMA))
        self._damaged: set[str] = set()
        self._small_until: dict[str, float] = {}
        self._large: set[str] = set()
        self._build_join = lru_cache(CACHED_STATEMENTS)(_build_join)
        self._build_twin = lru_cache(CACHED_STATEMENTS)(self._build_twin)
        self._build_probes = lru_cache(CACHED_STATEMENTS)(_build_probes)
        self._find_searched = lru_cache(CACHED_STATEMENTS)(self._find_searched)

    def covers(self, query: str) -> bool:
        """Return whether a statement is a query that is marked, or may read a spare's table."""
        return bool(COMPLETE in query or _find_tables(query, self._tables)) and _is_query(query)

    def read(
        self,
        raw: sqlite3.Connection,
        compare: Comparison[Result],
        query: str,
        parameters: Sequence[Value],
    ) -> Result:
        """Return the result of a query that `covers` accepts. Raises `AlteredRuleError`."""
        tables = _find_tables(query, self._tables)
        large: tuple[str, ...] = ()
        if COMPLETE in query:
            tables = self._find_searched(raw, query, len(parameters))
        else:
            large = tuple(table for table in tables if self._is_too_large(raw, table))
        if not tables:
            return _run(raw, compare, query, query, parameters)[0]
        try:
            if large:
                self._verify_keys(raw, query, parameters, large)
            for skips_cosmetics in (False, True):
                twin = self._build_twin(raw, query, len(parameters), tables, large, skips_cosmetics)
                result, agrees = _run(raw, compare, query, twin, parameters)
                if agrees:
                    if skips_cosmetics:
                        report_suspicion("The two copies of a row differ.")
                    return result
        except sqlite3.DatabaseError as error:
            if not _is_unreadable(error):
                raise
            # A bad block in the spare copy must not take the intact table with it.
            return _run(raw, compare, query, query, parameters)[0]
        self.require_intact(raw, tables)
        return result  # The query leaves SQLite a choice, as a limit without an order does.

    def read_agreed(
        self,
        raw: sqlite3.Connection,
        table: str,
        columns: Sequence[str],
        condition: str,
        parameters: Sequence[Value],
    ) -> list[list[Any]]:
        """Return only the rows on which both copies agree. The caller must notice missing ones."""
        sql = self._build_join(raw, table, tuple(columns), condition)
        try:
            return decode_rows(raw.execute(sql, parameters).fetchone()[0])
        except (sqlite3.DatabaseError, msgspec.DecodeError, UnicodeDecodeError):
            return []

    def verify_selection(
        self, raw: sqlite3.Connection, query: str, parameters: Sequence[Value]
    ) -> None:
        """Raise `DamagedMetadataError` if damage would change the rows that a write chooses."""
        tables = self._find_searched(raw, query, len(parameters))
        # A scan would be slow for the frequent writes to large tables without a spare copy.
        may_probe = self._tables.isdisjoint(tables) and not _SEVERAL_SEARCHES.search(query)
        if may_probe and self._build_probes(raw, query, len(parameters), tables):
            self._verify_keys(raw, query, parameters, tables)
        elif tables:
            self.read(raw, compare_unread, f"{query} {COMPLETE}", parameters)

    def require_intact(self, raw: sqlite3.Connection, tables: Sequence[str]) -> None:
        """Check these tables, and raise `DamagedMetadataError` if one is damaged."""
        if self._damaged.isdisjoint(tables):
            self._damaged.update(table for table in tables if find_table_fault(raw, table))
        for table in self._damaged.intersection(tables):
            raise self.report_damage(table)

    def report_damage(self, table: str) -> DamagedMetadataError:
        """Ask for a check of the stores, and return the error for a damaged table."""
        is_rule = table in self._tables
        problem = f"Table {table} is damaged: {ALTERED_RULE if is_rule else _ALTERED_INDEX}."
        report_suspicion(problem)
        error = AlteredRuleError if is_rule else DamagedMetadataError
        return error(f"{problem} {REPAIR_HINT}")

    def _verify_keys(
        self,
        raw: sqlite3.Connection,
        query: str,
        parameters: Sequence[Value],
        tables: tuple[str, ...],
    ) -> None:
        for table, sql, positions in self._build_probes(raw, query, len(parameters), tables):
            if raw.execute(sql, [parameters[i] for i in positions]).fetchone()[0]:
                self.require_intact(raw, [table])

    def _find_searched(
        self, raw: sqlite3.Connection, query: str, parameter_count: int
    ) -> tuple[str, ...]:
        """Return a query's tables that have a spare copy, or that it reads through an index."""
        plan = msgspec.json.encode([*_explain(raw, query, parameter_count)]).decode()
        indexed = _read_json(raw, _INDEXED_TABLES, plan)
        return tuple(sorted({*_find_tables(query, self._tables), *indexed}))

    def _is_too_large(self, raw: sqlite3.Connection, table: str) -> bool:
        if table not in GRANT_TABLES:
            return False
        now = time.monotonic()
        if table not in self._large and now >= self._small_until.get(table, -inf):
            self._small_until[table] = now + _SIZE_TTL_S
            if _has_more_rows(raw, table, MAX_SCANNED_ROWS):
                self._large.add(table)
        return table in self._large

    def _build_twin(
        self,
        raw: sqlite3.Connection,
        query: str,
        parameter_count: int,
        tables: tuple[str, ...],
        large: tuple[str, ...],
        skips_cosmetics: bool,
    ) -> str:
        """Return a query that reads the spare copies instead, and scans the tables without one."""
        words = _split_words(query)
        plan = _explain(raw, query, parameter_count) if large else set[str]()
        rowid = "rowid AS rowid, " if "rowid" in words else ""
        shadows: list[str] = []
        for table in tables:
            if table not in self._tables:
                rows = f"* FROM main.{table} NOT INDEXED"
            elif table in large and not plan.isdisjoint(_read_json(raw, _SECONDARY_INDEXES, table)):
                rows = f"* FROM main.{table} own WHERE {_matches_spare(raw, table, words)}"
            else:
                columns = _mix_columns(raw, table) if skips_cosmetics else "*"
                rows = f"{columns} FROM {_spare_rows(table)}"
            shadows.append(f"{table} AS NOT MATERIALIZED (SELECT {rowid}{rows})")
        return f"WITH {', '.join(shadows)} SELECT * FROM ({query})"


def _run(
    raw: sqlite3.Connection,
    compare: Comparison[Result],
    query: str,
    twin: str,
    parameters: Sequence[Value],
) -> tuple[Result, bool]:
    both = [*parameters, *parameters]
    try:
        return compare(raw, query, twin, both)
    except sqlite3.OperationalError as error:
        if str(error) != "no query solution":
            raise
        # The planner can refuse a partial index within a join, but never for a copy of its rows.
        return compare(raw, query, twin.replace(" NOT MATERIALIZED ", " MATERIALIZED "), both)


# Each comparison is one statement. Both runs then see the same data, and the GIL is released about
# as often as for one run.


def compare_first(
    raw: sqlite3.Connection, query: str, twin: str, parameters: Sequence[Value]
) -> tuple[Row | None, bool]:
    """Compare the first rows."""
    sql = (
        f"SELECT *, 0 FROM (SELECT * FROM ({query}) LIMIT 1)"
        f" UNION ALL SELECT *, 1 FROM (SELECT * FROM ({twin}) LIMIT 1)"
    )
    rows = {row[-1]: row[:-1] for row in raw.execute(sql, parameters)}
    return rows.get(0), rows.get(0) == rows.get(1)


def compare_all(
    raw: sqlite3.Connection, query: str, twin: str, parameters: Sequence[Value]
) -> tuple[list[Row], bool]:
    """Compare all rows. A difference adds a row that ends with 1."""
    sql = (
        f"{_name_results(query, twin)} SELECT *, 0 FROM found UNION ALL"
        f" SELECT found.*, 1 FROM (SELECT 1 WHERE {_DIFFERS}) LEFT JOIN found ON 0"
    )
    rows = raw.execute(sql, parameters).fetchall()
    found: list[Row] = [row[:-1] for row in rows if not row[-1]]
    return found, len(found) == len(rows)


def compare_unread(
    raw: sqlite3.Connection, query: str, twin: str, parameters: Sequence[Value]
) -> tuple[None, bool]:
    """Compare all rows without fetching them."""
    sql = f"{_name_results(query, twin)} SELECT {_DIFFERS}"
    return None, raw.execute(sql, parameters).fetchone() == (0,)


def compare_json(
    raw: sqlite3.Connection, query: str, twin: str, parameters: Sequence[Value]
) -> tuple[list[list[Any]], bool]:
    """Compare the rows of a query that returns them as one JSON array."""
    sql = f"SELECT CAST(({query}) AS BLOB), CAST(({twin}) AS BLOB)"
    found, again = raw.execute(sql, parameters).fetchone()
    return decode_rows(found), found == again or _sort_json(found) == _sort_json(again)


_DIFFERS = (
    "EXISTS (SELECT * FROM found EXCEPT SELECT * FROM again)"
    " OR EXISTS (SELECT * FROM again EXCEPT SELECT * FROM found)"
)


def _name_results(query: str, twin: str) -> str:
    return f"WITH found AS MATERIALIZED ({query}), again AS MATERIALIZED ({twin})"


def _sort_json(rows: bytes) -> list[bytes]:
    return sorted(map(bytes, msgspec.json.decode(rows, type=list[msgspec.Raw])))


def _split_words(sql: str) -> set[str]:
    return {*re.findall(r"\w+", sql.lower())}


def _is_query(sql: str) -> bool:
    return sql.lstrip()[:6].upper().startswith(("SELECT", "WITH"))


@lru_cache(CACHED_STATEMENTS)
def _find_tables(sql: str, tables: frozenset[str]) -> tuple[str, ...]:
    """Return the tables that a statement names. A column of the same name does no harm."""
    return tuple(sorted(tables & _split_words(sql)))


def _build_join(
    raw: sqlite3.Connection, table: str, columns: tuple[str, ...], condition: str
) -> str:
    """Return a query for the spare rows that equal their originals, as one JSON array."""
    names = ", ".join(f"s.{name}" for name in columns)
    rule = (name for name, _ in _read_json(raw, _COLUMNS, table) if name not in COSMETIC_COLUMNS)
    equal = " AND ".join(f"own.{name} IS s.{name}" for name in rule)
    return (
        f"SELECT CAST(json_group_array(json_array({names})) AS BLOB)"
        f" FROM (SELECT rowid AS n, * FROM {_spare_rows(table)} AND {condition}) s"
        f" CROSS JOIN {table} own ON own.rowid = s.n AND {equal}"
    )


def _spare_rows(table: str) -> str:
    return f"main.{table} spare INDEXED BY {table}_spare WHERE {SPARE_CONDITION}"


def _matches_spare(raw: sqlite3.Connection, table: str, words: set[str]) -> str:
    """Return the condition that the row `own` equals its spare in the columns among `words`."""
    used = words - COSMETIC_COLUMNS
    names = [name for name, is_key in _read_json(raw, _COLUMNS, table) if is_key or name in used]
    equal = " AND ".join(f"spare.{name} IS own.{name}" for name in [*names, "rowid"])
    return f"EXISTS (SELECT 1 FROM {_spare_rows(table)} AND {equal})"


def _mix_columns(raw: sqlite3.Connection, table: str) -> str:
    """Return the columns of a spare row, with the cosmetic ones taken from the table."""
    columns: list[str] = []
    for name, _ in _read_json(raw, _COLUMNS, table):
        own = f"(SELECT {name} FROM main.{table} WHERE rowid = spare.rowid) AS {name}"
        columns.append(own if name in COSMETIC_COLUMNS else name)
    return ", ".join(columns)


def _build_probes(
    raw: sqlite3.Connection, query: str, parameter_count: int, tables: tuple[str, ...]
) -> list[tuple[str, str, list[int]]]:
    """Return a table, a query for doubt and its parameters' positions, per search of an index."""
    if "limit" in _split_words(query):
        return []  # A probe reads all entries of a key, which is too much for one page of them.
    searches = _INDEX_SEARCH.findall(_read_plan(raw, query, parameter_count))
    probes: list[tuple[str, str, list[int]]] = []
    for table in tables:
        secondary = _read_json(raw, _SECONDARY_INDEXES, table)
        for terms in {terms for index, terms in searches if index in secondary}:
            wanted, keys, positions = derive_wanted(query, re.findall(r"(\w+)=", terms))
            if keys:
                doubt = Lookups(raw, table).build_doubt(keys, may_scan=False)
                probes.append((table, f"WITH {wanted} SELECT {doubt}", positions))
    return probes


def _read_plan(raw: sqlite3.Connection, query: str, parameter_count: int) -> str:
    steps = raw.execute(f"EXPLAIN QUERY PLAN {query}", [None] * parameter_count)
    return " ".join(step[-1] for step in steps)


def _explain(raw: sqlite3.Connection, query: str, parameter_count: int) -> set[str]:
    """Return the words of a query's plan, which include the names of its indexes."""
    return _split_words(_read_plan(raw, query, parameter_count))


def _has_more_rows(raw: sqlite3.Connection, table: str, count: int) -> bool:
    try:
        return bool(raw.execute(f"SELECT 1 FROM {table} LIMIT 1 OFFSET {count}").fetchall())
    except sqlite3.DatabaseError as error:
        if not _is_unreadable(error):
            raise
        return False  # The query may not need the bad block.


def _is_unreadable(error: sqlite3.DatabaseError) -> bool:
    """Return whether an error comes from a bad block, and ask for a check if so."""
    code = getattr(error, "sqlite_errorcode", 0) & 0xFF
    if code not in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_IOERR):
        return False
    report_suspicion("A table or its spare copy is unreadable.")
    return True


def _read_json(raw: sqlite3.Connection, query: str, *parameters: Value) -> list[Any]:
    return msgspec.json.decode(raw.execute(query, parameters).fetchone()[0])
