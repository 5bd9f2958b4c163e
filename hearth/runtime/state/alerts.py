"""In-memory state for operator alerts."""

import asyncio

from hearth.core.operator.models import Alert, AlertText

REPORT_TTL_S = 3 * 3600.0
"""How long a node's failure outweighs other nodes' successes. The node may have been removed."""

TASK_ALERT = "background-task"

TASK_REPORT_TTL_S = 60.0
"""The same for `TASK_ALERT`. Processes renew their reports, so a restart soon clears it."""


class AlertState:
    """All alerts by key. The coordinator's memory is authoritative: SQL may be full or down."""

    def __init__(self) -> None:
        self.node = ""
        """This node's address, if the process is a leader in a cluster."""
        self._reports: dict[str, dict[str, tuple[AlertText, float]]] = {}
        """Each failing node's problem and its expiry, by alert key and node."""
        self.logged: dict[str, AlertText | None] = {}
        """The problems that this process has logged. None marks a resolved one."""
        self.pending: dict[str, AlertText | None] = {}
        """Changes queued until the stored alerts are loaded. None clears an alert."""
        self.by_key: dict[str, Alert] = {}
        self.loaded = False
        """Whether the stored alerts were read."""
        self.unsaved: set[str] = set()
        """Keys of the alerts that differ from their stored form."""
        self.operator_ids: list[int] = []
        """The last known operators, for use during a database outage."""
        self.lock = asyncio.Lock()
        """Held while alerts are read, changed or stored."""
        self.changed = asyncio.Event()
        """Set when an email may be due."""

    def active(self) -> list[Alert]:
        """Return the active alerts, newest first."""
        alerts = [alert for alert in self.by_key.values() if alert.raised_at_ms is not None]
        return sorted(alerts, key=lambda alert: (-(alert.raised_at_ms or 0), alert.key))

    def report(self, key: str, problem: AlertText | None, node: str, now: float) -> None:
        """Queue a change. With a `node`, the alert stays while another node has the problem."""
        previous = self._reports.pop(key, {})
        if node:
            reports = {name: report for name, report in previous.items() if report[1] > now}
            if problem is None:
                reports.pop(node, None)
            else:
                ttl_s = TASK_REPORT_TTL_S if key == TASK_ALERT else REPORT_TTL_S
                reports[node] = problem, now + ttl_s
            self._reports[key] = reports
            # The first node's text wins, because each new text shows a hidden alert again.
            problem = next((text for text, _ in reports.values()), None)
        self.pending[key] = problem

    def put(self, alert: Alert) -> None:
        """Keep a new or changed alert until it can be stored."""
        self.by_key[alert.key] = alert
        self.unsaved.add(alert.key)
