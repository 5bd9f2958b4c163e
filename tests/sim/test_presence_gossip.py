"""Presence gossip converges, stays bounded, and forgets dead processes but no living ones."""

import pytest

from hearth.core.cluster.presence import gossip, table
from hearth.core.cluster.presence.gossip import IDLE_ROUND_S, ORIGIN_TIMEOUT_S
from tests.sim.presence_network import PresenceNetwork, measure_convergence
from tests.support.sizes import seeds, size

TIMEOUT_ROUNDS = int(ORIGIN_TIMEOUT_S / IDLE_ROUND_S)


@pytest.fixture
def small_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gossip, "MAX_UPDATES", 5)
    monkeypatch.setattr(table, "PAGE_SIZE", 4)


@pytest.mark.parametrize("seed", seeds(1, 10))
def test_100_nodes_agree_within_10_rounds_despite_loss_and_a_split(seed: int) -> None:
    assert max(measure_convergence(100, seed).values()) <= 10


@pytest.mark.usefixtures("small_pages")
@pytest.mark.parametrize("seed", seeds(3, 100))
def test_tables_end_up_true_after_random_faults(seed: int) -> None:
    network = PresenceNetwork(5, seed, loss=0.2)
    rng, truth = network.rng, {number: {number + 1: "online"} for number in network.nodes}
    for _ in range(120):
        number, fault = rng.randrange(5), rng.random()
        if fault < 0.03:
            network.start(number)
            truth[number] = {}
        elif fault < 0.1:
            network.nodes[number].restart_relay(network.now)
        elif fault < 0.16:
            network.can_reach = lambda source, target, cut=number: (source < cut) == (target < cut)
        for user_id in rng.sample(range(1, 20), 3):
            truth[number][user_id] = rng.choice(["online", "idle", "dnd", None])
            network.nodes[number].set_status(user_id, truth[number][user_id])
        network.run(round_s=IDLE_ROUND_S)
    network.can_reach = lambda source, target: True
    network.run(3 * TIMEOUT_ROUNDS, IDLE_ROUND_S)
    expected = {
        user_id: statuses
        for user_id in range(1, 20)
        if (statuses := sorted(filter(None, (rows.get(user_id) for rows in truth.values()))))
    }
    for node in network.nodes.values():
        assert (node.statuses(), node.table.count_people()) == (expected, len(expected))


def test_ended_sessions_leave_no_history() -> None:
    network = PresenceNetwork(2, 0)
    node, sizes = network.nodes[0], set()
    for user_id in range(100, 200):
        node.set_status(user_id - 1, None)
        node.set_status(user_id, "online")
        network.run()
        sizes.add((len(network.nodes[1].store.rows), len(node.origin.delta(0).updates)))
    assert len(sizes) == 1


def test_an_idle_cluster_slows_down_and_sends_only_digests() -> None:
    network = PresenceNetwork(size(10, 100), 0, loss=0.1)
    network.run(15)
    network.updates_sent = 0
    network.run(3 * TIMEOUT_ROUNDS, IDLE_ROUND_S)
    assert network.updates_sent == 0
    assert {node.gossip.wake_at for node in network.nodes.values()} == {network.now + IDLE_ROUND_S}


def test_a_rolling_restart_does_not_keep_a_dead_nodes_users_online() -> None:
    network = PresenceNetwork(4, 0)
    network.rounds_until_agreement()
    del network.nodes[3]
    for turn in range(12):
        network.start(turn % 3)
        network.run(2, IDLE_ROUND_S)
        if turn == 5:
            assert all(4 in node.statuses() for node in network.nodes.values())
    assert not any(4 in node.statuses() for node in network.nodes.values())


def test_a_node_that_was_frozen_drops_nobody_and_revives_nobody() -> None:
    network = PresenceNetwork(4, 0)
    network.rounds_until_agreement()
    frozen, witness = network.nodes.pop(0), network.nodes[1]
    del network.nodes[3]
    network.run(2 * TIMEOUT_ROUNDS, IDLE_ROUND_S)
    assert witness.statuses().keys() == {2, 3}
    network.nodes[0] = frozen
    frozen.changes.clear()
    witness.changes.clear()
    network.run(2 * TIMEOUT_ROUNDS, IDLE_ROUND_S)
    assert [user_id for changes in frozen.changes for user_id in changes.users] == [4]
    assert [user_id for changes in witness.changes for user_id in changes.users] == [1]


@pytest.mark.usefixtures("small_pages")
def test_a_new_node_fetches_a_backlog_at_once_and_then_is_complete() -> None:
    network = PresenceNetwork(1, 0)
    for user_id in range(2, 61):
        network.nodes[0].set_status(user_id, "online")
    new = network.start(1)
    assert not new.gossip.is_complete
    network.run(3)
    assert (len(new.statuses()), new.gossip.is_complete) == (60, True)
