"""Preconditions hold between two leaders, whose PostgreSQL transactions overlap."""

import asyncio
import threading

import pytest
from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert, KeepOperator
from hearth.core.users.auth.models import Account
from hearth.core.users.models import User
from hearth.store.metadata import SqlMetadataStore, schema
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from tests.support.contract.leases import register
from tests.support.services.postgres import server

WAITING = """SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND wait_event_type = 'Lock'"""


async def race(
    one: SqlMetadataStore, first: list[Struct], two: SqlMetadataStore, second: list[Struct]
) -> None:
    """Start the second write while the first is uncommitted, and raise the second's error."""
    written, proceed, write = threading.Event(), threading.Event(), schema.write

    def stalled(connection: SqlConnection, save: schema.Batches, delete: schema.Batches) -> None:
        write(connection, save, delete)
        if not written.is_set():
            connection.one("SELECT 1")  # Sends the transaction so far.
            written.set()
            proceed.wait()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(schema, "write", stalled)
        winner = asyncio.create_task(one.commit(first, []))
        await asyncio.to_thread(written.wait)
        loser = asyncio.create_task(two.commit(second, []))
        try:
            while not loser.done() and not await two._value(WAITING):  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        finally:
            proceed.set()
        await winner
        await loser


@pytest.mark.slow
async def test_only_one_of_two_overlapping_writes_succeeds() -> None:
    address, stores = server().create(), list[SqlMetadataStore]()
    cluster = await PostgresClusterStore.open(address)
    try:
        for _ in range(2):
            fence = FencingToken(await register(cluster))
            engine = PostgresEngine(address, "cluster", new=True, fence=fence)
            stores.append(await SqlMetadataStore.open_engine(engine))
        one, two = stores

        ann, rival = User(id=1, username="ann"), User(id=1, username="rival")
        with pytest.raises(ConflictError):
            await race(one, [Insert(ann)], two, [Insert(rival)])
        assert await two.users([1]) == [ann]

        operators = [Account(user_id=id, operator=True) for id in (1, 2)]
        await one.commit([User(id=2, username="bob"), *operators], [])
        first, second = (list[Struct]([KeepOperator(id), Account(user_id=id)]) for id in (1, 2))
        with pytest.raises(ApiError):
            await race(one, first, two, second)
        assert [operator.id for operator in await two.operators()] == [2]
    finally:
        for store in (*stores, cluster):
            await store.close()
