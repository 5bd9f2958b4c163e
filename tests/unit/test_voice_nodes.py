"""The rule that places voice rooms on the nodes of a cluster."""

from msgspec.structs import replace

from hearth.core.commits import Commit
from hearth.core.models.voice import VoiceState
from hearth.core.voice_nodes import (
    ADOPT_S,
    BEAT_S,
    FORGET_S,
    STEADY_S,
    TICK_S,
    VoiceNode,
    VoiceNodes,
)


def node(name: str, region: str = "west") -> VoiceNode:
    return VoiceNode(id=name, name=name, address=("127.0.0.1", 1), region=region)


OWN, ONE, TWO, FAR = node("own"), node("one"), node("two"), node("far", "east")


def run(nodes: VoiceNodes, seconds: float, *beating: VoiceNode) -> bool:
    """Let time pass in which some nodes send heartbeats. Return whether rooms were placed again."""
    changed = False
    for _ in range(int(seconds / TICK_S)):
        for each in beating:
            nodes.hear(each)
        changed |= nodes.tick()
    return changed


def steady(*beating: VoiceNode) -> VoiceNodes:
    nodes = VoiceNodes("own")
    run(nodes, STEADY_S + 1, *beating)
    return nodes


def state(user_id: int, on: str) -> VoiceState:
    return VoiceState(
        home_id=1, user_id=user_id, channel_id=2, session_id="", session="", endpoint="",
        joined_at_ms=0, node=on,
    )  # fmt: skip


def test_new_rooms_go_to_the_fewest_people_per_core() -> None:
    nodes = steady(OWN, ONE, TWO)
    nodes.learn(Commit(1, 0, 1, [state(1, "one"), state(2, "one"), state(3, "two")]))
    assert nodes.choose(None) == "two"
    assert nodes.choose(None, "one") == "one"
    nodes.hear(replace(ONE, cores=4))
    assert nodes.choose(None) == "one"
    nodes.learn(Commit(1, 0, 2, delete=[state(3, "two")]))
    assert nodes.choose(None) == "two"


def test_the_region_counts_more_than_avoiding_the_owner() -> None:
    nodes = steady(OWN, FAR)
    assert nodes.choose(None, "own") == "far"
    assert nodes.choose("west", "far") == "own"
    assert nodes.choose("moon") == "far"


def test_rooms_leave_a_silent_region_and_return_once_it_is_steady() -> None:
    nodes = steady(ONE, FAR)
    assert not run(nodes, 0.5, ONE)
    assert nodes.choose("east", "far") == "far"
    assert run(nodes, 0.75, ONE)
    assert nodes.choose("east", "far") == "one"
    assert nodes.regions() == ["east", "west"]
    run(nodes, STEADY_S - 1, ONE, FAR)
    assert nodes.choose("east", "one") == "one"
    assert run(nodes, 2, ONE, FAR)
    assert nodes.choose("east", "one") == "far"
    run(nodes, FORGET_S, ONE)
    assert nodes.regions() == ["west"]


def test_a_node_that_stops_loses_its_rooms_at_once() -> None:
    nodes = steady(OWN, ONE)
    assert run(nodes, TICK_S, replace(ONE, leaving=True))
    assert nodes.choose(None, "one") == "own"


def test_an_owner_that_is_cut_off_moves_nothing_until_its_lease_is_over() -> None:
    nodes = steady(OWN, ONE, TWO)
    run(nodes, 2.5, OWN)
    assert nodes.choose(None, "one") == "one"
    assert run(nodes, 1, OWN)
    assert nodes.choose(None, "one") == "own"


def test_a_new_owner_waits_for_the_node_of_a_room() -> None:
    nodes = VoiceNodes("own")
    assert nodes.choose(None) == ""
    run(nodes, 1, ONE)
    assert nodes.choose(None, "two") == "two"
    assert run(nodes, 1.5, ONE)
    assert nodes.choose(None, "two") == "one"


def test_a_new_owner_brings_nobody_back_who_has_left() -> None:
    nodes, ann, bob = VoiceNodes("own"), state(1, "one"), state(2, "one")
    nodes.learn(Commit(1, 0, 1, [ann]))
    nodes.learn(Commit(1, 0, 2, delete=[ann]))
    assert (nodes.adopts(ann), nodes.adopts(bob)) == (False, True)
    run(nodes, ADOPT_S)
    assert (nodes.adopts(ann), nodes.adopts(bob)) == (False, False)


def test_a_node_hangs_only_after_more_than_a_second_without_notice() -> None:
    nodes = steady(OWN, ONE, TWO, FAR)
    nodes.hear(replace(FAR, leaving=True))
    nodes.hear(ONE)
    run(nodes, 1 + BEAT_S, OWN, TWO)
    assert not nodes.hangs("one")
    run(nodes, TICK_S, OWN, TWO)
    assert [name for name in ("one", "two", "far", "unknown") if nodes.hangs(name)] == ["one"]
    nodes.hear(replace(ONE, id="restarted"))
    assert not nodes.hangs("one")


def test_an_owner_that_hears_nobody_blames_no_node() -> None:
    nodes = steady(OWN, ONE, TWO)
    run(nodes, 2, OWN)
    assert not nodes.hangs("one")
