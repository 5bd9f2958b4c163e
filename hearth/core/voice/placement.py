"""Tracks a cluster's voice nodes, and decides which one hosts each room.

Time advances only in `tick`, so a stalled leader does not declare other nodes dead.
"""

from collections import Counter

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.voice.models import VoiceState
from hearth.core.voice.ports import MediaHealth, MediaRoute

HEARTBEAT_INTERVAL_S = 0.25
"""Interval between heartbeats of a node."""

TICK_INTERVAL_S = 0.125
"""Interval between calls of `tick`."""

SUSPECT_TIMEOUT_S = 0.75
"""Time without a heartbeat after which a node gets no more rooms."""

FAILOVER_TIMEOUT_S = 1.125
"""Time without a heartbeat after which the rooms of a node move."""

PARTITION_TIMEOUT_S = 3.0
"""The failover timeout if all peers go silent at once. A partitioned leader exits sooner."""

HANG_TIMEOUT_S = 1.375
"""A node without heartbeats for this long is hung. A one-second stall stays below it."""

STARTUP_GRACE_S = 2.0
"""Time for nodes with rooms to find a new leader."""

MIN_UPTIME_S = 5.0
"""Uptime required before a node takes rooms from a healthy node."""

ADOPTION_WINDOW_S = 20.0
"""How long a new leader accepts the previous leader's voice states."""

NODE_TTL_S = 60.0
"""How long a silent node's region stays listed."""


class VoiceNode(Struct, frozen=True, kw_only=True):
    """A voice node's heartbeat."""

    id: str
    """Differs at each start, because rooms end with their process."""
    name: str
    address: tuple[str, int]
    """The address for other nodes."""
    region: str
    cores: int = 1
    leaving: bool = False
    routes: tuple[MediaRoute, ...] = ()
    health: tuple[MediaHealth, ...] = ()


class _NodeRecord(Struct):
    node: VoiceNode
    last: float
    since: float
    """The time of the first heartbeat after a silence."""


class VoiceNodeRegistry:
    """The leader's registry of voice nodes. `leader_name` is the leader's own node."""

    def __init__(self, leader_name: str) -> None:
        self._leader_name = leader_name
        self._now = 0.0
        self._records: dict[str, _NodeRecord] = {}
        self._load = Counter[str]()
        self._seen: set[tuple[int, int]] = set()
        """The (aggregate ID, user ID) pairs seen during the adoption window."""
        self._last_status: object = None
        self.aggregates: dict[int, dict[int, str]] = {}
        """The node of each user in voice, by aggregate."""

    def record_heartbeat(self, node: VoiceNode) -> None:
        known = self._records.get(node.id)
        since = known.since if known and self._seen_within(known, FAILOVER_TIMEOUT_S) else self._now
        self._records[node.id] = _NodeRecord(node, self._now, since)

    def tick(self) -> bool:
        """Advance time by one tick. Return whether rooms may need to move."""
        self._now += TICK_INTERVAL_S
        self._records = {
            i: record
            for i, record in self._records.items()
            if self._seen_within(record, NODE_TTL_S)
        }
        if not self.is_new:
            self._seen.clear()
        nodes = [
            (i, self._keeps_rooms(i), self._accepts_rooms(record), self._is_stable(record))
            for i, record in self._records.items()
        ]
        before, self._last_status = (
            self._last_status,
            (self._now < STARTUP_GRACE_S, self._is_partitioned(), nodes),
        )
        return before != self._last_status

    def apply_commit(self, commit: Commit) -> None:
        """Count the users on each node."""
        for entity in commit.save:
            if isinstance(entity, VoiceState):
                self._remove_user(commit.aggregate_id, entity.user_id)
                self.aggregates.setdefault(commit.aggregate_id, {})[entity.user_id] = entity.node
                self._load[entity.node] += 1
                self._seen.add((commit.aggregate_id, entity.user_id))
        for entity in commit.delete:
            if isinstance(entity, VoiceState):
                self._remove_user(commit.aggregate_id, entity.user_id)
            elif isinstance(entity, Guild):
                for user_id in list(self.aggregates.get(commit.aggregate_id, ())):
                    self._remove_user(commit.aggregate_id, user_id)

    def _remove_user(self, aggregate_id: int, user_id: int) -> None:
        users = self.aggregates.get(aggregate_id, {})
        if user_id in users:
            self._load[users.pop(user_id)] -= 1
            if not users:
                del self.aggregates[aggregate_id]

    @property
    def is_new(self) -> bool:
        """Whether this leader is still in its adoption window."""
        return self._now < ADOPTION_WINDOW_S

    def can_adopt(self, state: VoiceState) -> bool:
        """Return whether a previous leader's voice state is still the newest known."""
        return self.is_new and (state.home_id, state.user_id) not in self._seen

    def node(self, id: str) -> VoiceNode | None:
        """Return the last heartbeat of a node."""
        known = self._records.get(id)
        return None if known is None else known.node

    def live_nodes(self) -> list[VoiceNode]:
        """Return the nodes that can host rooms."""
        return [record.node for i, record in self._records.items() if self._keeps_rooms(i)]

    def is_hung(self, name: str) -> bool:
        """Return whether the named node has gone silent without announcing a shutdown."""
        known = (record for record in self._records.values() if record.node.name == name)
        last = max(known, key=lambda record: record.last, default=None)
        if last is None or last.node.leaving:
            return False
        return not self._seen_within(last, HANG_TIMEOUT_S) and not self._is_partitioned()

    def regions(self) -> list[str]:
        """Return the regions that have a node, or had one a moment ago."""
        return sorted({record.node.region for record in self._records.values()})

    def place_room(self, snapshot: Snapshot, channel_id: int) -> str:
        """Return the ID of the node that a channel's room belongs on."""
        channel = snapshot.channels.get(channel_id)
        return self.choose_node(channel and channel.rtc_region, room_node_id(snapshot, channel_id))

    def choose_node(self, region: str | None, current: str = "") -> str:
        """Return the best node's ID for a room, or `current` if there is no better node.

        The region matters most. Next, the leader's node is avoided, because nothing can move its
        rooms when it fails. Load breaks ties, but never moves a room.
        """

        def rank(node: VoiceNode) -> tuple[bool, bool]:
            return node.region != region, node.name == self._leader_name

        if current and self._is_partitioned():
            return current
        candidates = [record for record in self._records.values() if self._accepts_rooms(record)]
        if current and self._keeps_rooms(current):
            now = self.node(current)
            candidates = [
                e for e in candidates if now and self._is_stable(e) and rank(e.node) < rank(now)
            ]
        nodes = [record.node for record in candidates]
        nodes.sort(key=lambda node: (rank(node), self._load[node.id] / node.cores, node.name))
        return nodes[0].id if nodes else current

    def _seen_within(self, record: _NodeRecord, seconds: float) -> bool:
        return self._now - record.last < seconds

    def _accepts_rooms(self, record: _NodeRecord) -> bool:
        return self._seen_within(record, SUSPECT_TIMEOUT_S) and not record.node.leaving

    def _keeps_rooms(self, id: str) -> bool:
        record = self._records.get(id)
        if record is None:
            return self._now < STARTUP_GRACE_S
        return self._seen_within(record, FAILOVER_TIMEOUT_S) and not record.node.leaving

    def _is_stable(self, record: _NodeRecord) -> bool:
        return record.last - record.since >= MIN_UPTIME_S

    def _is_partitioned(self) -> bool:
        """Return whether the leader itself has probably lost the network."""
        others = [
            record
            for record in self._records.values()
            if record.node.name != self._leader_name
            and self._seen_within(record, PARTITION_TIMEOUT_S)
        ]
        return len(others) > 1 and not any(
            self._seen_within(record, SUSPECT_TIMEOUT_S) for record in others
        )


def room_node_id(snapshot: Snapshot, channel_id: int) -> str:
    """Return the ID of the node that has a channel's room, or an empty string.

    After a failover, users of one channel can be on two nodes. The one who came first decides.
    """
    participants = (
        s for s in snapshot.voice_states.values() if s.channel_id == channel_id and s.node
    )
    first = min(participants, key=lambda state: state.joined_at_ms, default=None)
    return "" if first is None else first.node
