"""Reads and replaces metadata of any version without migrating them, in SQLite or PostgreSQL."""

import sqlite3
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from hearth.core.ports.backups import METADATA
from hearth.core.ports.failures import Unavailable, Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.store.metadata import postgres
from hearth.store.sql.database import Connection
from hearth.store.sql.migrate import migrations
from hearth.store.sql.sqlite import Sqlite, SqliteConnection, SqliteInstant
from hearth.store.sql.sqlite_tools import sqlite_tools
from hearth.store.whole import ELSEWHERE

if TYPE_CHECKING:
    from hearth.store.sql.postgres_claim import Owned

Schema = frozenset[str]
"""The names of the migrations that metadata have, or that a version knows."""


def known_schema() -> Schema:
    """Return the migrations of this version."""
    return frozenset(each.name for each in migrations())


@contextmanager
def frozen(path: Path) -> Generator[sqlite3.Connection]:
    """Open an SQLite file that nothing changes. No files appear beside it."""
    with closing(sqlite3.connect(f"{path.absolute().as_uri()}?immutable=1", uri=True)) as sql:
        yield sql


def table_names(sql: sqlite3.Connection) -> list[str]:
    """Return the tables of an SQLite file, without those of SQLite and of the migrations."""
    return [name for name in sqlite_tools(sql).table_names() if "sqlite_" not in name]


class StoredMetadata:
    """The metadata of the data directory `data`. `address` is the setting `metadata`.

    `owned` is the slot that this node of a cluster owns.
    """

    def __init__(self, data: Path, address: str | None, owned: "Owned | None" = None) -> None:
        self.owned = owned
        self.data = data
        self.address = address
        self.file = data / METADATA

    def schema(self) -> Schema:
        """Return the migrations that were applied. Raises `Unusable`, `Unreachable`."""
        if self.address is None:
            there, has_table = self.file, "(SELECT 1 FROM sqlite_schema WHERE name = '{}')"
        else:
            there, has_table = self.data / ELSEWHERE, "to_regclass('{}')"
        if not there.exists():
            return frozenset()
        with self.connected() as connection:
            if not _number(connection, f"{has_table.format('_sqlite_migrations')} IS NOT NULL"):
                return frozenset()
            text = "SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'"
            return frozenset(name for (name,) in connection.all(text))

    def size(self) -> int:
        """Return about how many bytes a copy takes."""
        if self.address is None:
            return sum(each.stat().st_size for each in (self.file, self._wal) if each.exists())
        with self.connected() as connection:
            return _number(connection, "pg_database_size(current_database())")

    def has_users(self) -> bool:
        """Return whether there is any account."""
        with self.connected() as connection:
            return connection.one("SELECT 1 FROM users LIMIT 1") is not None

    def copy(self, target: Path, breathe: Callable[[int], None]) -> None:
        """Write the new SQLite file `target`, and compare it with the original. Raises `Unusable`.

        Damage that the original has too is no reason to refuse the copy.
        """
        schema = self.schema()
        target.touch(0o600)
        with self.connected(claim=True) as source:
            if self.address is None:
                with closing(SqliteInstant(self.file)) as instant:
                    instant.begin()
                    instant.copy(target, breathe)
            else:
                engine = postgres()(self.address, "", new=False, only_reads=True)
                with closing(engine.instant()) as rows:
                    rows.begin()
                    rows.copy(target, breathe, [m for m in migrations() if m.name in schema])
                source.enforce(False)  # Counting a large table can take long.
            if not _is_equal(source, target) and not source.damage():
                raise Unusable(f"The copy {target} differs from the metadata. Check the disk.")

    def put_back(
        self, earlier: Path, schema: Schema, later: Path, also: Callable[[Connection], None]
    ) -> None:
        """Replace what PostgreSQL has by the SQLite file `earlier`, whole or not at all.

        `schema` is that of `earlier`, and `later` is a copy of what is replaced. `also` runs in the
        same transaction.
        """
        assert self.address is not None
        with frozen(later) as sql:
            tables = table_names(sql)
        engine = postgres()(self.address, self.id(), new=False)
        known = [each for each in migrations(engine.without) if each.name in schema]
        engine.go_back(earlier, known, tables, also)

    def settle(self) -> None:
        """Leave the SQLite file without a write-ahead log, which would damage another file."""
        self.schema()  # The last connection that closes moves the log into the file.
        if self._wal.exists():
            raise Unusable(f"Another program has opened {self.file}. End it, and try again.")

    def id(self) -> str:
        """Return the ID of the PostgreSQL database, or an empty text for SQLite."""
        mark = self.data / ELSEWHERE
        return mark.read_text().strip() if mark.exists() else ""

    @property
    def _wal(self) -> Path:
        return Path(f"{self.file.resolve()}-wal")

    @contextmanager
    def connected(self, *, claim: bool = False) -> Generator[Connection]:
        """Connect. With `claim`, no other server can use the PostgreSQL database meanwhile."""
        engine = (
            Sqlite(self.file, only_reads=True)
            if self.address is None
            else postgres()(self.address, self.id(), new=False, owned=self.owned)
        )
        try:
            with closing(engine.connect(write=claim)) as connection:
                yield connection
        except Exception as error:
            meaning = engine.meaning(error)
            if meaning is error:
                raise
            if isinstance(meaning, Unavailable):
                if meaning.failure is Failure.OPERATOR:
                    raise Unusable(str(meaning)) from error
                raise Unreachable(str(meaning), "metadata") from error
            raise meaning from error


def _number(connection: Connection, expression: str) -> int:
    row = connection.one(f"SELECT {expression}")
    assert row is not None
    return int(row[0])


def _is_equal(source: Connection, copy: Path) -> bool:
    """Return whether a copy is sound, and each table has as many rows as the original."""
    with frozen(copy) as sql:
        try:
            counts = [f"count(*) FROM {name}" for name in table_names(sql)]
            return sql.execute("PRAGMA quick_check(1)").fetchone() == ("ok",) and all(
                _number(source, each) == _number(SqliteConnection(sql), each) for each in counts
            )
        except sqlite3.DatabaseError:
            return False
