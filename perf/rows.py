"""The scenario registry, and the setup that most scenarios share."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from perf import harness, seed
from perf.figures import NAMES
from perf.harness import Load, Server, say

Values = list[float]


@dataclass
class Figure:
    """One line of RESULTS.md. `met` is None without a goal."""

    key: str
    result: str
    goal: str
    met: bool | None
    detail: dict[str, Any] = field(default_factory=dict[str, Any])


@dataclass
class Scale:
    """The size of a run: a real measurement, or a quick test."""

    quick: bool
    rounds: int

    def of(self, whole: int, quick: int) -> int:
        return quick if self.quick else whole


Row = Callable[[Scale], list[Figure]]
ROWS: dict[str, Row] = {}


def row(*keys: str) -> Callable[[Row], Row]:
    """Register a scenario. Each of its figures has a name in `figures.py`."""
    for key in keys:
        assert key in NAMES, key

    def add(function: Row) -> Row:
        ROWS[function.__name__] = function
        return function

    return add


def world(members: int, channels: int = 1, private: bool = False) -> seed.World:
    say(f"  seeding {members} members, {channels} channels")
    return seed.make(harness.BUILD / "world" / "data", members, channels, private)


@contextmanager
def loaded(start: Callable[..., Server], *args: Any) -> Generator[tuple[Server, Load]]:
    with start(*args) as server, Load(server) as load:
        yield server, load


def ratios(above: Values, below: Values) -> Values:
    return [a / b for a, b in zip(above, below, strict=True)]
