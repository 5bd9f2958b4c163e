"""Reads restored metadata beside the newer data, and records what it keeps from the latter.

Both sides are SQLite files of any version.
"""

# ruff: noqa: S608
import sqlite3
import time
from collections.abc import Iterator, Mapping, Sequence
from itertools import count
from typing import Any

import msgspec

from hearth.core.backups.restrictions import KeptRestriction
from hearth.core.backups.stricter import COLUMNS, Row
from hearth.core.ids import first_id
from hearth.store.backups.carry_over import tolerate_corruption
from hearth.store.metadata.queries.channels import IS_THREAD
from hearth.store.metadata.schema import TABLES
from hearth.store.repair.metadata.locks import (
    HIDE_CHANNEL,
    NO_PERMISSIONS,
    PAUSE_INVITES,
    READ_ONLY_MEMBER,
    define_lock_functions,
)

_MODELS = {table.name: table for table in TABLES}

_LOCKS = {
    "guilds": ("guilds", PAUSE_INVITES),
    "bans": ("guilds", PAUSE_INVITES),
    "roles": ("roles", NO_PERMISSIONS),
    "channels": (
        "channels",
        f"{HIDE_CHANNEL} WHERE guild_id NOT NULL AND NOT {IS_THREAD}",
    ),
    "members": ("members", READ_ONLY_MEMBER),
}
"""For each table that may be unreadable, the table to lock instead, and the repair's lock."""

COMPARED = (
    *COLUMNS,
    "users",
    "accounts",
    "identities",
    "bans",
    "departures",
    "deleted_guilds",
    "owner_actions",
    "thread_members",
    "integrations",
    "webhooks",
    "feeds",
    "stored_settings",
    "kept_restrictions",
)


class Comparison:
    """A connection to the restored data, with a temporary copy `later_NAME` of each newer table.

    `continues` says whether the newer data descends from the backup. If it doesn't, a missing row
    may never have been there.
    """

    def __init__(self, sql: sqlite3.Connection, newer: str, *, continues: bool) -> None:
        """Raises `sqlite3.DatabaseError` if `newer` is no database."""
        self.sql = sql
        self.continues = continues
        self.kept: list[KeptRestriction] = []
        self.unreadable: list[str] = []
        self._ids = count(first_id(int(time.time() * 1000)))
        self._columns: dict[str, list[str]] = {}
        sql.execute("ATTACH ? AS newer", [newer])
        sql.execute("SELECT count(*) FROM newer.sqlite_schema")
        define_lock_functions(sql)
        # Damage can end a transaction, so nothing may change before all copies are made.
        for table in COMPARED:
            self._copy(table)
        self._copy("audit_log", "changes LIKE '%communication_disabled_until%'")
        for table in self.unreadable:
            if table in _LOCKS:
                locked, change = _LOCKS[table]
                sql.execute(f"UPDATE later_{locked} SET {change}")

    def _copy(self, table: str, where: str = "true") -> None:
        """Copy a newer table. If it is damaged or missing, assume that nothing has changed."""
        create = f"CREATE TEMP TABLE later_{table} AS SELECT * FROM"
        try:
            if self.list_columns(f"newer.{table}"):
                self.sql.execute(f"{create} newer.{table} WHERE {where}")
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, f"table {table}")
            self.unreadable.append(table)
        restored = self.list_columns(f"main.{table}")
        if not self.list_columns(f"temp.later_{table}"):
            model = _MODELS.get(table)
            names = (
                ", ".join(f"NULL AS {name}" for name in model.columns) if model else "0 guild_id"
            )
            empty = f"(SELECT {names}) WHERE false"
            self.sql.execute(f"{create} {f'main.{table} WHERE {where}' if restored else empty}")
        later = self.list_columns(f"temp.later_{table}")
        self._columns[table] = [name for name in restored if name in later]
        if table in _MODELS:
            key = ", ".join(_MODELS[table].key)
            self.sql.execute(f"CREATE INDEX temp.later_{table}_key ON later_{table} ({key})")

    def list_columns(self, table: str) -> list[str]:
        """Return the columns of `SCHEMA.TABLE`, or none if this version lacks it."""
        schema, _, name = table.partition(".")
        return [row[1] for row in self.sql.execute(f"PRAGMA {schema}.table_info({name})")]

    def has(self, table: str) -> bool:
        """Return whether the restored data has one of the compared tables."""
        return bool(self._columns[table])

    def ids(self, query: str) -> set[int]:
        """Return the values of a query with one column."""
        return {id for (id,) in self.sql.execute(query)}

    def rows(self, table: str, where: str = "true", *values: object) -> list[Row]:
        """Return restored rows, with all their columns."""
        if not self.has(table):
            return []
        return self._read(table, f"SELECT * FROM main.{table} WHERE {where}", values)

    def later(self, table: str, where: str = "true", *values: object) -> list[Row]:
        """Return newer rows, with the columns that the restored data has too."""
        if not self.has(table):
            return []
        names = ", ".join(self._columns[table])
        return self._read(table, f"SELECT {names} FROM later_{table} WHERE {where}", values)

    def changed(self, table: str, where: str = "true") -> Iterator[tuple[Row, Row | None]]:
        """Yield each restored row that the newer data has changed, or deleted."""
        key = _MODELS[table].key
        same = " AND ".join(f"l.{name} IS {table}.{name}" for name in self._columns[table])
        differs = f"NOT EXISTS (SELECT 1 FROM later_{table} l WHERE {same})"
        for old in self.rows(table, f"({where}) AND {differs}"):
            found = self.later(table, _match(key), *(old[name] for name in key))
            yield old, found[0] if found else None

    def added(self, table: str, where: str = "true") -> list[Row]:
        """Return the rows that only the newer data has."""
        key = ", ".join(_MODELS[table].key)
        return self.later(table, f"({where}) AND ({key}) NOT IN (SELECT {key} FROM main.{table})")

    def _read(self, table: str, query: str, values: Sequence[object]) -> list[Row]:
        cursor = self.sql.execute(query, values)
        names = [column[0] for column in cursor.description]
        rows = [dict[str, Any](zip(names, row, strict=True)) for row in cursor]
        for name in {*_MODELS[table].json_columns}.intersection(names):
            for row in rows:
                row[name] = row[name] and msgspec.json.decode(row[name])
        return rows

    def insert(self, table: str, row: Row) -> None:
        """Add a row to the restored data, unless it has one with this key."""
        marks = ", ".join("?" for _ in row)
        statement = f"INSERT OR IGNORE INTO main.{table} ({', '.join(row)}) VALUES ({marks})"
        self.sql.execute(statement, [*map(_to_column, row.values())])

    def update(self, table: str, row: Row, values: Mapping[str, Any]) -> None:
        """Change some columns of a restored row."""
        key = _MODELS[table].key
        changes = ", ".join(f"{name} = ?" for name in values)
        parameters = [*map(_to_column, values.values()), *(row[name] for name in key)]
        self.sql.execute(f"UPDATE main.{table} SET {changes} WHERE {_match(key)}", parameters)

    def delete(self, table: str, row: Row) -> None:
        """Delete a restored row."""
        key = _MODELS[table].key
        statement = f"DELETE FROM main.{table} WHERE {_match(key)}"
        self.sql.execute(statement, [row[name] for name in key])

    def record(self, kind: str, row: Row, backup: object, kept: object) -> None:
        """List a restriction for the operator. `row` has its guild, user, target and name."""
        self.kept.append(
            KeptRestriction(
                id=next(self._ids),
                kind=kind,
                guild_id=row.get("guild_id"),
                user_id=row.get("user_id"),
                target_id=row.get("id"),
                name=row.get("name") or "",
                backup=msgspec.json.encode(backup).decode(),
                kept=msgspec.json.encode(kept).decode(),
            )
        )

    def change(
        self, kind: str, table: str, row: Row, values: Row, about: Row | None = None
    ) -> None:
        """Store and list those `values` that differ from a restored row's."""
        if changes := {name: value for name, value in values.items() if value != row[name]}:
            self.update(table, row, changes)
            self.record(kind, about or row, {name: row[name] for name in changes}, changes)

    def narrow(self, kind: str, table: str, old: Row, new: Row, about: Row | None = None) -> None:
        """Give a restored row the stricter value of each column."""
        rules = COLUMNS[table].items()
        values = {name: stricter(old[name], new[name]) for name, stricter in rules if name in new}
        self.change(kind, table, old, values, about)


def _match(key: Sequence[str]) -> str:
    return " AND ".join(f"{name} = ?" for name in key)


def _to_column(value: object) -> object:
    if isinstance(value, list | dict):
        return msgspec.json.encode(value).decode()
    return value
