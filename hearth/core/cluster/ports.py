"""The ports of leadership: the database that holds the leases, and the process that leads."""

from collections.abc import Collection, Mapping, Sequence, Set
from typing import Protocol

from hearth.core.cluster.leases import Generation, Lease, LeaseState, LeaseTable
from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.core.cluster.partitions import PartitionGrant
from hearth.core.cluster.reachability import LinkReport, LinkReports


class LeaseStore(Protocol):
    """Every method is atomic. After `StorageError`, its outcome is unknown."""

    async def register(
        self, name: str, address: NodeAddress, generation: Generation
    ) -> Lease | None:
        """Create a lease. Return None if `initial_state` or an exclusive writer forbids it."""
        ...

    async def renew(self, holder_id: int, state: LeaseState) -> LeaseTable:
        """Renew a lease, unless it is missing or revoked, and return the table."""
        ...

    async def revoke(self, holder_id: int, min_age_s: float) -> bool:
        """Fence a leader in SQL. Return False if it has renewed its lease or is fenced already."""
        ...

    async def remove(self, holder_id: int) -> None:
        """Delete a revoked lease and free its partitions. Fence the message log first."""
        ...

    async def take(self, holder_id: int, partitions: Collection[int]) -> None:
        """Assign those partitions that are still free, each with its next epoch."""
        ...

    async def release(self, holder_id: int, epochs: Mapping[int, int]) -> None:
        """Free closed partitions. `epochs` keeps a retry from freeing a later grant."""
        ...


class DirectoryStore(Protocol):
    """The records of the running nodes. Methods raise `StorageError`."""

    async def list_node(self, node: NodeAddress, record: NodeRecord | None) -> None:
        """Replace or delete a node's record."""
        ...

    async def listed_nodes(self, max_age_s: float) -> Mapping[NodeAddress, NodeRecord]:
        """Return the recent records."""
        ...


class LinkStore(Protocol):
    """The nodes' reports of broken links. Methods raise `StorageError`."""

    async def report_links(self, node: NodeAddress, report: LinkReport | None) -> None:
        """Replace or delete a node's report."""
        ...

    async def link_reports(self, max_age_s: float) -> LinkReports:
        """Return the recent reports."""
        ...


class PartitionHost(Protocol):
    """The part of a leader that serves partitions."""

    async def fence(self, holder_id: int) -> None:
        """Keep another leader from acknowledging messages. Raises `StorageUnavailableError`."""
        ...

    async def open(self, grants: Sequence[PartitionGrant]) -> None:
        """Recover partitions and start serving them, waiting out any storage outage."""
        ...

    async def close(self, partitions: Set[int]) -> None:
        """Stop serving partitions, and store and publish their last changes."""
        ...
