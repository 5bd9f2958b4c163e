"""The alerts for operators, as the owner keeps them in memory."""

import asyncio

from hearth.core.models.operators import Alert


class Alerting:
    """All alerts by key. Memory has the truth, because a full disk can keep an alert from SQL."""

    def __init__(self) -> None:
        self.known: dict[str, Alert] = {}
        self.loaded = False
        """Whether the stored alerts were read."""
        self.unsaved: set[str] = set()
        """Keys of the alerts that differ from their stored form."""
        self.lock = asyncio.Lock()
        """Held while alerts are read, changed or stored."""
