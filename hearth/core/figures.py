"""The periods for which Hearth keeps its figures, and how a minute joins each of them."""

from collections.abc import Mapping
from typing import Literal

from msgspec.structs import replace

from hearth.core.models.maintenance import Figures

Span = Literal["hour", "day", "month"]

STEPS: Mapping[Span, int] = {"hour": 60, "day": 600, "month": 14_400}
"""Seconds that one point of each graph stands for."""

SLOTS = {60: 60, 600: 144, 14_400: 180}
"""Number of points that are kept, by their seconds."""


def first_of(step_s: int, wall: float) -> int:
    """Return the start of the oldest period that is kept at the time `wall`."""
    return (int(wall) // step_s - SLOTS[step_s] + 1) * step_s


class History:
    """All figures in memory. Each period takes the slot of the oldest one, so nothing grows."""

    def __init__(self) -> None:
        self.rows: dict[tuple[int, int], Figures] = {}
        self.unsaved: set[tuple[int, int]] = set()

    def add(self, minute: Figures, wall: float) -> None:
        """Count the minute that ends at the time `wall`."""
        for step_s, slots in SLOTS.items():
            number = int(wall) // step_s
            key = step_s, number % slots
            new = replace(minute, step_s=step_s, slot=key[1], at_s=number * step_s)
            old = self.rows.get(key)
            self.rows[key] = new if old is None or old.at_s != new.at_s else _joined(old, new)
            self.unsaved.add(key)

    def of(self, step_s: int, wall: float) -> list[Figures]:
        """Return the periods of one graph by time. Periods without a running server are missing."""
        first = first_of(step_s, wall)
        rows = (each for each in self.rows.values() if each.step_s == step_s)
        return sorted((each for each in rows if first <= each.at_s <= wall), key=lambda f: f.at_s)


def _joined(old: Figures, new: Figures) -> Figures:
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
