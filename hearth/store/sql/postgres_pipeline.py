"""Sends many statements to PostgreSQL in one round trip.

This uses libpq's pipeline mode directly. psycopg's wrapper sends a packet per statement, doesn't
say which one failed, and can take a statement for prepared although the server skipped it.
"""

from collections import Counter, deque
from collections.abc import Callable, Generator, Sequence
from functools import partial
from itertools import count
from typing import Any

import psycopg
from psycopg import abc, adapt, errors, generators
from psycopg.pq import ExecStatus
from psycopg.pq.abc import PGresult

from hearth.store.sql.database import Value
from hearth.store.sql.postgres_connection import RawConnection
from hearth.store.sql.postgres_copy import replace_nul

PREPARE_THRESHOLD = 3
"""A statement is prepared after this many uses."""

MAX_PREPARED = 256

_FETCH_SIZE = 500
"""Rows decoded at a time. Decoding blocks the event loop."""

_FAILED = ExecStatus.FATAL_ERROR, ExecStatus.PIPELINE_ABORTED

_Key = tuple[bytes, tuple[int, ...]]
"""A statement's text and the types of its parameters."""


class Statement:
    """A statement with encoded parameters. It has a result once the server has responded."""

    __slots__ = ("formats", "is_reusable", "result", "size_bytes", "sql", "types", "values")

    def __init__(
        self, sql: bytes, parameters: Sequence[Value], codec: abc.Transformer, is_reusable: bool
    ) -> None:
        self.sql = sql
        self.is_reusable = is_reusable
        formats = [adapt.PyFormat.AUTO] * len(parameters)
        try:
            self.values = codec.dump_sequence(parameters, formats)
        except psycopg.DataError:
            self.values = codec.dump_sequence([*map(replace_nul, parameters)], formats)
        self.types = codec.types or ()
        self.formats = codec.formats
        # The protocol adds about 40 bytes per statement, and 6 per parameter.
        self.size_bytes = 40 + 6 * len(parameters) + sum(map(len, filter(None, self.values)))
        self.result: PGresult | None = None

    def check(self) -> PGresult:
        """Return the result, or raise the server's error."""
        if self.result is None or self.result.status == ExecStatus.PIPELINE_ABORTED:
            raise errors.PipelineAborted("an earlier statement has failed")
        return _check(self.result)

    def set_result(self, result: PGresult) -> None:
        """Store a result, unless an earlier step of this statement has failed."""
        if self.result is None:
            self.result = result


class Pipeline:
    """The queued and the prepared statements of a connection."""

    def __init__(self, raw: RawConnection) -> None:
        self.raw = raw
        self.queue: list[Statement] = []
        self.queued_bytes = 0
        self._codec = adapt.Transformer(raw)
        self._handlers = deque[Callable[[PGresult], object]]()
        """A handler for each result that the server still owes."""
        self._uses = Counter[_Key]()
        self._names: dict[_Key, bytes] = {}
        """The prepared statements, least recently used first."""
        self._numbers = count()

    def encode(
        self, sql: bytes, parameters: Sequence[Value] = (), *, is_reusable: bool = True
    ) -> Statement:
        """Return a statement for `add`. Only reusable ones are prepared."""
        statement = Statement(sql, parameters, self._codec, is_reusable)
        if (sql, statement.types) not in self._names:
            statement.size_bytes += len(sql)
        return statement

    def add(self, statement: Statement) -> Statement:
        """Queue a statement, and return it."""
        self.queue.append(statement)
        self.queued_bytes += statement.size_bytes
        return statement

    def add_command(self, sql: bytes) -> Statement:
        """Queue a statement that has no parameters and is never prepared."""
        return self.add(self.encode(sql, is_reusable=False))

    def take_queue(self) -> list[Statement]:
        """Empty the queue, and return its statements."""
        statements = self.queue
        self.queue = []
        self.queued_bytes = 0
        return statements

    def run(self, *, is_atomic: bool, wait: bool = True) -> None:
        """Send the queue, and store each result in its statement.

        If `is_atomic`, the server skips everything after an error. Otherwise, each statement is
        its own transaction. Without `wait`, the next run checks the results, and closes the
        connection after an error.

        This raises only if the connection is lost. Any of the statements may then have run.
        """
        try:
            self.raw.wait(self._exchange(self.take_queue(), is_atomic, wait))
        except BaseException:
            self.raw.close()
            raise

    def decode(self, statement: Statement, limit: int | None = None) -> list[list[Any]]:
        """Return the rows of a statement that has run, or raise its error."""
        result = statement.check()
        total = result.ntuples if limit is None else min(limit, result.ntuples)
        rows: list[list[Any]] = []
        if total:
            self._codec.set_pgresult(result)
            for start in range(0, total, _FETCH_SIZE):
                rows += self._codec.load_rows(start, min(total, start + _FETCH_SIZE), list)
            self._codec.set_pgresult(None)
        return rows

    def _exchange(
        self, statements: list[Statement], is_atomic: bool, wait: bool
    ) -> Generator[Any, Any, None]:
        pgconn = self.raw.pgconn
        pgconn.enter_pipeline_mode()
        for statement in statements:
            self._send(statement)
            self._handlers.append(statement.set_result if wait else _check)
            if not is_atomic or statement is statements[-1]:
                pgconn.pipeline_sync()
                self._handlers.append(_check)
        # This also reads, so neither side can block on a full socket.
        yield from generators.send(pgconn)
        if not wait:
            return
        failure: PGresult | None = None
        while self._handlers:
            try:
                results = yield from generators.fetch_many(pgconn)
            except psycopg.OperationalError:
                results = []
            if failure is None and results and results[0].status == ExecStatus.FATAL_ERROR:
                failure = results[0]
            if not results or self.raw.closed:
                reason = "" if failure is None else failure.get_error_message()
                raise psycopg.OperationalError(reason or pgconn.get_error_message())
            self._handlers.popleft()(results[0])
        pgconn.exit_pipeline_mode()
        if len(self._uses) > 4 * MAX_PREPARED:
            self._uses.clear()

    def _send(self, statement: Statement) -> None:
        pgconn, key = self.raw.pgconn, (statement.sql, statement.types)
        name = self._names.pop(key, None)
        if name is not None:
            self._names[key] = name
        elif statement.is_reusable:
            name = self._count_use(key, statement)
        if name is None:
            pgconn.send_query_params(
                statement.sql, statement.values, statement.types, statement.formats
            )
        else:
            pgconn.send_query_prepared(name, statement.values, statement.formats)

    def _count_use(self, key: _Key, statement: Statement) -> bytes | None:
        """Prepare a statement if it is used often, and then return its name."""
        self._uses[key] += 1
        if self._uses[key] != PREPARE_THRESHOLD + 1:
            return None
        pgconn = self.raw.pgconn
        if len(self._names) >= MAX_PREPARED:
            oldest = self._names.pop(next(iter(self._names)))
            pgconn.send_query_params(b"DEALLOCATE " + oldest, None)
            self._handlers.append(partial(_pass_failure, statement))
        name = b"hearth_%d" % next(self._numbers)
        pgconn.send_prepare(name, statement.sql, statement.types)
        self._handlers.append(partial(self._on_prepared, key, name, statement))
        return name

    def _on_prepared(self, key: _Key, name: bytes, statement: Statement, result: PGresult) -> None:
        del self._uses[key]
        _pass_failure(statement, result)
        # Other statements use the name only from now on, because the server may have skipped it.
        if statement.result is None:
            self._names[key] = name


def _pass_failure(statement: Statement, result: PGresult) -> None:
    if result.status in _FAILED:
        statement.set_result(result)


def _check(result: PGresult) -> PGresult:
    if result.status == ExecStatus.FATAL_ERROR:
        raise errors.error_from_result(result)
    return result
