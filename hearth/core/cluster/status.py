"""The state of a cluster, as one of its nodes tells it to `hearth cluster`."""

from msgspec import Struct

STATUS_SOCKET = "cluster.sock"
"""Name of the socket in the data directory where a node tells its `ClusterStatus` as JSON."""


class NodeLoad(Struct, frozen=True):
    """The tasks and the load of a node, as it tells them itself."""

    roles: tuple[str, ...]
    region: str | None
    sessions: int
    lag_s: float | None
    """The longest time that a worker waited for the owner. None if one has no owner."""
    copy_lag_s: float | None
    """The age of the node's copy of the messages. None if it follows none."""
    counters: bool = False
    """Whether the node keeps counters in Valkey."""
    rules: tuple[str, str] | None = None
    """Checksums of the node's settings for previews and for notifications, if it does jobs."""


class NodeStatus(Struct, frozen=True):
    """A node that runs."""

    name: str
    address: str
    votes: bool
    """Whether this node helps to decide which one is the owner."""
    able: bool = True
    """Whether this node could be the owner now."""
    work: NodeLoad | None = None
    """None if the node accepts no link."""


class ClusterStatus(Struct, frozen=True):
    """The cluster as one node sees it. Addresses are as in the settings."""

    name: str
    address: str
    nodes: list[NodeStatus]
    """All nodes that run, with the asked one."""
    lost_voters: list[str]
    """The addresses of nodes that vote, but do not run."""
    owner: str | None
    """The address of the owner, or None."""
    epoch: int
    """Number of leader elections so far."""
    since: int
    """When the owner began, in Unix seconds."""
    ahead_s: float
    """The difference between the node's clock and that of the database."""
    database: str
    """Why the database does not answer, or an empty text."""
    copy: str = ""
    """Why the copy of the messages on this node is not current, or an empty text."""
    fault: str = ""
    """Why this node cannot be the owner, or an empty text."""
