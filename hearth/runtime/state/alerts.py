"""In-memory state for operator alerts."""

import asyncio

from hearth.core.operator.models import Alert, AlertText


class AlertState:
    """All alerts by key. The coordinator's memory is authoritative: SQL may be full or down."""

    def __init__(self) -> None:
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

    def put(self, alert: Alert) -> None:
        """Keep a new or changed alert until it can be stored."""
        self.by_key[alert.key] = alert
        self.unsaved.add(alert.key)
