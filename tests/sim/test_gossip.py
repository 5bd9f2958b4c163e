"""Gossip between up to 100 nodes on a virtual clock, with loss, delay, splits and restarts.

Each test has a seed in its name. Equal seeds give equal runs.
"""

import pytest

from hearth.core.cluster.nodes import NodeState
from tests.support.sim.gossip import SETTLE_S, Cluster, Machine
from tests.support.sizes import seeds


@pytest.mark.parametrize("seed", seeds(1, 100))
def test_a_hundred_nodes_settle(seed: int) -> None:
    cluster = Cluster(seed, 100)
    cluster.settle()
    cluster.run(5)
    assert cluster.unsettled() == []  # Lost packets make nobody dead.
    for machine in cluster.all[97:]:
        machine.stop()
    cluster.settle()
    cluster.all[98].start()
    cluster.all[50].start()
    cluster.all[2].leave()
    cluster.settle()
    cluster.split()
    cluster.run(12)
    assert cluster.unsettled()
    cluster.network.sides.clear()
    cluster.settle()


@pytest.mark.parametrize("seed", seeds(10, 2000))
def test_few_nodes_settle_after_any_faults(seed: int) -> None:
    cluster = Cluster(seed, 2 + seed % 6)
    rng = cluster.network.dice
    for _ in range(20):
        cluster.run(rng.uniform(0, 5))
        machine = rng.choice(cluster.all)
        what = rng.choice(("start", "stop", "leave", "split", "join", "pause", "resume"))
        if what == "split":
            cluster.split()
        elif what == "join":
            cluster.network.sides.clear()
        elif what == "pause":
            machine.paused = True
        elif what == "resume":
            machine.resume()
        elif what != "leave":
            getattr(machine, what)()
        elif machine.gossip:
            machine.leave()
    cluster.network.sides.clear()
    for machine in cluster.all:
        machine.resume()
        if machine.gossip is None:
            machine.start()
    cluster.settle()


@pytest.mark.parametrize("seed", seeds(5, 500))
def test_groups_that_formed_apart_merge(seed: int) -> None:
    cluster = Cluster(seed, 3)
    cluster.settle()
    others = [Machine(cluster, number) for number in (100, 101, 102)]
    for machine in others:
        machine.seeds = {other.address for other in others}
        machine.start()
    cluster.run(10)
    assert {len(machine.gossip.running) for machine in cluster.machines.values()} == {3}
    others[1].seeds.add(cluster.all[2].address)
    cluster.settle()


@pytest.mark.parametrize("seed", seeds(5, 500))
def test_all_nodes_return_at_once_with_new_addresses(seed: int) -> None:
    cluster = Cluster(seed, 3)
    cluster.settle()
    for number, old in enumerate(cluster.all, 100):
        old.stop()
        new = Machine(cluster, number, name=old.name)
        cluster.seeds.add(new.address)  # The old addresses have yet to expire.
        new.start()
    cluster.settle()
    cluster.run(15)
    assert sum(bool(machine.gossip) for machine in cluster.machines.values()) == 3


def test_a_refused_node_starts_alone_once_all_others_are_gone() -> None:
    cluster = Cluster(1, 2, loss=0)
    cluster.settle()
    cluster.all[1].stop()
    successor = Machine(cluster, 100, name="node1").start()
    cluster.run(1)
    assert (successor.joined, successor.rival.name) == (False, "node1")
    cluster.all[0].stop()
    cluster.run(15)
    assert successor.joined


@pytest.mark.parametrize("seed", seeds(2, 500))
def test_a_name_belongs_to_one_node(seed: int) -> None:
    cluster = Cluster(seed, 4)
    cluster.settle()
    other = Machine(cluster, 100, name="node3")
    refused = other.start()
    cluster.run(14)
    assert refused.conflicting_node == cluster.all[3].gossip.me
    assert cluster.unsettled() == []
    # The name is free soon after its node has crashed.
    cluster.all[3].stop()
    moved = other.start()
    cluster.settle(12)
    assert moved.joined


@pytest.mark.parametrize("seed", seeds(2, 500))
def test_the_younger_of_two_nodes_with_one_name_gives_way(seed: int) -> None:
    """Two parts of a network cannot know of each other's names until they are joined."""
    cluster = Cluster(seed, 4)
    cluster.settle()
    other = Machine(cluster, 100, name="node3")
    for number, machine in enumerate(cluster.machines):
        cluster.network.sides[machine] = int(number in (0, 4))
    cluster.run(10)
    younger = other.start()
    cluster.run(5)
    assert younger.joined
    cluster.network.sides.clear()
    cluster.run(SETTLE_S)
    assert younger.conflicting_node == cluster.all[3].gossip.me
    cluster.settle()


def test_a_node_of_another_version_cannot_join() -> None:
    cluster = Cluster(1, 3, loss=0)
    cluster.settle()
    assert [item.gossip.version for item in cluster.all] == [2, 2, 2]
    newer, newest = Machine(cluster, 100), Machine(cluster, 101)
    newer.start(version=2)
    refused = newest.start(version=3)
    cluster.settle()
    assert newer.gossip.version == 2
    assert refused.conflicting_node in [item.gossip.me for item in cluster.all]
    # After all others have been replaced, the newest version can join.
    for item in cluster.all:
        item.start(version=2)
        cluster.settle()
    newest.start(version=3)
    cluster.settle()
    assert {machine.gossip.version for machine in cluster.machines.values()} == {3}


def test_a_node_returns_although_its_clock_was_set_back() -> None:
    cluster = Cluster(2, 3, loss=0)
    cluster.run(60)
    cluster.all[1].start()
    cluster.settle()
    cluster.all[1].start(id=5)
    cluster.settle()


def test_a_node_cannot_take_the_address_of_another() -> None:
    cluster = Cluster(3, 3, loss=0)
    cluster.settle()
    before = cluster.all[1].gossip
    wrong = Machine(cluster, 100).start(claims=cluster.all[1].address)
    cluster.run(15)
    assert wrong.conflicting_node == before.me
    assert cluster.unsettled() == []


def test_a_node_that_was_paused_judges_nobody() -> None:
    cluster = Cluster(4, 5, loss=0)
    cluster.settle()
    heard: list[NodeState] = []
    cluster.all[1].gossip._on_report = lambda report: heard.append(report.state)
    cluster.all[1].paused = True
    cluster.run(30)
    assert len(cluster.all[0].gossip.running) == 4
    cluster.all[1].resume()
    cluster.settle()
    assert {*heard} <= {NodeState.ALIVE}


@pytest.mark.parametrize("seed", seeds(2, 200))
def test_nodes_know_whether_another_one_could_serve(seed: int) -> None:
    cluster = Cluster(seed, 20)
    cluster.settle()
    views = [item.gossip for item in cluster.all]
    assert not any(view.has_eligible_peer for view in views)
    views[7].set_eligible(True)
    cluster.run(SETTLE_S)
    # Lost packets can make it a suspect for a moment, and a suspect doesn't count.
    deadline = cluster.network.now + SETTLE_S
    while [view.has_eligible_peer for view in views] != [number != 7 for number in range(20)]:
        assert cluster.network.now < deadline
        cluster.run(0.1)
    views[7].set_eligible(False)
    cluster.run(SETTLE_S)
    assert not any(view.has_eligible_peer for view in views)
    views[7].set_eligible(True)
    cluster.run(SETTLE_S)
    cluster.all[7].stop()
    cluster.settle()
    assert not any(view.has_eligible_peer for view in views)


def test_only_nodes_that_fail_count_as_harmed() -> None:
    """The workers of a node go on while its member restarts, or after it has left in order."""
    cluster = Cluster(1, 5, loss=0.0)
    cluster.settle()
    judge, crashed, restarted, left, working = cluster.all
    crashed.stop()
    restarted.stop()
    left.leave()
    cluster.settle()
    restarted.start()
    cluster.settle()
    assert judge.gossip.responsive_addresses == {item.address for item in (restarted, working)}
