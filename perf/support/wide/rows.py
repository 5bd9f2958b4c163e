"""The options that each part of the `wide` benchmark receives, and the rows that it yields."""

import re
from collections.abc import Callable, Iterable
from typing import NamedTuple

SIZES = (1, 10)
"""The usual size and the large one, as factors for both the stored data and the input."""

MIN_CPU_MS, MIN_MEMORY_MB = 5.0, 2.0
"""Smaller costs count as this much. They are mostly noise, which would distort a ratio."""


class Cost(NamedTuple):
    """One use of a feature, with the background work that it causes."""

    cpu_ms: float
    memory_mb: float = 0.0
    """The peak, above the level before."""
    stall_ms: float = 0.0
    """The longest time for which the event loop, or a page's main thread, did nothing else."""
    statements: int = 0
    """The number of SQL statements."""


class Row(NamedTuple):
    """A case's cost at both `SIZES`."""

    name: str
    usual: Cost
    large: Cost

    @property
    def cpu_growth(self) -> float:
        return self.large.cpu_ms / max(self.usual.cpu_ms, MIN_CPU_MS)

    @property
    def memory_growth(self) -> float:
        return self.large.memory_mb / max(self.usual.memory_mb, MIN_MEMORY_MB)

    @property
    def stall_ms(self) -> float:
        return max(self.usual.stall_ms, self.large.stall_ms)


class Run(NamedTuple):
    """The options of a run. A `quick` one only shows that a part works, on a few cases."""

    seed: int
    quick: bool = False
    pattern: str = ""

    def selects(self, name: str) -> bool:
        """Return whether the case with this name should run."""
        return bool(re.search(self.pattern, name))


Part = Callable[[Run], Iterable[Row]]
"""Measures the selected cases of one interface."""
