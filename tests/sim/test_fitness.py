"""Distances and clocks: which node steps down, and what must move nothing."""

import random
from collections.abc import Callable

import pytest

from hearth.core.cluster.fitness import Fitness
from hearth.core.cluster.health import CHECK_INTERVAL_S, FAR, SKEWED, Fault, Health
from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.server.cluster.alerts import describe_problems
from tests.support.sizes import seeds

MAX_DELAY_S = 10.5
"""How much older a peer's record can be than a node's own measurements."""


def node(ms: float = 1, ahead_s: float = 0, **engines_ms: float) -> NodeRecord:
    """Return the record of a healthy leader, `ms` from PostgreSQL."""
    times = {engine: value / 1000 for engine, value in {"postgresql": ms, **engines_ms}.items()}
    return NodeRecord("node", can_lead=True, is_eligible=True, round_trips_s=times, ahead_s=ahead_s)


def judge(*nodes: NodeRecord) -> list[Fault | None]:
    return [Fitness().check(own, nodes[:n] + nodes[n + 1 :]) for n, own in enumerate(nodes)]


def find_leavers(count: int, measure: Callable[[int, float], NodeRecord]) -> set[int]:
    """Return the nodes that step down within three minutes, although peers always look healthy."""
    leavers: set[int] = set()
    for number in range(count):
        fitness, health = Fitness(), Health(0)
        for step in range(1, int(180 / CHECK_INTERVAL_S)):
            now = step * CHECK_INTERVAL_S
            peers = [measure(peer, now - MAX_DELAY_S) for peer in range(count) if peer != number]
            health.record_progress()
            if health.check(now, fitness.check(measure(number, now), peers), True):
                leavers.add(number)
    return leavers


def test_only_a_much_greater_distance_counts() -> None:
    assert judge(node(2), node(2), node(60)) == [None, None, FAR]
    assert judge(node(2), node(60), node(60)) == [None, FAR, FAR]
    assert judge(node(valkey=1), node(valkey=60)) == [None, FAR]
    assert not any(judge(node(0.05), node(2), node(8)))  # Zones.
    assert not any(judge(node(60), node(70), node(90)))
    assert not any(judge(node(1, cassandra=60), node(60, cassandra=1)))


def test_a_far_node_leads_if_near_ones_cannot() -> None:
    waiting = NodeRecord("node", can_lead=True, round_trips_s={"postgresql": 0.001})
    gateway = NodeRecord("node", round_trips_s={"postgresql": 0.06})
    assert not any(judge(node(60), waiting, NodeRecord("earlier version")))
    assert not any(judge(node(1), gateway))
    assert not any(judge(node(1), *[node(60)] * 9))  # One node can't lead for ten.


@pytest.mark.parametrize(
    ("offsets_s", "skewed"),
    [
        ((0, 0, 30), [2]),
        ((0, -30), [1]),
        ((0, 30, 30), [0]),  # The first node shares the database's machine.
        ((0, 0, -30, -31, -30), [0, 1]),
        ((0, 30, 90), [1, 2]),
        ((30,), [0]),
        ((60, 60), []),
        ((60, 61, 59), []),
        ((60, 60, 60, 60, 0), [4]),
        ((-5, 0, 5), []),
    ],
)
def test_a_clock_is_wrong_if_most_others_disagree(offsets_s, skewed: list[int]) -> None:
    verdicts = judge(*(node(ahead_s=ahead_s) for ahead_s in offsets_s))
    assert [number for number, fault in enumerate(verdicts) if fault is SKEWED] == skewed


@pytest.mark.parametrize(
    ("values", "measure"),
    [((1, 16, 18, 16, 18, 14, 12), node), ((0, 9, 11, 9, 11, 8, 7), lambda s: node(ahead_s=s))],
)
def test_a_verdict_does_not_flap_around_its_limit(values, measure) -> None:
    fitness = Fitness()
    verdicts = [bool(fitness.check(measure(value), [node(), node()])) for value in values]
    assert verdicts == [False, False, True, True, True, True, False]


def test_a_node_that_becomes_far_or_skewed_steps_down() -> None:
    assert find_leavers(3, lambda n, now: node(60 if n == 2 and now > 20 else 2)) == {2}
    assert find_leavers(3, lambda n, now: node(ahead_s=30 if n == 1 and now > 20 else 0)) == {1}
    assert find_leavers(3, lambda n, now: node(ahead_s=30 if n != 1 and now > 20 else 0)) == {1}


@pytest.mark.parametrize("seed", seeds(3, 100))
def test_a_slow_database_with_a_wrong_clock_moves_nothing(seed: int) -> None:
    rng = random.Random(seed)
    slow_at, stepped_at = rng.uniform(20, 100), rng.uniform(20, 100)

    def measure(number: int, now: float) -> NodeRecord:
        ms = rng.uniform(80, 120) if now > slow_at else 1
        return node(ms, ahead_s=120 if now > stepped_at else 0)

    assert not find_leavers(2 + seed % 4, measure)


def test_an_outage_gets_its_own_grace_period_after_a_slowdown() -> None:
    health = Health(0)
    for step in range(1, 46):
        health.record_progress()
        fault = FAR if step < 40 else Fault("PostgreSQL does not answer", 6.0)
        assert not health.check(step * CHECK_INTERVAL_S, fault, True)


def test_the_alert_names_each_cause_once() -> None:
    one, two = (NodeAddress("10.0.0.1", port) for port in (1, 2))
    peers = {one: NodeRecord("one", fault=SKEWED.reason), two: NodeRecord("two")}
    assert describe_problems(node(), peers, set()) == {
        "The node one can't do its work: its clock is wrong.",
        "The node two uses the database, but doesn't answer over UDP.",
    }
    assert describe_problems(node(ahead_s=60), {one: node(ahead_s=60)}, {one}) == {
        "The database's clock differs from most nodes' clocks."
    }
    assert not describe_problems(node(), {one: node()}, {one})
