"""Leases in PostgreSQL, and the fence that keeps a former leader from writing."""

import asyncio
import socket
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import closing, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any

import msgspec
import psycopg
import pytest

from hearth.commands.doctor.postgres import check_database
from hearth.core.cluster.leases import Generation, LeaseState
from hearth.core.cluster.nodes import NodeRecord
from hearth.core.cluster.reachability import LinkReport
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.net.cluster.encryption import ClusterKey
from hearth.server.cluster.join import check_clock
from hearth.store.sql import postgres_claim, postgres_leases
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.postgres import PostgresConnection, PostgresEngine
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from hearth.store.sql.postgres_leases import lock_cluster
from hearth.store.upgrades.cluster import SNAPSHOT_NOTE, ClusterRollback, SnapshotHolder
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR, UPGRADE_FILE, UpgradeRecord
from tests.support.contract.leases import (
    GENERATION,
    ONE,
    TWO,
    check_one_holder_at_a_time,
    check_revoked_leader_writes_nothing,
    insert,
    items,
    register,
    writer,
)
from tests.support.harness import wait_until
from tests.support.services.postgres import PostgresServer, server


@pytest.fixture
def address() -> str:
    return server().create()


@pytest.fixture
async def store(address: str) -> AsyncIterator[PostgresClusterStore]:
    opened = await PostgresClusterStore.open(address)
    yield opened
    await opened.close()


async def test_the_first_leader_starts_alone(address: str) -> None:
    stores = await asyncio.gather(*(PostgresClusterStore.open(address) for _ in range(3)))
    attempts = (store.leases.register("node", ONE, GENERATION) for store in stores)
    [first] = filter(None, await asyncio.gather(*attempts))
    assert first.state is LeaseState.PREPARING
    leases = stores[0].leases
    await leases.renew(first.holder.id, LeaseState.STARTING)
    assert await leases.register("newer", TWO, Generation(2, has_broker=True)) is None
    second = await leases.register("node", TWO, GENERATION)
    assert second.state is LeaseState.STARTING
    assert second.holder.id > first.holder.id
    assert second.node_bits not in (0, first.node_bits)
    await asyncio.gather(*(store.close() for store in stores))


async def test_a_partition_has_one_holder_at_a_time(store: PostgresClusterStore) -> None:
    await check_one_holder_at_a_time(store)


async def test_a_revoked_leader_writes_nothing(address: str, store: PostgresClusterStore) -> None:
    await check_revoked_leader_writes_nothing(address, store)


async def test_a_write_that_races_the_fence_is_rejected(
    address: str, store: PostgresClusterStore
) -> None:
    async with writer(address, await register(store)) as old:
        with psycopg.connect(address) as fencing:
            fencing.execute("DELETE FROM hearth_writers")
            change = asyncio.create_task(old.write(insert(1)))
            waiting = "SELECT 1 FROM pg_locks WHERE NOT granted"
            await wait_until(lambda: fencing.execute(waiting).fetchone())
        with pytest.raises(DatabaseUnavailableError, match="Another node"):
            await change
        assert await items(old) == []


async def test_a_frozen_agent_does_not_block_a_takeover(
    address: str, store: PostgresClusterStore
) -> None:
    holder = await register(store)
    with closing(PostgresEngine(address, "", new=False).connect(write=False)) as frozen:
        frozen.begin(write=True)
        lock_cluster(frozen)
        assert await store.leases.revoke(holder, 0)


async def test_leaders_that_deadlock_both_commit(address: str, store: PostgresClusterStore) -> None:
    name = address.rpartition("/")[2]
    server().run(f"ALTER DATABASE {name} SET default_transaction_isolation = serializable")
    server().run(f"ALTER DATABASE {name} SET deadlock_timeout = 50")
    inserted, attempts = {1: threading.Event(), 2: threading.Event()}, list[int]()

    def insert_both(first: int, second: int, connection: SqlConnection) -> None:
        attempts.append(first)
        insert(first)(connection)
        assert isinstance(connection, PostgresConnection)
        connection.flush()
        inserted[first].set()
        inserted[second].wait()
        insert(second)(connection)

    async with (
        writer(address, await register(store)) as one,
        writer(address, await register(store)) as two,
    ):
        await asyncio.gather(
            one.write(partial(insert_both, 1, 2)), two.write(partial(insert_both, 2, 1))
        )
        assert await items(one) == [1, 2]
    assert len(attempts) > 2


@pytest.mark.parametrize("arrived", [True, False])
async def test_a_commit_in_doubt_is_not_confused_with_another_leaders(
    address: str, store: PostgresClusterStore, arrived: bool
) -> None:
    loop = asyncio.get_running_loop()

    def lose_commit(connection: Any) -> None:
        insert(1)(connection)
        raw = connection.flush()
        if arrived:
            raw.execute("COMMIT")
        server().run(f"SELECT pg_terminate_backend({raw.info.backend_pid}, 10000)")
        for _ in range(1 + arrived):  # With a shared number, both outcomes would be wrong.
            asyncio.run_coroutine_threadsafe(two.write(insert(2)), loop).result()

    async with (
        writer(address, await register(store)) as one,
        writer(address, await register(store)) as two,
    ):
        with nullcontext() if arrived else pytest.raises(DatabaseUnavailableError):
            await one.write(lose_commit)
        assert (1 in await items(two)) == arrived


async def test_leaders_and_offline_commands_exclude_each_other(
    address: str, store: PostgresClusterStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def is_refused() -> None:
        with pytest.raises(StorageOpenError, match="Another Hearth"):
            await writer(address, None).__aenter__()

    holder = await register(store)
    with monkeypatch.context() as patch:
        patch.setattr(postgres_claim, "_LOCK_TIMEOUT_S", 0)
        patch.setattr(postgres_claim, "LEASE_S", 3600)
        await is_refused()
        server().run("UPDATE hearth_leaders SET renewed_at = 'epoch'", address.rpartition("/")[2])
        async with writer(address, holder):
            await is_refused()
    async with writer(address, None):
        assert await store.leases.register("node", ONE, GENERATION) is None
    await store.leases.take(await register(store), [0])
    table = await store.leases.renew(holder, LeaseState.READY)
    assert table.leases[holder].state is LeaseState.REVOKED
    assert not any(table.assignment.is_clean)


async def test_leases_and_the_fence_follow_a_standby() -> None:
    first = PostgresServer()
    second = PostgresServer(follows=first)
    address = second.added_to(first.create())
    store = await PostgresClusterStore.open(address)
    holder = await register(store)
    async with writer(address, holder) as old:
        await wait_until(lambda: second.has_all_of(first))
        first.delete()
        with socket.create_server(("127.0.0.1", first.port)):
            second.promote()
            await insist(lambda: old.write(insert(1)))
            assert (
                holder
                in (await insist(lambda: store.leases.renew(holder, LeaseState.READY))).leases
            )
            assert await insist(lambda: store.leases.revoke(holder, 0))
        # A write that races the end of the connection would stay in doubt until the leader exits.
        with pytest.raises(DatabaseUnavailableError):
            await old.maintain(lambda sql: sql.execute("SELECT pg_sleep(20)"))
        with pytest.raises(DatabaseUnavailableError):
            await old.write(insert(2))
    await store.close()
    second.delete()


async def insist(call: Callable[[], Awaitable[Any]]) -> Any:
    """Repeat a call until the database answers."""
    while True:
        with suppress(DatabaseUnavailableError):
            return await call()


async def test_a_busy_process_is_neither_far_nor_skewed(
    store: PostgresClusterStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    query = PostgresConnection.all

    def starve(connection: PostgresConnection, sql: str) -> object:
        time.sleep(0.2)
        return query(connection, sql)

    monkeypatch.setattr(PostgresConnection, "all", starve)
    readings = [await store.read_clock() for _ in range(3)]
    assert 0 < min(reading.round_trip_s for reading in readings) < 0.2
    assert {reading.ahead_s for reading in readings} == {0}


async def test_a_node_with_a_wrong_clock_is_rejected(store: PostgresClusterStore) -> None:
    ahead_s = (await store.read_clock()).ahead_s
    check_clock(ahead_s)
    for wrong_s, side in ((60, "ahead of"), (-60, "behind")):
        with pytest.raises(
            StorageOpenError, match=f"{side} the database's. Synchronize both clocks"
        ):
            check_clock(ahead_s + wrong_s)


async def test_only_a_leader_leaves_notes(store: PostgresClusterStore) -> None:
    holder = await register(store)
    assert await store.read_note("a") == b""
    for content in (b"first", b"second"):
        await store.write_note("a", content, FencingToken(holder))
    assert await store.leases.revoke(holder, 0)
    with pytest.raises(DatabaseUnavailableError, match="Another node"):
        await store.write_note("a", b"late", FencingToken(holder))
    assert await store.read_note("a") == b"second"


async def test_a_rollback_needs_the_noted_snapshot_and_a_still_cluster(
    address: str, store: PostgresClusterStore, tmp_path: Path
) -> None:
    nodes = ClusterRollback(
        StoredMetadata(tmp_path, address), ClusterKey("the-secret-of-this-cluster")
    )
    (tmp_path / SNAPSHOT_DIR).mkdir(parents=True)
    created = UpgradeRecord("", 7.0, frozenset(), frozenset(), "", "")
    (tmp_path / SNAPSHOT_DIR / UPGRADE_FILE).write_bytes(msgspec.json.encode(created))
    holder = await register(store)
    with pytest.raises(StorageOpenError, match="has no snapshot"):
        nodes.require_snapshot()
    await store.write_note(
        SNAPSHOT_NOTE, msgspec.json.encode(SnapshotHolder("node2", 8.0)), FencingToken(holder)
    )
    with pytest.raises(StorageOpenError, match="was made on node2"):
        nodes.require_snapshot()
    await store.write_note(
        SNAPSHOT_NOTE, msgspec.json.encode(SnapshotHolder("node1", 7.0)), FencingToken(holder)
    )
    nodes.require_snapshot()
    await store.leases.take(holder, [0])
    await store.close()
    assert nodes.require_stopped() == 1
    with pytest.raises(StorageOpenError, match="Stop Hearth on all machines"):
        nodes.require_stopped(since=0)


async def test_the_directory_lists_nodes(store: PostgresClusterStore) -> None:
    await store.list_node(TWO, NodeRecord("new"))
    assert await store.listed_nodes(600) == {TWO: NodeRecord("new")}
    assert await store.listed_nodes(0) == {}
    await store.list_node(TWO, None)
    assert await store.listed_nodes(600) == {}


async def test_link_reports_are_replaced_and_expire(store: PostgresClusterStore) -> None:
    report = LinkReport(frozenset({TWO}), is_healthy=False)
    for node, latest in (ONE, report), (TWO, None):
        await store.report_links(node, LinkReport())
        await store.report_links(node, latest)
    assert await store.link_reports(600) == {ONE: report}
    assert await store.link_reports(0) == {}


async def test_a_renewal_writes_no_row(address: str, store: PostgresClusterStore) -> None:
    holder = await register(store)
    with psycopg.connect(address, autocommit=True) as sql:
        age = "UPDATE hearth_leaders SET renewed_at = '2000-01-01' RETURNING ctid, node_bits"
        [(row, bits)] = sql.execute(age)
        sql.execute(f"SELECT setval('hearth_lease_{bits}', 1)")
        assert (await store.leases.renew(0, LeaseState.READY)).leases[holder].age_s > 3600
        await store.leases.renew(holder, LeaseState.READY)
        assert not await store.leases.revoke(holder, 3600)
        assert [*sql.execute("SELECT ctid FROM hearth_leaders")] == [(row,)]


async def test_a_lease_outlives_its_sequence(address: str, store: PostgresClusterStore) -> None:
    holder = await register(store)
    with psycopg.connect(address, autocommit=True) as sql:
        [(bits,)] = sql.execute(
            "UPDATE hearth_leaders SET renewed_at = 'epoch' RETURNING node_bits"
        )
        sql.execute(f"DROP SEQUENCE hearth_lease_{bits}")
    await store.leases.renew(holder, LeaseState.READY)
    assert not await store.leases.revoke(holder, 3600)


async def test_the_doctor_finds_a_lease_that_cannot_be_renewed(
    address: str, store: PostgresClusterStore
) -> None:
    await register(store)
    name = address.rpartition("/")[2]
    server().run(f"CREATE ROLE {name} LOGIN PASSWORD 'x'")
    for objects, is_denied in ("TABLES", True), ("SEQUENCES", False):
        server().run(f"GRANT ALL ON ALL {objects} IN SCHEMA public TO {name}", name)
        findings = check_database(f"postgresql://{name}:x@127.0.0.1:{server().port}/{name}")
        assert ("hearth_lease_" in str(findings)) == is_denied


async def test_a_large_cluster_reads_its_leases_in_turn(
    store: PostgresClusterStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(postgres_leases, "LEASES_PER_RENEWAL", 1)
    monkeypatch.setattr(postgres_leases, "LEASE_S", 3600)
    holder, *_ = [await register(store) for _ in range(4)]
    renew = partial(store.leases.renew, holder, LeaseState.READY)
    tables = [await renew() for _ in range(9)]
    assert len({id(table.leases) for table in tables}) == 3
    await store.leases.revoke(holder, 0)
    assert (await renew()).leases[holder].state is LeaseState.REVOKED


@pytest.mark.parametrize("table", ["hearth_writers", "hearth_server"])
async def test_a_write_during_a_backup_visits_no_dead_rows(
    address: str, store: PostgresClusterStore, table: str
) -> None:
    def write(connection: Any) -> int:
        connection.one("SELECT pg_stat_force_next_flush()")
        return connection.one(f"SELECT pg_stat_get_xact_blocks_fetched('{table}'::regclass)")[0]

    holder = await register(store) if table == "hearth_writers" else None
    async with writer(address, holder) as database:
        with psycopg.connect(address) as backup, psycopg.connect(address, autocommit=True) as sql:
            backup.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            sql.execute(f"ALTER TABLE {table} ADD padding TEXT DEFAULT repeat('x', 1500)")
            pages = [await database.write(write) for _ in range(200)]
    assert min(pages[-10:]) < 10  # The dead rows fill 40 pages.
