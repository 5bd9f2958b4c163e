"""Raises and clears one alert for each push service."""

from collections import defaultdict
from collections.abc import Iterable

from hearth.core.notifications.push.errors import delivery_error_name
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification, PushTransport
from hearth.core.notifications.push.providers import get_push_host, get_push_provider
from hearth.core.operator.models import AlertText
from hearth.core.retry import FailureKind
from hearth.core.service_health import ServiceHealth
from hearth.runtime.runtime import Runtime
from hearth.server.operator.service_alerts import alert_reporter

MAX_REJECTED_USERS = 3
"""If a service rejects this many users in a row, the cause is not their devices."""

_OUTAGES = ("unreachable", "no_answer", "service_limit", "google_limit")
_DEFAULT_REMEDY = (
    "Check the firewall, the clock and the [outside] section. Then run: hearth doctor push NAME"
)


class AlertingTransport:
    """A `PushTransport` that watches the results of another.

    Members can register any address, so only known providers and `allowed_hosts` raise alerts.
    """

    def __init__(
        self, runtime: Runtime, transport: PushTransport, allowed_hosts: Iterable[str]
    ) -> None:
        self._runtime, self._transport = runtime, transport
        self._own_hosts = {get_push_host(f"http://{host}") for host in allowed_hosts}
        self._health: dict[str, ServiceHealth] = {}
        self._rejected: defaultdict[str, set[int]] = defaultdict(set)

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        sent = await self._transport.send(device, notification)
        if device.way == "gcm":
            self._record("firebase", "Firebase", device, sent)
        elif (provider := get_push_provider(device.address)) is not None:
            self._record(provider, provider.title(), device, sent)
        elif (host := get_push_host(device.address)) in self._own_hosts:
            self._record("local", host, device, sent)
        return sent

    def _record(self, service: str, name: str, device: Device, sent: DeliveryResult) -> None:
        if service not in self._health:
            self._health[service] = ServiceHealth()
            self._health[service].connect(alert_reporter(self._runtime, f"push-{service}"))
        health, rejected = self._health[service], self._rejected[service]
        now = self._runtime.clock.now()
        if sent.result == "sent":
            rejected.clear()
            health.record_success(now)
            return
        text = f"Push notifications through {name} are failing. {sent.reason}"
        problem = AlertText(text, sent.remedy or _DEFAULT_REMEDY)
        if sent.result == "refused":
            rejected.add(device.user_id)
        if sent.remedy or (sent.result == "refused" and len(rejected) >= MAX_REJECTED_USERS):
            health.record_failure(FailureKind.OPERATOR, problem, now)
        elif delivery_error_name(sent.reason) in _OUTAGES:
            health.record_failure(FailureKind.TEMPORARY, problem, now)
