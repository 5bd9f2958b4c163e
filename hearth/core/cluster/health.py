"""Decides when the leader should leave its slots to another node, because it cannot work itself."""

from msgspec import Struct

LOOK_S = 0.5
"""Interval between looks at the health of a node."""

SILENT_S = 2.0
"""Time without a step of the server's event loop after which a node cannot serve users."""

HERE_S = 3.0
"""Time for which a fault of this machine must last before another node takes over."""

AWAY_S = 6.0
"""The same for servers that do not respond. After a failure, each node reconnects alone."""


class Fault(Struct, frozen=True):
    """The reason why a node cannot serve users, and how long another node waits before it does."""

    reason: str
    patience_s: float = HERE_S


STARTS = Fault("the node starts")
HANGS = Fault("the event loop does not answer")
OUTDATED = Fault("a newer version of Hearth has changed the database")


class Health:
    """The health of one node. Its leader calls `look` every `LOOK_S`.

    Only time in which the node itself runs counts. A busy machine therefore changes nothing.
    """

    def __init__(self, now: float) -> None:
        self.fault: Fault | None = STARTS
        self._looked_at = now
        self._silent_s = self._worse_s = 0.0

    def answered(self) -> None:
        """Record that the event loop of the server has made a step."""
        self._silent_s = 0.0

    def look(self, now: float, fault: Fault | None, spare: bool) -> bool:
        """Return whether another node should serve users instead of this one.

        `fault` was found at this moment, and `spare` says whether another node has none.
        """
        step_s = min(now - self._looked_at, 2 * LOOK_S)
        self._looked_at = now
        self._silent_s += step_s
        self.fault = HANGS if self._silent_s >= SILENT_S else fault
        self._worse_s = self._worse_s + step_s if self.fault is not None and spare else 0.0
        return self.fault is not None and self._worse_s >= self.fault.patience_s
