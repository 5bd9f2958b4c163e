"""Divides the partitions evenly among the ready leaders, and moves as few as possible.

There is no planner. Each leader computes its own quota, releases its surplus, and fills its deficit
from the free partitions. The database settles any race.
"""

from collections.abc import Iterable, Sequence
from hashlib import blake2b

from hearth.core.cluster.leases import Lease, LeaseState, LeaseTable
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PARTITIONS

MAX_RELEASE_BATCH = 256
"""Limits how many of a leader's partitions pause, and then reload their guilds, at once."""


def partitions_to_take(table: LeaseTable, holder_id: int) -> list[int]:
    """Return the free partitions that a leader should take now."""
    ready, holders = _ready_leases(table), table.assignment.holders
    own = table.leases.get(holder_id)
    if own is None or own not in ready or 0 not in holders:
        return []
    free = table.assignment.held_by(0)
    if not own.generation.has_broker:
        if COORDINATOR_PARTITION in free:
            return [COORDINATOR_PARTITION]
        return free if holders[COORDINATOR_PARTITION] == holder_id else []
    deficit = _quota(own, ready) - holders.count(holder_id)
    return _by_affinity(free, own, ready)[:deficit] if deficit > 0 else []


def partitions_to_release(table: LeaseTable, holder_id: int, lease_s: float) -> list[int]:
    """Return the partitions that a leader should hand over now."""
    ready, holders = _ready_leases(table), table.assignment.holders
    own = table.leases.get(holder_id)
    if own is None or own not in ready or not own.generation.has_broker:
        return []
    surplus = min(holders.count(holder_id) - _quota(own, ready), MAX_RELEASE_BATCH)
    # A released partition is unavailable until it is taken, so other leaders must keep up.
    if surplus <= 0 or 0 in holders or any(lease.age_s > lease_s / 3 for lease in ready):
        return []
    return _by_affinity(table.assignment.held_by(holder_id), own, ready)[-surplus:]


def _ready_leases(table: LeaseTable) -> list[Lease]:
    return [lease for _, lease in sorted(table.leases.items()) if lease.state is LeaseState.READY]


def _quota(own: Lease, ready: Sequence[Lease]) -> int:
    share, remainder = divmod(PARTITIONS, len(ready))
    return share + (ready.index(own) < remainder)


def _by_affinity(partitions: Iterable[int], own: Lease, ready: Sequence[Lease]) -> list[int]:
    """Sort partitions by how well they suit a leader. The coordinator's always comes first.

    This is rendezvous hashing by name, so a restarted node gets back most of the partitions that
    its search index already covers.
    """
    peers = [lease for lease in ready if lease is not own]

    def rank(partition: int) -> tuple[bool, int]:
        best_peer = max((_score(lease, partition) for lease in peers), default=0)
        return partition != COORDINATOR_PARTITION, best_peer - _score(own, partition)

    return sorted(partitions, key=rank)


def _score(lease: Lease, partition: int) -> int:
    key = f"{lease.holder.name}/{partition}".encode()
    return int.from_bytes(blake2b(key, digest_size=4).digest())
