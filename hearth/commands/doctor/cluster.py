"""Doctor checks for a cluster: `hearth doctor cluster`."""

import socket
from datetime import UTC, datetime
from pathlib import Path

import click
import msgspec

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.cluster.health import OUTDATED, UNREACHABLE
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.status import STATUS_SOCKET, ClusterStatus, NodeStatus
from hearth.net.admin_client import NOT_READY
from hearth.util import server_lock

MAX_CLOCK_SKEW_S = 2.0
"""Clock skew from the database that triggers a warning."""

MAX_LAG_S = 0.5
"""Response time of a leader that triggers a warning."""

MAX_LEADER_CPU = 0.8
"""Share of a core above which a leader is close to saturation."""

_MISSING_ROLE_EFFECTS = {
    "gateway": "clients cannot connect",
    "rest": "all requests are refused",
    "voice": "nobody can talk in calls",
    "jobs": "nothing can be changed",
}
"""The effect if no node has a role."""

_MISMATCH_EFFECTS = (
    ("link previews", "[outside], [previews] and [media] file type settings"),
    ("notifications", "[outside] and [push] settings"),
)
"""The feature affected if a part of `NodeLoad.rules` differs, and the settings behind it."""

_TAKEOVER = (
    "Another node should take over within 5 seconds, or 30 after a network fault. If none does,"
    " check the logs on the nodes with the jobs role."
)

STATUS_TIMEOUT_S = 40.0
"""Generous, because an unavailable database can delay the node's response."""


def fetch_cluster_status(data: Path) -> ClusterStatus | None:
    """Return the state of the cluster, or None if no node runs on this data directory."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(STATUS_TIMEOUT_S)
        try:
            connection.connect(str(data / STATUS_SOCKET))
            with connection.makefile("rb") as response:
                return msgspec.json.decode(response.readline(), type=ClusterStatus)
        except (OSError, msgspec.DecodeError):
            if server_lock.is_held(data):
                raise click.ClickException(NOT_READY) from None
            return None


def format_node(status: ClusterStatus, node: NodeStatus) -> str:
    """Format one node's line of `hearth cluster`."""
    work = node.work
    parts = ["waits" if work is None or work.lag_s is None else "serves"]
    if node.address == status.owner:
        since = datetime.fromtimestamp(status.since, UTC).strftime("%Y-%m-%d %H:%M:%S")
        parts.append(f"coordinator since {since} UTC" if status.since else "coordinator")
    if node.has_lease:
        parts.append(f"partitions {node.partitions}")
        if work is not None:
            parts += [f"leader CPU {work.leader_cpu:.0%}", f"writes {work.writes_per_s:.0f}/s"]
    if work is not None:
        parts += [f"roles {' '.join(work.roles)}", f"sessions {work.sessions}"]
        if work.region is not None:
            parts.append(f"region {work.region}")
        if work.lag_s is not None:
            parts.append(f"lag {1000 * work.lag_s:.0f} ms")
    return f"{node.name} {node.address} {', '.join(parts)}"


def check_cluster(config: Config) -> list[Finding]:
    """Check the cluster of this machine."""
    if config.cluster.address is None:
        text = "This server is not part of a cluster: cluster.address is not set."
        return [Finding("node", "ok", text)]
    status = fetch_cluster_status(config.server.data)
    if status is None:
        text = f"No node is running with the data in {config.server.data}."
        remedy = "Start Hearth. If it cannot join the cluster, its error message explains why."
        return [Finding("node", "trouble", text, remedy)]
    return evaluate_cluster(status, config.cluster.nodes)


def evaluate_cluster(status: ClusterStatus, expected: tuple[str, ...]) -> list[Finding]:
    """Evaluate a cluster's status. `expected` are the configured node addresses."""
    names = {node.address: node.name for node in status.nodes}
    findings = [
        Finding("node", "ok", f"{status.name} at {status.address} is a member of the cluster.")
    ]
    if status.owner is None:
        findings.append(
            Finding("owner", "trouble", "The cluster currently has no coordinator.", _TAKEOVER)
        )
    else:
        name = names.get(status.owner, "The node")
        findings.append(Finding("owner", "ok", f"{name} at {status.owner} is the coordinator."))
    findings += [
        Finding(
            "nodes",
            "warning",
            f"This node gets no response from {item}.",
            "Start Hearth there, and allow UDP and TCP on this port between all nodes.",
        )
        for item in status.missing_nodes(expected)
    ]
    findings.append(_check_partitions(status))
    if status.database:
        remedy = "Until it is back, no other node can take over. Run `hearth doctor database`."
        findings.append(Finding("database", "trouble", status.database, remedy))
    elif abs(status.ahead_s) > MAX_CLOCK_SKEW_S:
        side = "ahead of" if status.ahead_s > 0 else "behind"
        text = f"This machine's clock is {abs(status.ahead_s):.0f} s {side} the database's."
        remedy = "Synchronize both clocks, for example with `timedatectl set-ntp true`."
        findings.append(Finding("clock", "warning", text, remedy))
    else:
        findings.append(
            Finding(
                "database", "ok", "PostgreSQL is reachable, and its clock matches this machine's."
            )
        )
    checks = (
        _check_eligibility,
        _check_connections,
        _check_roles,
        _check_counters,
        _check_jobs,
        _check_load,
    )
    return findings + [item for check in checks for item in check(status)]


def _check_jobs(status: ClusterStatus) -> list[Finding]:
    """Report the leaders whose settings differ from the coordinator's."""
    rules = {node: node.work.rules for node in status.nodes if node.work and node.work.rules}
    leader = next((rule for rule in rules if rule.address == status.owner), None)
    if leader is None:
        return []
    return [
        Finding(
            "jobs",
            "warning",
            f"{node.name} has different settings for {effect} than {leader.name}.",
            f"Set the same {settings} on all nodes with the jobs role, and restart them.",
        )
        for node, node_rules in rules.items()
        for (effect, settings), actual, other in zip(
            _MISMATCH_EFFECTS, node_rules, rules[leader], strict=True
        )
        if actual != other
    ]


def _check_counters(status: ClusterStatus) -> list[Finding]:
    """Report a cluster that lacks Valkey on some or all of its nodes."""
    works = {node.name: node.work for node in status.nodes if node.work is not None}
    missing = [name for name, work in works.items() if not work.counters]
    if not missing:
        return []
    remedy = "Set storage.counters on all nodes, and restart them."
    if len(missing) == len(works):
        text = "Without Valkey, one node leads all partitions, and sessions are lost if it crashes."
    else:
        text = (
            f"Valkey is not configured on {', '.join(missing)}, so only some of the nodes can"
            " serve."
        )
    return [Finding("counters", "warning", text, remedy)]


def _check_load(status: ClusterStatus) -> list[Finding]:
    """Report the leaders that are close to saturation."""
    return [
        Finding(
            "load",
            "warning",
            f"The leader on {node.name} uses {node.work.leader_cpu:.0%} of a core.",
            "If this persists, add a node with the jobs role.",
        )
        for node in status.nodes
        if node.partitions and node.work is not None and node.work.leader_cpu > MAX_LEADER_CPU
    ]


def _check_connections(status: ClusterStatus) -> list[Finding]:
    """Report nodes whose connections are down or slow."""
    is_served = any(node.work is None or node.work.lag_s is not None for node in status.nodes)
    findings: list[Finding] = []
    for node in status.nodes:
        if node.work is None:
            text = f"{node.name} at {node.address} is running, but didn't report its status."
            remedy = "It may be busy, so run `hearth doctor cluster` to check again."
            if node.address != status.address:
                remedy += " If this persists, open that TCP port to all nodes, and update Hearth."
        elif node.work.lag_s is None and status.owner is not None:
            text = f"{node.name} cannot reach the leaders, so it cannot serve clients."
            remedy = (
                "If it has just started, wait a few seconds. Otherwise, update the leaders if"
                f" they are older, and allow TCP from there to {status.owner}."
            )
        elif (lag_s := node.work.lag_s or 0.0) > MAX_LAG_S:
            text = f"{node.name} receives events {lag_s:.1f} s late."
            remedy = (
                "If all nodes are lagging, add nodes with the jobs role. Otherwise, add workers."
            )
        else:
            continue
        findings.append(Finding("links", "warning" if is_served else "trouble", text, remedy))
    if findings or not is_served:
        return findings
    return [Finding("links", "ok", "All running nodes can reach the leaders.")]


def _check_roles(status: ClusterStatus) -> list[Finding]:
    """Report the roles that too few running nodes have."""
    works = [node.work for node in status.nodes if node.work is not None]
    findings: list[Finding] = []
    for role, effect in _MISSING_ROLE_EFFECTS.items() if len(works) == len(status.nodes) else ():
        count = sum(role in work.roles for work in works)
        remedy = f"Add {role} to cluster.roles on another node."
        if count == 0:
            state = "warning" if role == "voice" else "trouble"
            findings.append(
                Finding("roles", state, f"No node has the {role} role: {effect}.", remedy)
            )
        elif count == 1 < len(works):
            text = f"Only one node has the {role} role. If it fails, {effect}."
            findings.append(Finding("roles", "warning", text, remedy))
    return findings


def _check_eligibility(status: ClusterStatus) -> list[Finding]:
    """Report the nodes that run, but cannot lead."""
    findings: list[Finding] = []
    if status.fault and not status.database:
        serves = any(node.partitions for node in status.nodes if node.address == status.address)
        text = f"This node cannot {'store messages' if serves else 'take over'}: {status.fault}."
        remedy = "Free up space on its disk." if "full" in status.fault else "Check its log."
        if status.fault == OUTDATED.reason:
            remedy = "Install the same version as on the other nodes."
        elif status.fault == UNREACHABLE.reason:
            remedy = "Allow UDP and TCP on the cluster port between all nodes."
        findings.append(Finding("health", "trouble" if serves else "warning", text, remedy))
    for node in status.nodes:
        should = node.work is None or "jobs" in node.work.roles
        if should and not node.able and node.address != status.address:
            text = f"{node.name} at {node.address} cannot take over now."
            findings.append(Finding("nodes", "warning", text, "Run `hearth doctor cluster` there."))
    return findings


def _check_partitions(status: ClusterStatus) -> Finding:
    """Report whether every partition has a leader, and a node that could replace it."""
    if status.leaderless:
        text = f"{status.leaderless} of {PARTITIONS} partitions currently have no leader."
        return Finding("partitions", "trouble", text, _TAKEOVER)
    leaders = sum(node.has_lease for node in status.nodes)
    if leaders < 2:
        text = "Only one node can lead. If it fails, there is no failover."
        return Finding("partitions", "warning", text, "Run another node with the jobs role.")
    text = f"All {PARTITIONS} partitions have a leader, and {leaders} nodes can lead."
    return Finding("partitions", "ok", text)
