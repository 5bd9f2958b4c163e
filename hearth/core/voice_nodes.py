"""The nodes of a cluster that carry voice, and the rule that places rooms on them.

Pure (decision 0065). Time passes only in `tick`, so an owner that hangs blames no other node.
"""

from collections import Counter

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.voice import VoiceState
from hearth.core.ports.voice import Health, Route

BEAT_S = 0.25
"""Time between two heartbeats of a node."""

TICK_S = 0.125
"""Time between two calls of `tick`."""

LATE_S = 0.75
"""Time without a heartbeat after which a node gets no more rooms."""

SILENT_S = 1.125
"""Time without a heartbeat after which the rooms of a node move."""

ALONE_S = 3.0
"""The same if all other nodes fall silent together. An owner that is cut off ends before."""

HUNG_S = 1.375
"""Time without a heartbeat after which a node counts as hung. A stall of a second is shorter."""

FIRST_S = 2.0
"""Time for nodes with rooms to find a new owner."""

STEADY_S = 5.0
"""Time for which a node must work before it takes rooms from another node that works."""

ADOPT_S = 20.0
"""Time for which a new owner accepts the voice states of the owner before it."""

FORGET_S = 60.0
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
    routes: tuple[Route, ...] = ()
    health: tuple[Health, ...] = ()


class _Heard(Struct):
    node: VoiceNode
    last: float
    since: float
    """The time of the first heartbeat after a silence."""


class VoiceNodes:
    """The owner's knowledge of voice in the cluster. `own` is the name of the owner's node."""

    def __init__(self, own: str) -> None:
        self._own = own
        self._now = 0.0
        self._heard: dict[str, _Heard] = {}
        self._load = Counter[str]()
        self._seen: set[tuple[int, int]] = set()
        """Home and user of each voice state that this owner has known, until `ADOPT_S`."""
        self._standing: object = None
        self.homes: dict[int, dict[int, str]] = {}
        """The node of each user in voice, by home."""

    def hear(self, node: VoiceNode) -> None:
        """Note a heartbeat."""
        known = self._heard.get(node.id)
        since = known.since if known and self._within(known, SILENT_S) else self._now
        self._heard[node.id] = _Heard(node, self._now, since)

    def tick(self) -> bool:
        """Let `TICK_S` pass. Return whether rooms may belong on other nodes now."""
        self._now += TICK_S
        self._heard = {i: each for i, each in self._heard.items() if self._within(each, FORGET_S)}
        if not self.is_new:
            self._seen.clear()
        nodes = [
            (i, self._keeps(i), self._takes(each), self._is_steady(each))
            for i, each in self._heard.items()
        ]
        before, self._standing = self._standing, (self._now < FIRST_S, self._is_alone(), nodes)
        return before != self._standing

    def learn(self, commit: Commit) -> None:
        """Count the people on each node."""
        for noun in commit.save:
            if isinstance(noun, VoiceState):
                self._forget(commit.home, noun.user_id)
                self.homes.setdefault(commit.home, {})[noun.user_id] = noun.node
                self._load[noun.node] += 1
                self._seen.add((commit.home, noun.user_id))
        for noun in commit.delete:
            if isinstance(noun, VoiceState):
                self._forget(commit.home, noun.user_id)
            elif isinstance(noun, Guild):
                for user_id in list(self.homes.get(commit.home, ())):
                    self._forget(commit.home, user_id)

    def _forget(self, home_id: int, user_id: int) -> None:
        users = self.homes.get(home_id, {})
        if user_id in users:
            self._load[users.pop(user_id)] -= 1
            if not users:
                del self.homes[home_id]

    @property
    def is_new(self) -> bool:
        """Whether this owner still accepts the voice states of the owner before it."""
        return self._now < ADOPT_S

    def adopts(self, state: VoiceState) -> bool:
        """Return whether this owner knows nothing newer than a voice state of the owner before."""
        return self.is_new and (state.home_id, state.user_id) not in self._seen

    def node(self, id: str) -> VoiceNode | None:
        """Return the last heartbeat of a node."""
        known = self._heard.get(id)
        return None if known is None else known.node

    def working(self) -> list[VoiceNode]:
        """Return the nodes that can carry rooms."""
        return [each.node for i, each in self._heard.items() if self._keeps(i)]

    def hangs(self, name: str) -> bool:
        """Return whether the node with this name has fallen silent without a notice."""
        known = (each for each in self._heard.values() if each.node.name == name)
        last = max(known, key=lambda each: each.last, default=None)
        if last is None or last.node.leaving:
            return False
        return not self._within(last, HUNG_S) and not self._is_alone()

    def regions(self) -> list[str]:
        """Return the regions that have a node, or had one a moment ago."""
        return sorted({each.node.region for each in self._heard.values()})

    def place(self, snapshot: Snapshot, channel_id: int) -> str:
        """Return the ID of the node that a channel's room belongs on."""
        channel = snapshot.channels.get(channel_id)
        return self.choose(channel and channel.rtc_region, node_of(snapshot, channel_id))

    def choose(self, region: str | None, current: str = "") -> str:
        """Return the ID of the best node for a room that is on `current`. Without any, it stays.

        The region counts most. Then the owner's node is avoided, because nobody can move its rooms
        when it fails. Load decides between the rest, but never moves a room.
        """

        def rank(node: VoiceNode) -> tuple[bool, bool]:
            return node.region != region, node.name == self._own

        if current and self._is_alone():
            return current
        able = [each for each in self._heard.values() if self._takes(each)]
        if current and self._keeps(current):
            now = self.node(current)
            able = [e for e in able if now and self._is_steady(e) and rank(e.node) < rank(now)]
        nodes = [each.node for each in able]
        nodes.sort(key=lambda node: (rank(node), self._load[node.id] / node.cores, node.name))
        return nodes[0].id if nodes else current

    def _within(self, heard: _Heard, seconds: float) -> bool:
        return self._now - heard.last < seconds

    def _takes(self, heard: _Heard) -> bool:
        return self._within(heard, LATE_S) and not heard.node.leaving

    def _keeps(self, id: str) -> bool:
        heard = self._heard.get(id)
        if heard is None:
            return self._now < FIRST_S
        return self._within(heard, SILENT_S) and not heard.node.leaving

    def _is_steady(self, heard: _Heard) -> bool:
        return heard.last - heard.since >= STEADY_S

    def _is_alone(self) -> bool:
        """Return whether it is probably the owner that has lost the network."""
        others = [
            each
            for each in self._heard.values()
            if each.node.name != self._own and self._within(each, ALONE_S)
        ]
        return len(others) > 1 and not any(self._within(each, LATE_S) for each in others)


def node_of(snapshot: Snapshot, channel_id: int) -> str:
    """Return the ID of the node that has a channel's room, or an empty text.

    After a takeover, people of one channel can be on two nodes. The one who came first decides.
    """
    inside = (s for s in snapshot.voice_states.values() if s.channel_id == channel_id and s.node)
    first = min(inside, key=lambda state: state.joined_at_ms, default=None)
    return "" if first is None else first.node
