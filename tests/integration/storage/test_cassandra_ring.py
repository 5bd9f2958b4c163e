"""A server on three Cassandra nodes with replication factor 3, while those nodes fail."""

import asyncio
import signal
import subprocess
import time
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pytest

from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.url import KeyspaceLocation
from tests.support.harness import Client, Server
from tests.support.services import cassandra
from tests.support.services.coturn import free_port
from tests.support.sizes import size

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

HOSTS = ["127.0.0.21", "127.0.0.22", "127.0.0.23"]
LONGEST_PAUSE_S, FAILURE_S = 5.0, 25.0
"""Time that a post may wait, and for which a node stays away: the others notice that."""


class Ring:
    """Three nodes on loopback addresses."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.port, self._storage = folder, free_port(), free_port()
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        self.address = f"cassandra://{','.join(HOSTS)}:{self.port}/hearth"

    def start(self, host: str) -> None:
        (folder := self.folder / host).mkdir(exist_ok=True)
        token = f"initial_token: {(HOSTS.index(host) - 1) << 62}\n"
        node = cassandra.start_node(folder, host, self.port, self._storage, HOSTS[:1], token)
        self.nodes[host], end = node, time.monotonic() + cassandra.START_TIMEOUT_S
        while not cassandra.is_listening(self.port, host):
            assert node.poll() is None, (folder / "output").read_text()
            assert time.monotonic() < end, "Cassandra does not start"
            time.sleep(0.1)

    def kill(self, host: str) -> None:
        node = self.nodes.pop(host)
        node.kill()
        node.wait()


@pytest.fixture
def ring(tmp_path: Path) -> Iterator[Ring]:
    cassandra.require_programs()
    created = Ring(tmp_path)
    try:
        for host in HOSTS:
            created.start(host)
        line = CassandraConnection(KeyspaceLocation(tuple(HOSTS), "hearth", created.port))
        line.execute_ddl(
            "CREATE KEYSPACE {} WITH replication ="
            " {{'class': 'NetworkTopologyStrategy', 'datacenter1': 3}}"
        )
        line.close()
        yield created
    finally:
        for host in list(created.nodes):
            created.kill(host)


class Poster:
    """Posts numbered messages, and notes each answer."""

    def __init__(self, who: Client, channel: int) -> None:
        self._who, self._place = who, f"/channels/{channel}/messages"
        self.ids: list[str] = []
        self.times: list[float] = []
        self.refused = 0

    async def post(self) -> None:
        response = await self._who.post(self._place, {"content": str(len(self.ids))})
        assert response.status in (200, 503), response.body
        if response.status == 200:
            self.ids.append(response.body["id"])
            self.times.append(time.monotonic())
        else:
            self.refused += 1
        await asyncio.sleep(0.05)

    async def go_on(self, work: "asyncio.Future[None]", name: str) -> None:
        """Post until `work` is done. No post may be rejected or wait long."""
        self.times, self.refused = [time.monotonic()], 0
        while not work.done():
            await self.post()
        await work
        assert not self.refused, name
        pause_s = max(b - a for a, b in pairwise([*self.times, time.monotonic()]))
        assert pause_s < LONGEST_PAUSE_S, name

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

    async def kill(host: str) -> None:
        ring.kill(host)
        await asyncio.sleep(FAILURE_S)
        await asyncio.to_thread(ring.start, host)
        await asyncio.sleep(10)

    async def hang(host: str) -> None:
        ring.nodes[host].send_signal(signal.SIGSTOP)
        await asyncio.sleep(FAILURE_S)
        ring.nodes[host].send_signal(signal.SIGCONT)
        await asyncio.sleep(10)

    async def load_anew() -> None:
        await asyncio.to_thread(server.kill)
        await asyncio.to_thread(server.start)
        assert await poster.stored() == poster.ids

    try:
        failures = [(fail, host) for host in HOSTS for fail in (hang, kill)]
        for fail, host in failures[:: size(3, 1)]:
            await poster.go_on(asyncio.create_task(fail(host)), f"{fail.__name__} {host}")

        # A start needs no answer from the first address.
        ring.nodes[HOSTS[0]].send_signal(signal.SIGSTOP)
        await load_anew()
        await poster.go_on(asyncio.create_task(hang(HOSTS[0])), "start beside a hung node")

        # Two nodes of three are no majority.
        ring.kill(HOSTS[1])
        ring.kill(HOSTS[2])
        count = len(poster.ids)
        await poster.post()
        assert len(poster.ids) == count
        await asyncio.to_thread(ring.start, HOSTS[2])
        async with asyncio.timeout(60):
            while len(poster.ids) == count:
                await poster.post()
        await load_anew()
    finally:
        await ann.close()
        server.kill()
