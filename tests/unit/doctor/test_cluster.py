"""The findings of `hearth doctor cluster`, and clocks that differ."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.commands.doctor.cluster import evaluate_cluster
from hearth.core.cluster.status import ClusterStatus, NodeLoad, NodeStatus
from hearth.core.ports.errors import StorageOpenError
from hearth.server.cluster.join import MAX_DATABASE_SKEW_S, check_clock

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


def test_a_node_with_a_wrong_clock_cannot_join() -> None:
    check_clock(MAX_DATABASE_SKEW_S - 1)
    with pytest.raises(StorageOpenError, match="60 s ahead of the database's"):
        check_clock(60.0)
    with pytest.raises(StorageOpenError, match="60 s behind the database's"):
        check_clock(-60.0)
