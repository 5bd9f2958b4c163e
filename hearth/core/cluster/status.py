"""The cluster status that a node reports to `hearth cluster`."""

from msgspec import Struct

STATUS_SOCKET = "cluster.sock"
"""The socket in the data directory that serves a node's `ClusterStatus` as JSON."""


class NodeLoad(Struct, frozen=True):
    """A node's self-reported roles and load."""

    roles: tuple[str, ...]
    region: str | None
    sessions: int
    lag_s: float | None
    """The slowest worker's round-trip time to the leader. None if a worker has no leader."""
    copy_lag_s: float | None
    """Replication lag of the node's message log. None if it has no replica."""
    counters: bool = False
    """Whether the node keeps counters in Valkey."""
    rules: tuple[str, str] | None = None
    """Checksums of the node's settings for previews and for notifications, if it does jobs."""


class NodeStatus(Struct, frozen=True):
    """A running node."""

    name: str
    address: str
    votes: bool
    """Whether this node votes in leader elections."""
    able: bool = True
    """Whether this node could be the leader now."""
    work: NodeLoad | None = None
    """None if the node is unreachable."""


class ClusterStatus(Struct, frozen=True):
    """The cluster as one node sees it. Addresses are as in the settings."""

    name: str
    address: str
    nodes: list[NodeStatus]
    """All running nodes, including this one."""
    lost_voters: list[str]
    """Addresses of the voters that are down."""
    owner: str | None
    """The address of the leader, or None."""
    epoch: int
    """Number of leader elections so far."""
    since: int
    """When the leader was elected, in Unix seconds."""
    ahead_s: float
    """The difference between the node's clock and that of the database."""
    database: str
    """Why the database does not respond, or an empty string."""
    copy: str = ""
    """Why the replica of the messages on this node is not current, or an empty string."""
    fault: str = ""
    """Why this node cannot be the leader, or an empty string."""
