"""The system clock."""

import time


class SystemClock:
    """The real clock. Clocks are injected, so tests can substitute their own."""

    def now(self) -> float:
        """Return monotonic seconds, for deadlines and intervals."""
        return time.monotonic()

    def wall(self) -> float:
        """Return Unix time, for display and storage. It can jump in either direction."""
        return time.time()
