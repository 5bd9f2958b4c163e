"""Retries failed services, so that their alerts clear even if nobody uses them."""

from typing import Protocol, runtime_checkable

from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime

POLL_INTERVAL_S = 30.0


@runtime_checkable
class Probeable(Protocol):
    """A client that can repeat a failed step without a user, and without any effect."""

    async def probe(self) -> None:
        """Repeat the step that has failed, if any, and record a success."""
        ...


async def probe_services(runtime: Runtime) -> None:
    """Probe the login providers, and the mail server while it has an alert."""
    services: list[object] = [*runtime.auth.sso_providers.values()]
    if any(alert.key == "mail" for alert in runtime.alerts.active()):
        services.append(runtime.email.mailer)
    for service in services:
        if isinstance(service, Probeable):
            await service.probe()


async def run_probes(runtime: Runtime) -> None:
    """Probe until canceled."""
    await supervise(
        "service-probes", lambda: probe_services(runtime), POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S
    )
