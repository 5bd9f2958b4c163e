"""The SQLite engine (version 3.38 or later)."""

import os
import sqlite3
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.ports.errors import (
    ConflictError,
    DamagedMetadataError,
    DatabaseUnavailableError,
    StorageFullError,
    StorageOpenError,
)
from hearth.core.retry import FailureKind
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.sql.database import Cascade, Database, Deferred, Row, SqlConnection, Value
from hearth.store.sql.integrity import REPAIR_HINT, find_faults
from hearth.store.sql.sqlite_tools import sqlite_tools
from hearth.store.suspicion import report_suspicion

_READONLY_CACHE_KIB = 256
"""Page cache per read-only connection. Every write invalidates it anyway."""

_BUSY_TIMEOUT_MS = 10_000
"""Maximum wait for another process, such as an operator's shell or a backup program."""

_CONFLICT_CODES = frozenset(
    {
        sqlite3.SQLITE_CONSTRAINT_UNIQUE,
        sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY,
        sqlite3.SQLITE_CONSTRAINT_FOREIGNKEY,
    }
)

_DISK_FULL_CODES = frozenset(
    {
        sqlite3.SQLITE_FULL,
        # SQLite reports a quota and a full shared-memory file by these codes.
        sqlite3.SQLITE_IOERR_WRITE,
        sqlite3.SQLITE_IOERR_SHMSIZE,
    }
)

_UNAVAILABLE_CODES = {
    sqlite3.SQLITE_BUSY: FailureKind.TEMPORARY,  # Another program holds the write lock.
    sqlite3.SQLITE_PROTOCOL: FailureKind.TEMPORARY,  # A lost race for a WAL lock.
    sqlite3.SQLITE_CANTOPEN: FailureKind.OPERATOR,
    sqlite3.SQLITE_IOERR: FailureKind.OPERATOR,
    sqlite3.SQLITE_NOLFS: FailureKind.OPERATOR,
    sqlite3.SQLITE_PERM: FailureKind.OPERATOR,
}
"""Primary result codes after which the same statement can succeed later."""

_BAD_BLOCK_CODES = frozenset({sqlite3.SQLITE_IOERR_READ, sqlite3.SQLITE_IOERR_CORRUPTFS})

_GARBLED_ERRORS = msgspec.DecodeError, UnicodeDecodeError, sqlite3.OperationalError
"""A query raises these if a page is well-formed, but a value or the schema on it is not."""

_RETRY_AFTER_S = 5

_BACKUP_PAGES, _PAGE_BYTES = 1_024, 4_096
"""Pages that are copied at a time, and the size of each."""

_COPY_SUFFIX = ".compacting"

_COUNT_SCHEMA = "SELECT count(*) FROM sqlite_schema"

_CASCADES = """
SELECT t.name, group_concat(f."from"), f."table", group_concat(f."to")
FROM sqlite_schema t, pragma_foreign_key_list(t.name) f
WHERE t.type = 'table' AND f.on_delete = 'CASCADE' GROUP BY t.name, f.id
"""

_FLUSH_PAGES, _CANCEL_STEPS = 256, 500_000
"""During a compaction: pages between two flushes, and steps between two checks for cancellation."""

_decode_rows = msgspec.json.Decoder(list[list[Any]]).decode


class SqliteConnection:
    """`SqlConnection` on sqlite3 in autocommit mode, where only `begin` opens a transaction."""

    placeholders: Mapping[type, str] = {int: "?", str: "?", bytes: "?"}
    row_id_column = "rowid"
    is_shareable = False

    def __init__(self, raw: sqlite3.Connection) -> None:
        self._raw = raw
        self._is_reading = False

    def empty_wal(self) -> None:
        """Move the WAL into the file, unless a reader or a full disk prevents it."""
        self._raw.execute("PRAGMA busy_timeout = 0")
        with suppress(sqlite3.Error):
            self._raw.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
        self._raw.execute(f"PRAGMA busy_timeout = {_BUSY_TIMEOUT_MS}")

    def set_progress_handler(self, work: Callable[[], None]) -> None:
        """Call `work` after every few hundred steps of a statement."""
        self._raw.set_progress_handler(work, 300)

    def interrupt(self) -> None:
        """End the running statement. Any thread may call this."""
        self._raw.interrupt()

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        self._raw.execute(sql, parameters)

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        return self._raw.execute(sql, parameters).fetchone()

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        return self._raw.execute(sql, parameters).fetchall()

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        """Return the rows of SELECT `columns` `source`, fetched as a single JSON string.

        sqlite3 releases the GIL for every row. Next to a busy event loop, 2,000 rows took 22 s that
        way. As one string, 50,000 rows take 0.07 s.
        """
        names = ", ".join(f"c{i}" for i in range(len(columns)))
        inner = ", ".join(f"{column} AS c{i}" for i, column in enumerate(columns))
        # The aggregate gets the rows in the order of the inner SELECT. SQLite ignores this order
        # only for count, min and max.
        sql = f"SELECT json_group_array(json_array({names})) FROM (SELECT {inner} {source})"  # noqa: S608
        row = self._raw.execute(sql, parameters).fetchone()
        return _decode_rows(row[0])

    # There are no round trips to save, so a read runs only if its result is needed.

    def request_one(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[Row | None]:
        return partial(self.one, sql, parameters)

    def request_all(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[list[Row]]:
        return partial(self.all, sql, parameters)

    def request_bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> Deferred[list[list[Any]]]:
        return partial(self.bulk, columns, source, parameters)

    def in_condition(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        # The statement stays the same for any number of values, so SQLite can keep it prepared.
        parameter = msgspec.json.encode(list(values)).decode()
        return f"{column} IN (SELECT value FROM json_each(?))", parameter  # noqa: S608

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        chosen = (f"json_extract(value, '$[{i}]') AS {name}" for i, name in enumerate(columns))
        rows = msgspec.json.encode([*zip(*columns.values(), strict=True)]).decode()
        # Without a limit, SQLite would parse the JSON again for each row that is joined to it.
        return f"(SELECT {', '.join(chosen)} FROM json_each(?) LIMIT -1)", [rows]  # noqa: S608

    def like(self, column: str) -> str:
        return f"{column} LIKE ? ESCAPE '!'"  # It ignores case. `lower` would double a scan's time.

    def non_ascii(self, column: str) -> str:
        return f"length(CAST({column} AS BLOB)) > length({column})"

    def to_hex(self, column: str) -> str:
        return f"hex({column})"

    def begin(self, write: bool) -> None:
        self._raw.execute("BEGIN IMMEDIATE" if write else "BEGIN")
        self._is_reading = not write

    def commit(self) -> None:
        try:
            self._raw.execute("COMMIT")
        except sqlite3.DatabaseError:
            if not self._is_reading:
                raise
            self.rollback()  # SQLite refuses after a bad page, even if the read did without it.

    def was_committed(self, n: int) -> bool:
        """Never called: a commit to a file is never in doubt."""
        raise NotImplementedError

    def rollback(self) -> None:
        # A full disk has already ended it.
        if self._raw.in_transaction:
            self._raw.execute("ROLLBACK")

    def set_foreign_keys(self, on: bool) -> None:
        """Switch foreign keys on or off, outside a transaction.

        Rebuilding a table needs them off. Otherwise DROP TABLE first deletes its rows, and the rows
        of other tables that refer to them.
        """
        self._raw.execute(f"PRAGMA foreign_keys = {int(on)}")

    def check_foreign_keys(self) -> list[str]:
        return [
            f"Row {rowid} of table {table} references a row in {parent} that does not exist."
            for table, rowid, parent, _ in self._raw.execute("PRAGMA foreign_key_check")
        ]

    def require_indexes(self) -> None:
        """Do nothing: SQLite has no statistics here, and prefers indexes."""

    def list_cascades(self) -> list[Cascade]:
        return [Cascade(*row) for row in self.all(_CASCADES)]

    def check_integrity(self) -> list[str]:
        """Return a message for each damaged table, or for damage outside of all tables."""
        return find_faults(self._raw)

    def compact(self, reserve_bytes: int, cancelled: Callable[[], bool], *fts_tables: str) -> None:
        """Optimize `fts_tables`, rebuild the file from its rows, and empty the WAL.

        `secure_delete` alone leaves copies of rows behind when pages are rebalanced. A plain VACUUM
        would put its copy into the system's temporary directory. The file changes in one
        transaction. Raises `StorageFullError`, `StorageOpenError`, sqlite3.Error.
        """
        raw = self._raw
        path = Path(raw.execute("PRAGMA database_list").fetchone()[2])
        copy = Path(f"{path}{_COPY_SUFFIX}")

        def pragma(name: str) -> int:
            return raw.execute(f"PRAGMA {name}").fetchone()[0]

        def flush(*progress: int) -> None:
            """Flush in small steps, because new messages would wait behind a large one."""
            if cancelled():
                raise StorageOpenError("The compaction was canceled.")
            with open(f"{path}-wal", "rb") as wal:
                os.fsync(wal.fileno())

        used_bytes = (pragma("page_count") - pragma("freelist_count")) * pragma("page_size")
        if free_bytes(path) < (needed := (3 if fts_tables else 2) * used_bytes + reserve_bytes):
            raise disk_full_error(path.parent, needed)
        raw.set_progress_handler(cancelled, _CANCEL_STEPS)
        try:
            for table in fts_tables:
                sqlite_tools(raw).table(table).optimize()
            version = pragma("data_version")
            copy.touch(0o600)
            raw.execute("VACUUM INTO ?", (str(copy),))
            if pragma("data_version") != version:
                raise StorageOpenError(f"Another program is writing to {path}.")
            # If the copy was deleted, a writable connection would put an empty one in its place.
            with closing(sqlite3.connect(f"{copy.as_uri()}?mode=ro", uri=True)) as source:
                if source.execute(_COUNT_SCHEMA).fetchall() != self.all(_COUNT_SCHEMA):
                    raise StorageOpenError(f"Another program has changed {copy}.")
                source.backup(raw, pages=_FLUSH_PAGES, progress=flush)
        finally:
            raw.set_progress_handler(None, 0)
            copy.unlink(missing_ok=True)
            is_blocked = pragma("wal_checkpoint(TRUNCATE)")
        if is_blocked:
            raise StorageOpenError(f"A long read keeps old pages of {path} in use.")

    def close(self) -> None:
        self._raw.close()


class SqliteEngine:
    """SQLite on a file, or in memory for tests. Memory is lost after `close`.

    With `readonly`, no connection can write, because another process does.
    """

    keywords: Mapping[str, str] = {"ID": "INTEGER", "BYTES": "BLOB", "STRICT": "STRICT"}
    skipped_migrations: frozenset[str] = frozenset()
    long_readers = 1
    """A second one would compete for the GIL, and leave no thread for tokens and permissions."""

    def __init__(self, path: Path | None, readers: int = 2, *, readonly: bool = False) -> None:
        self._path = path
        self._readonly = readonly
        # Shared in-memory connections lock whole tables and never wait, so tests use only one.
        self.readers = readers if path else 0

    def connect(self, write: bool) -> SqliteConnection:
        """Return a new connection. A new file is readable by its owner only."""
        write = write and not self._readonly
        if self._path and write:
            self._path.touch(mode=0o600)
            for suffix in (_COPY_SUFFIX, f"{_COPY_SUFFIX}-journal"):  # A crash can leave them.
                with suppress(OSError):
                    os.unlink(f"{self._path.resolve()}{suffix}")
        raw = sqlite3.connect(
            self._path or ":memory:",
            isolation_level=None,
            check_same_thread=False,
            cached_statements=256,
        )
        pragmas = [f"busy_timeout = {_BUSY_TIMEOUT_MS}", "foreign_keys = ON", "secure_delete = ON"]
        # WAL lets readers run alongside the writer. FULL makes each commit durable.
        pragmas += ["journal_mode = WAL", "synchronous = FULL"] if write else ["query_only = ON"]
        if not write:
            pragmas.append(f"cache_size = -{_READONLY_CACHE_KIB}")
        try:
            for pragma in pragmas:
                raw.execute(f"PRAGMA {pragma}")
        except BaseException:
            raw.close()
            raise
        return SqliteConnection(raw)

    def open_snapshot(self) -> "SqliteSnapshot":
        assert self._path is not None, "an in-memory database cannot be copied"
        return SqliteSnapshot(self._path)

    def translate_error(self, error: Exception) -> Exception:
        code: int | None = getattr(error, "sqlite_errorcode", None)
        if code in (None, sqlite3.SQLITE_ERROR) and isinstance(error, _GARBLED_ERRORS):
            self._suspect(error)
        if code is None:
            return error
        if code in _CONFLICT_CODES:
            return ConflictError(str(error))
        folder = Path() if self._path is None else self._path.parent
        if code in _DISK_FULL_CODES:
            return disk_full_error(folder)
        # The low byte is the primary result code: a file can be read-only for several reasons.
        if code & 0xFF == sqlite3.SQLITE_READONLY:
            return StorageFullError(f"{self._path} cannot be written: {error}.", "disk read-only")
        if code & 0xFF in (sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CORRUPT):
            hint = self._suspect(error)
            kind = DamagedMetadataError if hint else StorageOpenError
            return kind(f"{self._path} cannot be read: {error}.{hint}")
        if failure := _UNAVAILABLE_CODES.get(code & 0xFF):
            hint = self._suspect(error) if code in _BAD_BLOCK_CODES else ""
            return DatabaseUnavailableError(
                f"{self._path} cannot be used: {error}.{hint}", _RETRY_AFTER_S, failure
            )
        return error

    def _suspect(self, error: Exception) -> str:
        """Ask for a check of the metadata, and return the remedy. Search indexes need neither."""
        if self._path is None or self._path.name != METADATA_FILE:
            return ""
        # The error's text can quote a row.
        report_suspicion(f"{METADATA_FILE}: {type(error).__name__}")
        return f" {REPAIR_HINT}"


async def compact_sqlite(database: Database, reserve_bytes: int, *fts_tables: str) -> None:
    """Run `SqliteConnection.compact`. Reads continue, and writes wait."""
    cancelled = threading.Event()

    def compact(connection: SqlConnection) -> None:
        assert isinstance(connection, SqliteConnection)
        connection.compact(reserve_bytes, cancelled.is_set, *fts_tables)

    try:
        await database.maintain(compact)
    finally:
        cancelled.set()


class SqliteSnapshot:
    """A consistent view of the data from `begin` until `close`."""

    def __init__(self, path: Path) -> None:
        self._raw = sqlite3.connect(
            f"{path.absolute().as_uri()}?mode=ro",
            uri=True,
            isolation_level=None,
            check_same_thread=False,
        )

    def begin(self) -> None:
        self._raw.execute("BEGIN")
        # SQLite begins its transaction with the first read.
        self._raw.execute("SELECT count(*) FROM sqlite_master").fetchone()

    def pause_leaders(self) -> AbstractContextManager[None]:
        """Do nothing, because only one process writes."""
        return nullcontext()

    def copy(self, target: Path, checkpoint: Callable[[int], None]) -> None:
        """Write the data to the new SQLite file `target`."""
        copy = sqlite3.connect(target, isolation_level=None)
        try:
            for pragma in ("journal_mode = OFF", "synchronous = OFF"):
                copy.execute(f"PRAGMA {pragma}")

            def progress(status: int, remaining: int, total: int) -> None:
                checkpoint(_BACKUP_PAGES * _PAGE_BYTES)

            self._raw.backup(copy, pages=_BACKUP_PAGES, progress=progress)
        finally:
            copy.close()

    def rows(self, table: str, columns: list[str]) -> Iterator[list[tuple[Any, ...]]]:
        """Yield all rows of a table in batches."""
        cursor = self._raw.execute(f"SELECT {', '.join(columns)} FROM {table}")  # noqa: S608
        while rows := cursor.fetchmany(_BACKUP_PAGES):
            yield rows

    def close(self) -> None:
        self._raw.close()
