"""Fencing in PostgreSQL: a node that lost its slot can no longer write."""

import asyncio
import socket
import threading
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
import psycopg
import pytest

from hearth.core.cluster.leases import Voters
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.ports import Place
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.core.users.models import User
from hearth.net.cluster.encryption import ClusterKey
from hearth.server.cluster.agent import check_clock
from hearth.server.cluster.status import measure_clock_skew
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_slots import PostgresSlotStore
from hearth.store.upgrades.cluster import SNAPSHOT_NOTE, ClusterRollback, SnapshotHolder
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR, UPGRADE_FILE, UpgradeRecord
from tests.support.harness import wait_until
from tests.support.services.postgres import PostgresServer, server

ANN, BOB = User(id=1, username="ann"), User(id=2, username="bob")
ONE, TWO = NodeAddress("127.0.0.1", 7000), NodeAddress("127.0.0.2", 7000)


@pytest.fixture
def address() -> str:
    return server().create()


@pytest.fixture
async def places(address: str) -> AsyncIterator[PostgresSlotStore]:
    opened = await PostgresSlotStore.open(address, 1, ONE)
    yield opened
    await opened.close()


async def own(address: str, epoch: int) -> SqlMetadataStore:
    """Open the metadata as the leader of the slot."""
    engine = PostgresEngine(address, "cluster", new=epoch == 1, fence=FencingToken(0, epoch))
    return await SqlMetadataStore.open_engine(engine)


async def test_a_slot_is_taken_once(address: str, places: PostgresSlotStore) -> None:
    again = await PostgresSlotStore.open(address, 1, TWO)
    assert await again.read() == (Voters(1, (ONE,)), [Place(0, 0, 0)])
    free = Place(0, 0, 0)
    taken = await asyncio.gather(places.take(free, 5, ONE, 1), again.take(free, 6, TWO, 1))
    assert sorted(taken) == [False, True]
    _, [place] = await places.read()
    assert place == (Place(0, 5, 1, ONE) if taken[0] else Place(0, 6, 1, TWO))

    more = Voters(2, (ONE, TWO))
    assert await places.change(more)
    assert not await again.change(Voters(2, (TWO,)))
    assert not await again.take(place, 7, TWO, 1)  # Its lease depends on voters who are replaced.
    await places.release(0, 0)
    await places.release(0, 1)
    assert await again.read() == (more, [Place(0, 0, 1, place.owner)])
    await again.close()


async def test_a_former_leader_writes_nothing(address: str, places: PostgresSlotStore) -> None:
    await places.take(Place(0, 0, 0), 5, ONE, 1)
    old = await own(address, 1)
    await old.commit([ANN], [])
    begun, end = threading.Event(), threading.Event()

    def slowly(connection: SqlConnection) -> None:
        connection.execute("UPDATE users SET username = 'eve'")
        begun.set()
        end.wait()

    change = asyncio.create_task(old._database.write(slowly))
    await asyncio.to_thread(begun.wait)
    assert await places.take(Place(0, 5, 1), 6, TWO, 1)  # This ends the open transaction.
    new = await own(address, 2)
    end.set()
    with pytest.raises(DatabaseUnavailableError):
        await old.commit([BOB], [])
    await old.close()
    with pytest.raises(DatabaseUnavailableError):
        await change
    assert await new.users([1, 2]) == [ANN]
    await new.commit([BOB], [])
    await new.close()
    with pytest.raises(StorageOpenError, match="Another node of this cluster"):
        await own(address, 1)


async def test_a_commit_during_the_change_of_leaders_is_rejected(
    address: str, places: PostgresSlotStore
) -> None:
    await places.take(Place(0, 0, 0), 5, ONE, 1)
    old = await own(address, 1)
    with psycopg.connect(address) as taking:
        taking.execute("UPDATE hearth_places SET holder = 6, epoch = 2")
        change = asyncio.create_task(old.commit([ANN], []))
        waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted"
        with psycopg.connect(address, autocommit=True) as looking:
            await wait_until(lambda: looking.execute(waiting).fetchone() != (0,))
        taking.commit()
    with pytest.raises(DatabaseUnavailableError, match="Another node"):
        await change
    assert await old.users([1]) == []
    await old.close()


async def test_the_leader_and_the_slots_follow_a_standby() -> None:
    first = PostgresServer()
    second = PostgresServer(follows=first)
    address = second.added_to(first.create())
    places = await PostgresSlotStore.open(address, 1, ONE)
    await places.take(Place(0, 0, 0), 5, ONE, 1)
    old = await own(address, 1)
    await wait_until(lambda: second.has_all_of(first))
    first.delete()
    with socket.create_server(("127.0.0.1", first.port)):
        second.promote()
        await insist(lambda: old.commit([ANN], []))
        assert (await insist(places.read))[1] == [Place(0, 5, 1, ONE)]
        assert await insist(lambda: places.take(Place(0, 5, 1), 6, TWO, 1))
    with pytest.raises(DatabaseUnavailableError):
        await old.commit([BOB], [])
    await old.close()
    await places.close()
    second.delete()


async def insist(call: Callable[[], Awaitable[Any]]) -> Any:
    """Repeat a call until the database answers."""
    while True:
        with suppress(DatabaseUnavailableError):
            return await call()


async def test_a_node_with_a_wrong_clock_is_rejected(places: PostgresSlotStore) -> None:
    ahead_s = await measure_clock_skew(places)
    check_clock(ahead_s)
    for wrong_s, side in ((60, "ahead of"), (-60, "behind")):
        with pytest.raises(
            StorageOpenError, match=f"{side} the clock of the database. Set both clocks"
        ):
            check_clock(ahead_s + wrong_s)


async def test_only_the_leader_leaves_notes(places: PostgresSlotStore) -> None:
    assert await places.take(Place(0, 0, 0), 5, ONE, 1)
    assert await places.read_note("a") == b""
    for content in (b"first", b"second"):
        await places.write_note("a", content, FencingToken(0, 1))
    assert await places.take(Place(0, 5, 1, ONE), 6, TWO, 1)
    with pytest.raises(DatabaseUnavailableError, match="Another node"):
        await places.write_note("a", b"late", FencingToken(0, 1))
    assert await places.read_note("a") == b"second"


async def test_a_rollback_needs_the_noted_snapshot_and_a_still_cluster(
    address: str, places: PostgresSlotStore, tmp_path: Path
) -> None:
    nodes = ClusterRollback(
        StoredMetadata(tmp_path, address), ClusterKey("the-secret-of-this-cluster")
    )
    (tmp_path / SNAPSHOT_DIR).mkdir(parents=True)
    created = UpgradeRecord("", 7.0, frozenset(), frozenset(), "", "")
    (tmp_path / SNAPSHOT_DIR / UPGRADE_FILE).write_bytes(msgspec.json.encode(created))
    assert await places.take(Place(0, 0, 0), 5, ONE, 1)
    with pytest.raises(StorageOpenError, match="has no snapshot"):
        nodes.require_snapshot()
    await places.write_note(
        SNAPSHOT_NOTE, msgspec.json.encode(SnapshotHolder("node2", 8.0)), FencingToken(0, 1)
    )
    with pytest.raises(StorageOpenError, match="was made on node2"):
        nodes.require_snapshot()
    await places.write_note(
        SNAPSHOT_NOTE, msgspec.json.encode(SnapshotHolder("node1", 7.0)), FencingToken(0, 1)
    )
    nodes.require_snapshot()
    await places.close()
    assert nodes.require_stopped() == 1
    with pytest.raises(StorageOpenError, match="Stop Hearth on all machines"):
        nodes.require_stopped(since=0)
