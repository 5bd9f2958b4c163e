"""Voice rooms in a cluster: stale permissions, pending tokens and adopted voice states."""

import asyncio

import pytest
from msgspec.structs import replace

from hearth.actions.voice.calls import end_call
from hearth.actions.voice.participants import collect_voice_states, leave_voice, pass_voice
from hearth.actions.voice.placement import adopt_voice, hear_voice_node
from hearth.core.operations import OPERATIONS
from hearth.core.voice.placement import TICK_INTERVAL_S, VoiceNode
from hearth.net.voice.dispatch import call_as_system
from hearth.net.voice.heartbeat import LEADER_TIMEOUT_S, VoiceNodeHeartbeat
from hearth.net.voice.placement import RoomPlacer
from hearth.sfu.room import Peer
from tests.support.integration.gateway import ANN, BOB, GUILD_ID
from tests.support.integration.voice_connections import TALK, VoiceEnv
from tests.support.integration.voice_connections import voice_env as voice_env

HERE = VoiceNode(id="here", name="here", address=("127.0.0.1", 1), region="west")


class Rooms:
    """A leader that places rooms, and the node `HERE`."""

    def __init__(self, voice_env: VoiceEnv) -> None:
        self.voice_env, self.runtime = voice_env, voice_env.gateway_env.runtime
        voice_env.voice_gateway.node = HERE.id
        self.placing = RoomPlacer(self.runtime, "owner")
        self.heartbeat = VoiceNodeHeartbeat(voice_env.voice_gateway, HERE, lambda: asyncio.sleep(0))

    async def run(self, seconds: float, beating: VoiceNode = HERE) -> None:
        """Let time pass for the leader, which hears one node."""
        for _ in range(int(seconds / TICK_INTERVAL_S)):
            await call_as_system(self.runtime, hear_voice_node, beating)
            self.placing.tick()
        await self.voice_env.gateway_env.settle()


@pytest.fixture
def rooms(voice_env: VoiceEnv) -> Rooms:
    return Rooms(voice_env)


async def test_rooms_are_silent_while_their_node_hears_no_leader(
    voice_env: VoiceEnv, rooms: Rooms
) -> None:
    await rooms.heartbeat.send()
    participant, line = await voice_env.enter(
        await voice_env.join(await voice_env.gateway_env.connect(f"token{BOB}"))
    )
    assert isinstance(participant.peer, Peer)
    await rooms.heartbeat.send()
    for seconds, allowed in ((LEADER_TIMEOUT_S - 1, True), (2, False)):
        voice_env.gateway_env.clock.seconds += seconds
        rooms.heartbeat.check()
        assert (True in participant.peer.permissions) is allowed
    await rooms.heartbeat.send()
    rooms.heartbeat.check()
    assert participant.peer.permissions.audio_in
    assert line.code is None


async def test_the_token_comes_once_a_node_carries_voice(voice_env: VoiceEnv, rooms: Rooms) -> None:
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    assert not wish.token
    await rooms.run(TICK_INTERVAL_S)
    await voice_env.enter(replace(wish, token=dict(bob.take())["VOICE_SERVER_UPDATE"]["token"]))


@pytest.mark.parametrize("flaw", [None, "same leader", "forged", "expired"])
async def test_the_next_leader_accepts_a_token_once(
    voice_env: VoiceEnv, rooms: Rooms, monkeypatch: pytest.MonkeyPatch, flaw: str | None
) -> None:
    monkeypatch.setattr("hearth.net.voice.gateway.ADOPTION_DELAY_S", 0)
    await rooms.run(TICK_INTERVAL_S)
    request = await voice_env.join(await voice_env.gateway_env.connect(f"token{BOB}"))
    rooms.runtime.aggregates[GUILD_ID].tickets.clear()
    if flaw != "same leader":
        monkeypatch.setattr(rooms.runtime, "require_led", lambda aggregate: 1)  # The next epoch.
    if flaw == "forged":
        request = replace(request, token=f"x{request.token}")
    if flaw == "expired":
        voice_env.gateway_env.clock.seconds += 61
    assert (await voice_env.voice_gateway.join(request) is None) == (flaw is not None)
    assert await voice_env.voice_gateway.join(request) is None


async def test_a_node_cannot_end_a_stay_that_has_moved(voice_env: VoiceEnv, rooms: Rooms) -> None:
    await rooms.run(TICK_INTERVAL_S)
    participant, line = await voice_env.enter(
        await voice_env.join(await voice_env.gateway_env.connect(f"token{BOB}"))
    )
    await rooms.run(2, replace(HERE, id="there", name="there"))
    assert line.code == 4014
    for node, places in (("here", {BOB: TALK}), ("there", {})):
        at = {
            "home_id": GUILD_ID,
            "user_id": BOB,
            "session_id": participant.session_id,
            "node": node,
        }
        await call_as_system(rooms.runtime, leave_voice, **at)
        await voice_env.wait(61)
        assert voice_env.places == places


async def test_adopted_users_need_access_and_a_gateway_session(
    voice_env: VoiceEnv, rooms: Rooms
) -> None:
    await rooms.run(TICK_INTERVAL_S)
    await voice_env.join(await voice_env.gateway_env.connect(f"token{BOB}"))
    [kept] = collect_voice_states(rooms.runtime)
    stranger = GUILD_ID + 99
    kept.states = [replace(kept.states[0], user_id=i, session="lost") for i in (ANN, BOB, stranger)]
    await call_as_system(rooms.runtime, adopt_voice, kept, home_id=GUILD_ID)
    rooms.placing.end_orphans()
    await rooms.run(TICK_INTERVAL_S)
    assert voice_env.places == {ANN: TALK, BOB: TALK}
    rooms.placing.end_orphans()
    await rooms.run(TICK_INTERVAL_S)
    assert voice_env.places == {BOB: TALK}


@pytest.mark.parametrize(
    ("calls", "tokens", "is_streaming"),
    [
        (["readmit", "readmit"], 1, False),
        (["readmit another connection"], 0, False),
        (["transfer"], 1, False),
        (["transfer", "expire the lost session"], 1, False),
        (["share", "unshare"], 0, False),
        (["share", "unshare", "share"], 0, True),
    ],
)
async def test_calls_that_overtake_an_adoption_take_effect(
    voice_env: VoiceEnv, rooms: Rooms, calls: list[str], tokens: int, is_streaming: bool
) -> None:
    env = voice_env.gateway_env
    await rooms.run(TICK_INTERVAL_S)
    await voice_env.join(await env.connect(f"token{ANN}"))
    bob = await env.connect(f"token{BOB}")
    session = "lost" if "transfer" in calls else bob.session.id
    [saved] = collect_voice_states(rooms.runtime)
    saved.states = [replace(saved.states[0], user_id=BOB, session=session, session_id="old")]
    transfer = {"session": "lost", "successor": bob.session.id, "endpoint": "localhost"}
    requests = {
        "readmit": ("readmit_voice", {"session_id": "old"}),
        "readmit another connection": ("readmit_voice", {"session_id": "older"}),
        "transfer": ("pass_voice", transfer),
        "expire the lost session": ("leave_voice", {"session": "lost"}),
        "share": ("set_streaming", {"session_id": "old", "on": 1}),
        "unshare": ("set_streaming", {"session_id": "old", "on": 0}),
    }
    for name, params in (requests[call] for call in calls):
        await call_as_system(
            rooms.runtime, OPERATIONS[name].handler, home_id=GUILD_ID, user_id=BOB, **params
        )
    for _ in range(2):
        await call_as_system(rooms.runtime, adopt_voice, saved, home_id=GUILD_ID)
    await env.settle()
    assert [name for name, _ in bob.take()].count("VOICE_SERVER_UPDATE") == tokens
    state = rooms.runtime.aggregates[GUILD_ID].snapshot.voice_states[BOB]
    assert (state.session, state.self_stream) == (bob.session.id, is_streaming)


@pytest.mark.parametrize(
    "change", ["none", "leave", "inherit and leave", "hang up", "other node", "end call", "ban"]
)
async def test_adoption_undoes_no_change(voice_env: VoiceEnv, rooms: Rooms, change: str) -> None:
    env = voice_env.gateway_env
    await rooms.run(TICK_INTERVAL_S)
    ann, bob = await env.connect(f"token{ANN}"), await env.connect(f"token{BOB}")
    await voice_env.join(ann)
    [kept] = collect_voice_states(rooms.runtime)
    kept.states = [replace(kept.states[0], user_id=BOB, session=bob.session.id, session_id="old")]
    if change == "leave":
        await voice_env.join(bob, None)
    elif change == "inherit and leave":
        kept.states = [replace(kept.states[0], session="lost")]
        at = {"user_id": BOB, "session": "lost", "successor": bob.session.id, "endpoint": "a"}
        await call_as_system(rooms.runtime, pass_voice, home_id=GUILD_ID, **at)
        await voice_env.join(bob, None)
    elif change in ("hang up", "other node"):
        at = {"user_id": BOB, "session_id": "old", "node": "here" if change == "hang up" else "x"}
        await call_as_system(rooms.runtime, leave_voice, home_id=GUILD_ID, **at)
    elif change == "end call":
        await call_as_system(rooms.runtime, end_call, home_id=GUILD_ID)
    elif change == "ban":
        await env.call("ban_user_from_guild", ANN, guild_id=GUILD_ID, user_id=BOB)
    await env.settle()
    ann.take()
    for _ in range(2):  # From the session's worker, and from the room's.
        await call_as_system(rooms.runtime, adopt_voice, kept, home_id=GUILD_ID)
    await env.settle()
    stays = change in ("none", "other node")
    assert (BOB in voice_env.places) == stays
    assert [state["channel_id"] for _, state in ann.take()] == [str(TALK) if stays else None]


async def test_rooms_stay_while_the_bus_is_away(voice_env: VoiceEnv, rooms: Rooms) -> None:
    await rooms.run(TICK_INTERVAL_S)
    await voice_env.join(await voice_env.gateway_env.connect(f"token{BOB}"))
    rooms.runtime.voice.has_bus = lambda: False
    await rooms.run(2, replace(HERE, id="there", name="there"))
    assert collect_voice_states(rooms.runtime)[0].states[0].node == HERE.id
