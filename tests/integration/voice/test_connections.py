"""Timeouts and permissions of voice connections, on a test clock."""

from collections.abc import AsyncIterator

import pytest

from hearth.core.guilds.channels import Channel
from hearth.core.permissions import P
from hearth.core.voice.ports import MediaBackend, MediaListener, MediaSettings
from hearth.net.voice.gateway import PRIORITY, VoiceGateway
from hearth.net.voice.participants import Participant
from hearth.net.voice.protocol import VoiceIdentify, VoiceResume
from hearth.sfu.media import open_media
from hearth.sfu.room import Peer
from hearth.sfu.transport.udp import bind_udp
from tests.integration.support.gateway import ANN, BOB, GUILD_ID, GatewayEnv, MemoryClient

TALK, AWAY = GUILD_ID + 5, GUILD_ID + 6


class FakeSocket:
    """A client's socket that records received messages."""

    def __init__(self) -> None:
        self.code: int | None = None
        self.said: list[bytes] = []

    def write(self, data: bytes) -> None:
        self.said.append(data)

    def close(self, code: int) -> None:
        self.code = code


class VoiceEnv:
    """A guild with voice channels, a voice gateway, and a media server on a free port."""

    def __init__(self, gateway_env: GatewayEnv) -> None:
        self.gateway_env = gateway_env
        self.away: set[int] = set()
        self.voice_gateway = VoiceGateway(
            gateway_env.runtimes[-1], self._open, is_afk=self.away.__contains__
        )

    @staticmethod
    async def _open(listener: MediaListener) -> MediaBackend:
        settings = MediaSettings(host="127.0.0.1", hosts=())
        return open_media(listener, bind_udp("127.0.0.1", 0), settings)

    async def join(self, client: MemoryClient, channel: int | None = TALK) -> VoiceIdentify:
        """Send op 4, and return the data for identifying."""
        client.take()
        client.say((4, {"guild_id": str(GUILD_ID), "channel_id": channel and str(channel)}))
        await self.gateway_env.settle()
        result = dict(client.take())
        state = result.get("VOICE_STATE_UPDATE", {})
        token = result.get("VOICE_SERVER_UPDATE", {}).get("token", "")
        return VoiceIdentify(GUILD_ID, client.session.user_id, state.get("session_id", ""), token)

    async def enter(self, wish: VoiceIdentify) -> tuple[Participant, FakeSocket]:
        """Identify, and return the voice connection with its socket."""
        participant = await self.voice_gateway.join(wish)
        assert participant is not None
        line = FakeSocket()
        participant.connection = line
        return participant, line

    async def wait(self, seconds: float) -> None:
        """Let time pass, and run the cleanup each second."""
        for _ in range(int(seconds)):
            self.gateway_env.clock.seconds += 1.0
            self.voice_gateway.sweep()
        await self.gateway_env.settle()

    @property
    def places(self) -> dict[int, int]:
        """Return the voice channel of each user."""
        snapshot = self.gateway_env.runtimes[-1].aggregates[GUILD_ID].snapshot
        assert snapshot is not None
        return {state.user_id: state.channel_id for state in snapshot.voice_states.values()}


@pytest.fixture
async def voice_env(gateway_env: GatewayEnv) -> AsyncIterator[VoiceEnv]:
    """Create a guild where bob and ann can talk."""
    await gateway_env.runtime.save(
        [
            Channel(id=TALK, guild_id=GUILD_ID, type=2, name="talk"),
            Channel(id=AWAY, guild_id=GUILD_ID, type=2, name="away"),
        ],
        aggregate_id=GUILD_ID,
    )
    env = VoiceEnv(gateway_env)
    yield env
    await env.voice_gateway.close()


async def test_users_who_do_not_connect_leave_the_channel(voice_env: VoiceEnv) -> None:
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    await voice_env.wait(59)
    assert voice_env.places == {BOB: TALK}
    await voice_env.wait(2)
    assert voice_env.places == {}
    # A token is valid for a minute.
    assert await voice_env.voice_gateway.join(wish) is None


async def test_a_voice_token_expires(voice_env: VoiceEnv) -> None:
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    voice_env.gateway_env.clock.seconds += 60
    assert await voice_env.voice_gateway.join(wish) is None


async def test_users_who_do_not_reconnect_leave_the_channel(voice_env: VoiceEnv) -> None:
    bob, ann = (
        await voice_env.gateway_env.connect(f"token{BOB}"),
        await voice_env.gateway_env.connect(f"token{ANN}"),
    )
    participant, line = await voice_env.enter(await voice_env.join(bob))
    other, there = await voice_env.enter(await voice_env.join(ann))
    await voice_env.wait(100)
    assert voice_env.places == {BOB: TALK, ANN: TALK}
    voice_env.voice_gateway.detach(participant, line)
    await voice_env.wait(14)
    gone = VoiceResume(GUILD_ID, participant.session_id, participant.token, participant.replay.last)
    assert voice_env.voice_gateway.resume(gone) is participant
    assert voice_env.places == {BOB: TALK, ANN: TALK}
    await voice_env.wait(3)
    assert voice_env.places == {ANN: TALK}
    assert voice_env.voice_gateway.resume(gone) is None
    assert isinstance(participant.peer, Peer)
    assert participant.peer.closed
    assert there.code is None
    assert b'"op":13' in there.said[-1]
    assert voice_env.voice_gateway.participants == {other.session_id: other}


async def test_idle_users_move_to_the_afk_channel(voice_env: VoiceEnv) -> None:
    body = {"afk_channel_id": str(AWAY), "afk_timeout": 60}
    await voice_env.gateway_env.call("update_guild", ANN, body, guild_id=GUILD_ID)
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    participant, line = await voice_env.enter(await voice_env.join(bob))
    await voice_env.wait(200)
    assert voice_env.places == {BOB: TALK}
    voice_env.away.add(BOB)
    voice_env.voice_gateway.set_speaking(participant, 1)
    await voice_env.wait(50)
    assert voice_env.places == {BOB: TALK}
    await voice_env.wait(20)
    assert voice_env.places == {BOB: AWAY}
    # The client gets a new token and can connect to the AFK channel, where nobody can speak.
    assert line.code == 4014
    result = dict(bob.take())
    token = result["VOICE_SERVER_UPDATE"]["token"]
    again, _ = await voice_env.enter(VoiceIdentify(GUILD_ID, BOB, participant.session_id, token))
    assert again.permissions.audio_in is False


@pytest.mark.parametrize("how", ["role", "overwrite", "mute", "deaf", "timeout", "kick"])
async def test_permission_changes_apply_before_they_are_announced(
    voice_env: VoiceEnv, how: str
) -> None:
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    participant, line = await voice_env.enter(await voice_env.join(bob))
    peer = participant.peer
    assert isinstance(peer, Peer)
    assert peer.permissions[:5] == (True, True, True, False, True)
    received: list[tuple[bool, ...]] = []
    # The media server knows the change before later listeners get the commit.
    voice_env.gateway_env.runtimes[-1].receivers.append(
        lambda *_: received.append((*peer.permissions[:5], peer.closed))
    )
    member = {"guild_id": GUILD_ID, "user_id": BOB}
    if how == "role":
        body = {"permissions": str(P.VIEW_CHANNEL | P.CONNECT | P.PRIORITY_SPEAKER)}
        await voice_env.gateway_env.call(
            "update_guild_role", ANN, body, guild_id=GUILD_ID, role_id=GUILD_ID
        )
        assert received[0] == (False, True, False, True, False, False)
    elif how == "overwrite":
        at = {"channel_id": TALK, "overwrite_id": BOB}
        deny = {"type": 1, "deny": str(P.SPEAK)}
        await voice_env.gateway_env.call("set_channel_permission_overwrite", ANN, deny, **at)
        assert received[0] == (False, True, True, False, False, False)
    elif how == "mute":
        await voice_env.gateway_env.call("update_guild_member", ANN, {"mute": True}, **member)
        assert received[0] == (False, True, True, False, False, False)
    elif how == "deaf":
        await voice_env.gateway_env.call("update_guild_member", ANN, {"deaf": True}, **member)
        assert received[0] == (True, False, True, False, True, False)
    elif how == "timeout":
        until = {"communication_disabled_until": "2027-01-15T08:20:00+00:00"}
        await voice_env.gateway_env.call("update_guild_member", ANN, until, **member)
        assert received[0] == (False, False, False, False, False, False)
        assert line.code == 4014
    else:
        await voice_env.gateway_env.call("delete_guild_member", ANN, **member)
        assert received[0] == (False, False, False, False, False, False)
        assert line.code == 4014
    assert peer.closed is (how in ("timeout", "kick"))


async def test_muting_a_member_ends_their_speaking_state(voice_env: VoiceEnv) -> None:
    bob, ann = (
        await voice_env.gateway_env.connect(f"token{BOB}"),
        await voice_env.gateway_env.connect(f"token{ANN}"),
    )
    participant, _ = await voice_env.enter(await voice_env.join(bob))
    _, line = await voice_env.enter(await voice_env.join(ann))
    voice_env.voice_gateway.set_speaking(participant, 1)
    assert b'"speaking":1' in line.said[-1]
    await voice_env.gateway_env.call(
        "update_guild_member", ANN, {"mute": True}, guild_id=GUILD_ID, user_id=BOB
    )
    assert b'"speaking":0' in line.said[-1]
    reported = len(line.said)
    voice_env.voice_gateway.set_speaking(participant, 1)
    assert len(line.said) == reported


async def test_priority_speaking_needs_a_permission(voice_env: VoiceEnv) -> None:
    bob, ann = (
        await voice_env.gateway_env.connect(f"token{BOB}"),
        await voice_env.gateway_env.connect(f"token{ANN}"),
    )
    participant, _ = await voice_env.enter(await voice_env.join(bob))
    _, line = await voice_env.enter(await voice_env.join(ann))
    voice_env.voice_gateway.set_speaking(participant, 1 | PRIORITY)
    assert b'"speaking":1' in line.said[-1]
    allow = {"type": 1, "allow": str(P.PRIORITY_SPEAKER)}
    at = {"channel_id": TALK, "overwrite_id": BOB}
    await voice_env.gateway_env.call("set_channel_permission_overwrite", ANN, allow, **at)
    voice_env.voice_gateway.set_speaking(participant, 1 | PRIORITY)
    assert b'"speaking":5' in line.said[-1]


async def test_voice_works_if_another_process_owns_the_guild(gateway_env: GatewayEnv) -> None:
    two = await GatewayEnv.build(2)
    await two.create_user(ANN)
    await two.guild(
        GUILD_ID, ANN, entities=[Channel(id=TALK, guild_id=GUILD_ID, type=2, name="talk")]
    )
    ann = await two.connect(f"token{ANN}", gateway=1)
    voice_env = VoiceEnv(two)
    participant, line = await voice_env.enter(await voice_env.join(ann))
    assert voice_env.places == {ANN: TALK}
    await two.call("update_guild_member", ANN, {"mute": True}, guild_id=GUILD_ID, user_id=ANN)
    await two.settle()
    assert participant.permissions.audio_in is False
    await two.call("delete_channel", ANN, channel_id=TALK)
    await two.settle()
    assert (voice_env.places, line.code) == ({}, 4014)
    await voice_env.voice_gateway.close()
    await two.close()
