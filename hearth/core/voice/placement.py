"""Tracks a cluster's voice nodes, and decides which one hosts each room.

Time advances only in `tick`, so a stalled leader does not declare other nodes dead.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Set

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.voice.models import VoiceState
from hearth.core.voice.ports import MediaHealth, MediaRoute

HEARTBEAT_INTERVAL_S = 0.25
"""Interval between a node's heartbeats to each leader that has rooms."""

IDLE_HEARTBEAT_INTERVAL_S = 1.0
"""The interval for leaders without rooms, which have nothing to fail over."""

TICK_INTERVAL_S = 0.125
"""Interval between calls of `tick`."""

SUSPECT_TIMEOUT_S = 0.75
"""Time without a heartbeat after which a node gets no more rooms."""

FAILOVER_TIMEOUT_S = 1.125
"""Time without a heartbeat after which the rooms of a node move."""

PARTITION_TIMEOUT_S = 3.0
"""The failover timeout if all peers go silent at once. A partitioned leader exits sooner."""


STARTUP_GRACE_S = 2.0
"""Time for nodes with rooms to find a new leader."""

MIN_UPTIME_S = 5.0
"""Uptime required before a node takes rooms from a healthy node."""

ADOPTION_WINDOW_S = 20.0
"""How long a partition's new leader accepts the previous leader's voice states."""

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


class HeartbeatResponse(Struct, frozen=True):
    """A leader's response to a `VoiceNode`."""

    aggregate_ids: list[int]
    """This leader's aggregates that have rooms on the node."""
    has_standby: bool
    """Whether another node could host them."""
    interval_s: float
    """When the next heartbeat is due."""


class DeferredCall(Struct, frozen=True):
    """An operation that reached a new leader before the voice state that it changes."""

    operation: str
    params: Mapping[str, int | str]


def _apply_transfers(state: VoiceState, calls: list[DeferredCall]) -> VoiceState:
    """Return a voice state with the gateway session that owns it once `calls` have run."""
    for call in calls:
        if call.operation == "pass_voice" and call.params["session"] == state.session:
            state = replace(state, session=str(call.params["successor"]))
    return state


class _NodeRecord(Struct):
    node: VoiceNode
    last: float
    """The time from which the node's silence counts."""
    since: float
    """The time of the first heartbeat after a silence."""


class VoiceNodeRegistry:
    """One leader's registry of voice nodes. `leader_name` is the leader's own node."""

    def __init__(self, leader_name: str) -> None:
        self._leader_name = leader_name
        self._now = 0.0
        self._grace_until = STARTUP_GRACE_S
        self._records: dict[str, _NodeRecord] = {}
        self._load: dict[str, Counter[int]] = {}
        """The number of users on each node, by aggregate."""
        self._adopting: dict[int, float] = {}
        """The end of the adoption window of each newly acquired partition."""
        self._seen: set[tuple[int, int]] = set()
        """The (aggregate ID, user ID) pairs seen during the adoption window."""
        self._ended: dict[int, list[Callable[[VoiceState], bool]]] = {}
        """Matches the voice states that ended before their adoption, by aggregate."""
        self._deferred: dict[tuple[int, int], list[DeferredCall]] = {}
        """The calls that await an adoption, by (aggregate ID, user ID)."""
        self._by_user: dict[int, set[int]] = {}
        self._last_status: object = None
        self.aggregates: dict[int, dict[int, str]] = {}
        """The node of each user in voice, by aggregate."""

    def record_heartbeat(self, node: VoiceNode) -> HeartbeatResponse:
        """Record that a node is alive, and return the response for it."""
        known = self._records.get(node.id)
        since = known.since if known and self._seen_within(known, FAILOVER_TIMEOUT_S) else self._now
        interval_s = HEARTBEAT_INTERVAL_S if self.aggregates else IDLE_HEARTBEAT_INTERVAL_S
        last = self._now + interval_s - HEARTBEAT_INTERVAL_S
        self._records[node.id] = _NodeRecord(node, last, since)
        has_standby = any(id != node.id and self._keeps_rooms(id) for id in self._records)
        return HeartbeatResponse([*self._load.get(node.id, ())], has_standby, interval_s)

    def acquire(self, partitions: Set[int]) -> None:
        """Open the adoption window of partitions that another leader had."""
        self._adopting |= dict.fromkeys(partitions, self._now + ADOPTION_WINDOW_S)
        self._grace_until = self._now + STARTUP_GRACE_S

    def release(self, partitions: Set[int]) -> None:
        """Forget the rooms of partitions that have moved to another leader."""
        for aggregate_id in [id for id in self.aggregates if partition_of(id) in partitions]:
            self._remove_aggregate(aggregate_id)
        self._seen = {pair for pair in self._seen if partition_of(pair[0]) not in partitions}
        self._ended = {i: e for i, e in self._ended.items() if partition_of(i) not in partitions}
        for key in [key for key in self._deferred if partition_of(key[0]) in partitions]:
            del self._deferred[key]

    def tick(self) -> bool:
        """Advance time by one tick. Return whether rooms may need to move."""
        self._now += TICK_INTERVAL_S
        self._records = {
            i: record
            for i, record in self._records.items()
            if self._seen_within(record, NODE_TTL_S)
        }
        if all(until <= self._now for until in self._adopting.values()):
            self._adopting.clear()
            self._seen.clear()
            self._ended.clear()
            self._deferred.clear()
        nodes = [
            (i, self._keeps_rooms(i), self._accepts_rooms(record), self._is_stable(record))
            for i, record in self._records.items()
        ]
        before, self._last_status = (
            self._last_status,
            (self._now < self._grace_until, self._is_partitioned(), nodes),
        )
        return before != self._last_status

    def apply_commit(self, commit: Commit) -> None:
        """Count the users on each node."""
        for entity in commit.save:
            if isinstance(entity, VoiceState):
                self._remove_user(commit.aggregate_id, entity.user_id)
                self.aggregates.setdefault(commit.aggregate_id, {})[entity.user_id] = entity.node
                self._load.setdefault(entity.node, Counter())[commit.aggregate_id] += 1
                self._by_user.setdefault(entity.user_id, set()).add(commit.aggregate_id)
                self._seen.add((commit.aggregate_id, entity.user_id))
        for entity in commit.delete:
            if isinstance(entity, VoiceState):
                self._remove_user(commit.aggregate_id, entity.user_id)
                self._seen.add((commit.aggregate_id, entity.user_id))
            elif isinstance(entity, Guild):
                self._remove_aggregate(commit.aggregate_id)

    def _remove_aggregate(self, aggregate_id: int) -> None:
        for user_id in [*self.aggregates.get(aggregate_id, ())]:
            self._remove_user(aggregate_id, user_id)

    def _remove_user(self, aggregate_id: int, user_id: int) -> None:
        users = self.aggregates.get(aggregate_id, {})
        if user_id in users:
            node_id = users.pop(user_id)
            self._load[node_id] -= Counter([aggregate_id])
            if not self._load[node_id]:
                del self._load[node_id]
            self._by_user[user_id].remove(aggregate_id)
            if not self._by_user[user_id]:
                del self._by_user[user_id]
            if not users:
                del self.aggregates[aggregate_id]

    def aggregates_of(self, user_id: int) -> Set[int]:
        """Return the aggregates in which a user is in voice."""
        return self._by_user.get(user_id, frozenset[int]())

    def can_adopt(self, state: VoiceState) -> bool:
        """Return whether a previous leader's voice state is still the newest known."""
        return self._is_adopting(state.home_id) and (state.home_id, state.user_id) not in self._seen

    def end_unadopted(self, aggregate_id: int, matches: Callable[[VoiceState], bool]) -> None:
        """Remember a leave that may have overtaken the adoption of its voice state."""
        if self._is_adopting(aggregate_id):
            earlier = {
                key[1]: calls for key, calls in self._deferred.items() if key[0] == aggregate_id
            }
            self._ended.setdefault(aggregate_id, []).append(
                lambda state: matches(_apply_transfers(state, earlier.get(state.user_id, [])))
            )

    def has_ended(self, state: VoiceState) -> bool:
        """Return whether a previous leader's voice state was ended here before it arrived."""
        return any(matches(state) for matches in self._ended.get(state.home_id, ()))

    def defer(self, aggregate_id: int, user_id: int, call: DeferredCall) -> None:
        """Queue a call if the user's voice state may still be adopted. Duplicates run once."""
        key = aggregate_id, user_id
        if self._is_adopting(aggregate_id) and key not in self._seen:
            others = (each for each in self._deferred.get(key, ()) if each != call)
            self._deferred[key] = [*others, call]

    def pop_deferred(self, state: VoiceState) -> list[DeferredCall]:
        """Remove and return the calls that awaited a voice state, oldest first."""
        return self._deferred.pop((state.home_id, state.user_id), [])

    def _is_adopting(self, aggregate_id: int) -> bool:
        return self._now < self._adopting.get(partition_of(aggregate_id), 0.0)

    def node(self, id: str) -> VoiceNode | None:
        """Return the last heartbeat of a node."""
        known = self._records.get(id)
        return None if known is None else known.node

    def live_nodes(self) -> list[VoiceNode]:
        """Return the nodes that can host rooms."""
        return [record.node for i, record in self._records.items() if self._keeps_rooms(i)]

    def regions(self) -> list[str]:
        """Return the regions that have a node, or had one a moment ago."""
        return sorted({record.node.region for record in self._records.values()})

    def place_room(self, snapshot: Snapshot, channel_id: int, nearby: str | None = None) -> str:
        """Return the ID of the node that a channel's room belongs on.

        Unless the channel names a known region, a room starts in the first caller's, `nearby`, and
        then stays in the region where it is.
        """
        channel, current = snapshot.channels.get(channel_id), room_node_id(snapshot, channel_id)
        region = channel and channel.rtc_region
        if region not in self.regions():
            region = self.region_of(current) or nearby
        return self.choose_node(region, current)

    def region_of(self, node_id: str) -> str | None:
        """Return the region of a node that runs, or did a moment ago."""
        node = self.node(node_id)
        return None if node is None else node.region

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
        nodes.sort(key=lambda node: (rank(node), self._users_per_core(node), self._order(node)))
        return nodes[0].id if nodes else current

    def _users_per_core(self, node: VoiceNode) -> float:
        load = self._load.get(node.id)
        return 0.0 if load is None else load.total() / node.cores

    def _order(self, node: VoiceNode) -> tuple[bool, str]:
        """Start after the leader's own name, so that leaders don't all prefer the same node."""
        return node.name < self._leader_name, node.name

    def _seen_within(self, record: _NodeRecord, seconds: float) -> bool:
        return self._now - record.last < seconds

    def _accepts_rooms(self, record: _NodeRecord) -> bool:
        return self._seen_within(record, SUSPECT_TIMEOUT_S) and not record.node.leaving

    def _keeps_rooms(self, id: str) -> bool:
        record = self._records.get(id)
        if record is None:
            return self._now < self._grace_until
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
