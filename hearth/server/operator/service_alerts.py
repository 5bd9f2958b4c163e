"""Turns failures of external services into operator alerts."""

import asyncio
from contextlib import suppress

from hearth.actions.operator.alerts import MAX_ALERT_LENGTH, clear_alert, raise_alert
from hearth.core.messages.log import LogHealth
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.notifications.push.providers import PROVIDER_DOMAINS
from hearth.core.operator.models import AlertText
from hearth.core.service_health import AlertReporter
from hearth.runtime.periodic import run_periodically
from hearth.runtime.runtime import Runtime
from hearth.store.health import StoreHealth
from hearth.store.metadata import SqlMetadataStore

BUCKET_KEYS = [f"bucket-{each}" for each in ("read", "write", "list", "delete")]

ALERT_KEYS = frozenset(
    ["mail", "database", "cassandra", "valkey", "sso", "proxy", "voice-addresses", *BUCKET_KEYS]
    + [f"push-{each}" for each in (*PROVIDER_DOMAINS, "firebase", "local")]
)
"""The keys of these alerts."""

POLL_INTERVAL_S = 5.0


def alert_reporter(runtime: Runtime, key: str, node: str = "") -> AlertReporter:
    """Return a function that raises or clears an alert without waiting. Any thread may call it."""
    assert key in ALERT_KEYS
    loop, node = asyncio.get_running_loop(), node or runtime.alerts.node

    def start(problem: AlertText | None) -> None:
        with suppress(RuntimeError):  # The server is stopping.
            runtime.tasks.start(
                clear_alert(runtime, key, node=node)
                if problem is None
                else raise_alert(runtime, key, problem.text, problem.remedy, node=node),
                name="service-alert",
            )

    def report(problem: AlertText | None) -> None:
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(start, problem)

    return report


async def watch_services(runtime: Runtime, counters: StoreHealth, *, has_bucket: bool) -> None:
    """Run `check_services` regularly until canceled, once this process is the coordinator."""
    # Leaders that disagree would raise and clear the same alert in turns.
    await runtime.partitions.coordinating.wait()
    await run_periodically(
        "services",
        POLL_INTERVAL_S,
        lambda: check_services(runtime, counters, has_bucket=has_bucket),
    )


def check_services(runtime: Runtime, counters: StoreHealth, *, has_bucket: bool) -> None:
    """Update the alerts of databases and login providers, and clear those of a former bucket."""
    assert isinstance(runtime.metadata, SqlMetadataStore)
    alerts, log = runtime.alerts, runtime.log
    active = {alert.key: alert.text for alert in alerts.active()}
    problems = [provider.problem for provider in runtime.auth.sso_providers.values()]
    logins = " ".join(filter(None, [*problems, *runtime.auth.sso_problems]))
    for key, text, command in (
        ("database", runtime.metadata.problem(), "hearth doctor"),
        (
            "cassandra",
            log.problem() if isinstance(log, LogHealth) else None,
            "hearth doctor messages",
        ),
        ("valkey", counters.problem(), "hearth doctor counters"),
        ("sso", logins, "hearth doctor sso"),
    ):
        if not text:
            if key in active:
                alert_reporter(runtime, key)(None)
        elif key not in alerts.pending and truncate_line(text, MAX_ALERT_LENGTH) != active.get(key):
            alert_reporter(runtime, key)(AlertText(text, f"Fix the cause, then run `{command}`."))
    if not has_bucket:
        for key in active.keys() & BUCKET_KEYS:
            alert_reporter(runtime, key)(None)
