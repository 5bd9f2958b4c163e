"""The rules for leases: who may become a leader, and when a silent one is replaced.

These rules only affect availability. Safety needs no clock: a leader is fenced in every store
before its partitions are freed.
"""

from collections.abc import Collection, Iterable
from enum import IntEnum
from math import inf

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PARTITIONS, LeaseHolder, PartitionMap

LEASE_S = 3.0
"""How long a lease lasts after its last renewal, by the database's clock."""

RENEWALS_PER_LEASE = 12
"""Each renewal also fetches the partition map, so this bounds the pause of a handover."""

RECONNECT_LEASES = 2.5
"""Extra lease periods for a leader that still gossips, and may be reconnecting to the database."""


class LeaseState(IntEnum):
    """The stages of a leader's life. It never returns to an earlier one."""

    PREPARING = 0
    """It is the only leader, and creates or migrates the stores."""
    STARTING = 1
    READY = 2
    """It takes its share of the partitions."""
    LEAVING = 3
    REVOKED = 4
    """It is fenced in SQL, but keeps its partitions until it is also fenced in the message log."""


class Generation(Struct, frozen=True):
    """The properties that all concurrent leaders must have in common."""

    migrations: int
    has_broker: bool
    """Whether events go through Valkey. Otherwise the coordinator keeps all partitions."""

    def serves(self, node: "Generation") -> bool:
        """Return whether leaders of this generation can serve the workers of a node."""
        return self.migrations >= node.migrations and self.has_broker == node.has_broker


class Lease(Struct, frozen=True):
    """A leader's row in the database."""

    holder: LeaseHolder
    generation: Generation
    state: LeaseState
    node_bits: int
    """The leader's part of each snowflake, unique among all leases."""
    age_s: float = 0.0
    """Time since the last renewal."""


class Assignment(Struct, frozen=True):
    """The partitions' rows in the database. `version` grows with every change."""

    version: int = 0
    holders: tuple[int, ...] = (0,) * PARTITIONS
    epochs: tuple[int, ...] = (0,) * PARTITIONS
    is_clean: tuple[bool, ...] = (True,) * PARTITIONS

    def held_by(self, holder_id: int) -> list[int]:
        """Return a leader's partitions, or the free ones for 0."""
        return [partition for partition, id in enumerate(self.holders) if id == holder_id]


class LeaseTable(Struct, frozen=True):
    """A consistent snapshot of all leases, by holder ID, and all partitions."""

    leases: dict[int, Lease] = {}
    assignment: Assignment = Assignment()

    def partition_map(self, node: Generation) -> PartitionMap:
        """Return the map for a node, without the leaders that cannot serve it."""
        assignment, holders = self.assignment, set(self.assignment.holders)
        leaders = {
            id: lease.holder
            for id, lease in self.leases.items()
            if id in holders and lease.generation.serves(node)
        }
        visible = tuple(id if id in leaders else 0 for id in assignment.holders)
        live = frozenset(id for id, each in self.leases.items() if each.state < LeaseState.REVOKED)
        return PartitionMap(assignment.version, leaders, visible, assignment.epochs, live - holders)


def initial_state(leases: Iterable[Lease], generation: Generation) -> LeaseState | None:
    """Return the state in which a new leader starts, or None if it has to wait."""
    live = [lease for lease in leases if lease.state is not LeaseState.REVOKED]
    if any(lease.state is LeaseState.PREPARING or lease.generation != generation for lease in live):
        return None
    return LeaseState.STARTING if live else LeaseState.PREPARING


def choose_node_bits(leases: Iterable[Lease], holder_id: int) -> int:
    """Return unused snowflake node bits. A server outside a cluster has 0.

    Taking the lowest would reuse a dead leader's bits at once, possibly with a slower clock.
    """
    unused = sorted(set(range(1, 1024)) - {lease.node_bits for lease in leases})
    return unused[holder_id % len(unused)]


class ExpiryDetector:
    """Decides which leases one node may revoke.

    After a database outage every lease has expired, through no fault of its holder. A node
    therefore counts only the time during which it could reach the database itself.
    """

    def __init__(self, lease_s: float) -> None:
        self._lease_s = lease_s
        self._connected_at = self._observed_at = -inf
        self._expired_at: dict[int, float] = {}

    def observe(
        self, now: float, leases: Iterable[Lease], responsive: Collection[NodeAddress]
    ) -> list[int]:
        """Return the holders to revoke, given fresh leases and the nodes that answer gossip."""
        lease_s = self._lease_s
        if now - self._observed_at > lease_s * 2 / 3:
            self._connected_at, self._expired_at = now, {}
        self._observed_at = now
        expired = {
            lease.holder.id: lease.holder.address
            for lease in leases
            if lease.age_s > lease_s and lease.state is not LeaseState.REVOKED
        }
        self._expired_at = {id: self._expired_at.get(id, now) for id in expired}
        if now - self._connected_at < lease_s:
            return []
        return [
            id
            for id, address in expired.items()
            if address not in responsive or now - self._expired_at[id] > RECONNECT_LEASES * lease_s
        ]
