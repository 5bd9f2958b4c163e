"""Real relays, leaders and workers that share presence over a network with a virtual clock."""

import random
from collections.abc import Callable, Iterable
from unittest.mock import NonCallableMock

import msgspec

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.presence.gossip import ROUND_S, PresenceMessage
from hearth.core.cluster.presence.records import RelayNotice
from hearth.core.cluster.presence.router import PresenceRouter
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.ports.workers import LocalPlacement
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.net.cluster.presence.relay import ProcessReport
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.bus import MemoryBus
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime
from hearth.util.tasks import BackgroundTasks
from tests.support.integration.gossip_workers import WorkerLink
from tests.support.memory_log import MemoryLog

GUILD = 5000

_UNUSED = NonCallableMock()
"""Presence uses no store."""

_encode = msgspec.msgpack.Encoder().encode
_decode_message = msgspec.msgpack.Decoder(PresenceMessage).decode
_decode_notice = msgspec.msgpack.Decoder(RelayNotice).decode
_decode_report = msgspec.msgpack.Decoder(ProcessReport).decode


class SimulatedProcess:
    """A leader of `partitions`, or else a worker."""

    def __init__(self, node: "SimulatedNode", partitions: Iterable[int] | None = None) -> None:
        is_leader = partitions is not None
        self.runtime = Runtime(
            apply_rules=apply_rules,
            **dict.fromkeys(("metadata", "blobs", "images", "ids"), _UNUSED),
            log=MemoryLog(wall=node.wall),
            bus=MemoryBus(),
            clock=node,
            tasks=BackgroundTasks(),
            placement=LocalPlacement() if is_leader else WorkerLink(None, is_partial=True),
            partitions=LedPartitions(partitions) if is_leader else None,
        )
        self.presence, self.uplink = self.runtime.presence, PresenceUplink(self.runtime)
        self.presence.guilds.is_small = lambda snapshot: True

    def load(self, guild_id: int, user_ids: Iterable[int] = ()) -> None:
        """Load a guild: with its members in a leader, and without any in a worker."""
        aggregate = self.runtime.aggregates[guild_id] = Aggregate(self.runtime, guild_id)
        aggregate.snapshot = Snapshot(
            guild=Guild(id=guild_id, name="", owner_id=1),
            members={i: Member(guild_id=guild_id, user_id=i, joined_at_ms=1) for i in user_ids},
            is_partial=not self.runtime.is_leader,
            **{name: {} for name in ("channels", "roles", "users", "presences")},
        )
        self.presence.guilds.track(aggregate)

    def show(self, user_id: int, status: str | None, guild_ids=(GUILD,), session_id="") -> None:
        """Change a user's session, or end it."""
        session_id = session_id or f"{self.presence.origin:016x}{user_id:016x}"
        put = status and PresencePut(status=status)
        self.presence.report(SessionPresence(user_id, session_id, "web", put), guild_ids)

    def statuses(self, guild_id: int = GUILD) -> dict[int, str]:
        """Return who is online in a loaded guild."""
        presences = self.runtime.aggregates[guild_id].snapshot.presences
        return {user_id: presence.status for user_id, presence in presences.items()}


class SimulatedNode:
    """A relay, a leader and workers. It is also their clock."""

    def __init__(self, network: "PresenceNetwork", number: int, workers: int) -> None:
        self._network, self.number, self.skew_s = network, number, 0.0
        self.leader = SimulatedProcess(self, range(number - 1, PARTITIONS, network.size))
        self.workers = [SimulatedProcess(self) for _ in range(workers)]
        self.worker = self.workers[0]
        self.processes = {each.presence.origin: each for each in (self.leader, *self.workers)}
        self._flushed_at = self._ticked_at = network.now
        self.restart_relay()

    def now(self) -> float:
        return self._network.now

    def wall(self) -> float:
        return 1.8e9 + self._network.now + self.skew_s

    def restart_relay(self) -> None:
        """Replace the relay with an empty one."""
        self.router = PresenceRouter(self.number, self._network.rng, self._transmit)
        for origin, process in self.processes.items():
            process.uplink.disconnect()
            self.router.attach(origin)

    def step(self) -> None:
        """Do what the timers and local sockets would."""
        network, router, now = self._network, self.router, self.now()
        if now - self._ticked_at > ROUND_S - 1e-6:
            router.tick(now - self._ticked_at, self.wall(), network.links[self.number])
            self._ticked_at = now
            for process in self.processes.values():
                process.presence.sweep()
                process.uplink.sweep()
        for origin, process in self.processes.items():
            if requests := process.uplink.take_requests():
                report = _decode_report(_encode(ProcessReport(origin, requests)))
                router.submit(origin, report.requests)
        if now - self._flushed_at >= router.flush_interval_s:
            self._flushed_at = now
            for origin, notice in router.flush().items():
                self.processes[origin].uplink.receive(_decode_notice(_encode(notice)))

    def _transmit(self, link: int, message: PresenceMessage) -> None:
        self._network.in_flight.append((self.number, link, _encode(message)))


class PresenceNetwork:
    """Nodes 1 to `size`. A share of the messages is lost, and as many come again later."""

    def __init__(self, size: int, seed: int = 0, loss: float = 0.0, workers: int = 1) -> None:
        self.size, self.rng, self.loss, self.now = size, random.Random(seed), loss, 0.0
        self.in_flight: list[tuple[int, int, bytes]] = []
        self.bytes_sent = self.messages_sent = 0
        self.nodes = {i: SimulatedNode(self, i, workers) for i in range(1, size + 1)}
        self.connect()

    def connect(self, can_reach: Callable[[int, int], bool] = lambda one, other: True) -> None:
        """Set which nodes have a connection."""
        numbers = range(1, self.size + 1)
        self.links = {i: [j for j in numbers if i != j and can_reach(i, j)] for i in numbers}
        for number, node in self.nodes.items():
            for other in {*numbers}.difference(self.links[number]):
                node.router.gossip.disconnect(other)

    def greet(self) -> None:
        """Exchange digests over every link, as after dialing."""
        for number, node in self.nodes.items():
            node.router.gossip.greet([other for other in self.links[number] if other > number])

    def run(self, seconds: float, step_s: float = ROUND_S / 2) -> None:
        """Let time pass."""
        for _ in range(round(seconds / step_s)):
            self.now += step_s
            for node in self.nodes.values():
                node.step()
            repeated = []
            while messages := self.in_flight:
                self.in_flight = []
                for source, target, frame in messages:
                    self.bytes_sent += len(frame)
                    self.messages_sent += 1
                    if self.rng.random() < self.loss:
                        repeated.append((source, target, frame))
                    is_open = target in self.nodes and target in self.links[source]
                    if is_open and self.rng.random() >= self.loss:
                        self.nodes[target].router.gossip.receive(source, _decode_message(frame))
            self.in_flight = repeated

    def rounds_until(self, statuses: dict[int, str]) -> int:
        """Run until every node's worker shows these members of `GUILD`."""
        for rounds in range(1, 100):
            self.run(ROUND_S, ROUND_S / 4)
            if all(node.worker.statuses() == statuses for node in self.nodes.values()):
                return rounds
        raise AssertionError("the nodes never agreed")


def measure_convergence(size: int = 100, seed: int = 0, loss: float = 0.1) -> dict[str, int]:
    """Return the rounds until agreement after the start, one change, and a long split."""
    network = PresenceNetwork(size, seed, loss)
    statuses = dict.fromkeys(network.nodes, "online")
    for number, node in network.nodes.items():
        node.worker.load(GUILD)
        node.worker.show(number, "online")
    network.greet()
    rounds = {"start": network.rounds_until(statuses)}
    network.nodes[1].worker.show(1, "idle")
    rounds["change"] = network.rounds_until(statuses | {1: "idle"})
    network.connect(lambda one, other: one % 2 == other % 2)
    network.nodes[1].worker.show(1, None)
    network.nodes[2].worker.show(2, "dnd")
    network.run(32, 2 * ROUND_S)
    assert 2 not in network.nodes[1].worker.statuses(), "each side has given up on the other"
    network.connect()
    network.greet()
    del statuses[1]
    rounds["split"] = network.rounds_until(statuses | {2: "dnd"})
    return rounds
