"""Nodes that gossip presence in lockstep rounds, over a network that loses and repeats messages."""

import random
from collections.abc import Callable
from itertools import count

from hearth.core.cluster.presence.gossip import ROUND_S, PresenceGossip, PresenceMessage
from hearth.core.cluster.presence.origin import Origin
from hearth.core.cluster.presence.records import PresenceRecord, TableChanges
from hearth.core.cluster.presence.table import PresenceTable
from hearth.core.users.presence import PresencePut
from tests.support.cluster.presence import MemoryOrderedStore

MAX_ROUNDS = 100


class SimulatedNode:
    """A relay with one worker."""

    def __init__(self, origin_id: int, now: float, rng: random.Random) -> None:
        self.origin, self.store = Origin(origin_id), MemoryOrderedStore()
        self.table = PresenceTable(self.store)
        self.changes: list[TableChanges] = []
        self._heartbeats, self._rng = count(1), rng
        self.restart_relay(now)

    def restart_relay(self, now: float) -> None:
        """Start another relay on the same table."""
        self.gossip = PresenceGossip[int](self.table, now, self._rng, self.changes.append)
        self._sent = 0

    def set_status(self, user_id: int, status: str | None) -> None:
        """Change a user's session, or end it."""
        if status is None:
            self.origin.delete_at(user_id, 0)
            self.origin.expire(0)
        else:
            session_id = f"{self.origin.id:016x}{user_id:016x}"
            record = PresenceRecord(session_id, 1, "web", PresencePut(status=status))
            self.origin.put(user_id, user_id, record)

    def report(self) -> None:
        """Give the relay the worker's changes and a heartbeat."""
        is_stored = self.gossip.publish(next(self._heartbeats), self.origin.delta(self._sent))
        self._sent = self.origin.version if is_stored else 0

    def statuses(self) -> dict[int, list[str]]:
        """Return the statuses of all sessions in the table."""
        sessions = self.table.sessions([*self.table.user_ids()])
        return {i: sorted(row.put.status for row in rows) for i, rows in sessions.items()}


class PresenceNetwork:
    """`size` nodes, each with one user whose ID is the node's number plus one."""

    def __init__(self, size: int, seed: int, loss: float = 0.0) -> None:
        self.rng, self.loss, self.now = random.Random(seed), loss, 0.0
        self.can_reach: Callable[[int, int], bool] = lambda source, target: True
        self.nodes: dict[int, SimulatedNode] = {}
        self.updates_sent = 0
        self._origin_ids = count(1)
        self._late: list[tuple[int, int, PresenceMessage]] = []
        for number in range(size):
            self.start(number).set_status(number + 1, "online")

    def start(self, number: int) -> SimulatedNode:
        """Start a node with an empty table, in place of any earlier one."""
        self.nodes[number] = SimulatedNode(next(self._origin_ids), self.now, self.rng)
        return self.nodes[number]

    def run(self, rounds: int = 1, round_s: float = ROUND_S) -> None:
        """Let every node start its exchanges, and deliver their messages in random order."""
        for _ in range(rounds):
            self.now += round_s
            messages, self._late = self._late, []
            for number, node in self.nodes.items():
                node.report()
                peers = [other for other in self.nodes if other != number]
                messages += [(number, *sent) for sent in node.gossip.tick(self.now, peers)]
            while messages:
                self.rng.shuffle(messages)
                messages = [response for sent in messages if (response := self._deliver(*sent))]

    def _deliver(
        self, source: int, target: int, message: PresenceMessage
    ) -> tuple[int, int, PresenceMessage] | None:
        self.updates_sent += sum(len(delta.updates) for delta in message.deltas)
        if target not in self.nodes or not self.can_reach(source, target):
            return None
        if self.rng.random() < self.loss:
            return None
        if self.rng.random() < self.loss:
            self._late.append((source, target, message))
        response = self.nodes[target].gossip.receive(source, message)
        return None if response is None else (target, source, response)

    def rounds_until_agreement(self) -> int:
        """Run until all tables are identical."""
        for rounds in range(1, MAX_ROUNDS):
            self.run()
            first, *others = (node.store.rows for node in self.nodes.values())
            if all(rows == first for rows in others):
                return rounds
        raise AssertionError("the tables never agreed")


def measure_convergence(size: int = 100, seed: int = 0, loss: float = 0.1) -> dict[str, int]:
    """Return the rounds until agreement after the start, one change, and a long split."""
    network = PresenceNetwork(size, seed, loss)
    rounds = {"start": network.rounds_until_agreement()}
    network.nodes[0].set_status(1, "idle")
    rounds["change"] = network.rounds_until_agreement()
    network.can_reach = lambda source, target: source % 2 == target % 2
    network.nodes[0].set_status(1, None)
    network.nodes[1].set_status(2, "dnd")
    network.run(12, round_s=2.0)
    assert 2 not in network.nodes[0].statuses(), "each side has given up on the other"
    network.can_reach = lambda source, target: True
    rounds["split"] = network.rounds_until_agreement()
    assert network.nodes[0].statuses() == {2: ["dnd"]} | {i: ["online"] for i in range(3, size + 1)}
    return rounds
