"""Three Cassandra nodes with replication factor 3, while leaders or those nodes fail."""

import asyncio
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import AsyncExitStack, closing, suppress
from pathlib import Path

import pytest

from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.keyspace import create_tables
from hearth.store.cassandra.session import DriverError, _driver
from hearth.store.cassandra.url import parse_cassandra_url
from tests.support.cluster.leader_faults import Leaders, check_faults
from tests.support.harness import Client, Server
from tests.support.services import cassandra
from tests.support.services.coturn import free_port
from tests.support.sizes import SOAK, size
from tests.support.variants import variants

pytestmark = [pytest.mark.timeout(3600 if SOAK else 900)]

HOSTS = ["127.0.0.21", "127.0.0.22", "127.0.0.23"]

POSTS = size(10, 500)
"""Posts per failure. In a soak run, they last until the other nodes and the driver notice it."""


class Ring:
    """Three nodes on loopback addresses."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.port, self._storage = folder, free_port(), free_port()
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        self.address = f"cassandra://{','.join(HOSTS)}:{self.port}/hearth"

    def start(self, *hosts: str) -> None:
        """Start the missing nodes. As seeds with fixed tokens, they needn't take turns."""
        for host in hosts:
            (folder := self.folder / host).mkdir(exist_ok=True)
            token = f"initial_token: {(HOSTS.index(host) - 1) << 62}\n"
            node = cassandra.start_node(folder, host, self.port, self._storage, HOSTS, token)
            self.nodes[host] = node
        end = time.monotonic() + cassandra.START_TIMEOUT_S * len(hosts)
        for host in hosts:
            while not cassandra.is_listening(self.port, host):
                assert self.nodes[host].poll() is None, (self.folder / host / "output").read_text()
                assert time.monotonic() < end, "Cassandra does not start"
                time.sleep(0.1)
        if len(self.nodes) == len(HOSTS):
            self.wait_until_whole()

    def connect(self) -> closing[CassandraConnection]:
        return closing(CassandraConnection(parse_cassandra_url(self.address)))

    def wait_until_whole(self) -> None:
        """Wait until each node reaches the others, and all have the same schema."""
        end = time.monotonic() + cassandra.START_TIMEOUT_S
        while True:
            with suppress(DriverError):
                if len({asyncio.run(self._schema_version(host)) for host in HOSTS}) == 1:
                    return
            assert time.monotonic() < end, "the nodes don't find each other"
            time.sleep(0.2)

    async def _schema_version(self, host: str) -> str:
        """Raise `DriverError` unless the node can read all three replicas of a built-in table."""
        # Without the whitelist, the driver would retry at another node.
        cluster = _driver.create_cluster(
            [host], port=self.port, whitelist_hosts=host, use_schema=False, log_level="critical"
        )
        async with AsyncExitStack() as stack:
            stack.callback(cluster.destroy)
            stack.push_async_callback((session := await cluster.create_session()).close)
            for cql in (
                "SELECT * FROM system_distributed.view_build_status LIMIT 1",
                "SELECT schema_version FROM system.local",
            ):
                read = _driver.create_statement(cql, consistency=_driver.Consistency.ALL)
                result = await session.execute(read)
            return str(result.first().as_tuple()[0])

    def kill(self, host: str) -> None:
        node = self.nodes.pop(host)
        node.kill()
        node.wait()


@pytest.fixture(scope="module")
def shared_ring(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ring]:
    cassandra.require_programs()
    created = Ring(tmp_path_factory.mktemp("ring"))
    try:
        # The others fetch the schema when they join. If all three form the ring at once, one can
        # miss schema changes for good.
        created.start(HOSTS[0])
        with created.connect() as connection:
            connection.execute_ddl(
                "CREATE KEYSPACE {} WITH replication ="
                " {{'class': 'NetworkTopologyStrategy', 'datacenter1': 3}}"
            )
            create_tables(connection)
        yield created
    finally:
        for host in list(created.nodes):
            created.kill(host)


@pytest.fixture
def ring(shared_ring: Ring) -> Ring:
    """Return the ring with all nodes up and an empty keyspace."""
    shared_ring.start(*(host for host in HOSTS if host not in shared_ring.nodes))
    with shared_ring.connect() as connection:
        cassandra.delete_all_rows(connection)
    return shared_ring


@pytest.fixture(params=variants("one node", "ring"))
def address(request: pytest.FixtureRequest) -> str:
    """Return an empty keyspace on the node that all tests share, or on the ring."""
    if request.param == "ring":
        return request.getfixturevalue("ring").address
    return cassandra.reset_keyspace()


async def test_leader_faults_lose_double_and_reorder_nothing(
    address: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    await check_faults(Leaders(tmp_path, parse_cassandra_url(address)), capsys)


class Poster:
    """Posts numbered messages, and notes each answer."""

    def __init__(self, who: Client, channel: int) -> None:
        self._who, self._place = who, f"/channels/{channel}/messages"
        self.ids: list[str] = []

    async def post(self) -> bool:
        """Return whether a post was accepted."""
        response = await self._who.post(self._place, {"content": str(len(self.ids))})
        assert response.status in (200, 503), response.body
        if response.status == 200:
            self.ids.append(response.body["id"])
        await asyncio.sleep(0.05)
        return response.status == 200

    async def post_many(self) -> None:
        for _ in range(POSTS):
            assert await self.post()

    async def stored(self) -> list[str]:
        found: list[str] = []
        while True:
            after = found[-1] if found else 1
            page = (await self._who.get(f"{self._place}?limit=100&after={after}")).body
            if not page:
                return found
            found += [item["id"] for item in reversed(page)]


async def test_messages_survive_the_failure_of_a_node(ring: Ring, tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_STORAGE_MESSAGES=ring.address)
    await asyncio.to_thread(server.start)
    ann = server.create_user("ann")
    poster = Poster(ann, server.guild("Den", "ann")[1])

    async def take_over() -> None:
        await asyncio.to_thread(server.kill)
        await asyncio.to_thread(server.start)
        assert await poster.stored() == poster.ids

    try:
        await poster.post_many()
        for host in HOSTS[: size(1, 3)]:
            ring.nodes[host].send_signal(signal.SIGSTOP)
            await poster.post_many()
            if SOAK:  # Each connection of a start waits five seconds for the hung node.
                await take_over()
            ring.nodes[host].send_signal(signal.SIGCONT)
            await asyncio.to_thread(ring.wait_until_whole)
            if SOAK:
                ring.kill(host)
                await poster.post_many()
                await asyncio.to_thread(ring.start, host)
                await poster.post_many()

        ring.kill(HOSTS[0])
        await poster.post_many()

        # One node is no quorum. It stores the refused post, which must never appear.
        ring.nodes[HOSTS[1]].send_signal(signal.SIGSTOP)
        assert not await poster.post()
        ring.nodes[HOSTS[1]].send_signal(signal.SIGCONT)
        async with asyncio.timeout(60):
            while not await poster.post():
                pass

        await take_over()  # It needs no answer from the first address.
        await poster.post_many()
    finally:
        await ann.close()
        server.kill()
