"""Cluster nodes and their gossip packets."""

from collections.abc import MutableSequence, Sequence
from enum import IntEnum
from typing import Annotated, NamedTuple, Protocol, TypeVar

from msgspec import Meta, Struct

T = TypeVar("T")

OLDEST_VERSION, NEWEST_VERSION = 4, 4
"""The range of cluster protocol versions that this release supports."""


class NodeAddress(NamedTuple):
    """The IP address and port of a node, for datagrams and for connections."""

    host: str
    port: int


class Node(Struct, frozen=True, array_like=True):
    """A running node. After a restart, it is a new `Node` with a greater ID."""

    id: int
    name: str
    address: NodeAddress
    oldest: int = OLDEST_VERSION
    newest: int = NEWEST_VERSION

    def is_compatible(self, other: "Node") -> bool:
        """Return whether the two nodes have a version in common."""
        return self.oldest <= other.newest and other.oldest <= self.newest


class NodeRecord(Struct, frozen=True):
    """A running node's entry in the database, where all other nodes find it."""

    name: str
    can_lead: bool = False
    """Whether it has the `jobs` role."""
    is_eligible: bool = False
    """Whether it is a healthy leader. Unlike gossip, this reaches a node with a wrong clock."""
    fault: str = ""
    """Why it can't do its work, or an empty string."""
    round_trips_s: dict[str, float] = {}
    """Its distance to each engine."""
    ahead_s: float | None = None
    """How far its clock is ahead of the database's."""
    mtu_links: int = 0
    """How many of its broken links drop only large packets."""


class NodeState(IntEnum):
    """A node's state. Between reports with the same incarnation, the greater state wins."""

    ALIVE = 0
    SUSPECT = 1
    """The node did not respond. It is declared dead unless it refutes that in time."""
    DEAD = 2
    LEFT = 3
    """The node left gracefully."""

    @property
    def is_running(self) -> bool:
        """Return whether the node may still run."""
        return self < NodeState.DEAD


class NodeReport(Struct, frozen=True, array_like=True):
    """A node's state. Only the node itself increments its incarnation, to refute a suspicion."""

    node: Node
    state: NodeState = NodeState.ALIVE
    incarnation: int = 0
    able: bool = False
    """Whether the node is eligible to lead."""

    @property
    def sort_key(self) -> tuple[int, NodeState, bool]:
        """Return a key that is greater for newer reports about the same node."""
        return self.incarnation, self.state, self.able


class PacketKind(IntEnum):
    """The type of a gossip packet."""

    PING = 0
    ACK = 1
    """The response to PING."""
    ASK = 2
    """Requests an indirect ping of a node that the sender cannot reach."""
    JOIN = 3
    """The sender wants to become a member."""
    COMPARE = 4
    """Send all reports."""
    ALL = 5
    """One page of a full sync, in response to COMPARE or an accepted JOIN."""
    REFUSED = 6
    """Rejects a JOIN. The second report names the conflicting node."""


class GossipPacket(Struct, frozen=True, array_like=True, tag=0):
    """One datagram between two nodes. The first report is about the sender."""

    kind: PacketKind
    number: int
    """Matches a response to its request."""
    reports: Annotated[list[NodeReport], Meta(min_length=1)]
    digest: int = 0
    """The XOR of all running nodes' IDs. Equal views have equal digests."""
    about: int = 0
    """The ID of the node that ASK is about."""


class RandomSource(Protocol):
    """Random numbers, such as a `random.Random`."""

    def random(self) -> float: ...

    def sample(self, population: Sequence[T], k: int) -> list[T]: ...

    def shuffle(self, x: MutableSequence[T]) -> None: ...
