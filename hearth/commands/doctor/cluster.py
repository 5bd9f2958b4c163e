"""Doctor checks for a cluster: `hearth doctor cluster`."""

import socket
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.cluster.health import OUTDATED
from hearth.core.cluster.status import STATUS_SOCKET, ClusterStatus, NodeStatus

MAX_CLOCK_SKEW_S = 2.0
"""Clock skew from the database that triggers a warning."""

MAX_LAG_S = 0.5
"""Lag behind the leader that triggers a warning."""

_MISSING_ROLE_EFFECTS = {
    "gateway": "clients cannot connect",
    "rest": "all requests are refused",
    "voice": "nobody can talk in calls",
    "jobs": "no node can be the leader",
}
"""The effect if no node has a role."""

_MISMATCH_EFFECTS = (
    ("makes no link previews", "[outside], [previews] and file types in [media]"),
    ("sends no notifications", "[outside] and [push]"),
)
"""The effect if a part of `NodeLoad.rules` differs, and the settings behind it."""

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
            return None


def format_node(status: ClusterStatus, node: NodeStatus) -> str:
    """Format one node's line of `hearth cluster`."""
    work = node.work
    parts = ["waits" if work is None or work.lag_s is None else "follows"]
    if node.address == status.owner:
        since = datetime.fromtimestamp(status.since, UTC).strftime("%Y-%m-%d %H:%M:%S")
        parts = [f"serves since {since} UTC (epoch {status.epoch})"]
    if node.votes:
        parts.append("votes")
    if node.address == status.owner:
        parts.append("owner")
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
        text = "This server is not part of a cluster: address in section [cluster] is not set."
        return [Finding("node", "ok", text)]
    status = fetch_cluster_status(config.server.data)
    if status is None:
        text = f"No node runs with the data in {config.server.data}."
        remedy = "Start Hearth. If it cannot join the cluster, it says what to change."
        return [Finding("node", "trouble", text, remedy)]
    return evaluate_cluster(status, config.cluster.nodes)


def evaluate_cluster(status: ClusterStatus, expected: tuple[str, ...]) -> list[Finding]:
    """Evaluate a cluster's status. `expected` are the configured node addresses."""
    names = {node.address: node.name for node in status.nodes}
    findings = [
        Finding("node", "ok", f"{status.name} at {status.address} is a node of the cluster.")
    ]
    if status.owner is None:
        remedy = "Another node takes over within 5 seconds, if most nodes that vote run."
        if status.lost_voters:
            remedy = f"Start Hearth at {' and '.join(status.lost_voters)}, or repair the network."
        findings.append(Finding("owner", "trouble", "The cluster has no leader now.", remedy))
    else:
        leader = names.get(status.owner, "The node")
        findings.append(Finding("owner", "ok", f"{leader} at {status.owner} is the leader."))
    findings += [
        Finding(
            "nodes",
            "warning",
            f"This node gets no answer from {item}.",
            "Start Hearth there, and allow UDP and TCP with this port between all nodes.",
        )
        for item in dict.fromkeys((*expected, *status.lost_voters))
        if item not in names
    ]
    findings.append(_check_quorum(status))
    if status.database:
        remedy = "Until it is back, no other node can take over. Run `hearth doctor database`."
        findings.append(Finding("database", "trouble", status.database, remedy))
    elif abs(status.ahead_s) > MAX_CLOCK_SKEW_S:
        side = "ahead of" if status.ahead_s > 0 else "behind"
        text = f"This machine's clock is {abs(status.ahead_s):.0f} s {side} the database's."
        remedy = "Set both clocks, for example with `timedatectl set-ntp true`."
        findings.append(Finding("clock", "warning", text, remedy))
    else:
        findings.append(Finding("database", "ok", "PostgreSQL answers, and has the same time."))
    if status.copy:
        text = f"This node lacks messages: {status.copy}"
        remedy = "It can take over later than others. If this lasts, run `hearth doctor messages`."
        findings.append(Finding("messages", "warning", text, remedy))
    checks = _check_eligibility, _check_connections, _check_roles, _check_counters, _check_jobs
    return findings + [item for check in checks for item in check(status)]


def _check_jobs(status: ClusterStatus) -> list[Finding]:
    """Report the nodes that decline jobs because their settings differ from the leader's."""
    rules = {node: node.work.rules for node in status.nodes if node.work and node.work.rules}
    leader = next((rule for rule in rules if rule.address == status.owner), None)
    if leader is None:
        return []
    return [
        Finding(
            "jobs",
            "warning",
            f"{node.name} {effect}, because its settings differ from those of {leader.name}.",
            f"Set the same {settings} on all nodes with the role jobs, and restart them.",
        )
        for node, node_rules in rules.items()
        for (effect, settings), actual, other in zip(
            _MISMATCH_EFFECTS, node_rules, rules[leader], strict=True
        )
        if actual != other
    ]


def _check_counters(status: ClusterStatus) -> list[Finding]:
    """Report nodes that would lose the shared counters if they became the leader."""
    works = {node.name: node.work for node in status.nodes if node.work is not None}
    candidates = {name: work.counters for name, work in works.items() if "jobs" in work.roles}
    missing = [name for name, has in candidates.items() if not has and any(candidates.values())]
    remedy = "Set counters in section [storage] there, as on the other nodes."
    return [
        Finding("counters", "warning", f"{name} would forget failed logins and quotas.", remedy)
        for name in missing
    ]


def _check_connections(status: ClusterStatus) -> list[Finding]:
    """Report nodes whose connections are down or slow."""
    is_served = any(node.work is None or node.work.lag_s is not None for node in status.nodes)
    findings: list[Finding] = []
    for node in status.nodes:
        if node.work is None:
            text = f"{node.name} at {node.address} accepts no connection from this node."
            remedy = "Allow TCP with this port between all nodes, and update Hearth there."
        elif node.work.lag_s is None and status.owner is not None:
            text = f"{node.name} does not reach the leader, so it serves nobody."
            remedy = (
                "If it has just started, wait a few seconds. Otherwise, update the leader if it"
                f" is older, and allow TCP from there to {status.owner}."
            )
        elif (lag_s := node.work.lag_s or 0.0) > MAX_LAG_S:
            text = f"{node.name} gets events {lag_s:.1f} s late."
            remedy = (
                "If all nodes are late, give the leader a dedicated machine. Otherwise, add"
                " workers."
            )
        else:
            continue
        findings.append(Finding("links", "warning" if is_served else "trouble", text, remedy))
    if findings or not is_served:
        return findings
    return [Finding("links", "ok", "All running nodes reach the leader.")]


def _check_roles(status: ClusterStatus) -> list[Finding]:
    """Report the roles that too few running nodes have."""
    works = [node.work for node in status.nodes if node.work is not None]
    findings: list[Finding] = []
    for role, effect in _MISSING_ROLE_EFFECTS.items() if len(works) == len(status.nodes) else ():
        count = sum(role in work.roles for work in works)
        remedy = f"Add {role} to roles in section [cluster] on another node."
        if count == 0:
            state = "warning" if role == "voice" else "trouble"
            findings.append(
                Finding("roles", state, f"No node has the role {role}: {effect}.", remedy)
            )
        elif count == 1 < len(works):
            text = f"Only one node has the role {role}. If it fails, {effect}."
            findings.append(Finding("roles", "warning", text, remedy))
    return findings


def _check_eligibility(status: ClusterStatus) -> list[Finding]:
    """Report the nodes that run, but could not be the leader."""
    findings: list[Finding] = []
    if status.fault and not status.copy and not status.database:
        serves = status.address == status.owner
        text = f"This node cannot {'store messages' if serves else 'take over'}: {status.fault}."
        remedy = "Free space on its disk." if "full" in status.fault else "Look at its log."
        if status.fault == OUTDATED.reason:
            remedy = "Install the version of the other nodes on this machine."
        findings.append(Finding("health", "trouble" if serves else "warning", text, remedy))
    for node in status.nodes:
        should = node.work is None or "jobs" in node.work.roles
        if should and not node.able and node.address not in (status.address, status.owner):
            text = f"{node.name} at {node.address} cannot take over now."
            findings.append(Finding("nodes", "warning", text, "Run `hearth doctor cluster` there."))
    return findings


def _check_quorum(status: ClusterStatus) -> Finding:
    """Report how many node failures the quorum tolerates."""
    voters = sum(node.votes for node in status.nodes)
    spare = voters - (voters + len(status.lost_voters)) // 2 - 1
    if spare > 0:
        several = "any of them" if spare == 1 else f"any {spare} of them"
        return Finding("votes", "ok", f"{voters} nodes vote. The cluster can lose {several}.")
    text = f"{voters} of {len(status.nodes)} running nodes vote. If one fails, nobody takes over."
    remedy = "Run at least three nodes. New ones vote after about 10 seconds."
    if status.lost_voters:
        remedy = "Start the missing nodes, so that at least three nodes vote."
    return Finding("votes", "warning", text, remedy)
