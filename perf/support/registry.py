"""The scenario registry, and the setup that most scenarios share."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from perf.support import harness, seed
from perf.support.harness import LoadGenerator, Server, progress
from perf.support.metrics import HEADLINES, METRICS

Values = list[float]

TIMEOUT_S = 1800
"""How long one of several benchmarks may take, including the generation of its data."""


@dataclass
class Result:
    """One figure, which is published if its key has a label. `met` is None without a goal."""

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


Scenario = Callable[[Scale], list[Result]]


@dataclass(frozen=True)
class Benchmark:
    """A scenario, with the keys that it publishes and its default number of rounds."""

    run: Scenario
    keys: tuple[str, ...]
    rounds: int
    timeout_s: float = TIMEOUT_S


SCENARIOS: dict[str, Benchmark] = {}

ALIASES = {
    "crowd": "connections_100k",
    "jobs": "cluster_growth",
    "successor": "worker_failover",
}
"""Other names that the command line accepts."""


def scenario(
    *keys: str, rounds: int = 5, timeout_s: float = TIMEOUT_S
) -> Callable[[Scenario], Scenario]:
    """Register a scenario under its function's name. Each key needs a label in `metrics.py`."""
    for key in keys:
        assert key in METRICS, key

    def add(function: Scenario) -> Scenario:
        SCENARIOS[function.__name__] = Benchmark(function, keys, rounds, timeout_s)
        return function

    return add


def select_scenarios(names: list[str]) -> list[str]:
    """Expand aliases and groups, without duplicates. No names select everything."""
    groups = {"headline": {*HEADLINES}, "missing": METRICS.keys() - harness.load_results().keys()}
    groups["scaleout"] = {
        key for key in METRICS if key.startswith(("scaleout.", "search.takeover"))
    }
    selected: list[str] = []
    for name in names or SCENARIOS:
        if name in groups:
            selected += (key for key, entry in SCENARIOS.items() if groups[name] & {*entry.keys})
        else:
            selected.append(ALIASES.get(name, name))
    return [*dict.fromkeys(selected)]


def seed_guild(members: int, channels: int = 1, private: bool = False) -> seed.SeededGuild:
    progress(f"  seeding {members} members, {channels} channels")
    return seed.create_guild(harness.BUILD / "guild" / "data", members, channels, private)


@contextmanager
def server_with_load(
    start: Callable[..., Server], *args: Any
) -> Generator[tuple[Server, LoadGenerator]]:
    with start(*args) as server, LoadGenerator(server) as load:
        yield server, load


def ratios(above: Values, below: Values) -> Values:
    return [a / b for a, b in zip(above, below, strict=True)]
