"""The system's clock, which only this file reads."""

import time


class SystemClock:
    """Tells the time. Other code gets a clock as an argument, and tests bring their own."""

    def now(self) -> float:
        """Return seconds that never go back, for deadlines and intervals."""
        return time.monotonic()

    def wall(self) -> float:
        """Return seconds since 1970-01-01T00:00Z, to show or store. They can jump either way."""
        return time.time()
