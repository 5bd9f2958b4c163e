"""The PostgreSQL engine (version 15 or later), built on psycopg.

All SQL dialect differences live here and in `sqlite.py`.
"""

import re
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from functools import lru_cache
from itertools import count
from pathlib import Path
from typing import Any

import psycopg
from psycopg import errors

from hearth.core.ports.errors import (
    ConflictError,
    DatabaseUnavailableError,
    StorageFullError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.sql.database import Cascade, CommitInDoubtError, DeadlockError, Row, Value
from hearth.store.sql.migrate import Migration, load_migrations, migrate, rebuild_schema
from hearth.store.sql.postgres_claim import DatabaseClaim, FencingToken
from hearth.store.sql.postgres_connection import (
    RETRY_AFTER_S,
    RawConnection,
    Reconnector,
    describe_database,
    describe_error,
    parse_postgres_url,
)
from hearth.store.sql.postgres_copy import (
    PostgresSnapshot,
    copy_from_sqlite,
    create_sqlite,
    replace_nul,
)
from hearth.store.sql.postgres_errors import classify

_BEGIN_WRITE = "BEGIN ISOLATION LEVEL READ COMMITTED"
"""Overrides a stricter default, under which concurrent leaders would abort each other."""

_REQUIRE_INDEXES = """
SELECT set_config('plan_cache_mode', 'force_custom_plan', true), set_config(name, 'off', true)
FROM unnest(ARRAY['enable_seqscan', 'enable_hashjoin', 'enable_mergejoin', 'enable_material']) name
"""

_CASCADES = """
SELECT c.conrelid::regclass::text, string_agg(own.attname, ',' ORDER BY k.n),
    c.confrelid::regclass::text, string_agg(other.attname, ',' ORDER BY k.n)
FROM pg_constraint c, unnest(c.conkey, c.confkey) WITH ORDINALITY AS k (own, other, n),
    pg_attribute own, pg_attribute other
WHERE c.contype = 'f' AND c.confdeltype = 'c' AND c.connamespace = current_schema()::regnamespace
    AND (own.attrelid, own.attnum) = (c.conrelid, k.own)
    AND (other.attrelid, other.attnum) = (c.confrelid, k.other)
GROUP BY c.oid, c.conrelid, c.confrelid
"""

_FETCH_SIZE = 500
"""Rows decoded per fetch. Decoding blocks the event loop."""


class PostgresConnection:
    """`SqlConnection` that reconnects after failures.

    A transaction is bound to one raw connection, and fails as a whole if that is lost.
    """

    placeholders: Mapping[type, str] = {int: "?::bigint", str: "?::text", bytes: "?::bytea"}
    row_id_column = "ctid"

    def __init__(self, reconnector: Reconnector, claim: DatabaseClaim | None = None) -> None:
        """Only the write connection has a `claim`."""
        self._reconnector = reconnector
        self._claim = claim
        self.raw: RawConnection | None = None
        """The raw connection of the open transaction."""
        self._n = 0
        self._row_address = ""

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        self._run(sql, parameters)

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        return self._run(sql, parameters).fetchone()

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        return self._run(sql, parameters).fetchall()

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        cursor = self._run(f"SELECT {', '.join(columns)} {source}", parameters)
        result: list[list[Any]] = []
        while rows := cursor.fetchmany(_FETCH_SIZE):
            result += map(list, rows)
        return result

    def in_condition(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        return f"{column} = ANY (?::bigint[])", _array(values)

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        chosen = ", ".join(f"unnest(?::bigint[]) AS {name}" for name in columns)
        return f"(SELECT {chosen})", [_array(column) for column in columns.values()]

    def non_ascii(self, column: str) -> str:
        return f"octet_length({column}) > length({column})"

    def to_hex(self, column: str) -> str:
        return f"upper(encode({column}, 'hex'))"

    def begin(self, write: bool) -> None:
        self.raw = self._reconnector.get()
        if not write:
            self._run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", prepare=False)
        elif self._claim is None:
            self._run(_BEGIN_WRITE, prepare=False)
        else:
            self._n, statement = self._claim.next_transaction()
            try:
                result = self._run(f"{_BEGIN_WRITE}; {statement}", prepare=False)
            except psycopg.Error:
                self.rollback()
                raise
            result.nextset()
            if (row := result.fetchone()) is None:
                self.rollback()
                raise DatabaseUnavailableError(
                    "Another node has taken over as leader.", RETRY_AFTER_S
                )
            self._row_address = row[0]

    def commit(self) -> None:
        raw, claim = self.raw, self._claim
        assert raw is not None
        if claim is not None:
            claim.set_in_doubt(self._n)
        try:
            result = self._run("COMMIT", prepare=False).statusmessage
        except psycopg.Error as error:
            if claim is not None:
                if raw.closed:
                    raise CommitInDoubtError(self._n, error) from error
                claim.set_in_doubt(None)
            raise
        if claim is not None:
            claim.set_in_doubt(None)
            claim.row_address = self._row_address or claim.row_address
        self.raw, self._n = None, 0
        if result != "COMMIT":  # A statement has failed, and its error was ignored.
            raise RuntimeError("the transaction was rolled back")

    def was_committed(self, n: int) -> bool:
        self._reconnector.get()
        assert self._claim is not None
        return self._claim.pop_outcome(n)

    def rollback(self) -> None:
        raw, self.raw, self._n = self.raw, None, 0
        if raw is None or raw.closed:
            return
        try:
            raw.execute(b"ROLLBACK")
        except psycopg.Error as error:
            self._reconnector.discard(raw, describe_error(error))

    def set_foreign_keys(self, on: bool) -> None:
        """Allow long statements while foreign keys are off: only migrations call this.

        PostgreSQL alters tables in place, so its foreign keys stay on.
        """
        self._reconnector.get().allow_long_statements(not on)

    def check_foreign_keys(self) -> list[str]:
        """Return nothing: PostgreSQL never lets a row refer to a missing one."""
        return []

    def require_indexes(self) -> None:
        self.execute(_REQUIRE_INDEXES)

    def list_cascades(self) -> list[Cascade]:
        return [Cascade(*row) for row in self.all(_CASCADES)]

    def check_integrity(self) -> list[str]:
        """Return nothing: PostgreSQL has tools of its own for this, such as `pg_amcheck`."""
        return []

    def close(self) -> None:
        self._reconnector.close()

    def _run(
        self, sql: str, parameters: Sequence[Value] = (), *, prepare: bool | None = None
    ) -> psycopg.RawCursor[Any]:
        raw = self.raw or self._reconnector.get()
        cursor = psycopg.RawCursor(raw)
        statement = number_placeholders(sql) if prepare is None else sql.encode()
        try:
            return cursor.execute(statement, parameters or None, prepare=prepare)
        except psycopg.DataError:
            if raw.info.transaction_status == psycopg.pq.TransactionStatus.INERROR or not any(
                isinstance(parameter, str) and "\0" in parameter for parameter in parameters
            ):
                raise
            return cursor.execute(statement, [*map(replace_nul, parameters)], prepare=prepare)
        except psycopg.Error as error:
            self._discard_if_broken(raw, error)
            raise

    def _discard_if_broken(self, raw: RawConnection, error: psycopg.Error) -> None:
        """Discard the raw connection if an error has broken it."""
        if raw.closed or isinstance(error, errors.ReadOnlySqlTransaction):
            self._reconnector.discard(raw, describe_error(error))


class PostgresEngine:
    """A PostgreSQL database that belongs to one data directory."""

    keywords: Mapping[str, str] = {
        "ID": "BIGINT",
        "INTEGER": "BIGINT",
        "BYTES": "BYTEA",
        "STRICT": "",
        "INSTR": "pg_catalog.position",
        # Text sorts by its bytes, as in SQLite, whatever the locale of the database is.
        "TEXT": 'TEXT COLLATE "C"',
    }

    # It converts rows of earlier versions, which no database of this engine has. Its SQL is for
    # SQLite only.
    skipped_migrations = frozenset(
        {"0018_pin_and_slowmode", "0073_spare_rows", "0075_scheduled_spare"}
    )

    readers = long_readers = 2

    def __init__(
        self,
        address: str,
        id: str,
        *,
        new: bool,
        save_id: Callable[[], None] = lambda: None,
        readonly: bool = False,
        fence: FencingToken | None = None,
    ) -> None:
        """See `DatabaseClaim` for the parameters. Raises `StorageOpenError` for an invalid address.

        With `readonly`, another process of this server has the claim and writes.
        """
        self._readonly = readonly
        name = f"hearth-{secrets.token_hex(4)}"
        self._write_params = parse_postgres_url(address, f"{name}-write")
        self._read_params = parse_postgres_url(address, f"{name}-read")
        self._claim = DatabaseClaim(self._write_params, id, new=new, save_id=save_id, fence=fence)

    def connect(self, write: bool) -> PostgresConnection:
        """Return a new connection. The one that writes claims the database.

        Raises `StorageOpenError` if this server cannot use the database, and
        `StorageUnreachableError` if a later attempt can succeed.
        """
        write = write and not self._readonly
        if write:
            return PostgresConnection(
                self._open(self._write_params, self._claim.acquire), self._claim
            )
        return PostgresConnection(self._open(self._read_params, lambda raw: None))

    def check(self) -> None:
        """Raise like `connect` for a writer, but only read."""
        self._open(self._write_params, self._claim.check).close()

    def _open(
        self, parameters: dict[str, Any], prepare: Callable[[RawConnection], None]
    ) -> Reconnector:
        try:
            return Reconnector(parameters, prepare)
        except psycopg.Error as error:
            text = (
                f"Hearth cannot use {describe_database(parameters)}: {describe_error(error)}. Check"
                " storage.metadata, and run `hearth doctor database`."
            )
            if classify(error) is FailureKind.TEMPORARY:
                raise StorageUnreachableError(text, "metadata") from error
            raise StorageOpenError(text) from error

    def open_snapshot(self) -> PostgresSnapshot:
        return PostgresSnapshot(self._read_params)

    def load_sqlite(self, source: Path, *, overwrite: bool = False) -> None:
        """Atomically load an SQLite file of any version into the empty database.

        With `overwrite`, replace existing data. Raises `StorageOpenError`.
        """
        create_sqlite(source)
        connection = self.connect(write=True)
        try:
            migrate(connection, self.keywords, load_migrations(self.skipped_migrations))
            connection.set_foreign_keys(False)
            connection.begin(write=True)
            assert connection.raw is not None
            copy_from_sqlite(connection.raw, source, self._write_params, overwrite=overwrite)
            connection.commit()
        except psycopg.Error as error:
            connection.rollback()
            database = describe_database(self._write_params)
            raise StorageOpenError(
                f"Hearth cannot load the data into {database}: {describe_error(error)}."
            ) from error
        except BaseException:
            connection.rollback()
            raise
        finally:
            connection.close()

    def roll_back(
        self,
        source: Path,
        schema: Sequence[Migration],
        tables: Sequence[str],
        before_commit: Callable[[PostgresConnection], None],
    ) -> None:
        """Atomically replace `tables` with the SQLite file `source` and its older `schema`.

        `before_commit` runs in the same transaction. Raises `StorageOpenError`.
        """
        with closing(self.connect(write=True)) as connection:
            try:
                connection.set_foreign_keys(False)
                connection.begin(write=True)
                assert connection.raw is not None
                rebuild_schema(connection, self.keywords, schema, tables)
                copy_from_sqlite(connection.raw, source, self._write_params)
                before_commit(connection)
                connection.commit()
            except (psycopg.Error, CommitInDoubtError) as error:
                database = describe_database(self._write_params)
                raise StorageOpenError(
                    f"The rollback of {database} failed: {describe_error(error)}. Run the command"
                    " again."
                ) from error

    def translate_error(self, error: Exception) -> Exception:
        if isinstance(error, errors.UniqueViolation | errors.ForeignKeyViolation):
            return ConflictError(str(error))
        if isinstance(error, errors.NumericValueOutOfRange):
            return OverflowError(str(error))  # As sqlite3 raises it.
        if isinstance(error, errors.DiskFull):
            text = (
                f"The disk of {describe_database(self._write_params)} is full:"
                f" {describe_error(error)}."
            )
            return StorageFullError(text)
        failure = classify(error)
        if failure is FailureKind.ITEM:
            return error
        verb = "does not answer" if failure is FailureKind.TEMPORARY else "rejected a request"
        text = f"{describe_database(self._write_params)} {verb}: {describe_error(error)}."
        is_deadlock = isinstance(error, errors.DeadlockDetected)
        kind = DeadlockError if is_deadlock else DatabaseUnavailableError
        return kind(text[0].upper() + text[1:], RETRY_AFTER_S, failure)


@lru_cache(4096)
def number_placeholders(sql: str) -> bytes:
    """Convert placeholders for PostgreSQL: `?` becomes $1, $2 and so on, and `?1` becomes $1."""
    numbers = count(1)

    def mark(found: re.Match[str]) -> str:
        return f"${found[1] or next(numbers)}"

    # Text in quotes stays as it is.
    parts = re.split(r"('(?:[^']|'')*')", sql)
    return "".join(
        part if part.startswith("'") else re.sub(r"\?(\d*)", mark, part) for part in parts
    ).encode()


def _array(values: Iterable[int]) -> str:
    return f"{{{','.join(map(str, values))}}}"
