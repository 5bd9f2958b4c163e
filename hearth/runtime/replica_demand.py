"""Decides when a worker has passed on so many reads of an aggregate that a copy is cheaper."""

REPLICATE_AFTER_READS = 8
"""Number of reads of one aggregate between two sweeps after which a worker loads a copy."""


class ReplicaDemand:
    """The reads that the owner ran because this process has no copy, by aggregate."""

    def __init__(self) -> None:
        self._reads: dict[int, int] = {}

    def record_read(self, aggregate_id: int) -> bool:
        """Count a read; return whether the aggregate should be copied now."""
        self._reads[aggregate_id] = reads = self._reads.get(aggregate_id, 0) + 1
        return reads == REPLICATE_AFTER_READS

    def reset(self) -> None:
        """Count from zero again, so that rare reads never load a copy."""
        self._reads.clear()
