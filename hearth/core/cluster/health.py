"""Decides when a node should leave its work to the others."""

from collections.abc import Set

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress

CHECK_INTERVAL_S = 0.5

STALL_TIMEOUT_S = 2.0
"""An event loop that makes no progress for this long counts as hung."""

LOCAL_GRACE_S = 3.0
"""How long a fault of this machine must last before the other nodes take over."""

REMOTE_GRACE_S = 6.0
"""The same for an unreachable engine. After its outage, nodes reconnect at different times."""


class Fault(Struct, frozen=True):
    """The reason why a node cannot lead, and how long it gets to recover."""

    reason: str
    grace_s: float = LOCAL_GRACE_S


HUNG = Fault("the event loop does not answer")
UNREACHABLE = Fault("its link to another leader is broken")
OUTDATED = Fault("a newer version of Hearth has changed the database")
DROPS_LARGE_PACKETS = Fault("large packets are lost between it and another node")

# These compare with the peers' measurements, which can be ten seconds older than the node's own.
SKEWED = Fault("its clock is wrong", 15.0)
FAR = Fault("it is much farther from the storage servers than other nodes", 30.0)

ENVIRONMENT_FAULTS = {
    "distance": FAR,
    "clock": SKEWED,
    "mtu": DROPS_LARGE_PACKETS,
    "link": UNREACHABLE,
}
"""The faults that have no alert of their own, by their label in the metrics."""


class Health:
    """The health of one node, which calls `check` every `CHECK_INTERVAL_S`.

    Only time in which the node itself runs counts, so a suspended machine is not unhealthy.
    """

    def __init__(self, now: float) -> None:
        self.fault: Fault | None = None
        self._checked_at = now
        self._stalled_s = self._unhealthy_s = 0.0

    def record_progress(self) -> None:
        """Record that the main event loop is running."""
        self._stalled_s = 0.0

    def check(self, now: float, fault: Fault | None, has_healthy_peer: bool) -> bool:
        """Return whether this node should step down. A fault that all nodes share never counts."""
        step_s = min(now - self._checked_at, 2 * CHECK_INTERVAL_S)
        self._checked_at = now
        self._stalled_s += step_s
        previous = self.fault
        self.fault = HUNG if self._stalled_s >= STALL_TIMEOUT_S else fault
        if previous in (SKEWED, FAR) and self.fault != previous:
            self._unhealthy_s = 0.0  # A long grace period must not use up a shorter one.
        is_worse = self.fault is not None and has_healthy_peer
        self._unhealthy_s = self._unhealthy_s + step_s if is_worse else 0.0
        return self.fault is not None and self._unhealthy_s >= self.fault.grace_s


class IsolationTimer:
    """Measures how long a node has heard no peer, or too few leaders.

    A stalled node reads no packets, so only time in which it runs counts.
    """

    def __init__(self, now: float) -> None:
        self._checked_at = now
        self._silent_s = self._minority_s = 0.0

    def check(self, now: float, received_at: float, in_minority: bool) -> float:
        """Return that time. Call this at least every `CHECK_INTERVAL_S`."""
        step_s = min(now - self._checked_at, CHECK_INTERVAL_S)
        self._checked_at = now
        self._silent_s = min(self._silent_s + step_s, now - received_at)
        self._minority_s = self._minority_s + step_s if in_minority else 0.0
        # Gossip suspects one peer at a time, which alone takes too long in a large cluster.
        return max(self._silent_s, self._minority_s)


def is_in_minority(
    own: NodeAddress, leaders: Set[NodeAddress], responsive: Set[NodeAddress]
) -> bool:
    """Return whether a node that has lost the database should blame its own network."""
    return 2 * len({own} | (leaders & responsive)) <= len({own} | leaders)
