"""Connects the clients of outside services to the operators' alerts."""

import asyncio
from contextlib import suppress

from hearth.actions.operator.alerts import MOST_CHARACTERS, clear_alert, raise_alert
from hearth.core.letters import one_line
from hearth.core.models.operators import Problem
from hearth.core.push_providers import PROVIDERS
from hearth.core.service_health import Report
from hearth.store.directory import SqlDirectory
from hearth.store.health import StoreHealth
from hearth.store.messages.log import LmdbLog
from hearth.world.world import World

BUCKET_KEYS = [f"bucket-{each}" for each in ("read", "write", "list", "delete")]

KEYS = frozenset(
    ["mail", "database", "cassandra", "valkey", "sso", *BUCKET_KEYS]
    + [f"push-{each}" for each in (*PROVIDERS, "firebase", "local")]
)
"""The keys of these alerts."""

POLL_INTERVAL_S = 5.0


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


async def watch_services(world: World, counters: StoreHealth, *, has_bucket: bool) -> None:
    """Run `check_services` regularly until canceled."""
    while True:
        await asyncio.sleep(POLL_INTERVAL_S)
        check_services(world, counters, has_bucket=has_bucket)


def check_services(world: World, counters: StoreHealth, *, has_bucket: bool) -> None:
    """Update the alerts of databases and login providers, and clear those of a former bucket."""
    assert isinstance(world.directory, SqlDirectory)
    alerts, log = world.alerts, world.log
    active = {alert.key: alert.text for alert in alerts.active()}
    logins = " ".join(each.problem for each in world.providers.values() if each.problem)
    for key, text, command in (
        ("database", world.directory.problem(), "hearth doctor"),
        (
            "cassandra",
            log.problem() if isinstance(log, LmdbLog) else None,
            "hearth doctor messages",
        ),
        ("valkey", counters.problem(), "hearth doctor counters"),
        ("sso", logins, "hearth doctor sso"),
    ):
        if not text:
            if key in active:
                reporter(world, key)(None)
        elif key not in alerts.waiting and one_line(text, MOST_CHARACTERS) != active.get(key):
            reporter(world, key)(Problem(text, f"Fix the cause, then run `{command}`."))
    if not has_bucket:
        for key in active.keys() & BUCKET_KEYS:
            reporter(world, key)(None)
