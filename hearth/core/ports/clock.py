"""The clock interface, injected so that tests control time."""

from typing import Protocol


class Clock(Protocol):
    """A monotonic clock and a wall clock."""

    def now(self) -> float:
        """Return monotonic seconds."""
        ...

    def wall(self) -> float:
        """Return seconds since the epoch."""
        ...
