"""The scenario registry, and the setup that most scenarios share."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from perf.support import harness, seed
from perf.support.harness import LoadGenerator, Server, progress
from perf.support.metrics import METRICS

Values = list[float]


@dataclass
class Result:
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


Scenario = Callable[[Scale], list[Result]]
SCENARIOS: dict[str, Scenario] = {}

ALIASES = {
    "back": "call_recovery",
    "beside": "chat_during_call",
    "city": "cluster_500k_users",
    "crowd": "connections_100k",
    "gap": "voice_failover",
    "hundred": "cluster_100_workers",
    "jobs": "scaleout",
    "owngap": "browser_voice_failover",
    "ownpause": "browser_failover",
    "ring": "speaking_indicator",
    "settling": "gossip_convergence",
    "successor": "worker_failover",
    "taken": "mute_delay",
    "town": "cluster_100k_users",
    "townworkers": "workers_100k_users",
    "use": "resource_usage",
}
"""Other names that the command line accepts."""


def scenario(*keys: str) -> Callable[[Scenario], Scenario]:
    """Register a scenario under its function's name. Each key needs a label in `metrics.py`."""
    for key in keys:
        assert key in METRICS, key

    def add(function: Scenario) -> Scenario:
        SCENARIOS[function.__name__] = function
        return function

    return add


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
