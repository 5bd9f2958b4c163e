"""The health of a node: when another one should serve users instead."""

from itertools import count

from hearth.core.cluster.health import AWAY_S, HERE_S, LOOK_S, SILENT_S, Fault, Health

FULL = Fault("disk full")


def seconds(
    health: Health, fault: Fault | None, *, spare: bool = True, hangs: bool = False
) -> float:
    """Return after how many seconds another node should take over."""
    for step in count(1):
        if not hangs:
            health.answered()
        if health.look(step * LOOK_S, fault, spare):
            return step * LOOK_S
        if step > 1000:
            return float("inf")
    raise AssertionError


def test_a_fault_that_lasts_lets_another_node_take_over() -> None:
    assert seconds(Health(0), FULL) == HERE_S
    assert seconds(Health(0), Fault("PostgreSQL does not answer", AWAY_S)) == AWAY_S
    # Time in which the event loop may still be busy comes first.
    assert seconds(Health(0), None, hangs=True) == SILENT_S + HERE_S - LOOK_S


def test_a_node_stays_the_leader_if_no_other_one_could_do_better() -> None:
    assert seconds(Health(0), FULL, spare=False) == float("inf")
    assert seconds(Health(0), None) == float("inf")


def test_a_pause_of_the_machine_is_no_fault() -> None:
    health = Health(0)
    assert not health.look(3600, None, spare=True)
    health.answered()
    assert not health.look(3600 + LOOK_S, None, spare=True)
    assert health.fault is None
