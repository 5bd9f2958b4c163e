"""The health of a node: when another one should serve users instead."""

from itertools import count

from hearth.core.cluster.health import (
    CHECK_INTERVAL_S,
    LOCAL_GRACE_S,
    REMOTE_GRACE_S,
    STALL_TIMEOUT_S,
    Fault,
    Health,
    IsolationTimer,
    is_in_minority,
)
from hearth.core.cluster.nodes import NodeAddress

FULL = Fault("disk full")


def seconds(
    health: Health, fault: Fault | None, *, has_healthy_peer: bool = True, hangs: bool = False
) -> float:
    """Return after how many seconds another node should take over."""
    for step in count(1):
        if not hangs:
            health.record_progress()
        if health.check(step * CHECK_INTERVAL_S, fault, has_healthy_peer):
            return step * CHECK_INTERVAL_S
        if step > 1000:
            return float("inf")
    raise AssertionError


def test_a_fault_that_lasts_lets_another_node_take_over() -> None:
    assert seconds(Health(0), FULL) == LOCAL_GRACE_S
    assert seconds(Health(0), Fault("PostgreSQL does not answer", REMOTE_GRACE_S)) == REMOTE_GRACE_S
    # Time in which the event loop may still be busy comes first.
    assert (
        seconds(Health(0), None, hangs=True) == STALL_TIMEOUT_S + LOCAL_GRACE_S - CHECK_INTERVAL_S
    )


def test_a_node_stays_the_leader_if_no_other_one_could_do_better() -> None:
    assert seconds(Health(0), FULL, has_healthy_peer=False) == float("inf")
    assert seconds(Health(0), None) == float("inf")


def test_a_pause_of_the_machine_is_no_fault() -> None:
    health = Health(0)
    assert not health.check(3600, None, has_healthy_peer=True)
    health.record_progress()
    assert not health.check(3600 + CHECK_INTERVAL_S, None, has_healthy_peer=True)
    assert health.fault is None


def test_a_node_without_the_database_is_cut_off_unless_it_reaches_most_leaders() -> None:
    one, two, three, gateway = (NodeAddress("127.0.0.1", port) for port in range(4))
    assert not is_in_minority(one, {one}, set())
    assert is_in_minority(one, {one, two}, {gateway})
    assert not is_in_minority(one, {one, two, three}, {two})
    assert is_in_minority(gateway, {one, two, three}, {two})


def test_only_time_in_which_a_node_listens_counts_as_isolation() -> None:
    timer = IsolationTimer(0.0)
    assert timer.check(10.0, received_at=0.0, in_minority=True) <= CHECK_INTERVAL_S  # A stall.
    assert timer.check(10.25, received_at=10.25, in_minority=False) == 0
    silence = [timer.check(10.25 + n / 4, 10.25, in_minority=False) for n in range(1, 13)]
    assert silence[-1] == 3
    # Packets from its own side of a partition don't end the isolation.
    outvoted = [timer.check(13.25 + n / 4, 13.25 + n / 4, in_minority=True) for n in range(1, 13)]
    assert (outvoted[0], outvoted[-1]) == (0.25, 3)
