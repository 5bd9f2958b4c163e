"""Timeouts and permissions of voice connections, on a test clock."""

from collections.abc import AsyncIterator

import pytest

from hearth.core.models.channels import Channel
from hearth.core.permissions import P
from hearth.core.ports.voice import Media, MediaListener, MediaSettings
from hearth.net.voice.conversation import Identify, Resume
from hearth.net.voice.door import PRIORITY, VoiceDoor
from hearth.net.voice.seat import Seat
from hearth.sfu.media import open_media
from hearth.sfu.room import Peer
from hearth.sfu.udp import bound
from tests.doors.inside import ANN, BOB, DEN, Client, Inside

TALK, AWAY = DEN + 5, DEN + 6


class Line:
    """A client's socket that records received messages."""

    def __init__(self) -> None:
        self.code: int | None = None
        self.late = False
        self.said: list[bytes] = []

    def write(self, data: bytes) -> None:
        self.said.append(data)

    def close(self, code: int) -> None:
        self.code = code

    def dismiss(self) -> None:
        self.code, self.late = 4014, True


class Hall:
    """A guild with voice channels, a voice gateway, and a media server on a free port."""

    def __init__(self, inside: Inside) -> None:
        self.inside = inside
        self.away: set[int] = set()
        self.door = VoiceDoor(inside.worlds[-1], self._open, away=self.away.__contains__)

    @staticmethod
    async def _open(listener: MediaListener) -> Media:
        settings = MediaSettings(host="127.0.0.1", hosts=())
        return open_media(listener, bound("127.0.0.1", 0), settings)

    async def join(self, client: Client, channel: int | None = TALK) -> Identify:
        """Send op 4, and return the data for identifying."""
        client.take()
        client.say((4, {"guild_id": str(DEN), "channel_id": channel and str(channel)}))
        await self.inside.settle()
        told = dict(client.take())
        state = told.get("VOICE_STATE_UPDATE", {})
        token = told.get("VOICE_SERVER_UPDATE", {}).get("token", "")
        return Identify(DEN, client.session.user_id, state.get("session_id", ""), token)

    async def enter(self, wish: Identify) -> tuple[Seat, Line]:
        """Identify, and return the voice connection with its socket."""
        seat = await self.door.enter(wish)
        assert seat is not None
        line = Line()
        seat.line = line
        return seat, line

    async def wait(self, seconds: float) -> None:
        """Let time pass, and run the cleanup each second."""
        for _ in range(int(seconds)):
            self.inside.clock.seconds += 1.0
            self.door.sweep()
        await self.inside.settle()

    @property
    def places(self) -> dict[int, int]:
        """Return the voice channel of each user."""
        snapshot = self.inside.worlds[-1].homes[DEN].snapshot
        assert snapshot is not None
        return {state.user_id: state.channel_id for state in snapshot.voice_states.values()}


@pytest.fixture
async def voice_env(inside: Inside) -> AsyncIterator[Hall]:
    """Create a guild where bob and ann can talk."""
    await inside.world.save(
        [
            Channel(id=TALK, guild_id=DEN, type=2, name="talk"),
            Channel(id=AWAY, guild_id=DEN, type=2, name="away"),
        ],
        home=DEN,
    )
    made = Hall(inside)
    yield made
    await made.door.close()


async def test_users_who_do_not_connect_leave_the_channel(voice_env: Hall) -> None:
    bob = await voice_env.inside.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    await voice_env.wait(59)
    assert voice_env.places == {BOB: TALK}
    await voice_env.wait(2)
    assert voice_env.places == {}
    # A token is valid for a minute.
    assert await voice_env.door.enter(wish) is None


async def test_a_voice_token_expires(voice_env: Hall) -> None:
    bob = await voice_env.inside.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    voice_env.inside.clock.seconds += 60
    assert await voice_env.door.enter(wish) is None


async def test_users_who_do_not_reconnect_leave_the_channel(voice_env: Hall) -> None:
    bob, ann = (
        await voice_env.inside.connect(f"token{BOB}"),
        await voice_env.inside.connect(f"token{ANN}"),
    )
    seat, line = await voice_env.enter(await voice_env.join(bob))
    other, there = await voice_env.enter(await voice_env.join(ann))
    await voice_env.wait(100)
    assert voice_env.places == {BOB: TALK, ANN: TALK}
    voice_env.door.detach(seat, line)
    await voice_env.wait(14)
    gone = Resume(DEN, seat.session_id, seat.token, seat.sent.last)
    assert voice_env.door.resume(gone) is seat
    assert voice_env.places == {BOB: TALK, ANN: TALK}
    await voice_env.wait(3)
    assert voice_env.places == {ANN: TALK}
    assert voice_env.door.resume(gone) is None
    assert isinstance(seat.peer, Peer)
    assert seat.peer.closed
    assert there.code is None
    assert b'"op":13' in there.said[-1]
    assert voice_env.door.seats == {other.session_id: other}


async def test_idle_users_move_to_the_afk_channel(voice_env: Hall) -> None:
    body = {"afk_channel_id": str(AWAY), "afk_timeout": 60}
    await voice_env.inside.call("update_guild", ANN, body, guild_id=DEN)
    bob = await voice_env.inside.connect(f"token{BOB}")
    seat, line = await voice_env.enter(await voice_env.join(bob))
    await voice_env.wait(200)
    assert voice_env.places == {BOB: TALK}
    voice_env.away.add(BOB)
    voice_env.door.speak(seat, 1)
    await voice_env.wait(50)
    assert voice_env.places == {BOB: TALK}
    await voice_env.wait(20)
    assert voice_env.places == {BOB: AWAY}
    # The client gets a new token and can connect to the AFK channel, where nobody can speak.
    assert (line.code, line.late) == (4014, True)
    told = dict(bob.take())
    token = told["VOICE_SERVER_UPDATE"]["token"]
    again, _ = await voice_env.enter(Identify(DEN, BOB, seat.session_id, token))
    assert again.may.audio_in is False


@pytest.mark.parametrize("how", ["role", "overwrite", "mute", "deaf", "timeout", "kick"])
async def test_permission_changes_apply_before_they_are_announced(
    voice_env: Hall, how: str
) -> None:
    bob = await voice_env.inside.connect(f"token{BOB}")
    seat, line = await voice_env.enter(await voice_env.join(bob))
    peer = seat.peer
    assert isinstance(peer, Peer)
    assert tuple(peer.may) == (True, True, True, False, True)
    told: list[tuple[bool, ...]] = []
    # The media server knows the change before later listeners get the commit.
    voice_env.inside.worlds[-1].receivers.append(lambda *_: told.append((*peer.may, peer.closed)))
    member = {"guild_id": DEN, "user_id": BOB}
    if how == "role":
        body = {"permissions": str(P.VIEW_CHANNEL | P.CONNECT | P.PRIORITY_SPEAKER)}
        await voice_env.inside.call("update_guild_role", ANN, body, guild_id=DEN, role_id=DEN)
        assert told[0] == (False, True, False, True, False, False)
    elif how == "overwrite":
        at = {"channel_id": TALK, "overwrite_id": BOB}
        deny = {"type": 1, "deny": str(P.SPEAK)}
        await voice_env.inside.call("set_channel_permission_overwrite", ANN, deny, **at)
        assert told[0] == (False, True, True, False, False, False)
    elif how == "mute":
        await voice_env.inside.call("update_guild_member", ANN, {"mute": True}, **member)
        assert told[0] == (False, True, True, False, False, False)
    elif how == "deaf":
        await voice_env.inside.call("update_guild_member", ANN, {"deaf": True}, **member)
        assert told[0] == (True, False, True, False, True, False)
    elif how == "timeout":
        until = {"communication_disabled_until": "2027-01-15T08:20:00+00:00"}
        await voice_env.inside.call("update_guild_member", ANN, until, **member)
        assert told[0] == (False, False, False, False, False, False)
        assert line.code == 4014
    else:
        await voice_env.inside.call("delete_guild_member", ANN, **member)
        assert told[0] == (False, False, False, False, False, False)
        assert line.code == 4014
    assert peer.closed is (how in ("timeout", "kick"))


async def test_muting_a_member_ends_their_speaking_state(voice_env: Hall) -> None:
    bob, ann = (
        await voice_env.inside.connect(f"token{BOB}"),
        await voice_env.inside.connect(f"token{ANN}"),
    )
    seat, _ = await voice_env.enter(await voice_env.join(bob))
    _, line = await voice_env.enter(await voice_env.join(ann))
    voice_env.door.speak(seat, 1)
    assert b'"speaking":1' in line.said[-1]
    await voice_env.inside.call(
        "update_guild_member", ANN, {"mute": True}, guild_id=DEN, user_id=BOB
    )
    assert b'"speaking":0' in line.said[-1]
    said = len(line.said)
    voice_env.door.speak(seat, 1)
    assert len(line.said) == said


async def test_priority_speaking_needs_a_permission(voice_env: Hall) -> None:
    bob, ann = (
        await voice_env.inside.connect(f"token{BOB}"),
        await voice_env.inside.connect(f"token{ANN}"),
    )
    seat, _ = await voice_env.enter(await voice_env.join(bob))
    _, line = await voice_env.enter(await voice_env.join(ann))
    voice_env.door.speak(seat, 1 | PRIORITY)
    assert b'"speaking":1' in line.said[-1]
    allow = {"type": 1, "allow": str(P.PRIORITY_SPEAKER)}
    at = {"channel_id": TALK, "overwrite_id": BOB}
    await voice_env.inside.call("set_channel_permission_overwrite", ANN, allow, **at)
    voice_env.door.speak(seat, 1 | PRIORITY)
    assert b'"speaking":5' in line.said[-1]


async def test_voice_works_if_another_process_owns_the_guild(inside: Inside) -> None:
    two = await Inside.build(2)
    await two.person(ANN)
    await two.guild(DEN, ANN, nouns=[Channel(id=TALK, guild_id=DEN, type=2, name="talk")])
    ann = await two.connect(f"token{ANN}", gateway=1)
    voice_env = Hall(two)
    seat, line = await voice_env.enter(await voice_env.join(ann))
    assert voice_env.places == {ANN: TALK}
    await two.call("update_guild_member", ANN, {"mute": True}, guild_id=DEN, user_id=ANN)
    await two.settle()
    assert seat.may.audio_in is False
    await two.call("delete_channel", ANN, channel_id=TALK)
    await two.settle()
    assert (voice_env.places, line.code) == ({}, 4014)
    await voice_env.door.close()
    await two.close()
