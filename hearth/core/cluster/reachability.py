"""Decides which nodes must leave when some of them reach the database but not each other."""

from collections.abc import Collection, Mapping, Sequence
from enum import Enum, auto

from msgspec import Struct

from hearth.core.cluster.nodes import NodeAddress


class LinkFailure(Enum):
    """How a probe has failed."""

    NO_CONNECTION = auto()
    LARGE_PACKETS = auto()
    """The handshake succeeded, but a full-sized packet was lost."""


class LinkReport(Struct, frozen=True):
    """The report of a node at either end of a broken link. Other nodes have none."""

    unreachable: frozenset[NodeAddress] = frozenset()
    """The nodes that it cannot connect or send to."""
    is_healthy: bool = True
    """Whether it passes its own health checks."""
    can_lead: bool = False
    """Whether its role and its version let it lead."""
    wrong_mtu: frozenset[NodeAddress] = frozenset()
    """Those unreachable nodes that get its small packets."""


LinkReports = Mapping[NodeAddress, LinkReport]


def broken_links(node: NodeAddress, reports: LinkReports) -> set[NodeAddress]:
    """Return the peers that a node cannot reach, or that cannot reach it."""
    inbound = {peer for peer, report in reports.items() if node in report.unreachable}
    return inbound | reports.get(node, LinkReport()).unreachable


def mtu_links(node: NodeAddress, reports: LinkReports) -> set[NodeAddress]:
    """Return those of the `broken_links` that drop only large packets."""
    inbound = {peer for peer, report in reports.items() if node in report.wrong_mtu}
    return inbound | reports.get(node, LinkReport()).wrong_mtu


def waiting_nodes(leaders: Collection[NodeAddress], reports: LinkReports) -> list[NodeAddress]:
    """Return the nodes that only a broken link keeps from leading."""
    fit = {node for node, report in reports.items() if report.can_lead and report.is_healthy}
    return sorted(fit.difference(leaders))


def must_leave(
    node: NodeAddress,
    leaders: Sequence[NodeAddress],
    reports: LinkReports,
    favored: Collection[NodeAddress],
) -> bool:
    """Return whether a node has a broken link to a leader that stays. `leaders` are oldest first.

    The `favored` nodes stay or join. No leader leaves for them before one of them leads, because
    they may have died.
    """
    own = broken_links(node, reports)
    if not own or node in favored:
        return False
    return not _choose_group(leaders, reports, favored).isdisjoint(own)


def find_larger_group(leaders: Sequence[NodeAddress], reports: LinkReports) -> set[NodeAddress]:
    """Return the nodes that should lead, if waiting ones make them more than the leaders can be."""
    waiting = waiting_nodes(leaders, reports)
    if not waiting:
        return set()
    group = _choose_group([*leaders, *waiting], reports)
    # A tie changes nothing, or partitions would move back and forth.
    return group if len(group) > len(_choose_group(leaders, reports)) else set()


def _choose_group(
    nodes: Sequence[NodeAddress], reports: LinkReports, favored: Collection[NodeAddress] = ()
) -> set[NodeAddress]:
    """Return nodes that all reach each other, by favor, health, working links and given order."""
    broken = {node: broken_links(node, reports).intersection(nodes) for node in nodes}

    def rank(node: NodeAddress) -> tuple[bool, bool, int]:
        is_healthy = reports.get(node, LinkReport()).is_healthy
        return node not in favored, not is_healthy, len(broken[node])

    group: set[NodeAddress] = set()
    for node in sorted(nodes, key=rank):
        if group.isdisjoint(broken[node]):
            group.add(node)
    return group
