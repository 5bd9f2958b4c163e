"""A simulated gossip cluster."""

from collections.abc import Iterable

from hearth.core.cluster.gossip import Gossip
from hearth.core.cluster.nodes import GossipPacket, Node, NodeAddress
from tests.sim.network import Clock, Network

SETTLE_S = 10.0
"""Time after a change until every node must know it."""


class Machine:
    """A computer on which a node can run."""

    def __init__(self, cluster: "Cluster", number: int, name: str = "") -> None:
        self.network, self._machines = cluster.network, cluster.machines
        self.address = NodeAddress("10.0.0.1", number)
        self.name = name or f"node{number}"
        self.seeds = cluster.seeds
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
        self.gossip = Gossip(me, lambda: self.seeds, self.clock.now(), self.network.dice)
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
        self.seeds = {NodeAddress("10.0.0.1", number) for number in range(3)}
        """The addresses in the database."""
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
