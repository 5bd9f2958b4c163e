"""Raises and clears one alert for each push service."""

from collections import defaultdict
from collections.abc import Iterable

from hearth.core.models.operators import Problem
from hearth.core.ports.ways import Device, Notice, Sent, Way
from hearth.core.push_faults import fault_name
from hearth.core.push_providers import host_of, provider_of
from hearth.core.retry import Failure
from hearth.core.service_health import ServiceHealth
from hearth.server.service_alerts import reporter
from hearth.world.world import World

MAX_REFUSED_PEOPLE = 3
"""If a service refuses this many people in a row, the cause is not their devices."""

_OUTAGES = ("unreachable", "no_answer", "service_limit", "google_limit")
_CHECK = "Check the firewall, the clock and section [outside]. Then run: hearth doctor push NAME"


class PushAlerts:
    """A `Way` that watches the results of another.

    Members can register any address, so only known providers and `allowed_hosts` raise alerts.
    """

    def __init__(self, world: World, way: Way, allowed_hosts: Iterable[str]) -> None:
        self._world, self._way = world, way
        self._own_hosts = {host_of(f"http://{each}") for each in allowed_hosts}
        self._health: dict[str, ServiceHealth] = {}
        self._refused: defaultdict[str, set[int]] = defaultdict(set)

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        sent = await self._way.send(device, notice)
        if device.way == "gcm":
            self._record("firebase", "Firebase", device, sent)
        elif (provider := provider_of(device.address)) is not None:
            self._record(provider, provider.title(), device, sent)
        elif (host := host_of(device.address)) in self._own_hosts:
            self._record("local", host, device, sent)
        return sent

    def _record(self, service: str, name: str, device: Device, sent: Sent) -> None:
        if service not in self._health:
            self._health[service] = ServiceHealth()
            self._health[service].connect(reporter(self._world, f"push-{service}"))
        health, refused = self._health[service], self._refused[service]
        now = self._world.clock.now()
        if sent.result == "sent":
            refused.clear()
            health.succeeded(now)
            return
        text = f"Push notifications through {name} fail. {sent.reason}"
        problem = Problem(text, sent.remedy or _CHECK)
        if sent.result == "refused":
            refused.add(device.user_id)
        if sent.remedy or (sent.result == "refused" and len(refused) >= MAX_REFUSED_PEOPLE):
            health.failed(Failure.OPERATOR, problem, now)
        elif fault_name(sent.reason) in _OUTAGES:
            health.failed(Failure.TEMPORARY, problem, now)
