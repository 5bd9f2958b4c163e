"""Decides when loading a replica is cheaper than forwarding more reads to the leader."""

REPLICATE_AFTER_READS = 8
"""A worker loads a replica after this many reads of an aggregate between sweeps."""


class ReplicaDemand:
    """Counts the reads forwarded to the leader, by aggregate."""

    def __init__(self) -> None:
        self._reads: dict[int, int] = {}

    def record_read(self, aggregate_id: int) -> bool:
        """Count a read; return whether it is time to load a replica."""
        self._reads[aggregate_id] = reads = self._reads.get(aggregate_id, 0) + 1
        return reads == REPLICATE_AFTER_READS

    def reset(self) -> None:
        """Reset the counts, so infrequent reads never load a replica."""
        self._reads.clear()
