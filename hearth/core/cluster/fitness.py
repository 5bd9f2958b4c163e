"""Compares a node's distance and clock with its peers'. A shared problem is nobody's fault."""

from collections.abc import Collection, Iterable
from statistics import median_high, median_low

from hearth.core.cluster.health import FAR, SKEWED, Fault
from hearth.core.cluster.nodes import NodeRecord

MAX_SKEW_S = 10.0
"""Maximum difference between a node's clock and the cluster's. Gossip fails at 30 s."""

IN_SYNC_S = 2.0
"""Clocks that differ by no more than this agree."""

MAX_DETOUR_S = 0.015
"""A node is far if its round trip exceeds twice a leader's by this much. Zones differ by less."""

RECOVERY_FACTOR = 0.75
"""A node recovers only below this share of a limit, which prevents flapping."""

MIN_NEAR_SHARE = 0.25
"""If a smaller share of the `jobs` nodes is near, they couldn't carry the others' load."""


class Fitness:
    """The verdicts about one node. It starts with the stricter limits: it may have stepped down."""

    def __init__(self) -> None:
        self.is_skewed = True
        self._is_far = True

    def check(self, own: NodeRecord, peers: Collection[NodeRecord]) -> Fault | None:
        """Return the fault that the latest measurements show, if any."""
        limit_s = MAX_SKEW_S * (RECOVERY_FACTOR if self.is_skewed else 1)
        reference_s = cluster_clock_s(node.ahead_s for node in (own, *peers))
        self.is_skewed = own.ahead_s is not None and abs(own.ahead_s - reference_s) > limit_s
        self._is_far = _is_far(own, peers, RECOVERY_FACTOR if self._is_far else 1)
        if self.is_skewed:
            return SKEWED
        return FAR if self._is_far else None


def cluster_clock_s(offsets_s: Iterable[float | None]) -> float:
    """Return how far the median clock is ahead of the database's, which votes too.

    The database wins a tie unless most nodes agree against it. It may share a machine with a node,
    and one wrong clock must not outvote two right ones.
    """
    nodes = [offset_s for offset_s in offsets_s if offset_s is not None]
    votes = [0.0, *nodes]
    nearer_s, farther_s = sorted((median_low(votes), median_high(votes)), key=abs)
    agreeing = sum(abs(offset_s - farther_s) <= IN_SYNC_S for offset_s in nodes)
    return farther_s if agreeing > max(1, len(nodes) / 2) else nearer_s


def _is_far(own: NodeRecord, peers: Collection[NodeRecord], factor: float) -> bool:
    nearer = sum(peer.is_eligible and _is_nearer(peer, own, factor) for peer in peers)
    candidates = 1 + sum(peer.can_lead for peer in peers)
    return own.can_lead and nearer >= MIN_NEAR_SHARE * candidates


def _is_nearer(peer: NodeRecord, own: NodeRecord, factor: float) -> bool:
    """Compare the slowest engines, so that two nodes are never nearer than each other."""
    engines = own.round_trips_s.keys() & peer.round_trips_s.keys()
    own_s = max((own.round_trips_s[engine] for engine in engines), default=0.0)
    peer_s = max((peer.round_trips_s[engine] for engine in engines), default=0.0)
    return own_s > factor * (2 * peer_s + MAX_DETOUR_S)
