"""The PostgreSQL engine (version 15 or later), built on psycopg.

All SQL dialect differences live here and in `sqlite.py`.
"""

import re
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from functools import lru_cache, partial
from itertools import count
from pathlib import Path
from typing import Any

import psycopg
from psycopg import errors
from psycopg.pq import TransactionStatus

from hearth.core.ports.errors import (
    ConflictError,
    DatabaseUnavailableError,
    StorageFullError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.sql.database import (
    Cascade,
    CommitInDoubtError,
    DeadlockError,
    Deferred,
    Row,
    TransactionMode,
    Value,
)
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
)
from hearth.store.sql.postgres_errors import classify
from hearth.store.sql.postgres_pipeline import Pipeline, Statement

_BEGIN_READ = b"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"

_BEGIN_WRITE = b"BEGIN ISOLATION LEVEL READ COMMITTED"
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

MAX_QUEUED_BYTES = 64 << 10
"""A larger transaction takes another round trip.

The server reads nothing while a statement runs or waits for a lock. If the later ones didn't fit
in its receive buffer, `tcp_user_timeout` would end the connection.
"""


class PostgresConnection:
    """`SqlConnection` that reconnects after failures.

    A transaction is bound to one raw connection, and fails as a whole if that is lost. Its
    statements wait in a queue until somebody needs rows, or until the commit.
    """

    placeholders: Mapping[type, str] = {int: "?::bigint", str: "?::text", bytes: "?::bytea"}
    row_id_column = "ctid"

    def __init__(self, reconnector: Reconnector, claim: DatabaseClaim | None = None) -> None:
        """Only the write connection has a `claim`."""
        self._reconnector = reconnector
        self._claim = claim
        self._pipeline = Pipeline(reconnector.get())
        self._mode = TransactionMode.AUTOCOMMIT
        self._n = 0
        self._fence: Statement | None = None
        """The statement that stores `_n`, if the open transaction has one."""
        self.is_shareable = False

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        statement = self._add(sql, parameters)
        if self._mode is TransactionMode.AUTOCOMMIT:
            self._fetch(statement, 0)

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        return self.request_one(sql, parameters)()

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        return self.request_all(sql, parameters)()

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        return self.request_bulk(columns, source, parameters)()

    def request_one(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[Row | None]:
        statement = self._add(sql, parameters)
        return lambda: next(map(tuple, self._fetch(statement, 1)), None)

    def request_all(self, sql: str, parameters: Sequence[Value] = ()) -> Deferred[list[Row]]:
        statement = self._add(sql, parameters)
        return lambda: [*map(tuple, self._fetch(statement))]

    def request_bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> Deferred[list[list[Any]]]:
        return partial(self._fetch, self._add(f"SELECT {', '.join(columns)} {source}", parameters))

    def in_condition(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        return f"{column} = ANY (?::bigint[])", _array(values)

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        chosen = ", ".join(f"unnest(?::bigint[]) AS {name}" for name in columns)
        return f"(SELECT {chosen})", [_array(column) for column in columns.values()]

    def like(self, column: str) -> str:
        return f"lower({column}) LIKE ? ESCAPE '!'"

    def non_ascii(self, column: str) -> str:
        return f"octet_length({column}) > length({column})"

    def to_hex(self, column: str) -> str:
        return f"upper(encode({column}, 'hex'))"

    def begin(self, write: bool) -> None:
        pipeline = self._connect()
        if pipeline.queue:  # These reads don't belong to the transaction.
            self._run()
        self._mode = TransactionMode.WRITE if write else TransactionMode.READ
        pipeline.add_command(_BEGIN_WRITE if write else _BEGIN_READ)
        if write and self._claim is not None:
            self._n, sql = self._claim.next_transaction()
            self._fence = pipeline.add_command(sql.encode())
            self.is_shareable = True

    def commit(self) -> None:
        if self._mode is TransactionMode.READ:
            self._end_read()
            return
        commit = self._pipeline.add_command(b"COMMIT")
        statements = self._pipeline.queue
        claim = self._claim
        if claim is not None:
            claim.set_in_doubt(self._n)
        try:
            self._run()
        except psycopg.Error as error:
            if claim is None:
                raise
            raise CommitInDoubtError(self._n, error) from error
        if claim is not None:
            claim.set_in_doubt(None)
        self._check(statements)
        if commit.check().command_status != b"COMMIT":  # A statement's error was ignored.
            raise RuntimeError("the transaction was rolled back")
        if claim is not None and self._fence is not None:
            claim.row_address = self._pipeline.decode(self._fence)[0][0]
        self._reset()

    def was_committed(self, n: int) -> bool:
        self._reconnector.get()
        assert self._claim is not None
        return self._claim.get_outcome(n)

    def rollback(self) -> None:
        if self._mode is TransactionMode.AUTOCOMMIT:
            return
        self._reset()
        raw = self._pipeline.raw
        if raw.closed or raw.info.transaction_status == TransactionStatus.IDLE:
            return
        rollback = self._pipeline.add_command(b"ROLLBACK")
        try:
            self._run()
            rollback.check()
        except psycopg.Error as error:
            self._reconnector.discard(raw, describe_error(error))

    def flush(self) -> RawConnection:
        """Run the queued statements, and return the raw connection for direct use."""
        pipeline = self._connect()
        statements = pipeline.queue
        self._run()
        if self._mode is not TransactionMode.AUTOCOMMIT:
            self._check(statements)
        return pipeline.raw

    def set_foreign_keys(self, on: bool) -> None:
        """Allow long statements while foreign keys are off: only migrations call this.

        PostgreSQL alters tables in place, so its foreign keys stay on.
        """
        self.flush().allow_long_statements(not on)

    def fileno(self) -> int:
        """Return the descriptor of the socket that ran the last statement."""
        return self._pipeline.raw.fileno()

    def check_foreign_keys(self) -> list[str]:
        """Return nothing: PostgreSQL never lets a row refer to a missing one."""
        return []

    def require_indexes(self) -> None:
        self.execute(_REQUIRE_INDEXES)
        self.is_shareable = False  # Later writes would inherit the settings.

    def list_cascades(self) -> list[Cascade]:
        return [Cascade(*row) for row in self.all(_CASCADES)]

    def check_integrity(self) -> list[str]:
        """Return nothing: PostgreSQL has tools of its own for this, such as `pg_amcheck`."""
        return []

    def close(self) -> None:
        self._reconnector.close()

    def _connect(self) -> Pipeline:
        """Return the pipeline of the open transaction, or else of the current raw connection."""
        if self._mode is TransactionMode.AUTOCOMMIT:
            raw = self._reconnector.get()
            if raw is not self._pipeline.raw:
                self._pipeline = Pipeline(raw)
        return self._pipeline

    def _add(self, sql: str, parameters: Sequence[Value]) -> Statement:
        pipeline = self._connect()
        statement = pipeline.encode(number_placeholders(sql), parameters)
        if pipeline.queue and pipeline.queued_bytes + statement.size_bytes > MAX_QUEUED_BYTES:
            self.flush()
        return self._pipeline.add(statement)

    def _fetch(self, statement: Statement, limit: int | None = None) -> list[list[Any]]:
        """Return a statement's rows. If it is still queued, send the whole queue first."""
        if statement.result is None:
            statements = self._pipeline.queue
            self._run()
            if self._mode is not TransactionMode.AUTOCOMMIT:
                self._check(statements)
        self._check([statement])
        return self._pipeline.decode(statement, limit)

    def _run(self, *, wait: bool = True) -> None:
        """Send the queue. This raises only if the connection is lost."""
        try:
            self._pipeline.run(is_atomic=self._mode is not TransactionMode.AUTOCOMMIT, wait=wait)
        except psycopg.Error as error:
            self._reconnector.discard(self._pipeline.raw, describe_error(error))
            raise

    def _check(self, statements: Iterable[Statement]) -> None:
        """Raise the first error among statements that have run."""
        for statement in statements:
            try:
                statement.check()
            except errors.ReadOnlySqlTransaction as error:
                self._reconnector.discard(self._pipeline.raw, describe_error(error))
                raise
            except errors.InvalidTextRepresentation:
                if statement is not self._fence:
                    raise
                raise DatabaseUnavailableError(
                    "Another node has taken over as leader.", RETRY_AFTER_S
                ) from None

    def _end_read(self) -> None:
        """End a read-only transaction. Nothing depends on the response, so don't wait for it."""
        self._reset()
        if self._pipeline.raw.info.transaction_status != TransactionStatus.IDLE:
            self._pipeline.add_command(b"COMMIT")
            self._run(wait=False)

    def _reset(self) -> None:
        self._pipeline.take_queue()
        self._mode = TransactionMode.AUTOCOMMIT
        self._fence = None
        self.is_shareable = False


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
            copy_from_sqlite(connection.flush(), source, self._write_params, overwrite=overwrite)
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
                rebuild_schema(connection, self.keywords, schema, tables)
                copy_from_sqlite(connection.flush(), source, self._write_params)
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
