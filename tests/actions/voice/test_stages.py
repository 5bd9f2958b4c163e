"""How a stage ends, and who keeps a place on it after a reload or in a second tab."""

import asyncio

import pytest

from hearth.actions.voice import participants
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.voice import departures
from hearth.core.voice.permissions import media_permissions
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.voice_states import WHERE, channel, grant, send_voice_state
from tests.support.harness import wait_until


async def settled_snapshot(app: AppHarness):
    """Wait for the replica, because the message about a new speaker follows the response."""
    own, replica = [await runtime.load_aggregate(GUILD) for runtime in (app.leader, app.entry)]
    await wait_until(lambda: own.version == replica.version)
    return await app.snapshot()


async def host_stage(app: AppHarness) -> int:
    """Open a stage on which ann speaks. Return its channel."""
    channel_id = await channel(app, type=13)
    await send_voice_state(app, ANN, channel_id)
    await app.call("create_stage_instance", ANN, {"channel_id": str(channel_id), "topic": "news"})
    await app.call("update_self_voice_state", ANN, {"suppress": False}, **WHERE)
    return channel_id


async def make_bob_a_speaker(app: AppHarness) -> None:
    await app.call("update_voice_state", ANN, {"suppress": False}, user_id=BOB, **WHERE)
    await app.call("update_self_voice_state", BOB, {"request_to_speak_timestamp": None}, **WHERE)


async def time_out_bob_briefly(app: AppHarness) -> None:
    for until in (timestamp(app.leader.wall_ms() + 60_000), None):
        timeout = {"communication_disabled_until": until}
        await app.call("update_guild_member", ANN, timeout, user_id=BOB, **WHERE)


async def lose_connection(app: AppHarness, user_id: int) -> str:
    """Return the voice session that was lost."""
    state = (await settled_snapshot(app)).voice_states[user_id]
    app.principals[0] = SYSTEM
    await app.call("leave_voice", 0, home_id=GUILD, user_id=user_id, session=state.session)
    return state.session_id


async def is_live_after_check(app: AppHarness, channel_id: int, stage_id: int = 0) -> bool:
    stage_id = stage_id or (await settled_snapshot(app)).stages[channel_id].id
    await app.call("close_abandoned_stage", 0, home_id=GUILD, stage_id=stage_id, user_id=ANN)
    return channel_id in (await settled_snapshot(app)).stages


async def test_a_lone_host_returns_to_the_stage_as_a_speaker(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    channel_id = await host_stage(app)
    lost = await lose_connection(app, ANN)
    assert await is_live_after_check(app, channel_id)
    await send_voice_state(app, ANN, channel_id, "reloaded", rejoin_session_id=lost)
    assert not (await settled_snapshot(app)).voice_states[ANN].suppress
    monkeypatch.setattr(departures, "RECONNECT_GRACE_S", 0.0)
    assert await is_live_after_check(app, channel_id)


async def test_the_last_listener_does_not_end_a_stage_that_waits_for_its_host(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    channel_id = await host_stage(app)
    await send_voice_state(app, BOB, channel_id)
    await lose_connection(app, ANN)
    await send_voice_state(app, BOB, None)
    assert await is_live_after_check(app, channel_id)
    monkeypatch.setattr(departures, "RECONNECT_GRACE_S", 0.0)
    # The timer of an earlier stage leaves this one alone.
    assert await is_live_after_check(app, channel_id, stage_id=1)
    assert not await is_live_after_check(app, channel_id)


async def test_a_stage_closes_by_itself_if_nobody_returns(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    channel_id = await host_stage(app)
    await send_voice_state(app, BOB, channel_id)
    monkeypatch.setattr(participants, "STAGE_CHECK_DELAY_S", 0.2)
    await lose_connection(app, ANN)
    await send_voice_state(app, BOB, None)
    monkeypatch.setattr(departures, "RECONNECT_GRACE_S", 0.0)
    async with asyncio.timeout(20):
        while channel_id in (await settled_snapshot(app)).stages:  # noqa: ASYNC110
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("end", ["removed", "returned and left", "channel deleted"])
async def test_a_stage_waits_for_nobody_who_will_stay_away(app: AppHarness, end: str) -> None:
    channel_id = await host_stage(app)
    if end == "removed":
        await app.call("update_guild_member", ANN, {"channel_id": None}, user_id=ANN, **WHERE)
    elif end == "returned and left":
        await lose_connection(app, ANN)
        await send_voice_state(app, ANN, channel_id)
        await send_voice_state(app, ANN, None)
    else:
        await lose_connection(app, ANN)
        await app.call("delete_channel", ANN, channel_id=channel_id)
        assert not await is_live_after_check(app, channel_id)
    assert (await settled_snapshot(app)).stages == {}


async def test_ending_a_stage_silences_only_its_own_speakers(app: AppHarness) -> None:
    channel_id = await host_stage(app)
    await send_voice_state(app, BOB, channel_id)
    await app.call("update_voice_state", ANN, {"suppress": False}, user_id=BOB, **WHERE)
    await send_voice_state(app, CAT, await channel(app))
    await app.call("delete_stage_instance", ANN, channel_id=channel_id)
    # The invitation has ended too.
    await app.call("update_self_voice_state", BOB, {"request_to_speak_timestamp": None}, **WHERE)
    snapshot = await settled_snapshot(app)
    states = snapshot.voice_states.values()
    heard = [each.user_id for each in states if media_permissions(snapshot, each, 0)[0]]
    assert heard == [CAT]


@pytest.mark.parametrize("role", ["listener", "asked", "invited", "speaker"])
async def test_joining_from_a_second_tab_keeps_the_role(app: AppHarness, role: str) -> None:
    channel_id = await host_stage(app)
    await send_voice_state(app, BOB, channel_id)
    if role == "asked":
        await grant(app, P.REQUEST_TO_SPEAK)
        request = {"request_to_speak_timestamp": "2100-01-01T00:00:00Z"}
        await app.call("update_self_voice_state", BOB, request, **WHERE)
    elif role == "invited":
        await app.call("update_voice_state", ANN, {"suppress": False}, user_id=BOB, **WHERE)
    elif role == "speaker":
        await make_bob_a_speaker(app)
    before = (await settled_snapshot(app)).voice_states[BOB]
    await send_voice_state(app, BOB, channel_id, "second tab")
    snapshot = await settled_snapshot(app)
    after = snapshot.voice_states[BOB]
    assert media_permissions(snapshot, after, 0)[0] is (role == "speaker")
    assert after.request_to_speak_ms == before.request_to_speak_ms


@pytest.mark.parametrize("sanction", ["none", "timeout", "kick", "no permission"])
async def test_an_absent_speaker_loses_the_place_to_a_sanction_that_has_ended(
    app: AppHarness, sanction: str
) -> None:
    channel_id = await host_stage(app)
    await send_voice_state(app, BOB, channel_id)
    await make_bob_a_speaker(app)
    await lose_connection(app, ANN)  # The guild's voice channels are then empty.
    lost = await lose_connection(app, BOB)
    if sanction == "timeout":
        await time_out_bob_briefly(app)
    elif sanction == "kick":
        await app.call("delete_guild_member", ANN, user_id=BOB, **WHERE)
        invite = await app.call("create_channel_invite", ANN, {}, channel_id=channel_id)
        await app.call("accept_invite", BOB, code=invite["code"])
    elif sanction == "no permission":
        overwrite = {"channel_id": channel_id, "overwrite_id": BOB}
        deny = {"type": 1, "deny": str(P.CONNECT)}
        await app.call("set_channel_permission_overwrite", ANN, deny, **overwrite)
        await app.call("delete_channel_permission_overwrite", ANN, **overwrite)
    await send_voice_state(app, BOB, channel_id, "reloaded", rejoin_session_id=lost)
    assert (await settled_snapshot(app)).voice_states[BOB].suppress is (sanction != "none")


async def test_a_timeout_ends_the_admission_of_an_absent_user(app: AppHarness) -> None:
    channel_id = await channel(app)
    await send_voice_state(app, BOB, await channel(app))
    deny = {"type": 1, "deny": str(P.CONNECT)}
    await app.call(
        "set_channel_permission_overwrite", ANN, deny, channel_id=channel_id, overwrite_id=BOB
    )
    move = {"channel_id": str(channel_id)}
    await app.call("update_guild_member", ANN, move, user_id=BOB, **WHERE)
    lost = await lose_connection(app, BOB)
    await time_out_bob_briefly(app)
    with pytest.raises(ApiError):
        await send_voice_state(app, BOB, channel_id, "reloaded", rejoin_session_id=lost)
