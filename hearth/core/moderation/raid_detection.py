"""Detects raids by comparing recent joins with the guild's own baseline."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable
from typing import Final

from msgspec import Struct

MINUTE_MS: Final = 60_000
HOUR_MS: Final = 60 * MINUTE_MS
DAY_MS: Final = 24 * HOUR_MS

WINDOWS: Final = ((MINUTE_MS, 1), (10 * MINUTE_MS, 2), (HOUR_MS, 6))
"""The windows in which joins are counted, each with its multiple of the per-minute limit."""

MIN_JOIN_LIMIT: Final = 10
"""Joins in a minute that raise the alarm in a quiet guild."""

BASELINE_MULTIPLIER: Final = 3
"""A busy guild's limit, as a multiple of its baseline."""

HISTORY_DAYS: Final = 28
"""Days of history used for the baseline."""

OUTLIER_DAYS: Final = 2
"""How many of the busiest days are ignored, such as a launch or an earlier raid."""

ESTABLISHED_MEMBERS, ESTABLISHED_AGE_MS = 50, 7 * DAY_MS
"""The baseline counts once this many members have stayed this long."""

LAUNCH_JOIN_LIMIT: Final = 100
"""Joins in a minute that raise the alarm until then. A whole class or club can join at once."""

MIN_POSTING_NEWCOMERS: Final = 3
"""Joins per minute at which the newcomers' messages also count."""


class JoinLimits(Struct, frozen=True, gc=False):
    """The joins that raise the alarm in each of the first `WINDOWS`."""

    joins: tuple[int, ...]
    counts_messages: bool = False


class JoinBaseline(Struct, frozen=True, gc=False):
    """Peak joins on a typical busy day for each of the `WINDOWS`, measured at `wall_ms`."""

    wall_ms: int
    peaks: tuple[int, ...]
    established: bool

    def limits(self, custom_limit: int | None) -> JoinLimits:
        """Return the limits. `custom_limit` is the one for a minute that moderators set.

        Only an established guild's own baseline adds longer windows and messages.
        """
        if custom_limit is not None or not self.established:
            return JoinLimits((custom_limit or LAUNCH_JOIN_LIMIT,))
        joins = (
            max(MIN_JOIN_LIMIT * times, BASELINE_MULTIPLIER * peak)
            for (_, times), peak in zip(WINDOWS, self.peaks, strict=True)
        )
        return JoinLimits(tuple(joins), counts_messages=True)


def measure_join_baseline(joined_ms: Iterable[int], wall_ms: int) -> JoinBaseline:
    """Compute a guild's baseline from its members' join times."""
    times = sorted(joined_ms)
    first, last = wall_ms - HISTORY_DAYS * DAY_MS, wall_ms - HOUR_MS
    recent = times[bisect_left(times, first) : bisect_left(times, last)]
    minutes = Counter(time // MINUTE_MS for time in recent)
    peaks: list[int] = []
    for window_ms, _ in WINDOWS:
        joins = Counter[int]()
        for minute, count in minutes.items():
            joins[minute * MINUTE_MS // window_ms] += count
        days = Counter[int]()
        for window, count in joins.items():
            day = window * window_ms // DAY_MS
            days[day] = max(days[day], count)
        usual = sorted(days.values(), reverse=True)[OUTLIER_DAYS:]
        peaks.append(usual[0] if usual else 0)
    settled_ms = wall_ms - ESTABLISHED_AGE_MS
    settled = bisect_right(times, settled_ms) >= ESTABLISHED_MEMBERS
    return JoinBaseline(wall_ms, tuple(peaks), settled)


class Newcomer(Struct, gc=False):
    """One join, and the number of messages that followed."""

    joined_ms: int
    messages: int = 0


class JoinMeter:
    """The joins of a guild in the last hour. An account that joins repeatedly counts once."""

    __slots__ = ("baseline", "newcomers")

    def __init__(self) -> None:
        self.newcomers: dict[int, Newcomer] = {}
        """By user ID, oldest first."""
        self.baseline: JoinBaseline | None = None

    def record_join(self, user_id: int, wall_ms: int) -> None:
        """Count a join, and forget those that are older than an hour."""
        newcomers = self.newcomers
        newcomers.pop(user_id, None)
        # After the clock is set back, these would all count as joins of the last minute.
        while newcomers and newcomers[next(reversed(newcomers))].joined_ms > wall_ms + MINUTE_MS:
            newcomers.popitem()
        newcomers[user_id] = Newcomer(wall_ms)
        while newcomers[oldest := next(iter(newcomers))].joined_ms <= wall_ms - HOUR_MS:
            del newcomers[oldest]

    def record_message(self, user_id: int, wall_ms: int) -> bool:
        """Count a message if its author joined in the last minute; return whether it counted."""
        newcomer = self.newcomers.get(user_id)
        if newcomer is None or newcomer.joined_ms <= wall_ms - MINUTE_MS:
            return False
        newcomer.messages += 1
        return True

    def joined_since(self, first_ms: int) -> list[int]:
        """Return the users who joined after a time, newest first."""
        user_ids: list[int] = []
        for user_id in reversed(self.newcomers):
            if self.newcomers[user_id].joined_ms <= first_ms:
                break
            user_ids.append(user_id)
        return user_ids

    def find_suspects(self, limits: JoinLimits, wall_ms: int) -> list[int]:
        """Return the newcomers of the longest window that has reached its limit, if there is one.

        If messages count, they and the last minute's joins must stay below twice its limit.
        """
        for (window_ms, _), limit in reversed(list(zip(WINDOWS, limits.joins, strict=False))):
            if (
                len(self.newcomers)
                >= limit
                <= len(recent_ids := self.joined_since(wall_ms - window_ms))
            ):
                return recent_ids
        if not limits.counts_messages:
            return []
        recent_ids = self.joined_since(wall_ms - MINUTE_MS)
        activity = sum(1 + self.newcomers[user_id].messages for user_id in recent_ids)
        return (
            recent_ids
            if len(recent_ids) >= MIN_POSTING_NEWCOMERS and activity >= 2 * limits.joins[0]
            else []
        )
