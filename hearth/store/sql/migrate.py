"""Migrates a database to the schema of this version, or rejects it."""

import re
from collections.abc import Iterator, Mapping, Sequence, Set
from datetime import UTC, datetime
from importlib import resources
from typing import NamedTuple

from hearth.core.ports.errors import StorageOpenError
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.integrity import SPARE_CONDITION
from hearth.store.sql.sqlite import SqliteConnection

# Migrations are recorded in the format of sqlite-utils, so that its commands can show them. Its
# migration runner is not used, because the same migrations must run on PostgreSQL.
_TABLE = "_sqlite_migrations"
_SET = "hearth"

_ADDITIONS = ("CREATE TABLE", "CREATE INDEX", "CREATE UNIQUE INDEX")

_SPARE_DIRECTIVE = re.compile(r"^-- spare: (\w+)$", re.MULTILINE)
"""This line in a migration gives a table a spare index, which later migrations keep complete."""


class UnknownMigrationError(StorageOpenError):
    """A newer version has migrated this database. The message is meant for the operator."""


class Migration(NamedTuple):
    """A file of `hearth/store/migrations`: its name without `.sql`, and its text."""

    name: str
    sql: str

    def may_change(self, tables: Sequence[str]) -> bool:
        """Return False only if these tables certainly keep their columns and rows."""
        mention = re.compile(rf"\b({'|'.join(tables)})\b", re.IGNORECASE)
        statements = map(str.upper, split_statements(self.sql, {}))
        return any(mention.search(each) for each in statements if not each.startswith(_ADDITIONS))


def load_migrations(skipped: Set[str] = frozenset()) -> list[Migration]:
    """Return the migrations of this version, in order. Those in `skipped` have no statements."""
    files = resources.files("hearth.store.migrations").iterdir()
    migrations = [
        Migration(file.name.removesuffix(".sql"), file.read_text("utf-8"))
        for file in files
        if file.name.endswith(".sql")
    ]
    return sorted(
        migration._replace(sql="") if migration.name in skipped else migration
        for migration in migrations
    )


def migrate(
    connection: SqlConnection, keywords: Mapping[str, str], known: Sequence[Migration]
) -> list[str]:
    """Apply all pending migrations in one transaction, and return their names.

    Raises `UnknownMigrationError`, or the error of a statement. Nothing is changed then.
    """
    connection.set_foreign_keys(False)
    try:
        connection.begin(write=True)
        try:
            applied = _ensure_history(connection)
            require_known_migrations(applied, {migration.name for migration in known})
            pending = [migration for migration in known if migration.name not in applied]
            max_id = connection.all(f"SELECT COALESCE(MAX(id), 0) FROM {_TABLE}")[0][0]  # noqa: S608
            for number, migration in enumerate(pending, int(str(max_id)) + 1):
                _apply(connection, keywords, migration)
                connection.execute(
                    f"INSERT INTO {_TABLE} (id, migration_set, name, applied_at)"  # noqa: S608
                    " VALUES (?, ?, ?, ?)",
                    (number, _SET, migration.name, str(datetime.now(UTC))),
                )
            if pending and (broken := connection.check_foreign_keys()):
                raise ValueError(" ".join(broken))
            connection.commit()
        except BaseException:
            connection.rollback()
            raise
    finally:
        connection.set_foreign_keys(True)
    return [migration.name for migration in pending]


def _apply(connection: SqlConnection, keywords: Mapping[str, str], migration: Migration) -> None:
    """Run a migration's statements, and rebuild the spare indexes of the tables that it changes."""
    spared: list[str] = []
    if isinstance(connection, SqliteConnection):
        # SQLite refuses to drop a column that is in an index.
        spared = _drop_spares(connection, migration)
        spared += _SPARE_DIRECTIVE.findall(migration.sql)
    for statement in split_statements(migration.sql, keywords):
        connection.execute(statement)
    for table in spared:
        _create_spare(connection, table)


def _drop_spares(connection: SqlConnection, migration: Migration) -> list[str]:
    """Drop the spare indexes that a migration may outdate, and return their tables."""
    query = "SELECT tbl_name FROM sqlite_schema WHERE name = tbl_name || '_spare' ORDER BY name"
    tables = [table for (table,) in connection.all(query) if migration.may_change([table])]
    for table in tables:
        connection.execute(f"DROP INDEX {table}_spare")
    return tables


def _create_spare(connection: SqlConnection, table: str) -> None:
    """Index all columns of a table, starting with its key. A dropped table is skipped."""
    query = "SELECT name FROM pragma_table_info(?) ORDER BY pk = 0, pk, cid"
    columns = ", ".join(name for (name,) in connection.all(query, [table]))
    if columns:
        connection.execute(
            f"CREATE INDEX {table}_spare ON {table} ({columns}) WHERE {SPARE_CONDITION}"
        )


def require_known_migrations(applied: Set[str], known: Set[str]) -> None:
    """Raise `UnknownMigrationError` if a newer version has migrated the database."""
    if unknown := sorted(applied - known):
        raise UnknownMigrationError(
            f"The database was changed by a newer version of Hearth ({', '.join(unknown)})."
            " Start that version, or restore a backup made before it."
        )


def find_unknown_migrations(connection: SqlConnection, known: Set[str]) -> list[str]:
    """Return the names of the applied migrations that are not `known`. This only reads."""
    return sorted(_applied_names(connection) - known)


def rebuild_schema(
    connection: SqlConnection,
    keywords: Mapping[str, str],
    earlier: Sequence[Migration],
    tables: Sequence[str],
) -> None:
    """Replace `tables` by the empty ones of an earlier version, within the open transaction."""
    connection.execute(f"DROP TABLE {', '.join(tables)}")
    for migration in earlier:
        for statement in split_statements(migration.sql, keywords):
            connection.execute(statement)
    for name in _ensure_history(connection) - {migration.name for migration in earlier}:
        text = f"DELETE FROM {_TABLE} WHERE migration_set = ? AND name = ?"  # noqa: S608
        connection.execute(text, (_SET, name))


def split_statements(sql: str, keywords: Mapping[str, str]) -> Iterator[str]:
    """Yield a migration's statements, with comments removed and keywords substituted.

    A statement ends at a line ending in a semicolon, so no string may contain such a line.
    """
    statement = ""
    for line in sql.splitlines():
        if line.lstrip().startswith("--"):
            continue
        statement += line + "\n"
        if line.rstrip().endswith(";"):
            yield _substitute_keywords(statement.strip().removesuffix(";"), keywords)
            statement = ""
    if statement.strip():
        raise ValueError(f"statement without a semicolon at its end: {statement.strip()}")


def _substitute_keywords(statement: str, keywords: Mapping[str, str]) -> str:
    if not keywords:
        return statement
    text = re.sub(rf"\b({'|'.join(keywords)})\b", lambda found: keywords[found[0]], statement)
    return text.strip()


def _ensure_history(connection: SqlConnection) -> set[str]:
    connection.execute(
        f"CREATE TABLE IF NOT EXISTS {_TABLE}"
        " (id INTEGER PRIMARY KEY, migration_set TEXT, name TEXT, applied_at TEXT)"
    )
    connection.execute(
        f"CREATE UNIQUE INDEX IF NOT EXISTS idx_{_TABLE}_migration_set_name"
        f" ON {_TABLE} (migration_set, name)"
    )
    return _applied_names(connection)


def _applied_names(connection: SqlConnection) -> set[str]:
    # Other sets belong to other programs.
    rows = connection.all(f"SELECT name FROM {_TABLE} WHERE migration_set = ?", (_SET,))  # noqa: S608
    return {str(row[0]) for row in rows}
