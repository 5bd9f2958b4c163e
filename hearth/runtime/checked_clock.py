"""The server's clock, which replaces an impossible system time with an estimate.

A machine without a working hardware clock boots in 1970 or decades ahead. IDs never go backward,
so one message with such a time would misdate all later ones.
"""

import logging
from math import inf

from hearth.core.ids import created_ms
from hearth.core.moderation.retention.models import MIN_WALL_MS
from hearth.core.ports.clock import Clock
from hearth.runtime.metadata import MetadataStore

logger = logging.getLogger(__name__)

CURSOR = "last-time"
"""The coordinator's latest time. Unlike the expiry clock, it follows a correction at once."""

MAX_DOWNTIME_S = 5 * 365 * 86_400
"""A longer gap since the last known time is more likely a wrong clock than downtime."""

MAX_UNSAVED_S = 3600
"""How much later than the stored time an ID can be, unless a wrong clock has dated it."""

POLL_INTERVAL_S = 10.0

_MIN_WALL_S = MIN_WALL_MS / 1000


class CheckedClock:
    """Follows the system clock if it can be right, and otherwise counts from the last known time.

    A new server has no known time, so it accepts any.
    """

    def __init__(self, system: Clock) -> None:
        self.system = system
        self.now = system.now
        """Returns monotonic seconds, which need no check."""
        self._min_wall = -inf
        self._max_wall = inf
        self._offset_s = 0.0

    def wall(self) -> float:
        """Return Unix time."""
        wall = self.system.wall()
        if self._min_wall <= wall <= self._max_wall:
            return wall
        return self.system.now() + self._offset_s

    @property
    def is_estimating(self) -> bool:
        """Whether the system time is being ignored."""
        return not self._min_wall <= self.system.wall() <= self._max_wall

    async def start(self, metadata: MetadataStore, newest_id: int = 0) -> None:
        """Continue from the stored time or, if an earlier version stored none, the newest ID."""
        known_s = await metadata.cursor(CURSOR) / 1000
        newest_s = created_ms(newest_id) / 1000
        if known_s < _MIN_WALL_S:
            known_s = created_ms(newest_id or await metadata.greatest_id()) / 1000
        elif known_s < newest_s <= known_s + MAX_UNSAVED_S:
            known_s = newest_s
        self.set(known_s)
        if self.is_estimating:
            logger.error("the system time is impossible, so the last known time is used")

    async def sync(self, metadata: MetadataStore) -> None:
        """Remember the time, and share the coordinator's estimate or confirmation."""
        if self.is_estimating:
            stored_s = await metadata.cursor(CURSOR) / 1000
            self.set(max(self.wall(), stored_s))
        else:
            self.set(self.wall())

    def set(self, wall: float) -> None:
        """Take note that this is the time now, unless it comes from an unset clock."""
        if wall >= _MIN_WALL_S:
            self._min_wall = _MIN_WALL_S
            self._max_wall = wall + MAX_DOWNTIME_S
            self._offset_s = wall - self.system.now()


def estimate_wall(clock: Clock) -> float | None:
    """Return the time that a clock uses instead of the system's, or None if there is none."""
    if isinstance(clock, CheckedClock) and clock.is_estimating:
        return clock.wall()
    return None


def get_system_clock(clock: Clock) -> Clock:
    """Return the unchecked clock. Certificates are dated by it, so they must be judged by it."""
    return clock.system if isinstance(clock, CheckedClock) else clock
