"""Doctor checks for a cluster: `hearth doctor cluster`."""

import socket
from datetime import UTC, datetime
from pathlib import Path

import click
import msgspec

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.cluster.fitness import IN_SYNC_S, cluster_clock_s
from hearth.core.cluster.health import DROPS_LARGE_PACKETS, FAR, OUTDATED, SKEWED, UNREACHABLE
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.status import STATUS_SOCKET, ClusterStatus, NodeStatus
from hearth.net.admin_client import NOT_READY
from hearth.util import server_lock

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

_SYNCHRONIZE = "Synchronize both clocks, for example with `timedatectl set-ntp true`."

_OPEN_PORT = "Allow UDP and TCP on the cluster port between all nodes."

_FAULT_REMEDIES = {
    "disk full": "Free up space on its disk.",
    OUTDATED.reason: "Install the same version as on the other nodes.",
    UNREACHABLE.reason: _OPEN_PORT,
    DROPS_LARGE_PACKETS.reason: (
        "Lower the MTU of the nodes' network interfaces to what the network between them carries."
    ),
    SKEWED.reason: _SYNCHRONIZE,
    FAR.reason: "Move it closer to the storage servers, or remove jobs from its cluster.roles.",
}

_ENGINE_NAMES = {"postgresql": "PostgreSQL", "cassandra": "Cassandra", "valkey": "Valkey"}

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
    if node.round_trips_s:
        parts.append(f"storage {1000 * max(node.round_trips_s.values()):.1f} ms")
    if node.ahead_s is not None:
        parts.append(f"clock {node.ahead_s:+z.1f} s")
    if node.mtu_links:
        parts.append(f"links that drop large packets {node.mtu_links}")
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
            "Start Hearth there, and allow UDP and TCP on this port between all nodes. If that node"
            " is gone for good, remove it from cluster.nodes.",
        )
        for item in status.missing_nodes(expected)
    ]
    findings.append(_check_partitions(status))
    if status.database:
        remedy = "Until it is back, no other node can take over. Run `hearth doctor database`."
        findings.append(Finding("database", "trouble", status.database, remedy))
    elif clocks := _check_clocks(status):
        findings += clocks
    else:
        findings.append(
            Finding("database", "ok", "PostgreSQL is reachable, and its clock matches the nodes'.")
        )
    checks = (
        _check_distance,
        _check_eligibility,
        _check_connections,
        _check_roles,
        _check_counters,
        _check_jobs,
        _check_load,
    )
    return findings + [item for check in checks for item in check(status)]


def _check_clocks(status: ClusterStatus) -> list[Finding]:
    """Report the clocks that differ from most others, including the database's."""
    offsets = {node.name: node.ahead_s for node in status.nodes} | {status.name: status.ahead_s}
    reference_s = cluster_clock_s(offsets.values())
    findings: list[Finding] = []
    reference = "the database's"
    if abs(reference_s) > IN_SYNC_S:
        reference = "most nodes'"
        text = f"The database's clock is {_describe_offset(-reference_s)} {reference}."
        findings.append(Finding("clock", "warning", text, _SYNCHRONIZE))
    else:
        reference_s = 0.0
    for name, ahead_s in offsets.items():
        if ahead_s is not None and abs(ahead_s - reference_s) > IN_SYNC_S:
            text = f"The clock of {name} is {_describe_offset(ahead_s - reference_s)} {reference}."
            findings.append(Finding("clock", "warning", text, _SYNCHRONIZE))
    return findings


def _describe_offset(ahead_s: float) -> str:
    return f"{abs(ahead_s):.0f} s {'ahead of' if ahead_s > 0 else 'behind'}"


def _check_distance(status: ClusterStatus) -> list[Finding]:
    """Show the distances of this node, and of those that are too far to lead."""
    findings: list[Finding] = []
    for node in status.nodes:
        if node.round_trips_s and (node.address == status.address or node.fault == FAR.reason):
            times = ", ".join(
                f"{_ENGINE_NAMES.get(engine, engine)} {1000 * seconds:.1f} ms"
                for engine, seconds in sorted(node.round_trips_s.items())
            )
            findings.append(Finding("distance", "ok", f"Round trips from {node.name}: {times}."))
    return findings


def _check_jobs(status: ClusterStatus) -> list[Finding]:
    """Report the leaders whose settings differ from the coordinator's."""
    rules = {node.name: node.work.rules for node in status.nodes if node.work and node.work.rules}
    leader = next((node.name for node in status.nodes if node.address == status.owner), None)
    if leader not in rules:
        return []
    return [
        Finding(
            "jobs",
            "warning",
            f"{name} has different settings for {effect} than {leader}.",
            f"Set the same {settings} on all nodes with the jobs role, and restart them.",
        )
        for name, node_rules in rules.items()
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
    # These faults take a node out of service, and `_check_eligibility` names the real cause.
    causes = UNREACHABLE.reason, DROPS_LARGE_PACKETS.reason, SKEWED.reason
    nodes = [node for node in status.nodes if node.fault not in causes]
    if status.fault in causes:
        return []
    for node in nodes:
        if not node.gossips:
            text = f"{node.name} at {node.address} is running, but doesn't answer over UDP."
            remedy = f"If it has just started or stopped, wait a few seconds. {_OPEN_PORT}"
        elif node.work is None:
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
    if findings or not is_served or nodes != status.nodes:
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
        text = f"This node can't do its work: {status.fault}."
        remedy = _suggest_remedy(status.fault)
        findings.append(Finding("health", "trouble" if serves else "warning", text, remedy))
    for node in status.nodes:
        should = node.work is None or "jobs" in node.work.roles
        if node.address == status.address:
            continue
        if node.fault:
            text = f"{node.name} at {node.address} can't do its work: {node.fault}."
            findings.append(Finding("nodes", "warning", text, _suggest_remedy(node.fault)))
        elif should and node.gossips and not node.able:
            text = f"{node.name} at {node.address} cannot take over now."
            findings.append(Finding("nodes", "warning", text, "Run `hearth doctor cluster` there."))
    return findings


def _suggest_remedy(fault: str) -> str:
    return _FAULT_REMEDIES.get("disk full" if "full" in fault else fault, "Check its log.")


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
