"""Decides which nodes must leave when some of them reach the database but not each other."""

from collections.abc import Mapping, Sequence

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress


class LinkReport(Struct, frozen=True):
    """The report of a node at either end of a broken link. Other nodes have none."""

    unreachable: frozenset[NodeAddress] = frozenset()
    """The nodes that it cannot connect to."""
    is_healthy: bool = True
    """Whether it could lead otherwise."""


LinkReports = Mapping[NodeAddress, LinkReport]


def broken_links(node: NodeAddress, reports: LinkReports) -> set[NodeAddress]:
    """Return the peers that a node cannot reach, or that cannot reach it."""
    inbound = {peer for peer, report in reports.items() if node in report.unreachable}
    return inbound | reports.get(node, LinkReport()).unreachable


def must_leave(node: NodeAddress, leaders: Sequence[NodeAddress], reports: LinkReports) -> bool:
    """Return whether a node has a broken link to a leader that stays. `leaders` are oldest first.

    Leaders stay in order of health, working links and age. The first one always stays, and a node
    that doesn't lead never displaces one that does.
    """
    if not (own := broken_links(node, reports)):
        return False
    broken = {leader: broken_links(leader, reports).intersection(leaders) for leader in leaders}

    def rank(leader: NodeAddress) -> tuple[bool, int]:
        return not reports.get(leader, LinkReport()).is_healthy, len(broken[leader])

    staying: set[NodeAddress] = set()
    for leader in sorted(leaders, key=rank):
        if staying.isdisjoint(broken[leader]):
            staying.add(leader)
    return not staying.isdisjoint(own)
