"""The cluster status that a node reports to `hearth cluster`."""

from msgspec import Struct, field

STATUS_SOCKET = "cluster.sock"
"""The socket in the data directory that serves a node's `ClusterStatus` as JSON."""


class NodeLoad(Struct, frozen=True):
    """A node's self-reported roles and load."""

    roles: tuple[str, ...]
    region: str | None
    sessions: int
    lag_s: float | None
    """The slowest worker's round-trip time to a leader. None if a worker cannot serve."""
    counters: bool = False
    """Whether the node uses Valkey."""
    rules: tuple[str, str] | None = None
    """Checksums of the node's settings for previews and for notifications, if it leads."""
    leader_cpu: float = 0.0
    """The cores that the leader process has used recently. It is saturated near 1."""
    writes_per_s: float = 0.0
    """The leader's recent rate of messages, edits, deletions and reactions."""
    messages: int = 0
    """The messages that the leader has created since it started."""
    in_voice: int = 0
    """The users in the calls of the leader's guilds and DMs."""


class NodeStatus(Struct, frozen=True):
    """A running node."""

    name: str
    address: str
    has_lease: bool = field(name="votes")
    able: bool = True
    """Whether this node is a healthy leader, which could take more partitions."""
    work: NodeLoad | None = None
    """None if the node is unreachable."""
    partitions: int = 0
    gossips: bool = True
    """False if only the database shows that the node runs."""
    fault: str = ""
    """Why the node can't do its work, or an empty string."""
    round_trips_s: dict[str, float] = {}
    """Its distance to each engine."""
    ahead_s: float | None = None
    """How far its clock is ahead of the database's."""
    mtu_links: int = 0
    """How many of its links drop large packets."""


class ClusterStatus(Struct, frozen=True):
    """The cluster as one node sees it. Addresses are as in the settings."""

    name: str
    address: str
    nodes: list[NodeStatus]
    """All running nodes, including this one."""
    lost_leaders: list[str] = field(name="lost_voters")
    """Addresses of the nodes that have a lease, but don't answer gossip."""
    owner: str | None
    """The address of the coordinator, or None."""
    epoch: int
    """Number of coordinators so far."""
    since: int
    """When the coordinator took over, in Unix seconds."""
    ahead_s: float
    """The difference between the node's clock and that of the database."""
    database: str
    """Why the database does not respond, or an empty string."""
    fault: str = ""
    """Why this node cannot lead, or an empty string."""
    leaderless: int = 0
    """The number of partitions that no running node leads."""
    resolved: dict[str, list[str]] = {}
    """The IP addresses of each entry in this node's `cluster.nodes`."""

    def missing_nodes(self, expected: tuple[str, ...]) -> list[str]:
        """Return the addresses of the nodes that are expected or hold a lease, but are down."""
        running = {node.address for node in self.nodes}
        running |= {name for name, found in self.resolved.items() if running.intersection(found)}
        known = (*map(str, expected), *self.lost_leaders)  # msgspec can't encode `HostPort`.
        return [address for address in dict.fromkeys(known) if address not in running]
