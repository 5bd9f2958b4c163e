"""Tells which nodes of a cluster run: the protocol SWIM as a machine without I/O.

Each node pings one other node in each period. If there is no answer, it asks others to ping. A node
that nobody reaches is suspected, and dead if it does not deny that in time. News travels in the
packets that are sent anyway. If two nodes have different views, one sends all its reports.
"""

from collections.abc import Callable, Sequence
from math import ceil, log2, log10

from msgspec import structs

from hearth.core.cluster.nodes import Address, Dice, Kind, Node, Packet, Report, State

PERIOD_S = 0.5
"""Time between two pings of a node."""

ANSWER_S = 0.15
"""Time to answer a ping. Then other nodes are asked to ping."""

HELPERS = 3
"""Nodes that are asked to ping a node that does not answer."""

LATE_S = 0.25
"""Delay of `tick` after which the caller was too slow to judge others."""

PATIENCE_S = 2.0
"""Minimum time for a suspected node to deny its death. It grows with the number of nodes."""

ALONE_S = 2.0
"""Time without any answer after which a seed begins a cluster of its own."""

NAME_S = 12.0
"""Time for which a node waits until its name is free. A node that crashed keeps it for a while."""

FORGET_S = 600.0
"""Time for which dead nodes are remembered, and pinged in case they are only cut off."""

NEWS = 16
"""Maximum reports in a packet about nodes whose state changed."""

COMPARE_S = 0.4
"""Minimum time between two requests for all reports of another node."""

RELAYED = 1000
"""Maximum pings for others that are remembered until their answer."""

GOODBYES = 5
"""Nodes that are told directly that this one ends."""

Sent = list[tuple[Address, Packet]]
"""Packets, and where to send them."""


class Gossip:
    """The view of one node, `me`. Callers send the packets that the methods return.

    `seeds` are addresses where other nodes may run. `heard` is called with each new report about
    another node. Times are in monotonic seconds.
    """

    def __init__(
        self,
        me: Node,
        seeds: Sequence[Address],
        now: float,
        dice: Dice,
        heard: Callable[[Report], None] = lambda report: None,
    ) -> None:
        self.me = me
        self.reports: dict[int, Report] = {}
        """The newest report about each other node, by its ID."""
        self.joined = False
        """Whether this node is a member, and others know it."""
        self.obstacle: Node | None = None
        """The node because of which this one must end: it has the same name or address, or other
        versions."""
        self._state, self._incarnation, self._able = State.ALIVE, 0, False
        self._is_seed = me.address in seeds
        self._seeds = [seed for seed in seeds if seed != me.address]
        self._dice, self._heard = dice, heard
        self._began = now
        self._refused = False
        """Whether another node does not let this one join."""
        self._next = now
        """When the next period begins."""
        self._news: dict[int, int] = {}
        """The nodes whose state changed, and the packets that should still tell it."""
        self._suspected: dict[int, float] = {}
        """When suspected nodes are dead."""
        self._ended: dict[int, float] = {}
        """When other nodes died or left."""
        self._order: list[int] = []
        """The nodes that are pinged next, in reverse order."""
        self._digest, self._count = me.id, 1
        """The IDs of all running nodes, joined by XOR, and the number of these nodes."""
        self._compared = now
        """When this node last asked another one for all its reports."""
        self._number = 0
        self._pinged: tuple[int, int, float] | None = None
        """The number, the node and the deadline of a ping that is not answered."""
        self._asked = False
        """Whether others were asked to ping the same node."""
        self._relayed: dict[int, tuple[Address, int]] = {}
        """Pings for others: the address and the number of their question."""

    @property
    def wake_at(self) -> float:
        """Return when `tick` is due."""
        times = [self._next, *self._suspected.values()]
        if self._pinged and not self._asked:
            times.append(self._pinged[2])
        return min(times)

    @property
    def running(self) -> list[Node]:
        """Return all nodes that run, as far as this one knows, with itself."""
        return [self.me, *(each.node for each in self.reports.values() if each.state.runs)]

    @property
    def unharmed(self) -> set[Address]:
        """The addresses of the other nodes that answer, or that have ended in order."""
        by_age = sorted(self.reports.values(), key=lambda report: report.node.id)
        newest = {each.node.address: each.state for each in by_age}
        return {at for at, state in newest.items() if state in (State.ALIVE, State.LEFT)}

    @property
    def version(self) -> int:
        """Return the newest version that all running nodes understand."""
        return min(node.newest for node in self.running)

    @property
    def able(self) -> set[Address]:
        """Return the addresses of all nodes that could serve people, with this one."""
        others = {each.node.address for each in self.reports.values() if each.able}
        return others | ({self.me.address} if self._able else set())

    @property
    def has_spare(self) -> bool:
        """Return whether another node could serve people."""
        return any(each.able and each.state is State.ALIVE for each in self.reports.values())

    def tell(self, able: bool) -> None:
        """Tell others whether this node could serve people. The next packets say it."""
        if able != self._able:
            self._able, self._incarnation = able, self._incarnation + 1

    def leave(self) -> Sent:
        """End in order, and tell some nodes."""
        self._state, self._incarnation = State.LEFT, self._incarnation + 1
        others = [node for node in self.running if node is not self.me]
        some = self._dice.sample(others, min(GOODBYES, len(others)))
        return [(node.address, self._packet(Kind.PING, 0, node.id)) for node in some]

    def receive(self, now: float, source: Address, packet: Packet) -> Sent:
        """Handle a packet from `source`, and return the answers."""
        sender = packet.reports[0].node
        if packet.kind is Kind.JOIN:
            may_answer = self.joined and self._state.runs
            return self._answer_join(source, sender) if may_answer else []
        if not self.joined:
            self._hear_answer(now, packet)
            return []
        if packet.kind is Kind.REFUSED or not self.me.understands(sender):
            return []
        if self._is_rival(sender) and sender.id < self.me.id:
            self.obstacle = sender
        self._learn_all(now, packet)
        if packet.kind is Kind.PING:
            return [(source, self._packet(Kind.ACK, packet.number, sender.id))]
        if packet.kind is Kind.COMPARE:
            return self._all(source)
        if packet.kind is Kind.ALL:
            return []
        if packet.kind is Kind.ASK:
            about = self.reports.get(packet.about)
            if about is None:
                return []
            if len(self._relayed) >= RELAYED:
                del self._relayed[next(iter(self._relayed))]
            ping = self._ping(about.node)
            self._relayed[self._number] = source, packet.number
            return [ping]
        out: Sent = []
        if relayed := self._relayed.pop(packet.number, None):
            out.append((relayed[0], self._packet(Kind.ACK, relayed[1], 0)))
        elif self._pinged and self._pinged[0] == packet.number:
            self._pinged = None
        if packet.digest != self._digest and now - self._compared >= COMPARE_S:
            self._compared = now
            out.append((source, self._packet(Kind.COMPARE, 0, sender.id)))
        return out

    def tick(self, now: float) -> Sent:
        """Do everything that is due, and return packets to send."""
        if not self.joined:
            return self._join(now)
        late = now - self._next > LATE_S
        for id in [id for id, deadline in self._suspected.items() if deadline <= now]:
            if late:  # Answers may have arrived that this node had no time to read.
                self._suspected[id] = now + PERIOD_S
            else:
                self._set(now, structs.replace(self.reports[id], state=State.DEAD))
        out: Sent = []
        if self._pinged and not self._asked and self._pinged[2] <= now:
            self._asked = True
            about = self._pinged[1]
            others = [
                each.node.address
                for each in self.reports.values()
                if each.state is State.ALIVE and each.node.id != about
            ]
            for helper in self._dice.sample(others, min(HELPERS, len(others))):
                out.append((helper, self._packet(Kind.ASK, self._pinged[0], 0, about)))
        if self._next <= now:
            if self._pinged and not late:
                report = self.reports.get(self._pinged[1])
                if report is not None and report.state is State.ALIVE:
                    self._set(now, structs.replace(report, state=State.SUSPECT))
            self._pinged, self._next = None, now + PERIOD_S
            out += self._ping_next(now)
        return out

    # Becoming a member

    def _join(self, now: float) -> Sent:
        """Ask the seeds, until one answers or this node is alone."""
        alone = self._is_seed and now - self._began >= ALONE_S + self._dice.random()
        self.joined = not self._seeds or (alone and not self._refused)
        self._next = now + PERIOD_S
        return [(seed, Packet(Kind.JOIN, 0, [self._mine()])) for seed in self._seeds]

    def _answer_join(self, source: Address, joining: Node) -> Sent:
        """Welcome a new node with all reports, or name the node that is in its way."""
        mine = self._mine()
        for report in (mine, *self.reports.values()):
            other = report.node
            if other.address == joining.address:
                taken = source != joining.address  # Otherwise it has started again.
            else:
                taken = other.name == joining.name
            if report.state.runs and (taken or not other.understands(joining)):
                return [(source, Packet(Kind.REFUSED, 0, [mine, report]))]
        return self._all(source)

    def _hear_answer(self, now: float, packet: Packet) -> None:
        """Handle an answer to JOIN."""
        if packet.kind is Kind.ALL:
            self.joined, self._next = True, now
            self._learn_all(now, packet)
        elif packet.kind is Kind.REFUSED and len(packet.reports) > 1:
            self._refused = True
            answering, obstacle = packet.reports[0].node, packet.reports[1].node
            certain = answering == obstacle or not obstacle.understands(self.me)
            if certain or now - self._began > NAME_S:
                self.obstacle = obstacle
            elif obstacle.address not in self._seeds:
                self._seeds.append(obstacle.address)  # If that node runs, it answers itself.

    def _is_rival(self, other: Node) -> bool:
        """Return whether a node at another address has the name of this one."""
        return other.name == self.me.name and other.address != self.me.address

    # Packets

    def _mine(self) -> Report:
        return Report(self.me, self._state, self._incarnation, self._able)

    def _packet(self, kind: Kind, number: int, to: int, about: int = 0) -> Packet:
        """Return a packet with the news for the node `to`."""
        reports = [self._mine()]
        known = self.reports.get(to)
        if known is not None and known.state is not State.ALIVE:
            reports.append(known)  # The node must deny this.
        news = [*self._news]
        if len(news) > NEWS:
            news = sorted(news, key=self._news.__getitem__, reverse=True)[:NEWS]
        for id in news:
            reports.append(self.reports[id])
            self._news[id] -= 1
            if not self._news[id]:
                del self._news[id]
        return Packet(kind, number, reports, self._digest, about)

    def _all(self, to: Address) -> Sent:
        """Return all reports in as many packets as they need."""
        known = [*self.reports.values()]
        pages = [known[at : at + NEWS] for at in range(0, len(known), NEWS)] or [[]]
        return [(to, Packet(Kind.ALL, 0, [self._mine(), *page], self._digest)) for page in pages]

    def _ping(self, node: Node) -> tuple[Address, Packet]:
        self._number += 1
        return node.address, self._packet(Kind.PING, self._number, node.id)

    def _ping_next(self, now: float) -> Sent:
        """Ping the next node, and one that may only be cut off."""
        out: Sent = []
        while self._order and not self._runs(self._order[-1]):
            self._order.pop()
        if not self._order:
            self._order = [id for id, each in self.reports.items() if each.state.runs]
            self._dice.shuffle(self._order)
        if self._order:
            id = self._order.pop()
            out.append(self._ping(self.reports[id].node))
            self._pinged, self._asked = (self._number, id, now + ANSWER_S), False
        for id in [id for id, ended in self._ended.items() if now - ended > FORGET_S]:
            del self._ended[id], self.reports[id]
            self._news.pop(id, None)
        dead = [id for id in self._ended if self.reports[id].state is State.DEAD]
        if dead:
            out.append(self._ping(self.reports[self._dice.sample(dead, 1)[0]].node))
        if self._seeds:
            seed = self._dice.sample(self._seeds, 1)[0]
            if all(each.node.address != seed for each in self.reports.values()):
                out.append((seed, self._packet(Kind.PING, 0, 0)))
        return out

    # Reports

    def _runs(self, id: int) -> bool:
        report = self.reports.get(id)
        return report is not None and report.state.runs

    def _learn_all(self, now: float, packet: Packet) -> None:
        for report in packet.reports:
            self._learn(now, report)

    def _learn(self, now: float, report: Report) -> None:
        """Keep a report if it is newer than what is known."""
        id = report.node.id
        if id == self.me.id:
            wrong = report.state is not State.ALIVE and self._state.runs
            if wrong and report.incarnation >= self._incarnation:
                self._incarnation = report.incarnation + 1
            return
        known = self.reports.get(id)
        if known is None:
            if not report.state.runs:
                return
            # Two nodes cannot have one address at the same time, so the older one has ended.
            address = report.node.address
            if address == self.me.address:
                self._outlive(id)
                return
            same = [each for each in self.reports.values() if each.node.address == address]
            if any(each.node.id > id for each in same):
                return
            for other in same:
                if other.state.runs:
                    self._set(now, structs.replace(other, state=State.DEAD))
        elif report.age <= known.age:
            return
        self._set(now, report)

    def _outlive(self, former: int) -> None:
        """Take an ID above that of this node's former life, if the clock was set back meanwhile."""
        if former > self.me.id:
            self._digest ^= self.me.id ^ (former + 1)
            self.me = structs.replace(self.me, id=former + 1)

    def _set(self, now: float, report: Report) -> None:
        """Keep a report, and tell others."""
        id = report.node.id
        if self._runs(id) != report.state.runs:
            self._digest ^= id
            self._count += 1 if report.state.runs else -1
            if report.state.runs:  # At the end, a new node would not be pinged for a long time.
                self._order.insert(int(self._dice.random() * (len(self._order) + 1)), id)
        self.reports[id] = report
        self._suspected.pop(id, None)
        self._ended.pop(id, None)
        if report.state is State.SUSPECT:
            self._suspected[id] = now + max(PATIENCE_S, PATIENCE_S * log10(self._count))
        elif not report.state.runs:
            self._ended[id] = now
        self._news[id] = 3 * ceil(log2(self._count + 1))
        self._heard(report)
