"""Alerts the operators to a reverse proxy that is missing from `http.trusted_proxies`."""

from hearth.core.operator.models import AlertText
from hearth.core.service_health import AlertReporter

FIRST_ALERT_REQUESTS = 10
"""Fewer forwarded requests may be somebody's experiment."""

REPEAT_ALERT_REQUESTS = 1000
"""A leader clears the alert when it starts, so a worker that outlives it must report again."""


class UntrustedProxyAlert:
    """Counts the requests that untrusted peers forward."""

    def __init__(self, report: AlertReporter) -> None:
        self._report = report
        self._requests = 0
        self._entry = ""

    def record(self, address: str) -> None:
        """Count a request from an IP address, or from a Unix socket for an empty one."""
        self._requests += 1
        if self._requests % REPEAT_ALERT_REQUESTS != FIRST_ALERT_REQUESTS:
            return
        # Naming another proxy would show a hidden alert again.
        self._entry = self._entry or address or "unix"
        self._report(
            AlertText(
                f'Requests arrive through a proxy at "{self._entry}" that Hearth doesn\'t trust.'
                " All its visitors share one address and its rate limits, so logins can fail.",
                f'If that is your reverse proxy, add "{self._entry}" to http.trusted_proxies, and'
                " restart Hearth.",
            )
        )
