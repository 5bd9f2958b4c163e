"""Copies metadata between PostgreSQL and SQLite: backups and restored data is SQLite files."""

import sqlite3
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import psycopg
from psycopg import sql

from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.store.sql.migrate import Migration, load_migrations, migrate
from hearth.store.sql.postgres_connection import (
    RawConnection,
    connect,
    describe_database,
    describe_error,
)
from hearth.store.sql.sqlite import SqliteEngine
from hearth.store.sql.sqlite_tools import column_names, sqlite_tools

_BATCH_SIZE = 1_000
"""Rows that are copied at a time."""

_ROW_BYTES = 200
"""Estimated row size, for periodic free-space checks."""


class PostgresSnapshot:
    """A consistent view of the data from `begin` until `close`."""

    def __init__(self, parameters: dict[str, Any]) -> None:
        self._parameters = parameters
        self._raw = connect(parameters)

    def begin(self) -> None:
        self._raw.execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
        # The snapshot is idle while a backup copies messages or waits for a failover.
        self._raw.execute("SET LOCAL idle_in_transaction_session_timeout = '6h'")
        # PostgreSQL takes its snapshot on the first read.
        self._raw.execute("SELECT 1 FROM users LIMIT 1")
        # Not earlier, because all writes are paused until this method returns.
        self._raw.allow_long_statements(True)

    @contextmanager
    def pause_leaders(self) -> Generator[None]:
        try:
            with closing(connect(self._parameters)) as raw, raw.transaction():
                # Neither a frozen leader nor this process may hold up the others for long.
                raw.execute("SET LOCAL lock_timeout = '1s'")
                raw.execute("SET LOCAL idle_in_transaction_session_timeout = '2s'")
                if raw.execute(
                    "SELECT 1 WHERE to_regclass('hearth_writers') IS NOT NULL"
                ).fetchone():
                    raw.execute("LOCK TABLE hearth_writers IN SHARE MODE")  # Each write updates it.
                yield
                raw.execute("SELECT 1")  # Fails if the lock was lost.
        except psycopg.Error as error:
            text = f"The writes to {describe_database(self._parameters)} cannot be paused"
            raise DatabaseUnavailableError(f"{text}: {describe_error(error)}.", 1) from error

    def copy(
        self, target: Path, checkpoint: Callable[[int], None], schema: Sequence[Migration] = ()
    ) -> None:
        """Write the data to the new SQLite file `target`. `schema` is an earlier version's."""
        create_sqlite(target, schema)
        with closing(sqlite3.connect(target, isolation_level=None)) as copy:
            for pragma in ("journal_mode = OFF", "synchronous = OFF", "foreign_keys = OFF"):
                copy.execute(f"PRAGMA {pragma}")
            copy.execute("BEGIN")
            for table, columns in list_tables(copy):
                placeholders = ", ".join("?" * len(columns))
                insert = f"INSERT INTO {table} ({', '.join(columns)}) VALUES ({placeholders})"  # noqa: S608
                for rows in self.rows(table, columns):
                    checkpoint(_ROW_BYTES * len(rows))
                    copy.executemany(insert, rows)
            copy.execute("COMMIT")

    def close(self) -> None:
        self._raw.close()

    def rows(self, table: str, columns: list[str]) -> Iterator[list[tuple[Any, ...]]]:
        """Yield all rows of a table in batches."""
        with self._raw.cursor("copy") as cursor:
            cursor.execute(_select(table, columns))
            while rows := cursor.fetchmany(_BATCH_SIZE):
                yield rows


def copy_from_sqlite(
    raw: RawConnection, source: Path, parameters: dict[str, Any], *, overwrite: bool = False
) -> None:
    """Write the data of the SQLite file `source` into empty tables, within the open transaction.

    Both sides have the same schema. `overwrite` deletes earlier rows first. Without it, this
    raises `StorageOpenError` if a table has rows already.
    """
    with closing(sqlite3.connect(f"{source.absolute().as_uri()}?mode=ro", uri=True)) as copy:
        source_tables = list_tables(copy)
        if overwrite:
            names = sql.SQL(", ").join(sql.Identifier(table) for table, _ in source_tables)
            raw.execute(sql.SQL("TRUNCATE {}").format(names))
        for table, columns in source_tables:
            if raw.execute(_select(table, ["1"]) + sql.SQL(" LIMIT 1")).fetchone():
                database = describe_database(parameters)
                raise StorageOpenError(
                    f"There is data in {database}. Restore into an empty database."
                )
            names = sql.SQL(", ").join(map(sql.Identifier, columns))
            into = sql.SQL("COPY {} ({}) FROM STDIN").format(sql.Identifier(table), names)
            rows = copy.execute(f"SELECT {', '.join(columns)} FROM {table}")  # noqa: S608
            with raw.cursor() as cursor, cursor.copy(into) as writing:
                for row in rows:
                    writing.write_row([replace_nul(value) for value in row])


def create_sqlite(path: Path, schema: Sequence[Migration] = ()) -> None:
    """Create an SQLite file with `schema` or that of this version, or migrate an earlier one."""
    engine = SqliteEngine(path)
    connection = engine.connect(write=True)
    try:
        migrate(connection, engine.keywords, schema or load_migrations())
        connection.execute("PRAGMA journal_mode = DELETE")  # Leaves no other files behind.
    finally:
        connection.close()


def list_tables(copy: sqlite3.Connection) -> list[tuple[str, list[str]]]:
    """Return the tables of the schema with their columns, in the order of their creation."""
    return [
        (name, column_names(copy, name))
        for name in sqlite_tools(copy).table_names()
        if not name.startswith(("sqlite_", "_sqlite_migrations"))
    ]


def replace_nul(value: Any) -> Any:
    """Replace NUL characters, which PostgreSQL cannot store."""
    return value.replace("\0", "\ufffd") if isinstance(value, str) else value


def _select(table: str, columns: list[str]) -> sql.Composed:
    listed = sql.SQL(", ").join(
        sql.SQL("1") if name == "1" else sql.Identifier(name) for name in columns
    )
    return sql.SQL("SELECT {} FROM {}").format(listed, sql.Identifier(table))
