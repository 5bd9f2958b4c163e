"""A client that was cut off returns as it was, unless a decision it has missed says otherwise."""

from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hearth.core.guilds.channels import Channel
from hearth.core.permissions import P
from hearth.core.voice import departures
from hearth.core.voice.departures import GRACE_S, DepartureLog
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, MemoryClient
from tests.support.integration.voice_connections import AWAY, TALK, VoiceEnv, voice_env

__all__ = ["voice_env"]

STAGE = GUILD_ID + 7
MEMBER = {"guild_id": GUILD_ID, "user_id": BOB}


async def request(
    env: VoiceEnv, client: MemoryClient, channel_id: int | None, **fields: Any
) -> dict[str, Any]:
    """Send opcode 4, and return the events that follow by name."""
    client.take()
    guild_id = str(GUILD_ID) if channel_id in (TALK, AWAY, STAGE) else None
    client.say((4, {"guild_id": guild_id, "channel_id": channel_id and str(channel_id), **fields}))
    await env.gateway_env.settle()
    return dict(client.take())


async def join(env: VoiceEnv, user_id: int, channel_id: int = TALK) -> tuple[MemoryClient, str]:
    """Join from a new gateway session. Return it, and the voice session."""
    client = await env.gateway_env.connect(f"token{user_id}")
    events = await request(env, client, channel_id)
    return client, events["VOICE_STATE_UPDATE"]["session_id"]


async def rejoin(env: VoiceEnv, lost: str, channel_id: int = TALK, user_id: int = BOB) -> Any:
    """Return the state that a new gateway session gets, or the reason for the refusal."""
    client = await env.gateway_env.connect(f"token{user_id}")
    events = await request(env, client, channel_id, rejoin_session_id=lost, self_mute=True)
    if refusal := events.pop("VOICE_REJOIN_REFUSED", None):
        assert (refusal["session_id"], events) == (lost, {})
        return refusal["reason"]
    assert "VOICE_SERVER_UPDATE" in events
    assert events["VOICE_STATE_UPDATE"]["self_mute"]
    return events["VOICE_STATE_UPDATE"]


async def time_out(env: VoiceEnv) -> None:
    """Let the server give up on everyone who has no voice connection."""
    await env.wait(61)


async def open_dm(env: VoiceEnv) -> int:
    dm = await env.gateway_env.call("create_dm", ANN, {"recipient_id": str(BOB)})
    return int(dm.id)


async def deny_connect(env: VoiceEnv, channel_id: int = TALK) -> None:
    deny = {"type": 1, "deny": str(P.CONNECT)}
    at = {"channel_id": channel_id, "overwrite_id": BOB}
    await env.gateway_env.call("set_channel_permission_overwrite", ANN, deny, **at)


async def deny_connect_later(env: VoiceEnv) -> None:
    await time_out(env)
    await deny_connect(env)


async def deny_connect_briefly(env: VoiceEnv) -> None:
    await deny_connect(env)
    at = {"channel_id": TALK, "overwrite_id": BOB}
    await env.gateway_env.call("delete_channel_permission_overwrite", ANN, **at)


async def time_out_member_briefly(env: VoiceEnv) -> None:
    now = datetime.fromtimestamp(env.gateway_env.clock.wall(), UTC)
    timeout = {"communication_disabled_until": (now + timedelta(minutes=1)).isoformat()}
    await env.gateway_env.call("update_guild_member", ANN, timeout, **MEMBER)
    await env.wait(61)


async def disconnect(env: VoiceEnv) -> None:
    await env.gateway_env.call("update_guild_member", ANN, {"channel_id": None}, **MEMBER)


async def disconnect_before_a_crash(env: VoiceEnv) -> None:
    await disconnect(env)
    env.gateway_env.runtime.voice.departures = DepartureLog()


async def use_other_device(env: VoiceEnv) -> None:
    await join(env, BOB, AWAY)


async def use_other_device_briefly(env: VoiceEnv) -> None:
    await time_out(env)
    phone, _ = await join(env, BOB)
    await request(env, phone, None, guild_id=str(GUILD_ID))


async def take_a_dm_call(env: VoiceEnv) -> None:
    await join(env, BOB, await open_dm(env))


async def take_a_dm_call_that_the_leader_misses(env: VoiceEnv) -> None:
    await take_a_dm_call(env)
    env.gateway_env.runtime.voice.departures = departures.DepartureLog()


async def fill_channel(env: VoiceEnv) -> None:
    await time_out(env)
    await env.gateway_env.call("update_channel", ANN, {"user_limit": 1}, channel_id=TALK)
    await join(env, ANN)


@pytest.mark.parametrize(
    ("decide", "reason"),
    [
        (disconnect, "moderator"),
        (disconnect_before_a_crash, "moderator"),
        (deny_connect, "moderator"),
        (deny_connect_briefly, "moderator"),
        (time_out_member_briefly, "moderator"),
        (use_other_device, "elsewhere"),
        (use_other_device_briefly, "elsewhere"),
        (take_a_dm_call, "elsewhere"),
        (take_a_dm_call_that_the_leader_misses, "elsewhere"),
        (deny_connect_later, "permission"),
        (fill_channel, "full"),
    ],
)
async def test_a_decision_during_the_outage_wins(
    voice_env: VoiceEnv, decide: Callable[[VoiceEnv], Awaitable[None]], reason: str
) -> None:
    _, lost = await join(voice_env, BOB)
    await decide(voice_env)
    assert await rejoin(voice_env, lost) == reason


@pytest.mark.parametrize(("away_s", "is_speaker"), [(0, True), (61, True), (GRACE_S + 62, False)])
async def test_a_speaker_returns_to_the_stage(
    voice_env: VoiceEnv, away_s: float, is_speaker: bool
) -> None:
    stage = Channel(id=STAGE, guild_id=GUILD_ID, type=13, name="stage")
    await voice_env.gateway_env.runtime.save([stage], aggregate_id=GUILD_ID)
    _, lost = await join(voice_env, BOB, STAGE)
    await voice_env.gateway_env.call("update_voice_state", ANN, {"suppress": False}, **MEMBER)
    await voice_env.wait(min(away_s, 61))
    voice_env.gateway_env.clock.seconds += max(0, away_s - 61)
    # Voice session IDs are public, and worth nothing to others.
    stolen = await rejoin(voice_env, lost, STAGE, user_id=ANN)
    assert (stolen["session_id"] != lost, stolen["suppress"]) == (True, True)
    state = await rejoin(voice_env, lost, STAGE)
    assert (state["session_id"], state["suppress"]) == (lost, not is_speaker)


async def test_a_missed_move_holds_and_needs_no_permission_for_a_while(voice_env: VoiceEnv) -> None:
    _, lost = await join(voice_env, BOB)
    await deny_connect(voice_env, AWAY)
    move = {"channel_id": str(AWAY)}
    await voice_env.gateway_env.call("update_guild_member", ANN, move, **MEMBER)
    await time_out(voice_env)
    assert voice_env.places == {}
    assert (await rejoin(voice_env, lost))["channel_id"] == str(AWAY)
    await time_out(voice_env)
    voice_env.gateway_env.clock.seconds += GRACE_S + 1
    assert await rejoin(voice_env, lost) == "permission"


@pytest.mark.parametrize(
    ("ann", "away_s", "returns"),
    [
        ("hangs up", 0, False),
        ("is lost too", 0, True),
        ("is lost too", GRACE_S + 1, False),
        ("calls again", 0, True),
        ("calls again", GRACE_S + 1, False),
    ],
)
async def test_a_rejoin_starts_no_unwanted_dm_call(
    voice_env: VoiceEnv, ann: str, away_s: float, returns: bool
) -> None:
    dm = await open_dm(voice_env)
    _, lost = await join(voice_env, BOB, dm)
    client, _ = await join(voice_env, ANN, dm)
    if ann != "is lost too":
        await request(voice_env, client, None)
    await time_out(voice_env)
    voice_env.gateway_env.clock.seconds += away_s
    if ann == "calls again":
        await join(voice_env, ANN, dm)
    assert (await rejoin(voice_env, lost, dm) != "ended") is returns


async def test_a_forgotten_rejoin_is_a_plain_join(
    voice_env: VoiceEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(departures, "MAX_CACHED_ENTRIES", 1)
    voice_env.gateway_env.runtime.voice.departures = DepartureLog()
    _, lost = await join(voice_env, BOB)
    await deny_connect_briefly(voice_env)
    await join(voice_env, ANN)
    await time_out(voice_env)
    assert (await rejoin(voice_env, lost))["session_id"] != lost
