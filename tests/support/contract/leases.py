"""Partition leases in PostgreSQL."""

import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import pytest

from hearth.core.cluster.leases import Generation, LeaseState
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_cluster import PostgresClusterStore

GENERATION = Generation(1, has_broker=True)
ONE, TWO = NodeAddress("127.0.0.1", 7000), NodeAddress("127.0.0.2", 7000)


async def register(store: PostgresClusterStore) -> int:
    """Return the ID of a new, ready leader."""
    # The server releases a closed connection's lock a moment later.
    while (lease := await store.leases.register("node", ONE, GENERATION)) is None:  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    await store.leases.renew(lease.holder.id, LeaseState.READY)
    return lease.holder.id


@asynccontextmanager
async def writer(address: str, holder: int | None) -> AsyncIterator[Database]:
    """Connect as a leader, or without a `holder` as an offline command."""
    fence = None if holder is None else FencingToken(holder)
    schema = "CREATE TABLE IF NOT EXISTS items (id BIGINT PRIMARY KEY)"
    engine = PostgresEngine(address, "cluster", new=True, fence=fence)
    database = await asyncio.to_thread(Database, engine, lambda sql: sql.execute(schema))
    try:
        yield database
    finally:
        await database.close()


def insert(id: int) -> Callable[[SqlConnection], None]:
    return lambda sql: sql.execute("INSERT INTO items VALUES (?) ON CONFLICT DO NOTHING", (id,))


async def items(database: Database) -> list[int]:
    return [id for (id,) in await database.read(lambda sql: sql.all("TABLE items ORDER BY id"))]


async def check_one_holder_at_a_time(store: PostgresClusterStore) -> None:
    leases, one, two = store.leases, await register(store), await register(store)

    async def row() -> tuple[int, int, bool]:
        assignment = (await leases.renew(0, LeaseState.READY)).assignment
        return assignment.holders[7], assignment.epochs[7], assignment.is_clean[7]

    await leases.take(one, [7])
    await leases.take(two, [7])
    await leases.release(two, {7: 1})
    assert await row() == (one, 1, True)
    await leases.release(one, {7: 1})
    assert await row() == (0, 1, True)
    await leases.take(one, [7])
    await leases.release(one, {7: 1})  # A late duplicate.
    assert not await leases.revoke(one, 3600)
    await leases.remove(one)
    assert await leases.revoke(one, 0)
    await leases.renew(one, LeaseState.READY)
    await leases.take(one, [8])
    assert (await leases.renew(0, LeaseState.READY)).assignment.held_by(one) == [7]
    await leases.remove(one)
    assert await row() == (0, 2, False)


async def check_revoked_leader_writes_nothing(address: str, store: PostgresClusterStore) -> None:
    one, two = await register(store), await register(store)
    begun, thawed = threading.Event(), threading.Event()

    def freeze(connection: SqlConnection) -> None:
        insert(1)(connection)
        connection.one("SELECT 1")  # Sends the transaction so far.
        begun.set()
        thawed.wait()

    async with writer(address, two) as other:
        async with writer(address, one) as old:
            frozen = asyncio.create_task(old.write(freeze))
            try:
                await asyncio.to_thread(begun.wait)
                # An open transaction blocks neither other leaders nor its own lease.
                await other.write(insert(2))
                await store.leases.renew(one, LeaseState.READY)
                assert await store.leases.revoke(one, 0)
            finally:
                thawed.set()
            await old.maintain(lambda _: None)  # The next write must not join the frozen one.
            with pytest.raises(DatabaseUnavailableError):
                await old.write(insert(3))
        with pytest.raises(DatabaseUnavailableError):
            await frozen
        assert await items(other) == [2]
    with pytest.raises(StorageOpenError, match="Another node in this cluster"):
        await writer(address, one).__aenter__()
