"""A hundred nodes with the product's code for membership, leases and commits.

Clocks and the network between nodes are virtual. Leaders commit to a real PostgreSQL and a real
Cassandra, and the virtual clock stands still meanwhile. Unlike in the product, a former leader does
not end: it keeps trying to commit. Outside `make soak`, there are thirty nodes.
"""

import asyncio
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from hearth.core.cluster.leases import Voters
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.users.models import User
from hearth.net.cluster.election import Owner, Ownership
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.node import LocalNode
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql import postgres_connection
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import FencingToken
from hearth.store.sql.postgres_slots import PostgresSlotStore
from hearth.util.tasks import BackgroundTasks
from tests.contract.messages.test_cassandra_follower import Nodes, put
from tests.sim.event_loop import SimulatedLoop, use_virtual_time
from tests.sim.network import Network
from tests.sim.test_gossip import SETTLE_S
from tests.support.harness import wait_until
from tests.support.services import postgres
from tests.support.sizes import seeds, size

pytestmark = pytest.mark.slow

SLOT = 0
ADDRESSES = [NodeAddress("127.0.0.1", number) for number in range(size(30, 100))]
VOTERS = Voters(2, tuple(ADDRESSES[:5]))

STEP_S = 0.5
"""Virtual seconds between two commits of each leader."""

PATIENCE_S = 30.0
"""Virtual seconds within which there must be a leader. Lost and late votes delay a takeover."""


class DelayedSlots:
    """The rows in PostgreSQL behind a slow network. All nodes share the last answer to a read."""

    def __init__(self, cluster: "Cluster") -> None:
        self._network, self._run = cluster.network, cluster.real.run
        self.real = self._run(PostgresSlotStore.open(cluster.database, 1, ADDRESSES[0]))
        self.rows = self._run(self.real.read())

    async def read(self) -> Any:
        rows = self.rows
        await asyncio.sleep(self._network.dice.uniform(0, 0.05))
        return rows

    async def take(self, *arguments: Any) -> None:
        await self._later(self.real.take, *arguments)

    async def change(self, voters: Voters) -> None:
        await self._later(self.real.change, voters)

    async def _later(self, *call: Any) -> None:
        s = self._network.dice.uniform(0.001, 0.1)
        self._network.at(self._network.now + s, self._write, *call)
        await asyncio.sleep(2 * s)

    def _write(self, method: Any, *arguments: Any) -> None:
        if self._run(method(*arguments)):
            self.rows = self._run(self.real.read())


class Process:
    """One life of a node."""

    def __init__(self, cluster: "Cluster", address: NodeAddress) -> None:
        self.cluster, self.address = cluster, address
        self.loop = SimulatedLoop(cluster.network, cluster.sockets)
        self.node = LocalNode(f"node{address.port}", cluster.key)
        self._joining = self.loop.create_task(self._join())

    async def _join(self) -> None:
        await self.node.join(self.address, ADDRESSES[:3])
        await Ownership(
            self.node, self.cluster.places, BackgroundTasks(), self._changed, self._is_new
        ).open()

    def _is_new(self) -> bool:
        """Return whether this process never was the leader. In the product, it would have ended."""
        return all(writer.process is not self for writer in self.cluster.writers)

    def _changed(self, owner: Owner) -> None:
        if owner.here:
            network, writer = self.cluster.network, Writer(self, owner.epoch)
            network.at(network.now, lambda: self.cluster.real.run(writer.open()))


class Writer:
    """The stores of one leader."""

    def __init__(self, process: Process, epoch: int) -> None:
        self.process, self.cluster, self.epoch = process, process.cluster, epoch
        self.awake = threading.Event()
        """While this is not set, the thread of the log sleeps after a look at the lease."""
        self.awake.set()
        self._sleeps = False
        self.sent: tuple[int, asyncio.Future[Exception | None]] | None = None

    async def open(self) -> None:
        cluster, owned = self.cluster, FencingToken(SLOT, self.epoch)
        engine = PostgresEngine(cluster.database, "cluster", new=not cluster.writers, fence=owned)
        self.directory = await SqlMetadataStore.open_engine(engine)
        (data := cluster.folder / str(self.epoch)).mkdir()
        self.log = await cluster.logs.own(data, self.epoch, self._owns)
        cluster.writers.append(self)

    def holds(self) -> bool:
        return self.process.node.lease.holds(self.process.loop.time(), SLOT)

    def _owns(self) -> bool:
        holds = self.holds()
        self._sleeps = not self.awake.is_set()
        self.awake.wait()
        return holds

    async def commit(self) -> None:
        """Try to store a message and a user."""
        cluster, id = self.cluster, next(self.cluster.ids)
        with suppress(StorageUnavailableError):
            await self._post(id)
        with suppress(StorageUnavailableError):
            await self.directory.commit([User(id=id, username=f"user{id}")], [])
            cluster.acknowledge(cluster.users, id, self.epoch)

    async def _post(self, id: int) -> None:
        """Store a message, unless an earlier one still waits for its answer."""
        id, answer = self.sent = self.sent or (id, put(self.log, id))
        await wait_until(lambda: answer.done() or (self._sleeps and not self.awake.is_set()))
        if answer.done():
            self.sent = None
            if answer.result() is None:
                self.cluster.acknowledge(self.cluster.messages, id, self.epoch)


class Cluster:
    """The nodes, their storage servers, and everything that leaders have acknowledged."""

    def __init__(self, network: Network, real: asyncio.Runner, folder: Path) -> None:
        self.network, self.real, self.folder = network, real, folder
        self.key, self.ids = ClusterKey("the-secret-of-this-cluster"), count(1)
        self.database, self.logs = postgres.server().create(), Nodes(folder)
        self.places = DelayedSlots(self)
        self.sockets: dict[NodeAddress, SimulatedLoop] = {}
        self.writers: list[Writer] = []
        self.messages: dict[int, int] = {}
        self.users: dict[int, int] = {}
        self.processes: list[Process] = []

    def start(self, addresses: list[NodeAddress]) -> None:
        self.processes += [Process(self, address) for address in addresses]

    def acknowledge(self, known: dict[int, int], id: int, epoch: int) -> None:
        assert epoch == self.places.rows[1][SLOT].epoch, "a former owner has committed"
        known[id] = epoch

    def step(self) -> None:
        self.network.run(self.network.now + STEP_S)
        for writer in self.writers:
            if writer.process.loop.runs:
                self.real.run(writer.commit())

    def run_until(self, check: Callable[[], bool], within_s: float) -> None:
        latest = self.network.now + within_s
        while not check():
            assert self.network.now < latest
            self.step()

    def owner(self, after: int = 0) -> Writer:
        """Run until the leader has an epoch above `after`, and has acknowledged a message."""

        def has_written() -> bool:
            newest = max(self.messages.values(), default=0)
            return newest > after and newest == self.writers[-1].epoch and self.writers[-1].holds()

        self.run_until(has_written, PATIENCE_S)
        return self.writers[-1]

    def is_settled(self) -> bool:
        """Return whether each node knows exactly those that run."""
        running = [process.node.gossip for process in self.processes if process.loop.runs]
        nodes = {item.me for item in running}
        return all({*item.running} == nodes for item in running)

    def close(self) -> None:
        self.network.run(self.network.now + 0.001)  # Tasks that never began would cause warnings.
        for writer in self.writers:
            writer.awake.set()
            self.real.run(writer.log.close())
            self.real.run(writer.directory.close())
        self.real.run(self.places.real.close())


@pytest.fixture(params=seeds(1, 20))
def cluster(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> Iterator[Cluster]:
    network = Network(request.param)
    use_virtual_time(monkeypatch, network)
    monkeypatch.setattr(postgres_connection, "RECONNECT_GRACE_S", 0.0)
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as real:
        created = Cluster(network, real, tmp_path)
        yield created
        created.close()


def test_the_leader_stays_while_new_nodes_become_voters(cluster: Cluster) -> None:
    cluster.network.loss = cluster.network.late = 0.0
    cluster.start(ADDRESSES[:1])
    first = cluster.owner()
    cluster.network.run(cluster.network.now + 5.0)
    cluster.start(ADDRESSES[1:3])
    cluster.run_until(lambda: len(cluster.places.rows[0].addresses) == 3, PATIENCE_S)
    assert first.holds()


def test_two_leaders_never_both_commit(cluster: Cluster) -> None:
    network = cluster.network
    cluster.places._write(cluster.places.real.change, VOTERS)
    cluster.start(ADDRESSES)
    cluster.step()
    cluster.run_until(cluster.is_settled, SETTLE_S - STEP_S)

    # The leader is cut off with a minority, and one of its messages arrives after the takeover.
    first = cluster.owner()
    first.awake.clear()
    cluster.real.run(first.commit())
    late, _ = first.sent
    others = network.dice.sample(ADDRESSES[5:], len(ADDRESSES) * 3 // 10)
    apart = [first.process.address, ADDRESSES[0], *others]
    network.sides = dict.fromkeys(apart, 1)
    cluster.owner(after=first.epoch)
    first.awake.set()
    cluster.step()
    network.sides = {}
    cluster.run_until(cluster.is_settled, SETTLE_S)

    second = cluster.owner()
    for process in (second.process, *network.dice.sample(cluster.processes[5:], 3)):
        process.loop.runs = False
    cluster.run_until(cluster.is_settled, SETTLE_S)
    last = cluster.owner(after=second.epoch)

    # The last leader began with an empty disk.
    stored = cluster.real.run(last.log.page(1, 10_000))
    assert {*map(int, stored)} >= cluster.messages.keys()
    assert late not in map(int, stored)
    users = cluster.real.run(last.directory.users(range(next(cluster.ids))))
    assert {user.id for user in users} == cluster.users.keys()
