"""Partitions: the fixed groups of aggregates that a cluster divides among its leaders."""

from collections.abc import Set

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress

PARTITIONS = 1021
"""The number of partitions. It is part of the stored format, and never changes.

It is prime because the low bits of a snowflake are mostly zero. Hashing by division also lets SQL
select a partition's rows without another column.
"""

COORDINATOR_PARTITION = 0
"""The leader of this partition is the *coordinator*, which runs the server-wide jobs."""

PartitionFilter = Set[int] | None
"""The partitions that a query or job covers. None means all of them."""


def partition_of(aggregate_id: int) -> int:
    """Return the partition of a guild, DM or user. The null aggregate is the coordinator's."""
    return aggregate_id % PARTITIONS


class LeaseHolder(Struct, frozen=True):
    """One run of a leader process. A restarted process is a new holder with a greater ID."""

    id: int
    name: str
    address: NodeAddress


class PartitionMap(Struct, frozen=True):
    """The leader and epoch of each partition. A map with a greater `version` is newer."""

    version: int = 0
    leaders: dict[int, LeaseHolder] = {}
    """The leaders by ID."""
    holders: tuple[int, ...] = (0,) * PARTITIONS
    """The leader's ID by partition, or 0 while it has none."""
    epochs: tuple[int, ...] = (0,) * PARTITIONS
    unassigned: frozenset[int] = frozenset()
    """The IDs of live leaders without partitions. One that is stopping still answers its calls."""

    def leader_of(self, partition: int) -> LeaseHolder | None:
        """Return the leader of a partition, if it has one."""
        return self.leaders.get(self.holders[partition])


class PartitionGrant(Struct, frozen=True):
    """A partition that this process has just been assigned."""

    partition: int
    epoch: int
    """Greater than every earlier epoch of this partition."""
    is_clean: bool
    """Whether the previous leader, if any, stored and published everything before it let go."""
