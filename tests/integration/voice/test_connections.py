"""Timeouts and permissions of voice connections, on a test clock."""

import pytest
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.permissions import P
from hearth.core.voice.ports import MICROPHONE, PRIORITY
from hearth.net.voice.protocol import VoiceIdentify, VoiceResume
from hearth.sfu.room import Peer
from tests.support.integration.gateway import ANN, BOB, CAT, GUILD_ID, GatewayEnv
from tests.support.integration.voice_connections import AWAY, TALK, VoiceEnv, voice_env

__all__ = ["voice_env"]


async def test_users_who_do_not_connect_leave_the_channel(voice_env: VoiceEnv) -> None:
    bob = await voice_env.gateway_env.connect(f"token{BOB}")
    wish = await voice_env.join(bob)
    await voice_env.wait(59)
    assert voice_env.places == {BOB: TALK}
    await voice_env.wait(2)
    assert voice_env.places == {}
    # A token is valid for a minute.
    assert await voice_env.voice_gateway.join(wish) is None


async def test_a_guest_loses_what_their_absent_host_loses(voice_env: VoiceEnv) -> None:
    env = voice_env.gateway_env
    participant, _ = await voice_env.enter(await voice_env.join(await env.connect(f"token{BOB}")))
    role = await env.call("create_guild_role", ANN, {}, guild_id=GUILD_ID)
    deny = {"type": 0, "deny": str(P.STREAM)}
    at = {"channel_id": TALK, "overwrite_id": int(role.id)}
    await env.call("set_channel_permission_overwrite", ANN, deny, **at)
    aggregate = await env.runtime.load_aggregate(GUILD_ID)
    host = Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=0)
    guest = replace(host, user_id=BOB, guest_channel_id=TALK, guest_host_id=CAT)
    for saved, may_stream in (
        ([host, guest], True),
        ([replace(host, roles=(int(role.id),))], False),
    ):
        async with aggregate.call_state.lock:
            await env.runtime.commit(aggregate, save=saved)
        await env.settle()
        assert participant.permissions.video_in == may_stream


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
    voice_env.voice_gateway.set_speaking(participant, MICROPHONE | PRIORITY)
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


@pytest.mark.parametrize("is_browser", [False, True])
async def test_priority_speaking_needs_a_permission(voice_env: VoiceEnv, is_browser: bool) -> None:
    bob, ann = (
        await voice_env.gateway_env.connect(f"token{BOB}"),
        await voice_env.gateway_env.connect(f"token{ANN}"),
    )
    participant, own_line = await voice_env.enter(await voice_env.join(bob))
    participant.is_browser = is_browser
    _, line = await voice_env.enter(await voice_env.join(ann))
    gateway, peer = voice_env.voice_gateway, participant.peer
    assert isinstance(peer, Peer)

    async def allow(permissions: int) -> None:
        body = {"type": 1, "allow": str(permissions)}
        at = {"channel_id": TALK, "overwrite_id": BOB}
        await voice_env.gateway_env.call("set_channel_permission_overwrite", ANN, body, **at)

    def expect(flags: int) -> None:
        last = [payload for payload in line.said if b'"speaking"' in payload][-1]
        assert b'"speaking":%d' % flags in last
        assert peer.permissions.priority == bool(flags & PRIORITY)

    gateway.set_speaking(participant, MICROPHONE | PRIORITY)
    if is_browser:
        assert participant.speaking == 0  # The key alone ducks nobody.
        gateway.events.on_speaking(peer, MICROPHONE)
    expect(MICROPHONE)
    await allow(P.PRIORITY_SPEAKER)
    expect(MICROPHONE | PRIORITY)
    gateway.set_speaking(participant, MICROPHONE)
    expect(MICROPHONE)
    gateway.set_speaking(participant, MICROPHONE | PRIORITY)
    expect(MICROPHONE | PRIORITY)
    await allow(0)
    expect(MICROPHONE)
    await allow(P.PRIORITY_SPEAKER)
    gateway.detach(participant, own_line)
    expect(MICROPHONE)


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
