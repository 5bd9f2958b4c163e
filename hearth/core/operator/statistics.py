"""Round-robin storage of server statistics at three resolutions."""

from collections.abc import Mapping
from typing import Literal

from msgspec.structs import replace

from hearth.core.operator.maintenance import StatisticsSample

StatisticsSpan = Literal["hour", "day", "month"]

STEP_SECONDS: Mapping[StatisticsSpan, int] = {"hour": 60, "day": 600, "month": 14_400}
"""Seconds per data point, by time span."""

SLOT_COUNTS = {60: 60, 600: 144, 14_400: 180}
"""Number of data points to keep, by resolution in seconds."""


def oldest_period_start(step_s: int, wall: float) -> int:
    """Return the start of the oldest period that is kept at the time `wall`."""
    return (int(wall) // step_s - SLOT_COUNTS[step_s] + 1) * step_s


class StatisticsHistory:
    """The samples in memory. Each period overwrites the oldest one, so the size is fixed."""

    def __init__(self) -> None:
        self.rows: dict[tuple[int, int], StatisticsSample] = {}
        self.unsaved: set[tuple[int, int]] = set()

    def add(self, minute: StatisticsSample, wall: float) -> None:
        """Count the minute that ends at the time `wall`."""
        for step_s, slots in SLOT_COUNTS.items():
            number = int(wall) // step_s
            key = step_s, number % slots
            new = replace(minute, step_s=step_s, slot=key[1], at_s=number * step_s)
            old = self.rows.get(key)
            self.rows[key] = new if old is None or old.at_s != new.at_s else _merge(old, new)
            self.unsaved.add(key)

    def series(self, step_s: int, wall: float) -> list[StatisticsSample]:
        """Return the periods of one graph by time. Periods without a running server are missing."""
        first = oldest_period_start(step_s, wall)
        rows = (row for row in self.rows.values() if row.step_s == step_s)
        return sorted((row for row in rows if first <= row.at_s <= wall), key=lambda f: f.at_s)


def _merge(old: StatisticsSample, new: StatisticsSample) -> StatisticsSample:
    return replace(
        old,
        minutes=old.minutes + new.minutes,
        online=max(old.online, new.online),
        messages=old.messages + new.messages,
        in_voice=max(old.in_voice, new.in_voice),
        busy_permille=old.busy_permille + new.busy_permille,
        memory_bytes=max(old.memory_bytes, new.memory_bytes),
        free_bytes=min(old.free_bytes, new.free_bytes),
        lag_ms=max(old.lag_ms, new.lag_ms),
    )
