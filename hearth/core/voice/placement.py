"""The nodes of a cluster that carry voice, and the rule that places rooms on them.

Pure (decision 0065). Time passes only in `tick`, so an owner that hangs blames no other node.
"""

from collections import Counter

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.voice.models import VoiceState
from hearth.core.voice.ports import MediaHealth, MediaRoute

HEARTBEAT_INTERVAL_S = 0.25
"""Time between two heartbeats of a node."""

TICK_INTERVAL_S = 0.125
"""Time between two calls of `tick`."""

SUSPECT_TIMEOUT_S = 0.75
"""Time without a heartbeat after which a node gets no more rooms."""

FAILOVER_TIMEOUT_S = 1.125
"""Time without a heartbeat after which the rooms of a node move."""

PARTITION_TIMEOUT_S = 3.0
"""The same if all other nodes fall silent together. An owner that is cut off ends before."""

HANG_TIMEOUT_S = 1.375
"""Time without a heartbeat after which a node counts as hung. A stall of a second is shorter."""

STARTUP_GRACE_S = 2.0
"""Time for nodes with rooms to find a new owner."""

MIN_UPTIME_S = 5.0
"""Time for which a node must work before it takes rooms from another node that works."""

ADOPTION_WINDOW_S = 20.0
"""Time for which a new owner accepts the voice states of the owner before it."""

NODE_TTL_S = 60.0
"""Time for which the region of a silent node is still listed."""


class VoiceNode(Struct, frozen=True, kw_only=True):
    """The heartbeat of a node that carries voice."""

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
    """The owner's knowledge of voice in the cluster.

    `leader_name` is the name of the owner's node.
    """

    def __init__(self, leader_name: str) -> None:
        self._leader_name = leader_name
        self._now = 0.0
        self._records: dict[str, _NodeRecord] = {}
        self._load = Counter[str]()
        self._seen: set[tuple[int, int]] = set()
        """Aggregate and user of each voice state that this owner has known, until
        `ADOPTION_WINDOW_S`.
        """
        self._last_status: object = None
        self.aggregates: dict[int, dict[int, str]] = {}
        """The node of each user in voice, by aggregate."""

    def record_heartbeat(self, node: VoiceNode) -> None:
        """Note a heartbeat."""
        known = self._records.get(node.id)
        since = known.since if known and self._seen_within(known, FAILOVER_TIMEOUT_S) else self._now
        self._records[node.id] = _NodeRecord(node, self._now, since)

    def tick(self) -> bool:
        """Let `TICK_INTERVAL_S` pass. Return whether rooms may belong on other nodes now."""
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
        """Count the people on each node."""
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
        """Whether this owner still accepts the voice states of the owner before it."""
        return self._now < ADOPTION_WINDOW_S

    def can_adopt(self, state: VoiceState) -> bool:
        """Return whether this owner knows nothing newer than a voice state of the owner before."""
        return self.is_new and (state.home_id, state.user_id) not in self._seen

    def node(self, id: str) -> VoiceNode | None:
        """Return the last heartbeat of a node."""
        known = self._records.get(id)
        return None if known is None else known.node

    def live_nodes(self) -> list[VoiceNode]:
        """Return the nodes that can carry rooms."""
        return [record.node for i, record in self._records.items() if self._keeps_rooms(i)]

    def is_hung(self, name: str) -> bool:
        """Return whether the node with this name has fallen silent without a notice."""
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
        """Return the ID of the best node for a room that is on `current`. Without any, it stays.

        The region counts most. Then the owner's node is avoided, because nobody can move its rooms
        when it fails. Load decides between the rest, but never moves a room.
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
        """Return whether it is probably the owner that has lost the network."""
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
    """Return the ID of the node that has a channel's room, or an empty text.

    After a takeover, people of one channel can be on two nodes. The one who came first decides.
    """
    participants = (
        s for s in snapshot.voice_states.values() if s.channel_id == channel_id and s.node
    )
    first = min(participants, key=lambda state: state.joined_at_ms, default=None)
    return "" if first is None else first.node
