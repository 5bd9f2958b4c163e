"""Decides when a worker has passed on so many reads of a home that a copy is cheaper."""

READS = 8
"""Number of reads of one home between two sweeps after which a worker loads a copy."""


class Demand:
    """The reads that the owner ran because this process has no copy, by home."""

    def __init__(self) -> None:
        self._reads: dict[int, int] = {}

    def note(self, key: int) -> bool:
        """Count a read; return whether the home should be copied now."""
        self._reads[key] = reads = self._reads.get(key, 0) + 1
        return reads == READS

    def forget(self) -> None:
        """Count from zero again, so that rare reads never load a copy."""
        self._reads.clear()
