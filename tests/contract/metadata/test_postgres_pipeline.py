"""Statements share round trips, and queued writes share a transaction."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import closing
from typing import Any, NamedTuple

import psycopg
import pytest

from hearth.core.ports.errors import ConflictError, DatabaseUnavailableError
from hearth.store.sql import postgres_pipeline
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from tests.contract.samples.entities import ANN, ENTITIES, GUILD
from tests.support.contract.leases import items, register, writer
from tests.support.harness import wait_until
from tests.support.services.postgres import open_store, server
from tests.support.services.postgres_relay import Relay

Write = Callable[[SqlConnection], Any]


class Leader(NamedTuple):
    database: Database
    relay: Relay
    admin: psycopg.Connection[Any]

    async def write_together(self, *writes: Write) -> list[Any]:
        """Queue writes before the first one starts. Return each result, or its error's type."""
        async with self.database.pause_writes():
            tasks = [asyncio.create_task(self.database.write(write)) for write in writes]
            await asyncio.sleep(0)
        results = await asyncio.gather(*tasks, return_exceptions=True)
        return [type(each) if isinstance(each, Exception) else each for each in results]

    def count_transactions(self) -> int:
        """Return how many transactions have written the items."""
        return self.admin.execute("SELECT count(DISTINCT xmin::text) FROM items").fetchall()[0][0]


@pytest.fixture
async def leader() -> AsyncIterator[Leader]:
    address = server().create()
    store = await PostgresClusterStore.open(address)
    holder = await register(store)
    await store.close()
    with closing(Relay(server().port)) as relay, psycopg.connect(address, autocommit=True) as admin:
        async with writer(address.replace(f":{server().port}", f":{relay.port}"), holder) as opened:
            relay.round_trips = 0
            yield Leader(opened, relay, admin)


def add(*ids: int) -> Write:
    """Return a write that fails if it takes effect twice."""

    def write(connection: SqlConnection) -> int:
        for id in ids:
            connection.execute("INSERT INTO items VALUES (?)", (id,))
        return ids[0]

    return write


def add_next(connection: SqlConnection) -> int:
    [(last,)] = connection.all("SELECT max(id) FROM items")
    return add(last + 1)(connection)


async def test_a_write_takes_one_round_trip_and_one_per_read(leader: Leader) -> None:
    for id in range(0, 20, 2):  # One of these prepares the statement.
        await leader.database.write(add(id, id + 1))
    assert leader.relay.round_trips == 10
    assert await leader.database.write(add_next) == 20
    assert leader.relay.round_trips == 12


async def test_queued_writes_commit_together_and_in_order(leader: Leader) -> None:
    assert await leader.write_together(*map(add, range(24))) == [*range(24)]
    assert leader.relay.round_trips == leader.count_transactions() == 1
    assert await leader.write_together(add(30), add_next, add_next) == [30, 31, 32]


async def test_planner_settings_reach_no_other_write(leader: Leader) -> None:
    results = await leader.write_together(
        lambda sql: sql.require_indexes(), lambda sql: sql.one("SHOW enable_seqscan")
    )
    assert results == [None, ("on",)]


async def test_a_failing_write_leaves_the_others_alone(leader: Leader) -> None:
    def refuse(connection: SqlConnection) -> None:
        add_next(connection)
        raise ValueError

    def time_out(connection: SqlConnection) -> None:
        connection.execute("SET LOCAL statement_timeout = 1")
        connection.execute("SELECT pg_sleep(10)")

    writes = add(1), add(2), add(9, 1), add(3), refuse, add_next, time_out, add(5)
    results = await leader.write_together(*writes)
    assert results == [1, 2, ConflictError, 3, ValueError, 4, DatabaseUnavailableError, 5]
    assert await items(leader.database) == [1, 2, 3, 4, 5]


async def test_a_write_that_is_canceled_in_the_queue_does_not_run(leader: Leader) -> None:
    async with leader.database.pause_writes():
        first, second, third = (
            asyncio.create_task(leader.database.write(add(i))) for i in range(3)
        )
        await asyncio.sleep(0)
        second.cancel()
        await asyncio.wait([second])
    await asyncio.gather(first, third)
    assert await items(leader.database) == [0, 2]


@pytest.mark.parametrize("cut", ["before", "after"])
async def test_each_write_learns_the_outcome_of_a_lost_commit(leader: Leader, cut: str) -> None:
    leader.relay.cut = cut
    results = await leader.write_together(add(1), add(2), add(3))
    assert results == ([1, 2, 3] if cut == "after" else [DatabaseUnavailableError] * 3)
    assert await items(leader.database) == ([1, 2, 3] if cut == "after" else [])


async def test_a_transaction_that_is_still_on_its_way_stays_in_doubt(leader: Leader) -> None:
    """The old connection outlives the attempt to end it, and commits late."""
    [(holder,)] = leader.admin.execute("SELECT holder FROM hearth_writers")
    leader.admin.execute("SELECT pg_advisory_lock_shared(%s)", (holder,))
    leader.relay.cut = "before"
    writing = asyncio.create_task(leader.database.write(add(1)))
    waiting = "SELECT 1 FROM pg_locks WHERE NOT granted"
    await wait_until(lambda: writing.done() or leader.admin.execute(waiting).fetchone())
    leader.admin.execute("UPDATE hearth_writers SET n = n + 1; SELECT pg_advisory_unlock_all()")
    assert await writing == 1


async def test_a_fenced_leader_commits_nothing(leader: Leader) -> None:
    leader.admin.execute("DELETE FROM hearth_writers")
    assert await leader.write_together(add(1), add(2)) == [DatabaseUnavailableError] * 2
    assert await items(leader.database) == []


async def test_a_large_transaction_is_atomic(leader: Leader) -> None:
    """Requests and responses both exceed the sockets' buffers."""

    def write(connection: SqlConnection) -> None:
        for id in range(4):
            add(id)(connection)
            connection.execute("SELECT repeat('x', 5000000)")
            connection.execute("SELECT ?::text", ("x" * 5_000_000,))
        add(0)(connection)

    with pytest.raises(ConflictError):
        await leader.database.write(write)
    assert await items(leader.database) == []


async def test_a_large_transaction_can_wait_for_a_slow_statement() -> None:
    """The kernel ends a connection whose other side has no room for its data."""

    def write(connection: SqlConnection) -> None:
        connection.execute("SELECT pg_sleep(2)")
        for _ in range(100):
            connection.execute("SELECT length(?::text)", ("x" * 30_000,))
        add(1)(connection)

    async with writer(f"{server().create()}?tcp_user_timeout=700", None) as database:
        await database.write(write)
        assert await items(database) == [1]


async def test_a_skipped_statement_does_not_count_as_prepared(leader: Leader) -> None:
    def write(connection: SqlConnection, divisor: int) -> None:
        connection.execute("SELECT 1 / ?", (divisor,))
        add(1)(connection)

    for _ in range(2 * postgres_pipeline.PREPARE_THRESHOLD):
        with pytest.raises(psycopg.errors.DivisionByZero):
            await leader.database.write(lambda sql: write(sql, 0))
    await leader.database.write(lambda sql: write(sql, 1))
    assert await items(leader.database) == [1]


async def test_prepared_statements_are_limited(
    leader: Leader, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(postgres_pipeline, "MAX_PREPARED", 2)
    for number in (1, 2, 3, 4, 1):
        for _ in range(2 * postgres_pipeline.PREPARE_THRESHOLD):
            query = f"SELECT {number}"
            assert await leader.database.write(lambda sql, q=query: sql.one(q)) == (number,)
    query = "SELECT statement FROM pg_prepared_statements ORDER BY 1"
    assert await leader.database.write(lambda sql: sql.all(query)) == [("SELECT 1",), ("SELECT 4",)]


async def test_a_failing_query_leaves_concurrent_ones_alone(leader: Leader) -> None:
    def divide(divisor: Any) -> Awaitable[Any]:
        return leader.database.query(lambda sql: sql.request_one("SELECT 6 / ?", (divisor,)))

    for _ in range(2):  # The second round uses a prepared statement.
        calls = map(divide, (1, 0, 2, "\ud800", 3))
        results = await asyncio.gather(*calls, return_exceptions=True)
        assert results[::2] == [(6,), (3,), (2,)]
        assert [*map(type, results[1::2])] == [psycopg.errors.DivisionByZero, UnicodeEncodeError]


async def test_a_read_after_a_snapshot_sees_new_rows(leader: Leader) -> None:
    """Nobody waits for the end of the snapshot."""
    for id in range(4):
        await leader.database.read(lambda sql: sql.all("TABLE items"), consistent=True)
        await leader.database.write(add(id))
        assert [await items(leader.database) for _ in range(2)] == [[*range(id + 1)]] * 2


async def test_common_calls_take_few_round_trips(monkeypatch: pytest.MonkeyPatch) -> None:
    waits: list[bool] = []
    run = postgres_pipeline.Pipeline.run

    def count_run(pipeline: postgres_pipeline.Pipeline, *, is_atomic: bool, wait: bool) -> None:
        waits.append(wait)
        run(pipeline, is_atomic=is_atomic, wait=wait)

    async def count(*calls: Awaitable[object]) -> int:
        waits.clear()
        await asyncio.gather(*calls)
        return sum(waits)

    store = await open_store(server().create())
    try:
        await store.commit(ENTITIES, [])
        [dm_id, *_] = await store.dm_channel_ids(ANN)
        monkeypatch.setattr(postgres_pipeline.Pipeline, "run", count_run)
        assert await count(store.ready_data(ANN)) == 2
        assert await count(store.load_snapshot(dm_id)) == 1
        assert await count(store.load_snapshot(GUILD)) == 1
        assert await count(store.load_join_facts(GUILD, ANN, 1)) == 1
        assert await count(store.users([ANN]), store.notes(ANN), store.token_owner(b"x")) == 1
        assert await count(store.consume("unread", 1, [], [])) == 1
    finally:
        await store.close()
