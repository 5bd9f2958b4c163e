"""The nodes of a cluster, and the packets in which they tell each other about themselves.

`docs/decisions/0049-nodes.md` explains the cluster.
"""

from collections.abc import MutableSequence, Sequence
from enum import IntEnum
from typing import Annotated, NamedTuple, Protocol, TypeVar

from msgspec import Meta, Struct

T = TypeVar("T")

OLDEST_VERSION, NEWEST_VERSION = 1, 1
"""The formats of packets and links that this program understands."""


class NodeAddress(NamedTuple):
    """The IP address and port of a node, for datagrams and for links."""

    host: str
    port: int


class Node(Struct, frozen=True, array_like=True):
    """A running node. If the node starts again, it is another `Node` with a greater ID."""

    id: int
    name: str
    address: NodeAddress
    oldest: int = OLDEST_VERSION
    newest: int = NEWEST_VERSION

    def is_compatible(self, other: "Node") -> bool:
        """Return whether the two nodes have a version in common."""
        return self.oldest <= other.newest and other.oldest <= self.newest


class NodeState(IntEnum):
    """The state of a node. Of two reports with the same incarnation, the greater state counts."""

    ALIVE = 0
    SUSPECT = 1
    """The node did not answer. It is dead if it does not deny that in time."""
    DEAD = 2
    LEFT = 3
    """The node ended in order."""

    @property
    def is_running(self) -> bool:
        """Return whether the node may still run."""
        return self < NodeState.DEAD


class NodeReport(Struct, frozen=True, array_like=True):
    """The state of a node. Only the node itself raises its incarnation, to deny its death."""

    node: Node
    state: NodeState = NodeState.ALIVE
    incarnation: int = 0
    able: bool = False
    """Whether the node could serve people. Nodes of earlier versions do not say so."""

    @property
    def sort_key(self) -> tuple[int, NodeState, bool]:
        """Return a key that is greater for newer reports about the same node."""
        return self.incarnation, self.state, self.able


class PacketKind(IntEnum):
    """The meaning of a packet."""

    PING = 0
    ACK = 1
    """The answer to PING."""
    ASK = 2
    """Ping another node, because the sender gets no answer from it."""
    JOIN = 3
    """The sender wants to become a member."""
    COMPARE = 4
    """Send all reports."""
    ALL = 5
    """A part of all reports. It answers COMPARE, and also JOIN: its sender is a member now."""
    REFUSED = 6
    """The second report names the node because of which the sender of JOIN cannot be a member."""


class GossipPacket(Struct, frozen=True, array_like=True, tag=0):
    """One datagram between two nodes. The first report is about the sender."""

    kind: PacketKind
    number: int
    """Joins an answer to its question."""
    reports: Annotated[list[NodeReport], Meta(min_length=1)]
    digest: int = 0
    """The IDs of all nodes that run, joined by XOR. Equal views have equal digests."""
    about: int = 0
    """The ID of the node that ASK is about."""


class RandomSource(Protocol):
    """Random numbers, such as a `random.Random`."""

    def random(self) -> float:
        """Return a number from 0 to 1."""
        ...

    def sample(self, population: Sequence[T], k: int) -> list[T]:
        """Return `k` different elements."""
        ...

    def shuffle(self, x: MutableSequence[T]) -> None:
        """Change the order of the elements."""
        ...
