"""The clock for everything that is erased by age.

A server can't tell downtime from a system clock that jumped ahead. So this clock follows the system
clock at a limited rate, which leaves the operator time to notice.
"""

from hearth.core.ids import created_ms
from hearth.core.moderation.retention.models import DAY_MS, MAX_CLOCK_RATE, MIN_WALL_MS
from hearth.core.ports.clock import Clock
from hearth.runtime import checked_clock
from hearth.runtime.metadata import MetadataStore

CURSOR = "expiry-clock"

MAX_SKEW_MS = DAY_MS
"""A system clock that differs by more is suspect."""


class ExpiryClock:
    """The coordinator stores the time, and other leaders continue from what it stored."""

    def __init__(self, clock: Clock, metadata: MetadataStore) -> None:
        self._clock, self._metadata = clock, metadata
        self._stored_ms = 0
        self._set(self._wall_ms())

    def now_ms(self) -> int:
        """Return the time from which ages count. It is never ahead of the system clock."""
        uptime_ms = round(max(self._clock.now() - self._base_at, 0) * 1000)
        return min(self._wall_ms(), self._base_ms + MAX_CLOCK_RATE * uptime_ms)

    def wall(self) -> float:
        """Return `now_ms` in seconds."""
        return self.now_ms() / 1000

    def reached_ms(self) -> int:
        """Return the latest time so far, even if the system clock has been set back."""
        return max(self._base_ms, self.now_ms())

    def latest_ms(self) -> int:
        """Return the latest time that it can be, even if the system clock is behind."""
        return max(self._wall_ms(), self.reached_ms())

    def is_postdated(self, expires_at_ms: int, lifetime_ms: int) -> bool:
        """Return whether only a wrong clock explains a deadline. One more lifetime is tolerated."""
        return expires_at_ms > self.latest_ms() + 2 * lifetime_ms

    def skew_ms(self) -> int:
        """Return how far the system clock is ahead. It is behind if this is negative."""
        return self._wall_ms() - self.reached_ms()

    def deadline_ms(self, wait_ms: int) -> int:
        """Return a time that this clock needs at least `wait_ms` to reach."""
        catch_up_ms = min(max(self.skew_ms(), 0), (MAX_CLOCK_RATE - 1) * wait_ms)
        return self.reached_ms() + wait_ms + catch_up_ms

    def wait_ms(self, deadline_ms: int) -> int:
        """Return the uptime until this clock reaches a time."""
        return max(deadline_ms - self._wall_ms(), (deadline_ms - self.now_ms()) // MAX_CLOCK_RATE)

    async def start(self, newest_id: int) -> None:
        """Continue from the stored time or, if an earlier version stored none, the newest ID."""
        self._set(min(created_ms(newest_id), self._wall_ms()))
        await self.sync()

    async def sync(self) -> None:
        """Adopt a newly stored time. Call this regularly, or uptime adds up to allow a jump."""
        stored_ms = await self._metadata.cursor(CURSOR)
        if not stored_ms:  # Earlier versions kept such a clock only in retention rules.
            rules = await self._metadata.led_retention_rules(None)
            stored_ms = max((rule.clock_ms for rule in rules), default=0)
        time_ms = self.reached_ms() if stored_ms == self._stored_ms else stored_ms
        self._stored_ms = stored_ms
        self._set(time_ms if time_ms >= MIN_WALL_MS else self._wall_ms())

    async def save(self) -> None:
        """Store the time for other leaders and the next start."""
        time_ms = self.reached_ms()
        await self._metadata.set_cursors({CURSOR: time_ms, checked_clock.CURSOR: self._wall_ms()})
        self._stored_ms = time_ms

    async def confirm(self) -> None:
        """Jump to the system time, because the operator vouches for it."""
        if isinstance(self._clock, checked_clock.CheckedClock):
            self._clock.set(self._clock.system.wall())
        self._set(self._wall_ms())
        await self.save()

    def _set(self, time_ms: int) -> None:
        self._base_ms, self._base_at = time_ms, self._clock.now()

    def _wall_ms(self) -> int:
        return int(self._clock.wall() * 1000)
