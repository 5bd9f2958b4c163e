"""The findings of `hearth doctor cluster`, in plain words."""

import socket
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from hearth.commands.checkup import Finding
from hearth.config import Config
from hearth.core.cluster.health import OUTDATED
from hearth.core.cluster.status import STATUS_SOCKET, Seen, Status

CLOCK_S = 2.0
"""Difference to the clock of the database that causes a warning."""

LAG_S = 0.5
"""Time for an answer of the owner that causes a warning."""

_NEEDED = {
    "gateway": "clients cannot connect",
    "rest": "all requests are refused",
    "voice": "nobody can talk in calls",
    "jobs": "no node can be the owner",
}
"""The effect if no node has a role."""

_RULES = (
    ("makes no link previews", "[outside], [previews] and file types in [media]"),
    ("sends no notifications", "[outside] and [push]"),
)
"""The effect if a part of `Work.rules` differs, and the settings behind it."""

ASK_S = 40.0
"""Time for the node to answer. A database that is away can delay the answer."""


def ask_node(data: Path) -> Status | None:
    """Return the state of the cluster, or None if no node runs on this data directory."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(ASK_S)
        try:
            connection.connect(str(data / STATUS_SOCKET))
            with connection.makefile("rb") as answer:
                return msgspec.json.decode(answer.readline(), type=Status)
        except (OSError, msgspec.DecodeError):
            return None


def describe(status: Status, node: Seen) -> str:
    """Return the line of `hearth cluster` about one node."""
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
        text = "This server is no cluster: address in section [cluster] is not set."
        return [Finding("node", "ok", text)]
    status = ask_node(config.server.data)
    if status is None:
        text = f"No node runs with the data in {config.server.data}."
        todo = "Start Hearth. If it cannot join the cluster, it says what to change."
        return [Finding("node", "trouble", text, todo)]
    return find(status, config.cluster.nodes)


def find(status: Status, expected: tuple[str, ...]) -> list[Finding]:
    """Judge the state of a cluster whose settings name the nodes `expected`."""
    names = {each.address: each.name for each in status.nodes}
    found = [Finding("node", "ok", f"{status.name} at {status.address} is a node of the cluster.")]
    if status.owner is None:
        todo = "Another node takes over within 5 seconds, if most nodes that vote run."
        if status.lost_voters:
            todo = f"Start Hearth at {' and '.join(status.lost_voters)}, or repair the network."
        found.append(Finding("owner", "trouble", "The cluster has no owner now.", todo))
    else:
        owner = names.get(status.owner, "The node")
        found.append(Finding("owner", "ok", f"{owner} at {status.owner} is the owner."))
    found += [
        Finding(
            "nodes",
            "warning",
            f"This node gets no answer from {each}.",
            "Start Hearth there, and allow UDP and TCP with this port between all nodes.",
        )
        for each in dict.fromkeys((*expected, *status.lost_voters))
        if each not in names
    ]
    found.append(_voters(status))
    if status.database:
        todo = "Until it is back, no other node can take over. Run `hearth doctor database`."
        found.append(Finding("database", "trouble", status.database, todo))
    elif abs(status.ahead_s) > CLOCK_S:
        side = "ahead of" if status.ahead_s > 0 else "behind"
        text = f"This machine's clock is {abs(status.ahead_s):.0f} s {side} the database's."
        todo = "Set both clocks, for example with `timedatectl set-ntp true`."
        found.append(Finding("clock", "warning", text, todo))
    else:
        found.append(Finding("database", "ok", "PostgreSQL answers, and has the same time."))
    if status.copy:
        text = f"This node lacks messages: {status.copy}"
        todo = "It can take over later than others. If this lasts, run `hearth doctor messages`."
        found.append(Finding("messages", "warning", text, todo))
    checks = _unable, _links, _roles, _counters, _jobs
    return found + [each for check in checks for each in check(status)]


def _jobs(status: Status) -> list[Finding]:
    """Name the nodes that decline jobs because their settings differ from the owner's."""
    rules = {each: each.work.rules for each in status.nodes if each.work and each.work.rules}
    owner = next((each for each in rules if each.address == status.owner), None)
    if owner is None:
        return []
    return [
        Finding(
            "jobs",
            "warning",
            f"{node.name} {effect}, because its settings differ from those of {owner.name}.",
            f"Set the same {settings} on all nodes with the role jobs, and restart them.",
        )
        for node, its in rules.items()
        for (effect, settings), one, other in zip(_RULES, its, rules[owner], strict=True)
        if one != other
    ]


def _counters(status: Status) -> list[Finding]:
    """Name the nodes that would forget the counters of the others as the owner."""
    works = {each.name: each.work for each in status.nodes if each.work is not None}
    owners = {name: work.counters for name, work in works.items() if "jobs" in work.roles}
    lacking = [name for name, has in owners.items() if not has and any(owners.values())]
    todo = "Set counters in section [storage] there, as on the other nodes."
    return [
        Finding("counters", "warning", f"{name} would forget failed log-ins and quotas.", todo)
        for name in lacking
    ]


def _links(status: Status) -> list[Finding]:
    """Name the nodes whose links are missing or slow."""
    is_served = any(each.work is None or each.work.lag_s is not None for each in status.nodes)
    found: list[Finding] = []
    for each in status.nodes:
        if each.work is None:
            text = f"{each.name} at {each.address} accepts no connection from this node."
            todo = "Allow TCP with this port between all nodes, and update Hearth there."
        elif each.work.lag_s is None and status.owner is not None:
            text = f"{each.name} does not reach the owner, so it serves nobody."
            todo = (
                "If it has just started, wait a few seconds. Otherwise, update the owner if it is"
                f" older, and allow TCP from there to {status.owner}."
            )
        elif (lag_s := each.work.lag_s or 0.0) > LAG_S:
            text = f"{each.name} gets events {lag_s:.1f} s late."
            todo = "If all nodes are late, give the owner a machine of its own. Else add workers."
        else:
            continue
        found.append(Finding("links", "warning" if is_served else "trouble", text, todo))
    if found or not is_served:
        return found
    return [Finding("links", "ok", "All running nodes reach the owner.")]


def _roles(status: Status) -> list[Finding]:
    """Name the roles that too few running nodes have."""
    works = [each.work for each in status.nodes if each.work is not None]
    found: list[Finding] = []
    for role, effect in _NEEDED.items() if len(works) == len(status.nodes) else ():
        count = sum(role in each.roles for each in works)
        todo = f"Add {role} to roles in section [cluster] on another node."
        if count == 0:
            state = "warning" if role == "voice" else "trouble"
            found.append(Finding("roles", state, f"No node has the role {role}: {effect}.", todo))
        elif count == 1 < len(works):
            text = f"Only one node has the role {role}. If it fails, {effect}."
            found.append(Finding("roles", "warning", text, todo))
    return found


def _unable(status: Status) -> list[Finding]:
    """Name the nodes that run, but could not be the owner."""
    found: list[Finding] = []
    if status.fault and not status.copy and not status.database:
        serves = status.address == status.owner
        text = f"This node cannot {'store messages' if serves else 'take over'}: {status.fault}."
        todo = "Free space on its disk." if "full" in status.fault else "Look at its log."
        if status.fault == OUTDATED.reason:
            todo = "Install the version of the other nodes on this machine."
        found.append(Finding("health", "trouble" if serves else "warning", text, todo))
    for each in status.nodes:
        should = each.work is None or "jobs" in each.work.roles
        if should and not each.able and each.address not in (status.address, status.owner):
            text = f"{each.name} at {each.address} cannot take over now."
            found.append(Finding("nodes", "warning", text, "Run `hearth doctor cluster` there."))
    return found


def _voters(status: Status) -> Finding:
    """Say how many nodes may fail."""
    there = sum(each.votes for each in status.nodes)
    spare = there - (there + len(status.lost_voters)) // 2 - 1
    if spare > 0:
        several = "any of them" if spare == 1 else f"any {spare} of them"
        return Finding("votes", "ok", f"{there} nodes vote. The others go on without {several}.")
    text = f"{there} of {len(status.nodes)} running nodes vote. If one fails, nobody takes over."
    todo = "Run at least three nodes. New ones vote after about 10 seconds."
    if status.lost_voters:
        todo = "Start the missing nodes, so that at least three nodes vote."
    return Finding("votes", "warning", text, todo)
