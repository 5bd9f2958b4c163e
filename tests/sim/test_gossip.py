"""Gossip between up to 100 nodes on a virtual clock, with loss, delay, splits and restarts.

Each test has a seed in its name. Equal seeds give equal runs.
"""

from collections.abc import Iterable

import pytest

from hearth.core.cluster.gossip import Gossip
from hearth.core.cluster.nodes import GossipPacket, Node, NodeAddress, NodeState
from tests.sim.network import Clock, Network
from tests.support.sizes import seeds

SETTLE_S = 10.0
"""Time after a change until every node must know it."""


class Machine:
    """A computer on which a node can run."""

    def __init__(self, cluster: "Cluster", number: int, name: str = "") -> None:
        self.network, self._machines = cluster.network, cluster.machines
        self.address = NodeAddress("10.0.0.1", number)
        self.name = name or f"node{number}"
        self.clock = Clock(self.network)
        self.gossip: Gossip | None = None
        self.paused = False
        self._unread: list[tuple[NodeAddress, GossipPacket]] = []
        self._machines[self.address] = self

    def start(self, *, id: int | None = None, claims: NodeAddress | None = None, version: int = 1):
        """Start a node, and end the one that ran before."""
        created = int(self.network.now * 1000) << 20 | self.network.dice.getrandbits(20)
        address = claims or self.address
        me = Node(created if id is None else id, self.name, address, version, version + 1)
        first = [NodeAddress("10.0.0.1", number) for number in range(3)]
        self.gossip = Gossip(me, first, self.clock.now(), self.network.dice)
        self._wake(self.gossip)
        return self.gossip

    def stop(self) -> None:
        """End the node without a goodbye."""
        self.gossip = None

    def leave(self) -> None:
        """End the node in order."""
        assert self.gossip is not None
        self._send(self.gossip.leave())
        self.gossip = None

    def resume(self) -> None:
        """End a pause. The node sees the time first, and then the packets that have arrived."""
        self.paused = False
        if self.gossip is not None:
            self._wake(self.gossip)
        unread, self._unread = self._unread, []
        for source, packet in unread:
            self.receive(source, packet)

    def receive(self, source: NodeAddress, packet: GossipPacket) -> None:
        """Give a packet to the node, if one runs."""
        if self.paused:
            self._unread.append((source, packet))
        elif self.gossip is not None:
            self._send(self.gossip.receive(self.clock.now(), source, packet))

    def _wake(self, gossip: Gossip) -> None:
        if gossip is not self.gossip or self.paused:
            return
        if gossip.conflicting_node is not None:
            self.gossip = None
            return
        now = self.clock.now()
        if gossip.wake_at <= now:
            self._send(gossip.tick(now))
        due = self.clock.real(gossip.wake_at)
        self.network.at(max(due, self.network.now + 0.001), self._wake, gossip)

    def _send(self, packets: Iterable[tuple[NodeAddress, GossipPacket]]) -> None:
        for target, packet in packets:
            if machine := self._machines.get(target):
                self.network.send(self.address, target, machine.receive, self.address, packet)


class Cluster:
    """Machines in one network. `all` run a node from the beginning."""

    def __init__(self, seed: int, count: int, loss: float = 0.1) -> None:
        self.network = Network(seed, loss)
        self.machines: dict[NodeAddress, Machine] = {}
        self.all = [Machine(self, number) for number in range(count)]
        for item in self.all:
            item.start()

    def unsettled(self) -> list[str]:
        """Return the nodes that do not know exactly those which run."""
        running = {machine.gossip.me for machine in self.machines.values() if machine.gossip}
        return [
            f"{machine.name} lacks {len(running - known)} and has {len(known - running)} too many"
            for machine in self.machines.values()
            if machine.gossip and (known := {*machine.gossip.running}) != running
        ]

    def settle(self, within_s: float = SETTLE_S) -> None:
        """Run until every node knows which ones run."""
        latest = self.network.now + within_s
        while found := self.unsettled():
            assert self.network.now < latest, found
            self.run(0.1)

    def run(self, s: float) -> None:
        """Let some time pass."""
        self.network.run(self.network.now + s)

    def split(self) -> None:
        """Cut the network into two parts."""
        for machine in self.machines:
            self.network.sides[machine] = self.network.dice.randrange(2)


@pytest.mark.parametrize("seed", seeds(1, 100))
def test_a_hundred_nodes_settle(seed: int) -> None:
    cluster = Cluster(seed, 100)
    cluster.settle()
    cluster.run(5)
    assert cluster.unsettled() == []  # Lost packets make nobody dead.
    for machine in cluster.all[97:]:
        machine.stop()
    cluster.settle()
    cluster.all[98].start()
    cluster.all[50].start()
    cluster.all[2].leave()
    cluster.settle()
    cluster.split()
    cluster.run(12)
    assert cluster.unsettled()
    cluster.network.sides.clear()
    cluster.settle()


@pytest.mark.parametrize("seed", seeds(10, 2000))
def test_few_nodes_settle_after_any_faults(seed: int) -> None:
    cluster = Cluster(seed, 2 + seed % 6)
    rng = cluster.network.dice
    for _ in range(20):
        cluster.run(rng.uniform(0, 5))
        machine = rng.choice(cluster.all)
        what = rng.choice(("start", "stop", "leave", "split", "join", "pause", "resume"))
        if what == "split":
            cluster.split()
        elif what == "join":
            cluster.network.sides.clear()
        elif what == "pause":
            machine.paused = True
        elif what == "resume":
            machine.resume()
        elif what != "leave":
            getattr(machine, what)()
        elif machine.gossip:
            machine.leave()
    cluster.network.sides.clear()
    for machine in cluster.all:
        machine.resume()
        if machine.gossip is None:
            machine.start()
    cluster.settle()


@pytest.mark.parametrize("seed", seeds(2, 500))
def test_a_name_belongs_to_one_node(seed: int) -> None:
    cluster = Cluster(seed, 4)
    cluster.settle()
    other = Machine(cluster, 100, name="node3")
    refused = other.start()
    cluster.run(14)
    assert refused.conflicting_node == cluster.all[3].gossip.me
    assert cluster.unsettled() == []
    # The name is free soon after its node has crashed.
    cluster.all[3].stop()
    moved = other.start()
    cluster.settle(12)
    assert moved.joined


@pytest.mark.parametrize("seed", seeds(2, 500))
def test_the_younger_of_two_nodes_with_one_name_gives_way(seed: int) -> None:
    """Two parts of a network cannot know of each other's names until they are joined."""
    cluster = Cluster(seed, 4)
    cluster.settle()
    other = Machine(cluster, 100, name="node3")
    for number, machine in enumerate(cluster.machines):
        cluster.network.sides[machine] = int(number in (0, 4))
    cluster.run(10)
    younger = other.start()
    cluster.run(5)
    assert younger.joined
    cluster.network.sides.clear()
    cluster.run(SETTLE_S)
    assert younger.conflicting_node == cluster.all[3].gossip.me
    cluster.settle()


def test_a_node_of_another_version_cannot_join() -> None:
    cluster = Cluster(1, 3, loss=0)
    cluster.settle()
    assert [item.gossip.version for item in cluster.all] == [2, 2, 2]
    newer, newest = Machine(cluster, 100), Machine(cluster, 101)
    newer.start(version=2)
    refused = newest.start(version=3)
    cluster.settle()
    assert newer.gossip.version == 2
    assert refused.conflicting_node in [item.gossip.me for item in cluster.all]
    # After all others have been replaced, the newest version can join.
    for item in cluster.all:
        item.start(version=2)
        cluster.settle()
    newest.start(version=3)
    cluster.settle()
    assert {machine.gossip.version for machine in cluster.machines.values()} == {3}


def test_a_node_returns_although_its_clock_was_set_back() -> None:
    cluster = Cluster(2, 3, loss=0)
    cluster.run(60)
    cluster.all[1].start()
    cluster.settle()
    cluster.all[1].start(id=5)
    cluster.settle()


def test_a_node_cannot_take_the_address_of_another() -> None:
    cluster = Cluster(3, 3, loss=0)
    cluster.settle()
    before = cluster.all[1].gossip
    wrong = Machine(cluster, 100).start(claims=cluster.all[1].address)
    cluster.run(15)
    assert wrong.conflicting_node == before.me
    assert cluster.unsettled() == []


def test_a_node_that_was_paused_judges_nobody() -> None:
    cluster = Cluster(4, 5, loss=0)
    cluster.settle()
    heard: list[NodeState] = []
    cluster.all[1].gossip._on_report = lambda report: heard.append(report.state)
    cluster.all[1].paused = True
    cluster.run(30)
    assert len(cluster.all[0].gossip.running) == 4
    cluster.all[1].resume()
    cluster.settle()
    assert {*heard} <= {NodeState.ALIVE}


@pytest.mark.parametrize("seed", seeds(2, 200))
def test_nodes_know_whether_another_one_could_serve(seed: int) -> None:
    cluster = Cluster(seed, 20)
    cluster.settle()
    views = [item.gossip for item in cluster.all]
    assert not any(view.has_eligible_peer for view in views)
    views[7].set_eligible(True)
    cluster.run(SETTLE_S)
    assert [view.has_eligible_peer for view in views] == [number != 7 for number in range(20)]
    views[7].set_eligible(False)
    cluster.run(SETTLE_S)
    assert not any(view.has_eligible_peer for view in views)
    views[7].set_eligible(True)
    cluster.run(SETTLE_S)
    cluster.all[7].stop()
    cluster.settle()
    assert not any(view.has_eligible_peer for view in views)


def test_only_nodes_that_fail_count_as_harmed() -> None:
    """The workers of a node go on while its member restarts, or after it has left in order."""
    cluster = Cluster(1, 5, loss=0.0)
    cluster.settle()
    judge, crashed, restarted, left, working = cluster.all
    crashed.stop()
    restarted.stop()
    left.leave()
    cluster.settle()
    restarted.start()
    cluster.settle()
    assert judge.gossip.responsive_addresses == {item.address for item in (restarted, working)}
