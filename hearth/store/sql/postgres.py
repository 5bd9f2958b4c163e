"""The SQL engine PostgreSQL, version 15 or later, by the driver psycopg.

All differences between the engines' SQL are in this file and in `sqlite.py`.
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

from hearth.core.ports.failures import Conflict, StorageFull, Unavailable, Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.store.sql.database import InDoubt, Row, Value
from hearth.store.sql.migrate import Migration, migrate, migrations, rebuild
from hearth.store.sql.postgres_claim import Claim, Owned
from hearth.store.sql.postgres_copy import PostgresInstant, create, fill, without_nul
from hearth.store.sql.postgres_errors import classify
from hearth.store.sql.postgres_line import (
    RETRY_S,
    Line,
    Wire,
    parsed,
    place_of,
    reason_of,
)

_ROWS = 500
"""Rows that the driver decodes at a time. The event loop cannot run meanwhile."""


class PostgresConnection:
    """`Connection` on a line that comes back after failures.

    A transaction belongs to one wire: if the wire is lost, the transaction fails as a whole.
    """

    marks: Mapping[type, str] = {int: "?::bigint", str: "?::text", bytes: "?::bytea"}

    def __init__(self, line: Line, claim: Claim | None = None) -> None:
        """`claim` belongs to the connection that writes."""
        self._line = line
        self._claim = claim
        self.wire: Wire | None = None
        """The wire of the open transaction."""
        self._n = 0

    def execute(self, sql: str, parameters: Sequence[Value] = ()) -> None:
        """Run a statement that returns no rows."""
        self._run(sql, parameters)

    def one(self, sql: str, parameters: Sequence[Value] = ()) -> Row | None:
        """Return the first row."""
        return self._run(sql, parameters).fetchone()

    def all(self, sql: str, parameters: Sequence[Value] = ()) -> list[Row]:
        """Return all rows of a short answer, which may contain bytes."""
        return self._run(sql, parameters).fetchall()

    def bulk(
        self, columns: Sequence[str], source: str, parameters: Sequence[Value] = ()
    ) -> list[list[Any]]:
        """Return the rows of SELECT `columns` `source`."""
        cursor = self._run(f"SELECT {', '.join(columns)} {source}", parameters)
        found: list[list[Any]] = []
        while rows := cursor.fetchmany(_ROWS):
            found += map(list, rows)
        return found

    def among(self, column: str, values: Iterable[int]) -> tuple[str, Value]:
        """Return the condition that `column` is one of `values`, and its parameter."""
        return f"{column} = ANY (?::bigint[])", _array(values)

    def table(self, **columns: Sequence[int]) -> tuple[str, list[Value]]:
        """Return a subquery with these columns of equal length, and its parameters."""
        chosen = ", ".join(f"unnest(?::bigint[]) AS {name}" for name in columns)
        return f"(SELECT {chosen})", [_array(each) for each in columns.values()]

    def non_ascii(self, column: str) -> str:
        """Return the condition that a text has characters outside ASCII."""
        return f"octet_length({column}) > length({column})"

    def in_hex(self, column: str) -> str:
        """Return the expression for a column of bytes as hexadecimal text."""
        return f"upper(encode({column}, 'hex'))"

    def begin(self, write: bool) -> None:
        """Open a transaction. One that only reads sees a single state of the data."""
        self.wire = self._line.wire()
        if not write:
            self._run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", prepare=False)
        elif self._claim is None:
            self._run("BEGIN", prepare=False)
        else:
            self._n, statement = self._claim.next()
            said = self._run(f"BEGIN; {statement}", prepare=False)
            said.nextset()
            if said.rowcount == 0:
                self.rollback()
                raise Unavailable("Another node of this cluster writes now.", RETRY_S)

    def commit(self) -> None:
        """Make the transaction durable and end it.

        Raises `InDoubt` if the server disappears before it confirms the commit of a write.
        """
        wire, claim = self.wire, self._claim
        assert wire is not None
        if claim is not None:
            claim.doubt(self._n)
        try:
            said = self._run("COMMIT", prepare=False).statusmessage
        except psycopg.Error as error:
            if claim is not None:
                if wire.closed:
                    raise InDoubt(self._n, error) from error
                claim.doubt(None)
            raise
        if claim is not None:
            claim.doubt(None)
        self.wire, self._n = None, 0
        if said != "COMMIT":  # A statement has failed, and its error was ignored.
            raise RuntimeError("the transaction was undone")

    def took_place(self, n: int) -> bool:
        """Return whether a commit in doubt took place. Raises `Unavailable` while nobody knows."""
        self._line.wire()
        assert self._claim is not None
        return self._claim.outcome(n)

    def rollback(self) -> None:
        """Undo the transaction, if one is open."""
        wire, self.wire, self._n = self.wire, None, 0
        if wire is None or wire.closed:
            return
        try:
            wire.execute(b"ROLLBACK")
        except psycopg.Error as error:
            self._line.lose(wire, reason_of(error))

    def enforce(self, on: bool) -> None:
        """Allow long statements while foreign keys are off: only migrations call this.

        PostgreSQL alters tables in place, so its foreign keys stay on.
        """
        self._line.wire().be_patient(not on)

    def violations(self) -> list[str]:
        """Return nothing: PostgreSQL never lets a row refer to a missing one."""
        return []

    def damage(self) -> list[str]:
        """Return nothing: PostgreSQL has tools of its own for this, such as `pg_amcheck`."""
        return []

    def close(self) -> None:
        """Close the connection. No transaction may be open."""
        self._line.close()

    def _run(
        self, sql: str, parameters: Sequence[Value] = (), *, prepare: bool | None = None
    ) -> psycopg.RawCursor[Any]:
        wire = self.wire or self._line.wire()
        cursor = psycopg.RawCursor(wire)
        statement = numbered(sql) if prepare is None else sql.encode()
        try:
            return cursor.execute(statement, parameters or None, prepare=prepare)
        except psycopg.DataError:
            if wire.info.transaction_status == psycopg.pq.TransactionStatus.INERROR or not any(
                isinstance(each, str) and "\0" in each for each in parameters
            ):
                raise
            return cursor.execute(statement, [*map(without_nul, parameters)], prepare=prepare)
        except psycopg.Error as error:
            self._end(wire, error)
            raise

    def _end(self, wire: Wire, error: psycopg.Error) -> None:
        """Give up a wire that an error has made useless."""
        useless = (errors.ReadOnlySqlTransaction, errors._WaitTimeout)  # pyright: ignore[reportPrivateUsage]
        if wire.closed or isinstance(error, useless):
            self._line.lose(wire, reason_of(error))


class Postgres:
    """A PostgreSQL database that belongs to one data directory."""

    words: Mapping[str, str] = {
        "ID": "BIGINT",
        "INTEGER": "BIGINT",
        "BYTES": "BYTEA",
        "STRICT": "",
        # Text sorts by its bytes, as in SQLite, whatever the locale of the database is.
        "TEXT": 'TEXT COLLATE "C"',
    }

    # It converts rows of earlier versions, which no database of this engine has. Its SQL is for
    # SQLite only.
    without = frozenset({"0018_pin_and_slowmode"})

    readers = 2

    def __init__(
        self,
        address: str,
        id: str,
        *,
        new: bool,
        keep: Callable[[], None] = lambda: None,
        only_reads: bool = False,
        owned: Owned | None = None,
    ) -> None:
        """See `Claim` for the parameters. Raises `Unusable` for an invalid address.

        With `only_reads`, another process of this server has the claim and writes.
        """
        self._only_reads = only_reads
        name = f"hearth-{secrets.token_hex(4)}"
        self._writing = parsed(address, f"{name}-write")
        self._reading = parsed(address, f"{name}-read")
        self._claim = Claim(self._writing, id, new=new, keep=keep, owned=owned)

    def connect(self, write: bool) -> PostgresConnection:
        """Return a new connection. The one that writes claims the database.

        Raises `Unusable` if this server cannot use the database, and `Unreachable` if a later
        attempt can succeed.
        """
        write = write and not self._only_reads
        parameters = self._writing if write else self._reading
        try:
            if write:
                return PostgresConnection(Line(parameters, self._claim.take), self._claim)
            return PostgresConnection(Line(parameters, lambda wire: None))
        except psycopg.Error as error:
            text = (
                f"Hearth cannot use {place_of(parameters)}: {reason_of(error)}. Check metadata in"
                " section [storage], and run `hearth doctor database`."
            )
            if classify(error) is Failure.TEMPORARY:
                raise Unreachable(text, "metadata") from error
            raise Unusable(text) from error

    def instant(self) -> PostgresInstant:
        """Return a copy of the data that can begin at any moment."""
        return PostgresInstant(self._reading)

    def fill(self, source: Path, *, renew: bool = False) -> None:
        """Fill the empty database with an SQLite file of any version, whole or not at all.

        With `renew`, replace what the database has. Raises `Unusable`.
        """
        create(source)
        connection = self.connect(write=True)
        try:
            migrate(connection, self.words, migrations(self.without))
            connection.enforce(False)
            connection.begin(write=True)
            assert connection.wire is not None
            fill(connection.wire, source, self._writing, renew=renew)
            connection.commit()
        except psycopg.Error as error:
            connection.rollback()
            place = place_of(self._writing)
            raise Unusable(f"{place} cannot be filled: {reason_of(error)}.") from error
        except BaseException:
            connection.rollback()
            raise
        finally:
            connection.close()

    def go_back(
        self,
        source: Path,
        schema: Sequence[Migration],
        tables: Sequence[str],
        also: Callable[[PostgresConnection], None],
    ) -> None:
        """Replace `tables` by the SQLite file `source` with its earlier `schema`, all at once.

        `also` runs in the same transaction. Raises `Unusable`.
        """
        with closing(self.connect(write=True)) as connection:
            try:
                connection.enforce(False)
                connection.begin(write=True)
                assert connection.wire is not None
                rebuild(connection, self.words, schema, tables)
                fill(connection.wire, source, self._writing)
                also(connection)
                connection.commit()
            except (psycopg.Error, InDoubt) as error:
                place = place_of(self._writing)
                raise Unusable(
                    f"The rollback of {place} failed: {reason_of(error)}. Run the command again."
                ) from error

    def meaning(self, error: Exception) -> Exception:
        """Return an error of the ports for an error of PostgreSQL, else `error`."""
        if isinstance(error, errors.UniqueViolation | errors.ForeignKeyViolation):
            return Conflict(str(error))
        if isinstance(error, errors.NumericValueOutOfRange):
            return OverflowError(str(error))  # As sqlite3 raises it.
        if isinstance(error, errors.DiskFull):
            text = f"The disk of {place_of(self._writing)} is full: {reason_of(error)}."
            return StorageFull(text)
        failure = classify(error)
        if failure is Failure.ITEM:
            return error
        verb = "does not answer" if failure is Failure.TEMPORARY else "refuses a request"
        text = f"{place_of(self._writing)} {verb}: {reason_of(error)}."
        return Unavailable(text[0].upper() + text[1:], RETRY_S, failure)


@lru_cache(4096)
def numbered(sql: str) -> bytes:
    """Return a statement with PostgreSQL's marks: `?` becomes $1, $2 and so on, and `?1` $1."""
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
