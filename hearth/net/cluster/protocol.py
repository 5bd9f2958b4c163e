"""The messages between a leader and the workers and other leaders that call it."""

from enum import IntEnum

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.ports.broker import Position
from hearth.net.cluster.channel_heads import ChannelHead

SERVICE = "leader"


class ProcessIdentity(Struct, frozen=True):
    """Identifies a connecting process and its node."""

    name: str
    address: NodeAddress
    roles: tuple[str, ...]
    region: str
    number: int
    """The number of the worker on its node, or 0 for a leader."""
    migrations: int
    """The schema version that this process requires, as a migration count."""
    calls: tuple[str, ...] = ()
    """The operations that a worker calls by itself."""


class Welcome(Struct, frozen=True):
    """A leader's response to `ProcessIdentity`."""

    holder_id: int
    origin: str
    has_voice: bool
    migrations: int
    is_compatible: bool
    """Whether the leader has the caller's migrations and operations."""


class Request(Struct, array_like=True, gc=False):
    """The envelope of a request. The frame's kind says what `payload` is."""

    aggregate_id: int | None
    """The aggregate that the leader must lead, if any."""
    broadcast: Position | None
    """The invalidations that the caller has seen, and the leader must apply first."""
    payload: bytes
    is_read: bool = False
    """Whether the request changes nothing, and so is served even without the broker."""
    is_stale: bool = False
    """Whether the caller may have missed the revocation of the call's token."""
    authenticated_at: Position | None = None
    """A worker's position in the broadcast topic when it accepted that token."""


class Status(IntEnum):
    """The outcome of a request."""

    OK = 0
    MOVED = 1
    """Nothing ran. The caller should ask the partition's current leader."""
    UNAVAILABLE = 2
    """The broker or a store is away."""


class Response(Struct, array_like=True, gc=False):
    """The envelope of a response, with the positions at which its effect is visible."""

    status: Status
    payload: bytes = b""
    broadcast: Position | None = None
    position: Position | None = None
    """The last entry of the aggregate's topic, if the leader knows it."""
    epoch: int = 0
    is_published: bool = True
    """False for a read that was served without the broker. It has no positions."""


class ReplicaSeed(Struct, array_like=True):
    """A snapshot for a new replica, and its place in the aggregate's stream."""

    snapshot: bytes
    sequence: int
    """The snapshot includes all records below this sequence."""
    row: int
    heads: list[ChannelHead]
