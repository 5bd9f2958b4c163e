"""Rooms of a cluster on a test clock: old rights, tokens that wait, and adopted voice states."""

import asyncio

import pytest
from msgspec.structs import replace

from hearth.actions.voice.seats import keep_voice
from hearth.core.voice_nodes import ADOPT_S, TICK_S, VoiceNode
from hearth.net.voice.asking import ask
from hearth.net.voice.heartbeat import TRUST_S, Heartbeat
from hearth.net.voice.placing import Placing
from hearth.sfu.room import Peer
from tests.doors.inside import ANN, BOB, DEN
from tests.doors.test_voice_door import TALK, Hall
from tests.doors.test_voice_door import voice_env as voice_env

HERE = VoiceNode(id="here", name="here", address=("127.0.0.1", 1), region="west")


class Rooms:
    """An owner that places rooms, and the node `HERE`."""

    def __init__(self, voice_env: Hall) -> None:
        self.voice_env, self.world = voice_env, voice_env.inside.world
        voice_env.door.node = HERE.id
        self.placing = Placing(self.world, "owner")
        self.heartbeat = Heartbeat(voice_env.door, HERE, lambda: asyncio.sleep(0))

    async def run(self, seconds: float, beating: VoiceNode = HERE) -> None:
        """Let time pass for the owner, which hears one node."""
        for _ in range(int(seconds / TICK_S)):
            await ask(self.world, "hear_voice_node", beating)
            self.placing.tick()
        await self.voice_env.inside.settle()


@pytest.fixture
def rooms(voice_env: Hall) -> Rooms:
    return Rooms(voice_env)


async def test_rooms_are_silent_while_their_node_hears_no_owner(
    voice_env: Hall, rooms: Rooms
) -> None:
    await rooms.heartbeat.beat()
    seat, line = await voice_env.enter(
        await voice_env.join(await voice_env.inside.connect(f"token{BOB}"))
    )
    assert isinstance(seat.peer, Peer)
    for seconds, allowed in ((TRUST_S - 1, True), (2, False)):
        voice_env.inside.clock.seconds += seconds
        rooms.heartbeat.check()
        assert any(seat.peer.may) is allowed
    await rooms.heartbeat.beat()
    assert seat.peer.may.audio_in
    assert line.code is None


async def test_the_token_comes_once_a_node_carries_voice(voice_env: Hall, rooms: Rooms) -> None:
    bob = await voice_env.inside.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    assert not wish.token
    await rooms.run(TICK_S)
    await voice_env.enter(replace(wish, token=dict(bob.take())["VOICE_SERVER_UPDATE"]["token"]))


async def test_a_node_cannot_end_a_stay_that_has_moved(voice_env: Hall, rooms: Rooms) -> None:
    await rooms.run(TICK_S)
    seat, line = await voice_env.enter(
        await voice_env.join(await voice_env.inside.connect(f"token{BOB}"))
    )
    await rooms.run(2, replace(HERE, id="there", name="there"))
    assert line.code == 4014
    for node, places in (("here", {BOB: TALK}), ("there", {})):
        at = {"home_id": DEN, "user_id": BOB, "session_id": seat.session_id, "node": node}
        await ask(rooms.world, "leave_voice", **at)
        await voice_env.wait(61)
        assert voice_env.places == places


async def test_adopted_people_need_access_and_a_gateway_session(
    voice_env: Hall, rooms: Rooms
) -> None:
    await rooms.run(TICK_S)
    await voice_env.join(await voice_env.inside.connect(f"token{BOB}"))
    [kept] = keep_voice(rooms.world)
    stranger = DEN + 99
    kept.states = [replace(kept.states[0], user_id=i, session="lost") for i in (ANN, BOB, stranger)]
    await ask(rooms.world, "adopt_voice", kept, home_id=DEN)
    await rooms.run(TICK_S)
    assert voice_env.places == {ANN: TALK, BOB: TALK}
    await rooms.run(ADOPT_S)
    assert voice_env.places == {BOB: TALK}
