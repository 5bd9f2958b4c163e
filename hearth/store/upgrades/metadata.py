"""Reads and replaces SQLite or PostgreSQL metadata of any version without migrating it."""

import sqlite3
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.metadata.backends import import_postgres
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine, SqliteSnapshot
from hearth.store.sql.sqlite_tools import sqlite_tools
from hearth.store.sql.wal import require_intact_wal
from hearth.store.storage_ids import read_storage_id

if TYPE_CHECKING:
    from hearth.store.sql.postgres_claim import FencingToken

Schema = frozenset[str]
"""The names of the migrations applied to a database, or known to a version."""


def known_schema() -> Schema:
    """Return the migrations of this version."""
    return frozenset(migration.name for migration in load_migrations())


@contextmanager
def open_immutable(path: Path) -> Generator[sqlite3.Connection]:
    """Open an SQLite file as immutable, which creates no sidecar files."""
    with closing(sqlite3.connect(f"{path.absolute().as_uri()}?immutable=1", uri=True)) as sql:
        yield sql


@contextmanager
def open_writable(path: Path) -> Generator[SqlConnection]:
    """Open an idle SQLite file for changes, without migrating it or changing its journal mode."""
    uri = f"{path.absolute().as_uri()}?mode=rw"
    with closing(sqlite3.connect(uri, uri=True, isolation_level=None)) as sql:
        yield SqliteConnection(sql)


def table_names(sql: sqlite3.Connection) -> list[str]:
    """Return the tables of an SQLite file, without those of SQLite and of the migrations."""
    return [name for name in sqlite_tools(sql).table_names() if "sqlite_" not in name]


class StoredMetadata:
    """The metadata of the data directory `data`. `address` is the `metadata` setting.

    `fence` is this node's fencing token in a cluster.
    """

    def __init__(
        self, data: Path, address: str | None, fence: "FencingToken | None" = None
    ) -> None:
        self.fence = fence
        self.data = data
        self.address = address
        self.file = data / METADATA_FILE

    def schema(self) -> Schema:
        """Return the migrations that were applied.

        Raises `StorageOpenError`, `StorageUnreachableError`.
        """
        if self.address is None:
            marker, has_table = self.file, "(SELECT 1 FROM sqlite_schema WHERE name = '{}')"
        else:
            marker, has_table = self.data / POSTGRES_ID_FILE, "to_regclass('{}')"
        if not marker.exists():
            return frozenset()
        with self.connect() as connection:
            if not _select_int(connection, f"{has_table.format('_sqlite_migrations')} IS NOT NULL"):
                return frozenset()
            text = "SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'"
            return frozenset(name for (name,) in connection.all(text))

    def size(self) -> int:
        """Estimate the size of a copy in bytes."""
        if self.address is None:
            return sum(path.stat().st_size for path in (self.file, self._wal) if path.exists())
        with self.connect() as connection:
            return _select_int(connection, "pg_database_size(current_database())")

    def has_users(self) -> bool:
        """Return whether there is any account."""
        with self.connect() as connection:
            return connection.one("SELECT 1 FROM users LIMIT 1") is not None

    def copy(self, target: Path, checkpoint: Callable[[int], None]) -> None:
        """Copy to the new SQLite file `target` and verify it. Raises `StorageOpenError`.

        Corruption that is also in the original does not fail the copy.
        """
        schema = self.schema()
        target.touch(0o600)
        with self.connect(claim=True) as source:
            if self.address is None:
                with closing(SqliteSnapshot(self.file)) as snapshot:
                    snapshot.begin()
                    snapshot.copy(target, checkpoint)
            else:
                engine = import_postgres()(self.address, "", new=False, readonly=True)
                with closing(engine.open_snapshot()) as rows:
                    rows.begin()
                    rows.copy(
                        target, checkpoint, [m for m in load_migrations() if m.name in schema]
                    )
                source.set_foreign_keys(False)  # Counting a large table can take long.
            if not _is_equal(source, target) and not source.check_integrity():
                raise StorageOpenError(
                    f"The copy {target} differs from the metadata. Check the disk."
                )

    def roll_back(
        self,
        earlier: Path,
        schema: Schema,
        later: Path,
        before_commit: Callable[[SqlConnection], None],
    ) -> None:
        """Atomically replace the PostgreSQL data with the SQLite file `earlier`.

        `schema` belongs to `earlier`, and `later` is a copy of the replaced data. `before_commit`
        runs in the same transaction.
        """
        assert self.address is not None
        with open_immutable(later) as sql:
            tables = table_names(sql)
        engine = import_postgres()(self.address, self.id(), new=False)
        known = [
            migration
            for migration in load_migrations(engine.skipped_migrations)
            if migration.name in schema
        ]
        engine.roll_back(earlier, known, tables, before_commit)

    def checkpoint_wal(self) -> None:
        """Checkpoint and remove the WAL, which would corrupt a replacement file."""
        self.schema()  # The last connection that closes moves the log into the file.
        if self._wal.exists():
            raise StorageOpenError(
                f"Another program has opened {self.file}. Close it, and try again."
            )

    def id(self) -> str:
        """Return the ID of the PostgreSQL database, or an empty string for SQLite."""
        return read_storage_id(self.data / POSTGRES_ID_FILE)

    @property
    def _wal(self) -> Path:
        return Path(f"{self.file.resolve()}-wal")

    def edit(self) -> AbstractContextManager[SqlConnection]:
        """Claim the metadata, and connect for changes."""
        return open_writable(self.file) if self.address is None else self.connect(claim=True)

    @contextmanager
    def connect(self, *, claim: bool = False) -> Generator[SqlConnection]:
        """Connect.

        With `claim`, no other server can use the PostgreSQL database in the meantime.
        """
        if self.address is None:
            require_intact_wal(self.file)
        engine = (
            SqliteEngine(self.file, readonly=True)
            if self.address is None
            else import_postgres()(
                self.address, self.id() if claim else "", new=False, fence=self.fence
            )
        )
        try:
            with closing(engine.connect(write=claim)) as connection:
                yield connection
        except Exception as error:
            translated = engine.translate_error(error)
            if translated is error:
                raise
            if isinstance(translated, DatabaseUnavailableError):
                if translated.failure is FailureKind.OPERATOR:
                    raise StorageOpenError(str(translated)) from error
                raise StorageUnreachableError(str(translated), "metadata") from error
            raise translated from error


def _select_int(connection: SqlConnection, expression: str) -> int:
    row = connection.one(f"SELECT {expression}")
    assert row is not None
    return int(row[0])


def _is_equal(source: SqlConnection, copy: Path) -> bool:
    """Return whether a copy is intact, and each table has as many rows as the original."""
    with open_immutable(copy) as sql:
        try:
            counts = [f"count(*) FROM {name}" for name in table_names(sql)]
            return sql.execute("PRAGMA quick_check(1)").fetchone() == ("ok",) and all(
                _select_int(source, count) == _select_int(SqliteConnection(sql), count)
                for count in counts
            )
        except sqlite3.DatabaseError:
            return False
