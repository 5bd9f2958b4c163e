"""Copies the metadata of a server between SQLite and PostgreSQL, and compares both sides."""

import hashlib
import secrets
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from msgspec import Struct

from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.operator.stamps import database_stamps
from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.metadata.backends import import_postgres
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.sqlite import SqliteEngine
from hearth.store.transfer.stamps import add_to_history, read_history
from hearth.util.atomic_write import write_atomically

if TYPE_CHECKING:
    from hearth.store.sql.postgres import PostgresEngine

_MODULUS = 1 << 256


class TableChecksum(Struct, frozen=True):
    """A table's row count and order-independent hash."""

    rows: int
    hash: str


TableChecksums = dict[str, TableChecksum]


def claim_target(new: Path, address: str, known: str, former: str, source: SqlConnection) -> None:
    """Claim the target database, so that no other server uses it during the transfer.

    `known` is the ID of the server's current database, and `former` that of one used before an
    earlier transfer. Raises `StorageOpenError`.
    """
    id_file = new / POSTGRES_ID_FILE
    if not id_file.exists():
        write_atomically(id_file, f"{former or secrets.token_hex(16)}\n".encode())
    id = _read_id(id_file)
    if known and _get_database_id(address) == known:
        raise StorageOpenError("Both config files specify the same PostgreSQL database.")
    with closing(_target_engine(address, id).connect(write=True)) as target:
        _require_known_content(target, source, id)


def stamp_source(new: Path, source: SqlConnection) -> None:
    """Add a stamp for the copy to carry into the target, which then rejects earlier snapshots."""
    add_to_history(source, database_stamps(_read_id(new / POSTGRES_ID_FILE)))


def _require_known_content(target: SqlConnection, source: SqlConnection, id: str) -> None:
    """Raise `StorageOpenError` unless the source descends from all that the target holds."""
    if not target.all("SELECT 1 WHERE to_regclass('cursors') IS NOT NULL"):
        return
    kind = database_stamps(id)
    if read_history(target, kind).keys() - read_history(source, kind).keys():
        raise StorageOpenError(
            "Another copy of this server has used the target database, so it stays as it is. Run"
            " this command on the server with the newest data, or set storage.metadata to an empty"
            " database in the new config file."
        )


class DatabaseLock:
    """A PostgreSQL database that no other server can use until `close`."""

    def __init__(self, data: Path, address: str) -> None:
        """`data` is the directory that the database belongs to. Raises `StorageOpenError`."""
        engine = import_postgres()(address, _read_id(data / POSTGRES_ID_FILE), new=False)
        self.connection = engine.connect(write=True)
        self._pid = self.connection.one("SELECT pg_backend_pid()")

    def require_held(self) -> None:
        """Raise `StorageOpenError` if the lock was lost."""
        if self.connection.one("SELECT pg_backend_pid()") != self._pid:
            raise StorageOpenError(
                "Another Hearth has used the database, or the connection was lost. Nothing was"
                " switched. Stop Hearth on all machines, and run the command again."
            )

    def clear_cluster_state(self) -> None:
        """Clear the cluster's shared state, which names the message and file backends."""
        self.connection.execute("DROP TABLE IF EXISTS hearth_shared, hearth_voters")

    def close(self) -> None:
        """Release the database."""
        self.connection.close()


def copy_metadata(
    data: Path,
    new: Path,
    source_url: str | None,
    target_url: str | None,
    checkpoint: Callable[[int], None],
) -> tuple[TableChecksums, TableChecksums]:
    """Copy all metadata and return the verified checksums. Writes must be stopped.

    A URL of None means SQLite. Raises `StorageOpenError`, `StorageError` or
    `DatabaseUnavailableError`.
    """
    stage = new / METADATA_FILE
    stage.unlink(missing_ok=True)
    source = _readonly_engine(data, source_url)
    try:
        _require_current(source)
        with closing(source.open_snapshot()) as snapshot:
            snapshot.begin()
            stage.touch(0o600)
            snapshot.copy(stage, checkpoint)
        columns = _columns(stage)
        before = _checksum_tables(source, columns)
    except Exception as error:  # noqa: BLE001 - raised again
        _raise_translated(source, error)
    target = _readonly_engine(new, target_url)
    try:
        if target_url is not None:
            _target_engine(target_url, _read_id(new / POSTGRES_ID_FILE)).load_sqlite(
                stage, overwrite=True
            )
            stage.unlink()
        return before, _checksum_tables(target, columns)
    except Exception as error:  # noqa: BLE001 - raised again
        _raise_translated(target, error)


def _raise_translated(engine: "SqliteEngine | PostgresEngine", error: Exception) -> NoReturn:
    """Raise `error` as translated by `engine`."""
    if (translated := engine.translate_error(error)) is error:
        raise error
    raise translated from error


def _read_id(path: Path) -> str:
    return path.read_text().strip() if path.exists() else ""


def _get_database_id(address: str) -> str:
    """Return the ID of the data directory that a database belongs to, or an empty string."""
    with closing(
        import_postgres()(address, "", new=False, readonly=True).connect(False)
    ) as connection:
        known = connection.one("SELECT to_regclass('hearth_server') IS NOT NULL")
        row = connection.one("SELECT id FROM hearth_server") if known and known[0] else None
    return "" if row is None else row[0]


def _target_engine(address: str, id: str) -> "PostgresEngine":
    return import_postgres()(address, id, new=True)


def _readonly_engine(folder: Path, address: str | None) -> "SqliteEngine | PostgresEngine":
    """Return the engine with the metadata of a folder, read-only."""
    if address is None:
        return SqliteEngine(folder / METADATA_FILE, readonly=True)
    return import_postgres()(address, "", new=False, readonly=True)


def _require_current(engine: "SqliteEngine | PostgresEngine") -> None:
    """Raise `StorageOpenError` if another version of Hearth has written this metadata."""
    with closing(engine.connect(write=False)) as connection:
        text = "SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'"
        applied = {name for (name,) in connection.all(text)}
    if applied != {migration.name for migration in load_migrations()}:
        raise StorageOpenError(
            "The metadata was written by another version of Hearth. Start this version once with"
            " the current settings, stop it, and run the command again."
        )


def _columns(stage: Path) -> list[tuple[str, list[str]]]:
    """Return the columns of each table."""
    from hearth.store.sql.postgres_copy import list_tables

    with closing(sqlite3.connect(stage)) as copy:
        return sorted(list_tables(copy))


def _checksum_tables(
    engine: "SqliteEngine | PostgresEngine", columns: list[tuple[str, list[str]]]
) -> TableChecksums:
    checksums: TableChecksums = {}
    with closing(engine.open_snapshot()) as snapshot:
        snapshot.begin()
        for table, names in columns:
            count = total = 0
            for rows in snapshot.rows(table, names):
                count += len(rows)
                for row in rows:
                    digest = hashlib.sha256(repr([*map(_normalize, row)]).encode()).digest()
                    total += int.from_bytes(digest)
            checksums[table] = TableChecksum(count, f"{total % _MODULUS:064x}")
    return checksums


def _normalize(value: Any) -> Any:
    """Normalize a value across engines. PostgreSQL cannot store NUL characters."""
    if isinstance(value, str):
        return value.replace("\0", "\ufffd")
    return value
