"""The findings of `hearth doctor cluster`, and clocks that differ."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.commands.doctor.cluster import evaluate_cluster
from hearth.core.cluster.fitness import MAX_SKEW_S
from hearth.core.cluster.health import DROPS_LARGE_PACKETS, FAR, SKEWED
from hearth.core.cluster.status import ClusterStatus, NodeLoad, NodeStatus
from hearth.core.ports.errors import StorageOpenError
from hearth.server.cluster.join import check_clock

ADDRESSES = ("10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000")
WORK = NodeLoad(("gateway", "rest", "voice", "jobs"), None, 12, 0.001, counters=True)
NODES = [
    NodeStatus(f"node{number}", at, has_lease=True, work=WORK)
    for number, at in enumerate(ADDRESSES, 1)
]
LEADER = replace(NODES[0], partitions=341)
WELL = ClusterStatus("node1", ADDRESSES[0], NODES, [], ADDRESSES[1], 4, 1_790_000_000, 0.1, "")


def last_with(**change: Any) -> list[NodeStatus]:
    """Return the nodes, of which the last one has other work."""
    return [*NODES[:2], replace(NODES[2], work=replace(WORK, **change))]


def test_a_node_without_jobs_need_not_be_able_to_take_over() -> None:
    *others, last = last_with(roles=("gateway",))
    found = evaluate_cluster(replace(WELL, nodes=[*others, replace(last, able=False)]), ADDRESSES)
    assert {item.state for item in found} == {"ok"}


def test_missing_and_single_roles_are_named() -> None:
    roles = [("rest", "jobs", "voice"), ("rest", "jobs"), ("rest",)]
    nodes = [replace(NODES[i], work=replace(WORK, roles=item)) for i, item in enumerate(roles)]
    assert [
        (item.state, item.text)
        for item in evaluate_cluster(replace(WELL, nodes=nodes), ())
        if item.todo
    ] == [
        ("trouble", "No node has the gateway role: clients cannot connect."),
        ("warning", "Only one node has the voice role. If it fails, nobody can talk in calls."),
    ]


def test_missing_nodes_are_listed_once_as_plain_strings() -> None:
    class Configured(str):
        __slots__ = ()

    status = replace(WELL, nodes=NODES[:2], lost_leaders=[ADDRESSES[2]])
    [missing] = status.missing_nodes(tuple(map(Configured, ADDRESSES)))
    assert (missing, type(missing)) == (ADDRESSES[2], str)


def test_a_hostname_is_missing_unless_a_node_runs_at_one_of_its_addresses() -> None:
    resolved = {"up:7000": ["[fd00::1]:7000", ADDRESSES[0]], "down:7000": ["10.0.0.4:7000"]}
    status = replace(WELL, resolved=resolved)
    assert status.missing_nodes((*resolved, "typo:7000")) == ["down:7000", "typo:7000"]


def test_a_cluster_without_problems_needs_nothing() -> None:
    found = evaluate_cluster(WELL, ADDRESSES)
    assert {item.state for item in found} == {"ok"}
    assert not any(item.todo for item in found)


@pytest.mark.parametrize(
    ("change", "subject", "state", "todo"),
    [
        ({"owner": None}, "owner", "trouble", "within 5 seconds"),
        ({"leaderless": 340}, "partitions", "trouble", "within 5 seconds"),
        ({"nodes": NODES[:2]}, "nodes", "warning", "Start Hearth there"),
        ({"nodes": NODES[:1]}, "partitions", "warning", "another node with the jobs role"),
        ({"lost_leaders": ["10.0.0.4:7000"]}, "nodes", "warning", "Start Hearth there"),
        ({"nodes": last_with(counters=False)[2:]}, "counters", "warning", "on all nodes"),
        (
            {"nodes": [replace(LEADER, work=replace(WORK, leader_cpu=0.9))]},
            "load",
            "warning",
            "add a node",
        ),
        ({"nodes": [*NODES[:2], replace(NODES[2], work=None)]}, "links", "warning", "TCP port"),
        ({"nodes": [replace(NODES[0], work=None), *NODES[1:]]}, "links", "warning", "busy"),
        ({"nodes": last_with(lag_s=None)}, "links", "warning", "from there to 10.0.0.2:7000"),
        ({"nodes": last_with(lag_s=2.0)}, "links", "warning", "add workers"),
        ({"nodes": [replace(NODES[1], work=replace(WORK, lag_s=None))]}, "links", "trouble", "TCP"),
        ({"nodes": last_with(counters=False)}, "counters", "warning", "Set storage.counters"),
        ({"database": "It is away."}, "database", "trouble", "hearth doctor database"),
        ({"ahead_s": -5.0}, "clock", "warning", "Synchronize both clocks"),
        ({"fault": "disk full"}, "health", "warning", "Free up space"),
        ({"fault": "disk full", "nodes": [LEADER]}, "health", "trouble", "Free up space"),
        (
            {"nodes": [*NODES[:2], replace(NODES[2], able=False)]},
            "nodes",
            "warning",
            "`hearth doctor cluster` there",
        ),
    ],
)
def test_each_problem_has_a_remedy(
    change: dict[str, Any], subject: str, state: str, todo: str
) -> None:
    [found] = [
        finding
        for finding in evaluate_cluster(replace(WELL, **change), ADDRESSES)
        if finding.subject == subject
    ]
    assert found.state == state
    assert todo in found.todo


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"fault": FAR.reason}, "remove jobs"),
        ({"fault": SKEWED.reason, "ahead_s": 40.0, "gossips": False, "work": None}, "Synchronize"),
        ({"fault": DROPS_LARGE_PACKETS.reason, "work": None}, "MTU"),
        ({"gossips": False}, "Allow UDP"),
    ],
)
def test_only_the_real_cause_is_named(change: dict[str, Any], cause: str) -> None:
    nodes = [*NODES[:2], replace(NODES[2], able=False, **change)]
    found = [item for item in evaluate_cluster(replace(WELL, nodes=nodes), ADDRESSES) if item.todo]
    assert {("node3" in item.text, cause in item.todo) for item in found} == {(True, True)}


def test_the_database_is_blamed_if_the_nodes_clocks_agree() -> None:
    status = replace(WELL, ahead_s=60.0, nodes=[replace(node, ahead_s=60.0) for node in NODES])
    found = [item.text for item in evaluate_cluster(status, ()) if item.todo]
    assert found == ["The database's clock is 60 s behind most nodes'."]


def test_a_node_with_a_wrong_clock_cannot_join() -> None:
    check_clock(MAX_SKEW_S - 1)
    with pytest.raises(StorageOpenError, match="60 s ahead of the database's"):
        check_clock(60.0)
    with pytest.raises(StorageOpenError, match="60 s behind the database's"):
        check_clock(-60.0)
