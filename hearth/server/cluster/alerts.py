"""The coordinator's alert about nodes that run, but can't do their work."""

from collections import deque
from collections.abc import Callable, Mapping, Set

from hearth.actions.operator.alerts import MAX_ALERT_LENGTH, clear_alert, raise_alert
from hearth.core.cluster.fitness import MAX_SKEW_S, cluster_clock_s
from hearth.core.cluster.health import ENVIRONMENT_FAULTS
from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.core.notifications.email.templates import truncate_line
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime

ALERT_KEY = "cluster-node"

REMEDY = "Run `hearth doctor cluster`, which shows the measurements and the fix."

CHECK_INTERVAL_S = 5.0

CONFIRM_CHECKS = 7
"""Checks that must agree. They outlast a node's restart, and the record of one that has died."""


def describe_problems(
    own: NodeRecord, peers: Mapping[NodeAddress, NodeRecord], gossiping: Set[NodeAddress]
) -> set[str]:
    """Return a sentence for each problem. None has a measurement, which would renew an alert."""
    nodes = own, *peers.values()
    reasons = {fault.reason for fault in ENVIRONMENT_FAULTS.values()}
    problems = {
        f"The node {node.name} can't do its work: {node.fault}."
        for node in nodes
        if node.fault in reasons
    }
    if abs(cluster_clock_s(node.ahead_s for node in nodes)) > MAX_SKEW_S:
        problems.add("The database's clock differs from most nodes' clocks.")
    for address, peer in peers.items():
        if address not in gossiping and not (peer.fault or own.fault):
            problems.add(f"The node {peer.name} uses the database, but doesn't answer over UDP.")
    return problems


async def watch_nodes(runtime: Runtime, find_problems: Callable[[], set[str]]) -> None:
    """Raise the alert for problems that last, and clear it once none has been seen for as long."""
    recent = deque[set[str]](maxlen=CONFIRM_CHECKS)

    async def check() -> None:
        recent.append(find_problems())
        if len(recent) < CONFIRM_CHECKS:
            return
        active = {alert.key: alert.text for alert in runtime.alerts.active()}
        if lasting := recent[0].intersection(*recent):
            text = truncate_line(" ".join(sorted(lasting)), MAX_ALERT_LENGTH)
            if text != active.get(ALERT_KEY):
                await raise_alert(runtime, ALERT_KEY, text, REMEDY)
        elif ALERT_KEY in active and not any(recent):
            await clear_alert(runtime, ALERT_KEY)

    await supervise("node-alerts", check, CHECK_INTERVAL_S)
