"""The rule that places voice rooms on the nodes of a cluster."""

from types import SimpleNamespace

from msgspec.structs import replace

from hearth.core.commits import Commit
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import (
    ADOPTION_WINDOW_S,
    HEARTBEAT_INTERVAL_S,
    MIN_UPTIME_S,
    NODE_TTL_S,
    TICK_INTERVAL_S,
    VoiceNode,
    VoiceNodeRegistry,
)


def node(name: str, region: str = "west") -> VoiceNode:
    return VoiceNode(id=name, name=name, address=("127.0.0.1", 1), region=region)


OWN, ONE, TWO, FAR = node("own"), node("one"), node("two"), node("far", "east")


def run(nodes: VoiceNodeRegistry, seconds: float, *beating: VoiceNode) -> bool:
    """Let time pass in which some nodes send heartbeats. Return whether rooms were placed again."""
    changed = False
    for _ in range(int(seconds / TICK_INTERVAL_S)):
        for item in beating:
            nodes.record_heartbeat(item)
        changed |= nodes.tick()
    return changed


def steady(*beating: VoiceNode) -> VoiceNodeRegistry:
    nodes = VoiceNodeRegistry("own")
    nodes.apply_commit(Commit(9, 0, 1, [state(9, "elsewhere")]))
    run(nodes, MIN_UPTIME_S + 1, *beating)
    return nodes


def state(user_id: int, on: str) -> VoiceState:
    return VoiceState(
        home_id=1, user_id=user_id, channel_id=2, session_id="", session="", endpoint="",
        joined_at_ms=0, node=on,
    )  # fmt: skip


def test_new_rooms_go_to_the_fewest_users_per_core() -> None:
    nodes = steady(OWN, ONE, TWO)
    nodes.apply_commit(Commit(1, 0, 1, [state(1, "one"), state(2, "one"), state(3, "two")]))
    assert nodes.choose_node(None) == "two"
    assert nodes.choose_node(None, "one") == "one"
    nodes.record_heartbeat(replace(ONE, cores=4))
    assert nodes.choose_node(None) == "one"
    nodes.apply_commit(Commit(1, 0, 2, delete=[state(3, "two")]))
    assert nodes.choose_node(None) == "two"


def test_the_region_counts_more_than_avoiding_the_leader() -> None:
    nodes = steady(OWN, FAR)
    assert nodes.choose_node(None, "own") == "far"
    assert nodes.choose_node("west", "far") == "own"
    assert nodes.choose_node("moon") == "far"


def place(nodes: VoiceNodeRegistry, region: str | None, nearby: str | None, on: str = "") -> str:
    """Place the room of a channel with this `rtc_region`. It may be `on` a node already."""
    channels = {2: SimpleNamespace(rtc_region=region)}
    snapshot = SimpleNamespace(channels=channels, voice_states={1: state(1, on)})
    return nodes.place_room(snapshot, 2, nearby)


def test_an_automatic_call_starts_near_its_first_caller() -> None:
    nodes = steady(OWN, FAR)
    for automatic in (None, "us-west"):  # Bots name Discord's regions.
        assert [place(nodes, automatic, at) for at in ("west", "east")] == ["own", "far"]
    assert place(nodes, "east", "west") == "far"
    assert place(nodes, None, "a region without voice") == "far"


def test_an_automatic_call_stays_in_its_region_while_that_has_a_node() -> None:
    assert place(steady(OWN, FAR), None, "east", on="own") == "own"
    nodes = steady(OWN, ONE, FAR)
    assert place(nodes, None, None, on="own") == "one"
    run(nodes, 2, OWN, FAR)
    assert place(nodes, None, None, on="one") == "own"
    run(nodes, 4, FAR)
    assert place(nodes, None, None, on="own") == "far"


def test_rooms_leave_a_silent_region_and_return_once_it_is_steady() -> None:
    nodes = steady(ONE, FAR)
    assert not run(nodes, 0.5, ONE)
    assert nodes.choose_node("east", "far") == "far"
    assert run(nodes, 0.75, ONE)
    assert nodes.choose_node("east", "far") == "one"
    assert nodes.regions() == ["east", "west"]
    run(nodes, MIN_UPTIME_S - 1, ONE, FAR)
    assert nodes.choose_node("east", "one") == "one"
    assert run(nodes, 2, ONE, FAR)
    assert nodes.choose_node("east", "one") == "far"
    run(nodes, NODE_TTL_S, ONE)
    assert nodes.regions() == ["west"]


def test_a_node_that_stops_loses_its_rooms_at_once() -> None:
    nodes = steady(OWN, ONE)
    assert run(nodes, TICK_INTERVAL_S, replace(ONE, leaving=True))
    assert nodes.choose_node(None, "one") == "own"


def test_a_leader_that_is_cut_off_moves_nothing_until_its_lease_is_over() -> None:
    nodes = steady(OWN, ONE, TWO)
    run(nodes, 2.5, OWN)
    assert nodes.choose_node(None, "one") == "one"
    assert run(nodes, 1, OWN)
    assert nodes.choose_node(None, "one") == "own"


def test_a_new_leader_waits_for_the_node_of_a_room() -> None:
    nodes = VoiceNodeRegistry("own")
    assert nodes.choose_node(None) == ""
    run(nodes, 1, ONE)
    assert nodes.choose_node(None, "two") == "two"
    assert run(nodes, 1.5, ONE)
    assert nodes.choose_node(None, "two") == "one"


def test_a_new_leader_brings_nobody_back_who_has_left() -> None:
    nodes, ann, bob = VoiceNodeRegistry("own"), state(1, "one"), state(2, "one")
    nodes.acquire({2})
    assert not nodes.can_adopt(bob)
    nodes.acquire({1})
    nodes.apply_commit(Commit(1, 0, 1, [ann]))
    nodes.apply_commit(Commit(1, 0, 2, delete=[ann]))
    assert (nodes.can_adopt(ann), nodes.can_adopt(bob)) == (False, True)
    run(nodes, ADOPTION_WINDOW_S)
    assert (nodes.can_adopt(ann), nodes.can_adopt(bob)) == (False, False)


def test_a_partition_that_returns_adopts_its_calls_again() -> None:
    nodes, ann = steady(ONE), state(1, "one")
    nodes.acquire({1})
    nodes.apply_commit(Commit(1, 0, 1, [ann]))
    assert nodes.record_heartbeat(ONE).aggregate_ids == [1]
    nodes.release({1})
    assert nodes.record_heartbeat(ONE).aggregate_ids == []
    assert not nodes.aggregates_of(ann.user_id)
    nodes.acquire({1})
    assert nodes.can_adopt(ann)


def test_a_leader_without_rooms_needs_fewer_heartbeats() -> None:
    nodes = VoiceNodeRegistry("own")
    interval_s = nodes.record_heartbeat(ONE).interval_s
    assert interval_s > HEARTBEAT_INTERVAL_S
    run(nodes, interval_s)
    assert nodes.choose_node(None) == "one"
    nodes.apply_commit(Commit(1, 0, 1, [state(1, "one")]))
    assert nodes.record_heartbeat(ONE).interval_s == HEARTBEAT_INTERVAL_S


def test_leaders_put_their_first_rooms_on_different_nodes() -> None:
    registries = [VoiceNodeRegistry(leader.name) for leader in (OWN, ONE, TWO)]
    for nodes in registries:
        run(nodes, 1, OWN, ONE, TWO)
    assert {nodes.choose_node(None) for nodes in registries} == {"own", "one", "two"}
