"""Runs a case's SQL on PostgreSQL, and counts the rows that each statement reads."""

from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from hearth.runtime.runtime import Runtime
from hearth.store.sql.database import Database, Value
from hearth.store.sql.postgres import PostgresConnection, PostgresEngine
from hearth.store.sql.postgres_pipeline import Statement
from tests.support.growth.meter import Meter, Site
from tests.support.services import postgres

_SETTINGS = {"cpu_tuple_cost": 10, "cpu_index_tuple_cost": 10, "random_page_cost": 1}
"""A small table fits in a few pages, which the planner would rather scan than use an index. With
these costs it minimizes the number of rows, as it does for a large table.
"""

_RELATIONS = "SELECT oid FROM pg_class WHERE relnamespace = 'public'::regnamespace"

_ROWS_READ = b"SELECT sum(pg_stat_get_xact_tuples_returned(id))::bigint FROM unnest(%s::oid[]) id"
"""The rows that this transaction has read from tables and indexes, also for foreign keys."""


class _MeteredConnection(PostgresConnection):
    """Stays in one transaction, so a case can be rolled back. Savepoints replace transactions."""

    def __init__(self, connection: PostgresConnection, meter: Meter) -> None:
        super().__init__(connection._reconnector)
        self._meter = meter
        self._session = self._reconnector.get()
        self._relations = f"{{{','.join(str(oid) for (oid,) in self.command(_RELATIONS))}}}"

    def command(self, sql: str) -> Any:
        """Run statements without counting their rows."""
        return self._session.execute(sql.encode(), prepare=False)

    def begin(self, write: bool) -> None:
        self.command("SAVEPOINT call")

    def commit(self) -> None:
        self.command("RELEASE call")

    def rollback(self) -> None:
        self.command("ROLLBACK TO call; RELEASE call")

    def close(self) -> None:
        self.command("ROLLBACK")

    def _add(self, sql: str, parameters: Sequence[Value]) -> Statement:
        work = self._meter.work
        before = 0 if work is None else self._count_rows()
        statement = super()._add(sql, parameters)
        self._fetch(statement, 0)
        if work is not None:
            work[Site("rows", sql)] += self._count_rows() - before
        return statement

    def _count_rows(self) -> int:
        ((count,),) = self._session.execute(_ROWS_READ, [self._relations])
        return count


class PostgresCopy(PostgresEngine):
    """An analyzed copy of an SQLite file, with one connection."""

    readers = 0

    def __init__(self, source: Path, meter: Meter, plan_cache_mode: str) -> None:
        super().__init__(postgres.server().create(), "tests", new=True)
        self.load_sqlite(source)
        self._connection = _MeteredConnection(super().connect(write=False), meter)
        self._connection.command("VACUUM ANALYZE")
        for name, value in (_SETTINGS | {"plan_cache_mode": plan_cache_mode}).items():
            self._connection.command(f"SET {name} = {value}")

    def connect(self, write: bool) -> PostgresConnection:
        return getattr(self, "_connection", None) or super().connect(write)

    @asynccontextmanager
    async def attach(self, runtime: Runtime) -> AsyncGenerator[None]:
        """Replace the database of a runtime on the same data, and undo the changes afterward."""
        store: Any = runtime.metadata
        self._connection.command("BEGIN")
        original, store._database = store._database, Database(self, lambda connection: None)
        try:
            yield
        finally:
            await runtime.tasks.close()
            await store._database.close()
            store._database = original

    def disconnect(self) -> None:
        """Close the connection."""
        self._connection._reconnector.close()
