"""Connects the clients of outside services to the operators' alerts."""

import asyncio
from contextlib import suppress

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.core.models.operators import Problem
from hearth.core.push_providers import PROVIDERS
from hearth.core.service_health import Report
from hearth.world.world import World

KEYS = frozenset(
    ["mail"]
    + [f"bucket-{each}" for each in ("read", "write", "list", "delete")]
    + [f"push-{each}" for each in (*PROVIDERS, "firebase", "local")]
)
"""The keys of these alerts."""


def reporter(world: World, key: str) -> Report:
    """Return a function that raises or clears an alert without waiting. Any thread may call it."""
    assert key in KEYS
    loop = asyncio.get_running_loop()

    def start(problem: Problem | None) -> None:
        with suppress(RuntimeError):  # The server is stopping.
            world.tasks.start(
                clear_alert(world, key)
                if problem is None
                else raise_alert(world, key, problem.text, problem.remedy),
                name="service-alert",
            )

    def report(problem: Problem | None) -> None:
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(start, problem)

    return report
