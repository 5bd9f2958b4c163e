"""Copies metadata between PostgreSQL and SQLite: backups and restored data are SQLite files."""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from psycopg import sql

from hearth.core.ports.failures import Unusable
from hearth.store.sql.migrate import Migration, migrate, migrations
from hearth.store.sql.postgres_line import Wire, connect, place_of
from hearth.store.sql.sqlite import Sqlite
from hearth.store.sql.sqlite_tools import column_names, sqlite_tools

_ROWS = 1_000
"""Rows that are copied at a time."""

_ROW_BYTES = 200
"""Size of a row, for a look at the free space now and then."""


class PostgresInstant:
    """The data as they were when `begin` was called, until `close`."""

    def __init__(self, parameters: dict[str, Any]) -> None:
        self._wire = connect(parameters)
        self._wire.be_patient(True)

    def begin(self) -> None:
        """Fix the moment. Nobody may write meanwhile."""
        self._wire.execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
        # PostgreSQL fixes the moment with the first read.
        self._wire.execute("SELECT 1 FROM users LIMIT 1")

    def copy(
        self, target: Path, breathe: Callable[[int], None], schema: Sequence[Migration] = ()
    ) -> None:
        """Write the data to the new SQLite file `target`. `schema` is an earlier version's."""
        create(target, schema)
        with closing(sqlite3.connect(target, isolation_level=None)) as copy:
            for pragma in ("journal_mode = OFF", "synchronous = OFF", "foreign_keys = OFF"):
                copy.execute(f"PRAGMA {pragma}")
            copy.execute("BEGIN")
            for table, columns in tables(copy):
                marks = ", ".join("?" * len(columns))
                insert = f"INSERT INTO {table} ({', '.join(columns)}) VALUES ({marks})"  # noqa: S608
                for rows in self.rows(table, columns):
                    breathe(_ROW_BYTES * len(rows))
                    copy.executemany(insert, rows)
            copy.execute("COMMIT")

    def close(self) -> None:
        """End the transaction."""
        self._wire.close()

    def rows(self, table: str, columns: list[str]) -> Iterator[list[tuple[Any, ...]]]:
        """Yield all rows of a table, some at a time."""
        with self._wire.cursor("copy") as cursor:
            cursor.execute(_select(table, columns))
            while rows := cursor.fetchmany(_ROWS):
                yield rows


def fill(wire: Wire, source: Path, parameters: dict[str, Any], *, renew: bool = False) -> None:
    """Write the data of the SQLite file `source` into empty tables, within the open transaction.

    Both sides have the same schema. `renew` deletes earlier rows first. Without it, this
    raises `Unusable` if a table has rows already.
    """
    with closing(sqlite3.connect(f"{source.absolute().as_uri()}?mode=ro", uri=True)) as copy:
        found = tables(copy)
        if renew:
            names = sql.SQL(", ").join(sql.Identifier(table) for table, _ in found)
            wire.execute(sql.SQL("TRUNCATE {}").format(names))
        for table, columns in found:
            if wire.execute(_select(table, ["1"]) + sql.SQL(" LIMIT 1")).fetchone():
                place = place_of(parameters)
                raise Unusable(f"There is data in {place}. Restore into an empty database.")
            names = sql.SQL(", ").join(map(sql.Identifier, columns))
            into = sql.SQL("COPY {} ({}) FROM STDIN").format(sql.Identifier(table), names)
            rows = copy.execute(f"SELECT {', '.join(columns)} FROM {table}")  # noqa: S608
            with wire.cursor() as cursor, cursor.copy(into) as writing:
                for row in rows:
                    writing.write_row([without_nul(value) for value in row])


def create(path: Path, schema: Sequence[Migration] = ()) -> None:
    """Create an SQLite file with `schema` or that of this version, or migrate an earlier one."""
    engine = Sqlite(path)
    connection = engine.connect(write=True)
    try:
        migrate(connection, engine.words, schema or migrations())
        connection.execute("PRAGMA journal_mode = DELETE")  # Leaves no other files behind.
    finally:
        connection.close()


def tables(copy: sqlite3.Connection) -> list[tuple[str, list[str]]]:
    """Return the tables of the schema with their columns, in the order of their creation."""
    return [
        (name, column_names(copy, name))
        for name in sqlite_tools(copy).table_names()
        if not name.startswith(("sqlite_", "_sqlite_migrations"))
    ]


def without_nul(value: Any) -> Any:
    """Return text without the character NUL, which PostgreSQL cannot store."""
    return value.replace("\0", "\ufffd") if isinstance(value, str) else value


def _select(table: str, columns: list[str]) -> sql.Composed:
    listed = sql.SQL(", ").join(
        sql.SQL("1") if name == "1" else sql.Identifier(name) for name in columns
    )
    return sql.SQL("SELECT {} FROM {}").format(listed, sql.Identifier(table))
