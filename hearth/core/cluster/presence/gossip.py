"""Anti-entropy gossip that keeps the presence tables of all nodes equal.

In each round, a node sends its digest, a version and a heartbeat per origin, to two random peers.
Each responds with its own digest and what the node lacks, and gets what it lacks in return.
Messages may be lost, repeated or reordered. An origin whose heartbeat stops is removed.
"""

from bisect import bisect
from collections.abc import Callable, Iterable, Sequence
from math import inf
from typing import Generic, TypeVar

from msgspec import Struct

from hearth.core.cluster.nodes import RandomSource
from hearth.core.cluster.presence.records import OriginDelta, SlotUpdate, TableChanges
from hearth.core.cluster.presence.table import PresenceTable

Peer = TypeVar("Peer")

FANOUT = 2
ROUND_S = 0.2
IDLE_ROUND_S = 1.0
"""The pace while only heartbeats change."""

BUSY_ROUNDS = 10
"""Fast rounds after each change."""

ORIGIN_TIMEOUT_S = 17.0
"""Silence that ends an origin. Its clients get as long to resume as after any disconnect."""

QUARANTINE_S = 600.0
"""How long a removed origin's last heartbeat is kept, so that slower peers cannot revive it."""

PEER_DISCOVERY_TIMEOUT_S = 5.0
"""A node that hears from nobody for this long after its start assumes that it is alone."""

MAX_UPDATES = 1000
"""Maximum slots per message, which limits how long one blocks the event loop."""

MAX_RECENT_UPDATES = 64
"""How many of an origin's newest updates stay in memory, for passing them on cheaply."""

VersionDigest = dict[int, tuple[int, int, int]]
"""Each origin's version, its heartbeat, and the age of that heartbeat in seconds.

Without the age, each node that starts would give a dead origin a new timeout.
"""


class PresenceMessage(Struct, frozen=True, array_like=True):
    """One of the three steps of an exchange. The last one has no digest."""

    digest: VersionDigest | None
    deltas: list[OriginDelta] = []
    wants_digest: bool = False


class _OriginState(Struct, gc=False):
    version: int = 0
    heartbeat: int = 0
    heard_at: float = 0.0
    recent: list[SlotUpdate] = []


class PresenceGossip(Generic[Peer]):
    """One node's side of the protocol, and the only writer of its table.

    If a write fails, a method raises OSError, and a later round makes up for it.
    """

    def __init__(
        self,
        table: PresenceTable,
        now: float,
        random: RandomSource,
        on_changes: Callable[[TableChanges], None],
    ) -> None:
        self._table, self._random, self._on_changes = table, random, on_changes
        versions = table.versions()
        self._live = {origin: _OriginState(n) for origin, n in versions.items() if n}
        self._dead: dict[int, _OriginState] = {}
        self._removing = versions.keys() - self._live.keys()
        self._ticked_at = now
        self._uptime_s = 0.0
        """The clock for timeouts. It skips pauses, in which this node could hear nobody."""
        self._busy_rounds = BUSY_ROUNDS
        self._source: Peer | None = None
        """The one peer from which a backlog is fetched without waiting for the next round."""
        self._first_digest: VersionDigest | None = None
        self.is_complete = False
        """Whether the table has caught up with the cluster since the start."""

    @property
    def wake_at(self) -> float:
        """When `tick` is due."""
        is_busy = self._busy_rounds or self._removing
        return self._ticked_at + (ROUND_S if is_busy else IDLE_ROUND_S)

    def publish(self, heartbeat: int, delta: OriginDelta) -> bool:
        """Take the changes of a local process. Return False if it must send all its slots again."""
        version = delta.updates[-1].version if delta.updates else delta.after
        if not version:
            return True
        self._hear({delta.origin: (version, heartbeat, 0)})
        self._apply([delta])
        return delta.origin in self._live and self._live[delta.origin].version >= version

    def tick(self, now: float, peers: Sequence[Peer]) -> list[tuple[Peer, PresenceMessage]]:
        """Start a round, and return the messages to send."""
        self._uptime_s += min(now - self._ticked_at, 2 * IDLE_ROUND_S)
        self._ticked_at = now
        self._busy_rounds = max(0, self._busy_rounds - 1)
        self._expire()
        self.is_complete = self.is_complete or self._has_caught_up()
        targets = self._random.sample(peers, min(FANOUT, len(peers)))
        self._source = targets[0] if targets else None
        message = PresenceMessage(self._digest(), wants_digest=True)
        return [(peer, message) for peer in targets]

    def receive(self, peer: Peer, message: PresenceMessage) -> PresenceMessage | None:
        """Handle a message, and return the response."""
        digest = message.digest
        self._hear(digest or {})
        has_advanced = self._apply(message.deltas)
        if digest is None:
            return None
        if self._first_digest is None:
            self._first_digest = digest
        deltas = self._deltas_for(digest)
        is_full = sum(len(delta.updates) for delta in message.deltas) >= MAX_UPDATES
        wants_more = has_advanced and is_full and peer == self._source
        if message.wants_digest or wants_more:
            return PresenceMessage(self._digest(), deltas, wants_more)
        return PresenceMessage(None, deltas) if deltas else None

    def _digest(self) -> VersionDigest:
        return {
            origin: (state.version, state.heartbeat, int(self._uptime_s - state.heard_at))
            for origin, state in self._live.items()
        }

    def _hear(self, digest: VersionDigest) -> None:
        for origin, (_, heartbeat, age_s) in digest.items():
            state = self._live.get(origin)
            if state is None:
                dead = self._dead.get(origin)
                if origin not in self._removing and (dead is None or heartbeat > dead.heartbeat):
                    self._dead.pop(origin, None)
                    self._live[origin] = _OriginState(0, heartbeat, self._uptime_s - age_s)
            elif heartbeat > state.heartbeat:
                state.heartbeat, state.heard_at = heartbeat, self._uptime_s - age_s

    def _apply(self, deltas: Iterable[OriginDelta]) -> bool:
        """Store the updates that are new and leave no gap. Return whether there were any."""
        fresh = [
            OriginDelta(delta.origin, state.version, updates)
            for delta in deltas
            if (state := self._live.get(delta.origin)) and delta.after <= state.version
            if (updates := [update for update in delta.updates if update.version > state.version])
        ]
        if not fresh:
            return False
        changes = self._table.apply(fresh)
        for delta in fresh:
            state = self._live[delta.origin]
            state.version = delta.updates[-1].version
            state.recent = (state.recent + delta.updates)[-MAX_RECENT_UPDATES:]
        self._busy_rounds = BUSY_ROUNDS
        self._on_changes(changes)
        return True

    def _deltas_for(self, digest: VersionDigest) -> list[OriginDelta]:
        """Return what a peer lacks. Small lags go first, so a backlog delays no other origin."""
        lags = sorted(
            (state.version - known, origin, known)
            for origin, state in self._live.items()
            if (known := digest.get(origin, (0, 0, 0))[0]) < state.version
        )
        deltas: list[OriginDelta] = []
        room = MAX_UPDATES
        for _, origin, known in lags:
            recent = self._live[origin].recent
            if start := bisect(recent, known, key=lambda update: update.version):
                deltas.append(OriginDelta(origin, known, recent[start : start + room]))
            else:
                deltas.append(self._table.delta(origin, known, room))
            room -= len(deltas[-1].updates)
            if not room:
                break
        return deltas

    def _expire(self) -> None:
        for origin, state in [*self._live.items()]:
            if self._uptime_s - state.heard_at > ORIGIN_TIMEOUT_S:
                self._dead[origin] = self._live.pop(origin)
                self._removing.add(origin)
        cutoff = self._uptime_s - QUARANTINE_S
        self._dead = {origin: dead for origin, dead in self._dead.items() if dead.heard_at > cutoff}
        for origin in [*self._removing]:
            changes, is_done = self._table.remove(origin)
            self._on_changes(changes)
            if not is_done:
                break
            self._removing.remove(origin)

    def _has_caught_up(self) -> bool:
        if self._first_digest is None:
            return self._uptime_s >= PEER_DISCOVERY_TIMEOUT_S
        versions = {origin: state.version for origin, state in self._live.items()}
        return all(
            versions.get(origin, inf) >= n for origin, (n, _, _) in self._first_digest.items()
        )
