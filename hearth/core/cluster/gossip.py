"""Cluster membership and failure detection: the SWIM protocol as a sans-I/O state machine.

Each node pings one peer per interval. If the peer does not respond, the node asks others to ping
it. An unreachable node becomes suspect, and is declared dead unless it refutes that in time.
Updates are piggybacked on these packets. Nodes whose views differ do a full sync.
"""

from collections.abc import Callable, Set
from math import ceil, log2, log10

from msgspec import structs

from hearth.core.caches import BoundedDict
from hearth.core.cluster.nodes import (
    GossipPacket,
    Node,
    NodeAddress,
    NodeReport,
    NodeState,
    PacketKind,
    RandomSource,
)

PROBE_INTERVAL_S = 0.5
"""Interval between probes."""

PROBE_TIMEOUT_S = 0.15
"""Timeout of a direct ping. Indirect pings follow."""

INDIRECT_PROBES = 3
"""Number of peers asked to ping an unresponsive node."""

MAX_TICK_DELAY_S = 0.25
"""If `tick` runs later than this, this node was too slow to judge its peers."""

SUSPECT_TIMEOUT_S = 2.0
"""Minimum time a suspect has to refute the suspicion. It grows with the cluster size."""

BOOTSTRAP_TIMEOUT_S = 2.0
"""A node that gets no response for this long starts a group of its own. Groups merge later."""

NAME_CONFLICT_TIMEOUT_S = 12.0
"""How long a node waits for its name to become free. A crashed node holds it for a while."""

DEAD_NODE_TTL_S = 600.0
"""How long dead nodes are remembered, and pinged in case they are only partitioned."""

MAX_REPORTS_PER_PACKET = 16
"""Maximum updates piggybacked on one packet."""

SYNC_INTERVAL_S = 0.4
"""Minimum interval between full syncs."""

MAX_RELAYED_PINGS = 1000
"""Maximum indirect pings in flight."""

LEAVE_FANOUT = 5
"""Number of peers notified directly when this node leaves."""

OutgoingPackets = list[tuple[NodeAddress, GossipPacket]]
"""Packets, and where to send them."""


class Gossip:
    """The view of one node, `me`. Callers send the packets that the methods return.

    `seeds` returns the addresses where other nodes may run. `on_report` is called with each new
    report about another node. Times are in monotonic seconds.
    """

    def __init__(
        self,
        me: Node,
        seeds: Callable[[], Set[NodeAddress]],
        now: float,
        rng: RandomSource,
        on_report: Callable[[NodeReport], None] = lambda report: None,
    ) -> None:
        self.me = me
        self.reports: dict[int, NodeReport] = {}
        """The newest report about each other node, by its ID."""
        self.joined = False
        """Whether this node is a member, and others know it."""
        self.conflicting_node: Node | None = None
        """The node that forces this one to exit: same name or address, or incompatible version."""
        self._state, self._incarnation, self._eligible = NodeState.ALIVE, 0, False
        self._seeds = seeds
        self._rng, self._on_report = rng, on_report
        self._started_at = now
        self._bootstrap_at = now + BOOTSTRAP_TIMEOUT_S + rng.random()
        self.rival: Node | None = None
        """The node whose name or address this one waits for. It may have crashed."""
        self._next_probe_at = now
        """When the next period begins."""
        self._broadcasts: dict[int, int] = {}
        """Remaining retransmissions of each update, by node ID."""
        self._suspected: dict[int, float] = {}
        """When each suspect will be declared dead."""
        self._ended_at: dict[int, float] = {}
        """When other nodes died or left."""
        self._probe_order: list[int] = []
        """The nodes that are pinged next, in reverse order."""
        self._digest, self._count = me.id, 1
        """The XOR of all running nodes' IDs, and their count."""
        self._synced_at = now
        """When this node last requested a full sync."""
        self._sequence = 0
        self._pending_ping: tuple[int, int, float] | None = None
        """Sequence number, node ID and deadline of the outstanding ping."""
        self._probed_indirectly = False
        """Whether others were asked to ping the same node."""
        self._relayed = BoundedDict[int, tuple[NodeAddress, int]](MAX_RELAYED_PINGS)
        """The requester's address and sequence number for each indirect ping."""

    @property
    def wake_at(self) -> float:
        """Return when `tick` is due."""
        times = [self._next_probe_at, *self._suspected.values()]
        if self._pending_ping and not self._probed_indirectly:
            times.append(self._pending_ping[2])
        return min(times)

    @property
    def running(self) -> list[Node]:
        """All nodes believed to be running, including this one."""
        return [self.me, *(entry.node for entry in self.reports.values() if entry.state.is_running)]

    @property
    def running_addresses(self) -> set[NodeAddress]:
        """The addresses of the `running` nodes."""
        return {node.address for node in self.running}

    @property
    def responsive_addresses(self) -> set[NodeAddress]:
        """Addresses of the peers that are running and not suspected."""
        reports = self.reports.values()
        return {entry.node.address for entry in reports if entry.state is NodeState.ALIVE}

    @property
    def version(self) -> int:
        """Return the newest version that all running nodes understand."""
        return min(node.newest for node in self.running)

    @property
    def eligible_addresses(self) -> set[NodeAddress]:
        """Addresses of all nodes eligible to lead, including this one."""
        others = {entry.node.address for entry in self.reports.values() if entry.able}
        return others | ({self.me.address} if self._eligible else set())

    @property
    def has_eligible_peer(self) -> bool:
        """Whether another node is eligible to lead."""
        return any(entry.able and entry.state is NodeState.ALIVE for entry in self.reports.values())

    def set_eligible(self, eligible: bool) -> None:
        """Advertise in the following packets whether this node is eligible to lead."""
        if eligible != self._eligible:
            self._eligible, self._incarnation = eligible, self._incarnation + 1

    def leave(self) -> OutgoingPackets:
        """Leave gracefully, and notify a few peers."""
        self._state, self._incarnation = NodeState.LEFT, self._incarnation + 1
        others = [node for node in self.running if node is not self.me]
        targets = self._rng.sample(others, min(LEAVE_FANOUT, len(others)))
        return [(node.address, self._build_packet(PacketKind.PING, 0, node.id)) for node in targets]

    def receive(self, now: float, source: NodeAddress, packet: GossipPacket) -> OutgoingPackets:
        """Handle a packet from `source`, and return the responses."""
        sender = packet.reports[0].node
        if packet.kind is PacketKind.JOIN:
            may_answer = self.joined and self._state.is_running
            return self._handle_join(source, sender) if may_answer else []
        if not self.joined:
            self._handle_join_response(now, packet)
            return []
        if packet.kind is PacketKind.REFUSED or not self.me.is_compatible(sender):
            return []
        if self._has_same_name(sender) and sender.id < self.me.id:
            self.conflicting_node = sender
        self._merge_reports(now, packet)
        if packet.kind is PacketKind.PING:
            return [(source, self._build_packet(PacketKind.ACK, packet.number, sender.id))]
        if packet.kind is PacketKind.COMPARE:
            return self._full_sync(source)
        if packet.kind is PacketKind.ALL:
            return []
        if packet.kind is PacketKind.ASK:
            subject = self.reports.get(packet.about)
            if subject is None:
                return []
            ping = self._ping(subject.node)
            self._relayed[self._sequence] = source, packet.number
            return [ping]
        out: OutgoingPackets = []
        if relayed := self._relayed.pop(packet.number, None):
            out.append((relayed[0], self._build_packet(PacketKind.ACK, relayed[1], 0)))
        elif self._pending_ping and self._pending_ping[0] == packet.number:
            self._pending_ping = None
        if packet.digest != self._digest and now - self._synced_at >= SYNC_INTERVAL_S:
            self._synced_at = now
            out.append((source, self._build_packet(PacketKind.COMPARE, 0, sender.id)))
        return out

    def tick(self, now: float) -> OutgoingPackets:
        """Run due timers, and return the packets to send."""
        if not self.joined:
            return self._join(now)
        late = now - self._next_probe_at > MAX_TICK_DELAY_S
        for id in [id for id, deadline in self._suspected.items() if deadline <= now]:
            if late:  # Responses may be waiting unread in this node's socket.
                self._suspected[id] = now + PROBE_INTERVAL_S
            else:
                self._store_report(now, structs.replace(self.reports[id], state=NodeState.DEAD))
        out: OutgoingPackets = []
        if self._pending_ping and not self._probed_indirectly and self._pending_ping[2] <= now:
            self._probed_indirectly = True
            subject = self._pending_ping[1]
            others = [
                entry.node.address
                for entry in self.reports.values()
                if entry.state is NodeState.ALIVE and entry.node.id != subject
            ]
            for helper in self._rng.sample(others, min(INDIRECT_PROBES, len(others))):
                out.append(
                    (helper, self._build_packet(PacketKind.ASK, self._pending_ping[0], 0, subject))
                )
        if self._next_probe_at <= now:
            if self._pending_ping and not late:
                report = self.reports.get(self._pending_ping[1])
                if report is not None and report.state is NodeState.ALIVE:
                    self._store_report(now, structs.replace(report, state=NodeState.SUSPECT))
            self._pending_ping, self._next_probe_at = None, now + PROBE_INTERVAL_S
            out += self._ping_next(now)
        return out

    # Joining

    def _join(self, now: float) -> OutgoingPackets:
        """Contact the seeds until one responds or this node starts its own cluster."""
        seeds = {*self._seeds()}
        if self.rival is not None:
            seeds.add(self.rival.address)  # If that node is running, it will respond.
        seeds.discard(self.me.address)
        self.joined = not seeds or now >= self._bootstrap_at
        self._next_probe_at = now + PROBE_INTERVAL_S
        request = GossipPacket(PacketKind.JOIN, 0, [self._own_report()])
        return [(seed, request) for seed in sorted(seeds)]

    def _handle_join(self, source: NodeAddress, joining: Node) -> OutgoingPackets:
        """Send a new node all reports, or name the node that it conflicts with."""
        own_report = self._own_report()
        for report in (own_report, *self.reports.values()):
            other = report.node
            if other.address == joining.address:
                id_in_use = source != joining.address  # Otherwise it has restarted.
            else:
                id_in_use = other.name == joining.name
            if report.state.is_running and (id_in_use or not other.is_compatible(joining)):
                return [(source, GossipPacket(PacketKind.REFUSED, 0, [own_report, report]))]
        return self._full_sync(source)

    def _handle_join_response(self, now: float, packet: GossipPacket) -> None:
        """Handle a response to JOIN."""
        if packet.kind is PacketKind.ALL:
            self.joined, self._next_probe_at = True, now
            self._merge_reports(now, packet)
        elif packet.kind is PacketKind.REFUSED and len(packet.reports) > 1:
            self._bootstrap_at = now + NAME_CONFLICT_TIMEOUT_S
            responder, conflicting = packet.reports[0].node, packet.reports[1].node
            certain = responder == conflicting or not conflicting.is_compatible(self.me)
            if certain or now - self._started_at > NAME_CONFLICT_TIMEOUT_S:
                self.conflicting_node = conflicting
            else:
                self.rival = conflicting

    def _has_same_name(self, other: Node) -> bool:
        """Return whether a node at another address has the name of this one."""
        return other.name == self.me.name and other.address != self.me.address

    # Packets

    def _own_report(self) -> NodeReport:
        return NodeReport(self.me, self._state, self._incarnation, self._eligible)

    def _build_packet(
        self, kind: PacketKind, number: int, to: int, subject: int = 0
    ) -> GossipPacket:
        """Return a packet for the node `to`, with piggybacked updates."""
        reports = [self._own_report()]
        known = self.reports.get(to)
        if known is not None and known.state is not NodeState.ALIVE:
            reports.append(known)  # Gives the node a chance to refute it.
        broadcasts = [*self._broadcasts]
        if len(broadcasts) > MAX_REPORTS_PER_PACKET:
            broadcasts = sorted(broadcasts, key=self._broadcasts.__getitem__, reverse=True)[
                :MAX_REPORTS_PER_PACKET
            ]
        for id in broadcasts:
            reports.append(self.reports[id])
            self._broadcasts[id] -= 1
            if not self._broadcasts[id]:
                del self._broadcasts[id]
        return GossipPacket(kind, number, reports, self._digest, subject)

    def _full_sync(self, to: NodeAddress) -> OutgoingPackets:
        """Return all reports in as many packets as they need."""
        known = [*self.reports.values()]
        pages = [
            known[at : at + MAX_REPORTS_PER_PACKET]
            for at in range(0, len(known), MAX_REPORTS_PER_PACKET)
        ] or [[]]
        return [
            (to, GossipPacket(PacketKind.ALL, 0, [self._own_report(), *page], self._digest))
            for page in pages
        ]

    def _ping(self, node: Node) -> tuple[NodeAddress, GossipPacket]:
        self._sequence += 1
        return node.address, self._build_packet(PacketKind.PING, self._sequence, node.id)

    def _ping_next(self, now: float) -> OutgoingPackets:
        """Ping the next node, a dead one that may only be partitioned, and an unknown seed."""
        out: OutgoingPackets = []
        while self._probe_order and not self._is_running(self._probe_order[-1]):
            self._probe_order.pop()
        if not self._probe_order:
            self._probe_order = [id for id, entry in self.reports.items() if entry.state.is_running]
            self._rng.shuffle(self._probe_order)
        if self._probe_order:
            id = self._probe_order.pop()
            out.append(self._ping(self.reports[id].node))
            self._pending_ping, self._probed_indirectly = (
                (self._sequence, id, now + PROBE_TIMEOUT_S),
                False,
            )
        for id in [id for id, ended in self._ended_at.items() if now - ended > DEAD_NODE_TTL_S]:
            del self._ended_at[id], self.reports[id]
            self._broadcasts.pop(id, None)
        dead = [id for id in self._ended_at if self.reports[id].state is NodeState.DEAD]
        if dead:
            out.append(self._ping(self.reports[self._rng.sample(dead, 1)[0]].node))
        if strangers := sorted(self._seeds() - self.running_addresses):
            # Its response starts a full sync, which merges two groups.
            ping = GossipPacket(PacketKind.PING, 0, [self._own_report()], self._digest)
            out.append((self._rng.sample(strangers, 1)[0], ping))
        return out

    # Reports

    def _is_running(self, id: int) -> bool:
        report = self.reports.get(id)
        return report is not None and report.state.is_running

    def _merge_reports(self, now: float, packet: GossipPacket) -> None:
        for report in packet.reports:
            self._merge_report(now, report)

    def _merge_report(self, now: float, report: NodeReport) -> None:
        """Keep a report if it is newer than what is known."""
        id = report.node.id
        if id == self.me.id:
            wrong = report.state is not NodeState.ALIVE and self._state.is_running
            if wrong and report.incarnation >= self._incarnation:
                self._incarnation = report.incarnation + 1
            return
        known = self.reports.get(id)
        if known is None:
            if not report.state.is_running:
                return
            # Two nodes cannot have one address at the same time, so the older one has ended.
            address = report.node.address
            if address == self.me.address:
                self._advance_id(id)
                return
            same = [entry for entry in self.reports.values() if entry.node.address == address]
            if any(entry.node.id > id for entry in same):
                return
            for other in same:
                if other.state.is_running:
                    self._store_report(now, structs.replace(other, state=NodeState.DEAD))
        elif report.sort_key <= known.sort_key:
            return
        self._store_report(now, report)

    def _advance_id(self, former: int) -> None:
        """Move this node's ID above that of its previous run, in case the clock was set back."""
        if former > self.me.id:
            self._digest ^= self.me.id ^ (former + 1)
            self.me = structs.replace(self.me, id=former + 1)

    def _store_report(self, now: float, report: NodeReport) -> None:
        """Store a report, and queue it for broadcast."""
        id = report.node.id
        if self._is_running(id) != report.state.is_running:
            self._digest ^= id
            self._count += 1 if report.state.is_running else -1
            if report.state.is_running:  # Last in line, a new node would wait too long for a ping.
                self._probe_order.insert(int(self._rng.random() * (len(self._probe_order) + 1)), id)
        self.reports[id] = report
        self._suspected.pop(id, None)
        self._ended_at.pop(id, None)
        if report.state is NodeState.SUSPECT:
            self._suspected[id] = now + max(
                SUSPECT_TIMEOUT_S, SUSPECT_TIMEOUT_S * log10(self._count)
            )
        elif not report.state.is_running:
            self._ended_at[id] = now
        self._broadcasts[id] = 3 * ceil(log2(self._count + 1))
        self._on_report(report)
