"""Decides when a worker has passed on so many reads of a home that a copy is cheaper."""

READS = 8
"""Number of reads of one home after which a worker loads a copy."""

HOMES = 10_000
"""Number of homes whose reads are counted. Beyond it, counting begins again."""


class Demand:
    """The reads that the owner ran because this process has no copy, by home."""

    def __init__(self) -> None:
        self._reads: dict[int, int] = {}

    def note(self, key: int) -> bool:
        """Count a read; return whether the home should be copied now."""
        reads = self._reads.pop(key, 0) + 1
        if reads < READS:
            if len(self._reads) >= HOMES:
                self._reads.clear()
            self._reads[key] = reads
        return reads == READS
