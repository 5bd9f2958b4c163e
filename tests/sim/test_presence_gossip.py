"""Presence converges, reaches only its watchers, and forgets dead processes but no living ones."""

import pytest

from hearth.core.cluster.presence.records import topic_partition, view_topic
from hearth.core.cluster.presence.router import assign_homes
from hearth.runtime.presence import uplink
from tests.sim.presence_network import GUILD, PresenceNetwork, SimulatedNode, measure_convergence
from tests.support.sizes import seeds, size

GUILDS = range(GUILD, GUILD + 20)
"""Enough for every node to be the home of one."""

USERS = range(1, 13)


def watch_all(node: SimulatedNode) -> SimulatedNode:
    for guild_id in GUILDS:
        node.worker.load(guild_id)
        if node.leader.runtime.leads(guild_id):
            node.leader.load(guild_id, USERS)
    node.worker.presence.demands.append(lambda: USERS)
    node.worker.uplink.watch(USERS)
    return node


def record_events(*nodes: SimulatedNode) -> set[tuple[int, str | None]]:
    events = set()
    for process in (process for node in nodes for process in node.processes.values()):
        process.presence.guilds.listeners.append(
            lambda guild, e, quiet: events.add((e.id, e.presence and e.presence.status))
        )
    return events


def assert_shown(network: PresenceNetwork, expected: dict[int, str]) -> None:
    for node in network.nodes.values():
        assert {i: p.status for i in USERS if (p := node.worker.presence.get(i))} == expected
        for process in node.processes.values():
            for guild_id in process.runtime.aggregates:
                assert process.statuses(guild_id) == expected


@pytest.fixture
def network() -> PresenceNetwork:
    """Four nodes, each with a user whose ID is its number."""
    network = PresenceNetwork(4)
    assert {assign_homes(frozenset(network.nodes))[topic_partition(i)] for i in GUILDS} == {
        1,
        2,
        3,
        4,
    }
    for number, node in network.nodes.items():
        watch_all(node).worker.show(number, "online", GUILDS)
    network.run(18)
    return network


@pytest.mark.parametrize("seed", seeds(1, 10))
def test_nodes_agree_within_10_rounds_despite_loss_and_a_split(seed: int) -> None:
    assert max(measure_convergence(size(20, 100), seed).values()) <= 10


@pytest.mark.parametrize("seed", seeds(3, 100))
def test_presences_end_up_true_after_random_faults(seed: int, monkeypatch) -> None:
    monkeypatch.setattr(uplink, "MAX_RESENT", 50)
    network = PresenceNetwork(5, seed, loss=0.2)
    rng, nodes = network.rng, {i: watch_all(node) for i, node in network.nodes.items()}
    truth = {number: {} for number in nodes}
    for _ in range(70):
        number, fault = rng.randint(1, 5), rng.random()
        if fault < 0.04:
            nodes[number], truth[number] = watch_all(SimulatedNode(network, number, 1)), {}
            network.nodes = dict(nodes)
        elif fault < 0.1:
            nodes[number].restart_relay()
        elif fault < 0.16:
            network.connect(lambda one, other, cut=number: (one < cut) == (other < cut))
        elif fault < 0.2:
            network.connect(lambda one, other, hub=number: hub in (one, other))
        elif fault < 0.25:
            network.nodes = {i: node for i, node in nodes.items() if i != number}
        elif fault < 0.35:
            nodes[number].skew_s = rng.uniform(-3600, 3600)
        for user_id in rng.sample(USERS, 2):
            status = truth[number][user_id] = rng.choice(["idle", "dnd", "invisible", None, None])
            nodes[number].worker.show(user_id, status, GUILDS)
        network.run(1)
    network.nodes, network.loss = nodes, 0.0
    network.connect()
    network.run(30)
    sessions = {i: {rows.get(i) for rows in truth.values()} - {None} for i in USERS}
    assert_shown(network, {i: min(each) for i, each in sessions.items() if each - {"invisible"}})
    for node in nodes.values():
        assert node.leader.presence.is_complete
        assert node.leader.presence.count_people() == sum(map(bool, sessions.values()))


def test_a_dead_nodes_users_go_offline_unless_they_resume(network: PresenceNetwork) -> None:
    network.nodes[4].worker.show(5, "idle", GUILDS, "moving")
    network.run(1)
    del network.nodes[4]
    events = record_events(*network.nodes.values())
    network.run(10)
    network.nodes[1].worker.show(5, "idle", GUILDS, "moving")
    assert not events
    network.run(14)
    assert events == {(4, None)}
    assert_shown(network, {1: "online", 2: "online", 3: "online", 5: "idle"})


def test_restarting_relays_cause_no_event(network: PresenceNetwork) -> None:
    network.nodes[1].worker.show(2, "dnd", GUILDS)
    network.run(1)
    events = record_events(*network.nodes.values())
    for node in network.nodes.values():
        node.restart_relay()
        network.greet()
        network.run(3, 0.05)
    network.run(20)
    assert not events


def test_a_rolling_restart_does_not_keep_a_dead_nodes_users_online(network: PresenceNetwork):
    del network.nodes[4]
    for turn in range(16):
        network.nodes[turn % 3 + 1].restart_relay()
        network.greet()
        network.run(2.5)
    assert_shown(network, dict.fromkeys((1, 2, 3), "online"))


def test_a_node_that_was_frozen_drops_nobody_and_revives_nobody(network: PresenceNetwork) -> None:
    frozen, _ = network.nodes.pop(1), network.nodes.pop(4)
    network.run(30)
    assert_shown(network, {2: "online", 3: "online"})
    network.nodes[1] = frozen
    own, others = record_events(frozen), record_events(network.nodes[2])
    network.run(30)
    assert (own, others) == ({(4, None)}, {(1, "online")})


def test_two_nodes_without_a_connection_see_each_other(network: PresenceNetwork) -> None:
    events = record_events(*network.nodes.values())
    network.connect(lambda one, other: {one, other} != {1, 2})
    network.run(30)
    network.nodes[1].worker.show(1, "idle", GUILDS)
    network.run(2)
    assert events == {(1, "idle")}
    assert_shown(network, {1: "idle", 2: "online", 3: "online", 4: "online"})


@pytest.mark.parametrize("skew_s", [-3600, 3600])
def test_a_session_moves_between_wrong_clocks(network: PresenceNetwork, skew_s: int) -> None:
    old, new = network.nodes[1], network.nodes[2]
    assert new.worker.uplink.history.is_complete(view_topic(GUILD), new.wall())
    old.skew_s = skew_s
    for node, status in (old, "online"), (new, "dnd"), (old, None):
        node.worker.show(5, status, GUILDS, "moving")
        network.run(2)
    assert_shown(network, dict.fromkeys(network.nodes, "online") | {5: "dnd"})
    assert not new.worker.uplink.history.is_complete(view_topic(GUILD), new.wall())


def test_a_worker_holds_only_what_it_still_needs(network: PresenceNetwork) -> None:
    worker, other = network.nodes[1].worker, network.nodes[2].worker
    worker.presence.demands.clear()
    worker.runtime.aggregates.clear()
    for user_id in range(100, 110):
        other.show(user_id, "online", GUILDS)
        other.show(user_id, None, GUILDS)
    network.run(65)
    assert (worker.uplink.watched, [*worker.presence.table.users]) == (set(), [1])
    for node in network.nodes.values():
        assert max(*node.router.home.table.users, *node.leader.presence.table.users) == 4
        assert not any(peer.unacknowledged for peer in node.router.gossip.live.values())
    worker.uplink.receive = (notices := []).append
    other.show(2, "idle", GUILDS)
    network.run(2)
    assert not notices
