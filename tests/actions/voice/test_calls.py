"""Calls in DMs: starting, joining, ringing, ending, and permissions."""

import asyncio

import pytest

from hearth.actions.voice import calls
from hearth.core.errors import (
    CANNOT_MESSAGE_USER,
    UNKNOWN_CHANNEL,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
)
from hearth.core.operations import SYSTEM
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.calls import dial, dm, snapshot


async def hang_up(app: AppHarness, who: int, channel: int) -> None:
    """End the session of `who`."""
    app.principals[0] = SYSTEM
    at = {"home_id": channel, "user_id": who, "session": f"s{who}"}
    await app.call("leave_voice", 0, **at)


async def test_a_call_rings_and_ends_with_its_last_participant(app: AppHarness) -> None:
    channel = await dm(app, ANN, BOB)
    assert await app.call("get_call", ANN, channel_id=channel) == {"ringable": True}
    await snapshot(app, channel)
    await dial(app, ANN, channel)
    names = app.take_events()
    assert [name for name in names if name != "CHANNEL_CREATE"] == [
        "MESSAGE_CREATE",
        "CALL_CREATE",
        "VOICE_STATE_UPDATE",
        "VOICE_SERVER_UPDATE",
    ]
    created = (await snapshot(app, channel)).calls[channel]
    assert (created.ringing, created.joined) == ((), (ANN,))
    ((message),) = await app.call("list_messages", BOB, channel_id=channel)
    assert (message["id"], message["type"]) == (str(created.message_id), 3)
    assert message["call"] == {"participants": [str(ANN)], "ended_timestamp": None}
    await app.call("ring_call", ANN, {"recipients": None}, channel_id=channel)
    assert app.take_events() == ["CALL_UPDATE"]
    assert (await snapshot(app, channel)).calls[channel].ringing == (BOB,)
    requested = await app.call(
        "request_call_connect", BOB, {"channel_id": channel}, channel_id=channel
    )
    assert (requested["ringing"], requested["region"]) == ([str(BOB)], "hearth")
    assert [state["user_id"] for state in requested["voice_states"]] == [str(ANN)]
    await dial(app, BOB, channel)
    assert app.take_events() == ["VOICE_STATE_UPDATE", "CALL_UPDATE", "VOICE_SERVER_UPDATE"]
    assert (await snapshot(app, channel)).calls[channel].ringing == ()
    await hang_up(app, ANN, channel)
    assert app.take_events() == ["VOICE_STATE_UPDATE"]
    await hang_up(app, BOB, channel)
    names = app.take_events()
    assert names[:2] == ["VOICE_STATE_UPDATE", "CALL_DELETE"]
    await app.leader_of(channel).tasks.wait("call-end")
    await app.call("get_call", BOB, channel_id=channel)  # Lets the log write its batch.
    ((message),) = await app.call("list_messages", BOB, channel_id=channel)
    assert message["call"]["participants"] == [str(ANN), str(BOB)]
    assert message["call"]["ended_timestamp"] is not None
    assert (
        await app.call("request_call_connect", BOB, {"channel_id": channel}, channel_id=channel)
        is None
    )


async def test_declining_a_call_stops_the_ringing(app: AppHarness) -> None:
    channel = await dm(app, ANN, BOB)
    await app.call("ring_call", ANN, {}, channel_id=channel)
    assert app.take_events() == []
    await dial(app, ANN, channel)
    await app.call("ring_call", ANN, {}, channel_id=channel)
    app.take_events()
    await app.call("stop_ringing", BOB, {}, channel_id=channel)
    assert app.take_events() == ["CALL_UPDATE"]
    assert (await snapshot(app, channel)).calls[channel].ringing == ()


async def test_calls_need_permission_to_message_the_other(app: AppHarness) -> None:
    await app.leader.save([User(id=7, username="dan")])
    channel = await dm(app, ANN, 7)
    body = {"channel_id": channel}
    at = {"channel_id": channel, "session_id": "s", "endpoint": ""}
    await app.expect_error(CANNOT_MESSAGE_USER, "request_call_state", ANN, body, **at)
    assert await app.call("get_call", ANN, channel_id=channel) == {"ringable": False}
    await app.expect_error(UNKNOWN_CHANNEL, "request_call_state", CAT, body, **at)
    await app.expect_error(UNKNOWN_CHANNEL, "ring_call", CAT, {}, channel_id=channel)
    other = await dm(app, ANN, BOB)
    app.bots.add(BOB)
    at["channel_id"] = other
    await app.expect_error(USERS_ONLY, "request_call_state", BOB, {"channel_id": other}, **at)
    at["channel_id"] = TEXT
    await app.expect_error(
        WRONG_CHANNEL_TYPE, "request_call_state", ANN, {"channel_id": TEXT}, **at
    )


async def test_leaving_a_group_ends_its_call_for_the_user(app: AppHarness) -> None:
    wish = {"recipients": [str(BOB), str(CAT)]}
    created = await app.call("create_dm", ANN, wish)
    channel = int(created["id"])
    for who in (ANN, BOB):
        await dial(app, who, channel)
    assert set((await snapshot(app, channel)).voice_states) == {ANN, BOB}
    await app.call("delete_channel", BOB, channel_id=channel)
    assert set((await snapshot(app, channel)).voice_states) == {ANN}
    # The call does not affect the user's voice state in the guild.
    assert (await app.entry.load_aggregate(GUILD)).snapshot.voice_states == {}  # type: ignore[union-attr]


async def test_ringing_stops_after_a_timeout(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(calls, "RING_TIMEOUT_S", 0.0)
    channel = await dm(app, ANN, BOB)
    await dial(app, ANN, channel)
    app.take_events()
    await app.call("ring_call", ANN, {}, channel_id=channel)
    async with asyncio.timeout(20):
        while (await snapshot(app, channel)).calls[channel].ringing:  # noqa: ASYNC110
            await asyncio.sleep(0)
    assert app.take_events() == ["CALL_UPDATE", "CALL_UPDATE"]
    # The timeout of an earlier call does not end ringing in this call.
    monkeypatch.setattr(calls, "RING_TIMEOUT_S", 3600.0)
    await app.call("ring_call", ANN, {}, channel_id=channel)
    app.principals[0] = SYSTEM
    old = {"message_id": 1, "user_ids": [BOB]}
    await app.call("end_ringing", 0, old, home_id=channel)
    assert (await snapshot(app, channel)).calls[channel].ringing == (BOB,)
