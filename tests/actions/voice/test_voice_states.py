"""Voice states: joining, limits, moving, muting and stages; their events and their end."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.voice import reconnect
from hearth.actions.voice.participants import VoiceToken
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_IN_VOICE,
    STAGE_OPEN,
    SYSTEM_MESSAGE,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_STAGE_INSTANCE,
    UNKNOWN_VOICE_STATE,
    WRONG_CHANNEL_TYPE,
)
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P
from hearth.core.users.models import User
from hearth.core.voice.models import VoiceState
from hearth.core.voice.permissions import STAGE_MODERATOR, media_permissions
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.voice_states import WHERE, channel, grant, send_voice_state


async def states(app: AppHarness) -> dict[int, VoiceState]:
    """Return the voice states, as the entry process knows them."""
    return (await app.snapshot()).voice_states


def events(app: AppHarness, name: str) -> list[Any]:
    """Return the new events of this name, and forget all events."""
    found = [e for commit in app.commits for e in commit.events if e.name == name]
    app.commits.clear()
    return found


JOINED = ["VOICE_STATE_UPDATE", "VOICE_CHANNEL_START_TIME_UPDATE", "VOICE_SERVER_UPDATE"]
LEFT = ["VOICE_STATE_UPDATE", "VOICE_CHANNEL_START_TIME_UPDATE"]


async def test_members_join_change_their_state_and_leave(app: AppHarness) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk, self_mute=True)
    assert app.take_events() == JOINED
    first = (await states(app))[BOB]
    assert (first.channel_id, first.self_mute, first.suppress) == (talk, True, False)
    result = await app.call("get_self_voice_state", BOB, **WHERE)
    assert result["session_id"] == first.session_id != first.session
    assert (result["channel_id"], result["guild_id"]) == (str(talk), str(GUILD))
    assert result["member"]["user"]["id"] == str(BOB)
    await send_voice_state(app, BOB, talk, self_deaf=True)
    assert app.take_events() == ["VOICE_STATE_UPDATE"]
    assert (await states(app))[BOB].self_deaf
    # Repeating op 4 without a change asks for a new connection.
    await send_voice_state(app, BOB, talk, self_deaf=True)
    assert app.take_events() == ["VOICE_STATE_UPDATE", "VOICE_SERVER_UPDATE"]
    await send_voice_state(app, ANN, talk)
    assert app.take_events() == ["VOICE_STATE_UPDATE", "VOICE_SERVER_UPDATE"]
    # Another session of the same user cannot end the voice connection of this session.
    await send_voice_state(app, BOB, None, session="other")
    assert app.take_events() == []
    await send_voice_state(app, BOB, None)
    assert app.take_events() == ["VOICE_STATE_UPDATE"]
    await send_voice_state(app, ANN, None)
    assert app.take_events() == LEFT
    assert await states(app) == {}
    await app.expect_error(UNKNOWN_VOICE_STATE, "get_self_voice_state", BOB, **WHERE)


async def test_a_user_is_in_one_voice_channel_per_guild(app: AppHarness) -> None:
    one, two = await channel(app), await channel(app)
    await send_voice_state(app, BOB, one)
    first = (await states(app))[BOB]
    await send_voice_state(app, BOB, two)
    (moved, *_) = events(app, "VOICE_STATE_UPDATE")[1:]
    assert (moved.before, moved.channel_id) == (one, two)
    assert (await states(app))[BOB].session_id == first.session_id
    await send_voice_state(app, BOB, two, session="phone")
    taken = (await states(app))[BOB]
    assert taken.session == "phone"
    assert taken.session_id != first.session_id
    server = events(app, "VOICE_SERVER_UPDATE")[-1]
    assert (server.session, server.guild_id, server.endpoint) == ("phone", GUILD, "here/voice")
    assert len(server.token) >= 32


async def test_ending_a_session_leaves_voice(app: AppHarness) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk)
    app.take_events()
    for session, names in (("another", []), (f"s{BOB}", LEFT)):
        at = {"home_id": GUILD, "user_id": BOB, "session": session}
        await dispatch_operation(app.entry, OPERATIONS["leave_voice"], SYSTEM, at)
        await send_voice_state(app, CAT, None)
        assert app.take_events() == names
    await app.expect_error(
        UNAUTHORIZED, "leave_voice", BOB, home_id=GUILD, user_id=BOB, session=f"s{BOB}"
    )


async def test_joining_forbidden_or_wrong_channels_is_rejected(app: AppHarness) -> None:
    deny = [{"id": str(GUILD), "type": 0, "deny": str(P.CONNECT)}]
    shut = await channel(app, permission_overwrites=deny)
    hidden = [{"id": str(GUILD), "type": 0, "deny": str(P.VIEW_CHANNEL)}]
    unseen = await channel(app, permission_overwrites=hidden)
    for where, error in (
        (shut, MISSING_PERMISSIONS),
        (unseen, MISSING_ACCESS),
        (HIDDEN, MISSING_ACCESS),
        (TEXT, WRONG_CHANNEL_TYPE),
        (77, UNKNOWN_CHANNEL),
    ):
        body = {"guild_id": GUILD, "channel_id": where}
        at = {**WHERE, "session_id": "s", "endpoint": ""}
        await app.expect_error(error, "request_voice_state", BOB, body, **at)
    assert await states(app) == {}


async def test_a_channel_can_limit_its_participants(app: AppHarness) -> None:
    talk = await channel(app, user_limit=1)
    await send_voice_state(app, CAT, talk)
    app.take_events()
    body = {"guild_id": GUILD, "channel_id": talk}
    at = {**WHERE, "session_id": "s", "endpoint": ""}
    await app.expect_error(MISSING_PERMISSIONS, "request_voice_state", BOB, body, **at)
    await send_voice_state(app, CAT, talk, self_mute=True)
    await send_voice_state(app, ANN, talk)
    assert set(await states(app)) == {ANN, CAT}


async def test_a_moderator_mutes_moves_and_disconnects(app: AppHarness) -> None:
    one, two = await channel(app), await channel(app)
    await send_voice_state(app, BOB, one)
    app.take_events()
    at = {**WHERE, "user_id": BOB}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild_member", CAT, {"mute": True}, **at)
    await app.expect_error(
        NOT_IN_VOICE, "update_guild_member", ANN, {"deaf": True}, **{**at, "user_id": CAT}
    )
    await app.call("update_guild_member", ANN, {"mute": True, "deaf": True}, **at)
    assert app.take_events() == [
        "GUILD_MEMBER_UPDATE",
        "VOICE_STATE_UPDATE",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
    ]
    result = await app.call("get_voice_state", ANN, **at)
    assert (result["mute"], result["deaf"]) == (True, True)
    await app.call("update_guild_member", ANN, {"channel_id": str(two)}, **at)
    assert [e.entry.action_type for e in events(app, "GUILD_AUDIT_LOG_ENTRY_CREATE")] == [26]
    assert (await states(app))[BOB].channel_id == two
    # A move by a moderator sends a new token to the same session.
    await app.call("update_guild_member", ANN, {"channel_id": str(one)}, **at)
    (server,) = events(app, "VOICE_SERVER_UPDATE")
    assert (server.user, server.session) == (BOB, f"s{BOB}")
    await app.expect_error(
        WRONG_CHANNEL_TYPE, "update_guild_member", ANN, {"channel_id": str(TEXT)}, **at
    )
    await app.call("update_guild_member", ANN, {"channel_id": None}, **at)
    assert app.take_events()[0] == "GUILD_AUDIT_LOG_ENTRY_CREATE"
    assert await states(app) == {}


async def test_members_cannot_be_moved_to_hidden_channels(app: AppHarness) -> None:
    talk = await channel(app)
    hidden = [{"id": str(GUILD), "type": 0, "deny": str(P.VIEW_CHANNEL)}]
    unseen = await channel(app, permission_overwrites=hidden)
    deny = [{"id": str(GUILD), "type": 0, "deny": str(P.CONNECT)}]
    shut = await channel(app, permission_overwrites=deny)
    await send_voice_state(app, BOB, talk)
    app.take_events()
    at = {**WHERE, "user_id": BOB}
    body = {"channel_id": str(unseen)}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild_member", ANN, body, **at)
    # A moderator can move members to channels that they cannot join, but must be able to see.
    await app.call("update_guild_member", ANN, {"channel_id": str(shut)}, **at)
    assert (await states(app))[BOB].channel_id == shut
    await app.call("update_channel", ANN, {"topic": "x"}, channel_id=shut)
    assert (await states(app))[BOB].channel_id == shut
    hide = {"type": 0, "deny": str(P.VIEW_CHANNEL)}
    await app.call(
        "set_channel_permission_overwrite", ANN, hide, channel_id=shut, overwrite_id=GUILD
    )
    assert await states(app) == {}


@pytest.mark.parametrize("by", ["overwrite", "role", "channel", "kick", "timeout", "leave"])
async def test_losing_access_disconnects_a_member(app: AppHarness, by: str) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk)
    await send_voice_state(app, ANN, talk)
    app.take_events()
    if by == "overwrite":
        deny = {"type": 0, "deny": str(P.CONNECT)}
        at = {"channel_id": talk, "overwrite_id": GUILD}
        await app.call("set_channel_permission_overwrite", ANN, deny, **at)
    elif by == "role":
        body = {"permissions": str(P.VIEW_CHANNEL)}
        await app.call("update_guild_role", ANN, body, role_id=GUILD, **WHERE)
    elif by == "channel":
        await app.call("delete_channel", ANN, channel_id=talk)
    elif by == "kick":
        await app.call("delete_guild_member", ANN, user_id=BOB, **WHERE)
    elif by == "timeout":
        until = {"communication_disabled_until": "2027-01-15T08:20:00+00:00"}
        await app.call("update_guild_member", ANN, until, user_id=BOB, **WHERE)
    else:
        await app.call("leave_guild", BOB, **WHERE)
    left = events(app, "VOICE_STATE_UPDATE")
    assert {item.user_id for item in left if item.gone} >= {BOB}
    assert set(await states(app)) == (set() if by == "channel" else {ANN})


async def test_members_without_speak_are_suppressed(app: AppHarness) -> None:
    deny = [{"id": str(GUILD), "type": 0, "deny": str(P.SPEAK)}]
    talk = await channel(app, permission_overwrites=deny)
    await send_voice_state(app, BOB, talk, self_video=True)
    state = (await states(app))[BOB]
    assert (state.suppress, state.self_video) == (True, True)
    assert media_permissions(await app.snapshot(), state, app.entry.wall_ms())[0] is False
    allow = {"type": 0, "allow": str(P.SPEAK), "deny": str(P.STREAM)}
    at = {"channel_id": talk, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, allow, **at)
    state = (await states(app))[BOB]
    assert (state.suppress, state.self_video) == (False, False)
    rights = media_permissions(await app.snapshot(), state, app.entry.wall_ms())
    assert rights == (True, True, False, False, False)


@pytest.mark.parametrize(
    ("member", "own", "expected"),
    [
        ({}, {}, (True, True, True, False, True)),
        ({"mute": True}, {}, (False, True, True, False, False)),
        ({"deaf": True}, {}, (True, False, True, False, True)),
        # Audio of a shared screen continues while its owner's microphone is muted.
        ({}, {"self_mute": True}, (False, True, True, False, True)),
        # Music bots deafen themselves.
        ({}, {"self_deaf": True}, (True, False, True, False, True)),
    ],
)
async def test_media_flags_follow_mutes_and_permissions(
    app: AppHarness, member: Any, own: Any, expected: Any
) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk, **own)
    if member:
        await app.call("update_guild_member", ANN, member, user_id=BOB, **WHERE)
    snapshot = await app.snapshot()
    state = snapshot.voice_states[BOB]
    assert media_permissions(snapshot, state, app.entry.wall_ms()) == expected


async def test_moderators_invite_speakers_on_a_stage(app: AppHarness) -> None:
    stage = await channel(app, type=13)
    await send_voice_state(app, BOB, stage)
    await send_voice_state(app, ANN, stage)
    app.take_events()
    assert all(state.suppress for state in (await states(app)).values())
    me = "update_self_voice_state"
    await app.expect_error(MISSING_PERMISSIONS, me, BOB, {"suppress": False}, **WHERE)
    now = "2027-01-15T08:20:00+00:00"
    await app.call(me, BOB, {"request_to_speak_timestamp": now}, **WHERE)
    assert (await states(app))[BOB].request_to_speak_ms is not None
    await app.call(me, BOB, {"request_to_speak_timestamp": None}, **WHERE)
    assert (await states(app))[BOB].request_to_speak_ms is None
    app.take_events()
    await app.expect_error(
        MISSING_PERMISSIONS, "update_voice_state", CAT, {"suppress": False}, user_id=BOB, **WHERE
    )
    await app.call("update_voice_state", ANN, {"suppress": False}, user_id=BOB, **WHERE)
    snapshot = await app.snapshot()
    requested = snapshot.voice_states[BOB]
    assert (requested.suppress, requested.request_to_speak_ms is None) == (False, False)
    assert not media_permissions(snapshot, requested, app.entry.wall_ms())[0]
    await app.call(me, BOB, {"request_to_speak_timestamp": None}, **WHERE)
    snapshot = await app.snapshot()
    assert media_permissions(snapshot, snapshot.voice_states[BOB], app.entry.wall_ms())[0]
    # A change of permissions does not remove current speakers.
    await app.call("update_channel", ANN, {"topic": "x"}, channel_id=stage)
    assert not (await states(app))[BOB].suppress
    await app.call("update_voice_state", ANN, {"suppress": True}, user_id=BOB, **WHERE)
    assert (await states(app))[BOB].suppress
    await app.call(me, ANN, {"suppress": False}, **WHERE)
    assert not (await states(app))[ANN].suppress


async def test_requests_to_speak_exist_only_on_stages(app: AppHarness) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk)
    app.take_events()
    me = "update_self_voice_state"
    await app.expect_error(WRONG_CHANNEL_TYPE, me, BOB, {"suppress": True}, **WHERE)
    await app.expect_error(UNKNOWN_VOICE_STATE, me, BOB, {"channel_id": str(TEXT)}, **WHERE)


async def test_a_stage_opens_and_closes(app: AppHarness) -> None:
    stage = await channel(app, type=13)
    body = {"channel_id": str(stage), "topic": "news"}
    await app.expect_error(MISSING_PERMISSIONS, "create_stage_instance", BOB, body)
    created = await app.call("create_stage_instance", ANN, body)
    audit, reported = "GUILD_AUDIT_LOG_ENTRY_CREATE", "MESSAGE_CREATE"
    assert app.take_events() == [audit, "STAGE_INSTANCE_CREATE", reported]
    assert (created["topic"], created["privacy_level"]) == ("news", 2)
    await app.expect_error(STAGE_OPEN, "create_stage_instance", ANN, body)
    at = {"channel_id": stage}
    assert await app.call("get_stage_instance", BOB, **at) == created
    changed = await app.call("update_stage_instance", ANN, {"topic": "more"}, **at)
    assert changed == {**created, "topic": "more"}
    assert app.take_events() == [audit, "STAGE_INSTANCE_UPDATE", reported]
    await app.call("update_stage_instance", ANN, {"topic": "more"}, **at)
    assert app.take_events() == []
    await app.call("delete_stage_instance", ANN, **at)
    assert app.take_events() == [audit, "STAGE_INSTANCE_DELETE", reported]
    await app.expect_error(UNKNOWN_STAGE_INSTANCE, "get_stage_instance", ANN, **at)
    # The stage closes when the last participant leaves.
    await app.call("create_stage_instance", ANN, body)
    await send_voice_state(app, BOB, stage)
    app.take_events()
    await send_voice_state(app, BOB, None)
    received: list[str] = []
    async with asyncio.timeout(10):
        # The system message follows in the background.
        while reported not in received:
            await asyncio.sleep(0)
            received += app.take_events()
    assert received == [*LEFT, "STAGE_INSTANCE_DELETE", reported]
    text = {"channel_id": str(TEXT), "topic": "news"}
    await app.expect_error(WRONG_CHANNEL_TYPE, "create_stage_instance", ANN, text)


async def test_opening_a_stage_can_notify_everyone(app: AppHarness) -> None:
    stage = await channel(app, type=13)
    body = {"channel_id": str(stage), "topic": "news", "send_start_notification": True}
    await app.call("create_stage_instance", ANN, body)
    assert app.take_events()[-1] == "MESSAGE_CREATE"
    (reported,) = await app.call("list_messages", BOB, query={}, channel_id=stage)
    assert (reported["type"], reported["content"], reported["mention_everyone"]) == (
        27,
        "news",
        True,
    )
    # A member without MENTION_EVERYONE can open a stage, but notifies nobody.
    await app.call("delete_stage_instance", ANN, channel_id=stage)
    await grant(app, STAGE_MODERATOR)
    for permission in (0, P.MENTION_EVERYONE):
        basic = P.VIEW_CHANNEL | P.CONNECT | P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY
        role = {"permissions": str(permission | basic)}
        await app.call("update_guild_role", ANN, role, role_id=GUILD, **WHERE)
        app.take_events()
        await app.call("create_stage_instance", BOB, body)
        reported = (await app.call("list_messages", BOB, query={}, channel_id=stage))[0]
        assert (reported["type"], reported["mention_everyone"]) == (27, bool(permission))
        await app.call("delete_stage_instance", BOB, channel_id=stage)


async def test_system_messages_report_the_events_of_a_stage(app: AppHarness) -> None:
    stage = await channel(app, type=13)
    for who in (ANN, BOB):
        await send_voice_state(app, who, stage)
    me = "update_self_voice_state"
    # There are no system messages before the stage opens.
    await app.call(me, ANN, {"suppress": False}, **WHERE)
    await app.call(me, ANN, {"suppress": True}, **WHERE)
    await app.call("create_stage_instance", ANN, {"channel_id": str(stage), "topic": "news"})
    # An invited member speaks after accepting.
    await app.call("update_voice_state", ANN, {"suppress": False}, user_id=BOB, **WHERE)
    await app.call(me, BOB, {"request_to_speak_timestamp": None}, **WHERE)
    await app.call(me, BOB, {"suppress": True}, **WHERE)
    await app.call(me, ANN, {"suppress": False}, **WHERE)
    await app.call("update_stage_instance", ANN, {"topic": "more"}, channel_id=stage)
    await send_voice_state(app, ANN, None)
    # The stage ends when the last participant leaves.
    await send_voice_state(app, BOB, None)
    wanted = [(27, ANN, "news"), (29, BOB, ""), (29, ANN, ""), (31, ANN, "more"), (28, BOB, "more")]
    reported: list[tuple[int, int, str]] = []
    async with asyncio.timeout(10):
        # System messages follow in the background.
        while len(reported) < len(wanted):
            found = await app.call("list_messages", ANN, query={}, channel_id=stage)
            reported = [
                (item["type"], int(item["author"]["id"]), item["content"]) for item in found
            ]
    assert reported[::-1] == wanted
    # Nobody can edit these messages, but a moderator can delete them.
    app.take_events()
    last = int(found[0]["id"])
    edit = {"content": "x"}
    await app.expect_error(
        SYSTEM_MESSAGE, "update_message", BOB, edit, channel_id=stage, message_id=last
    )
    await app.call("delete_message", ANN, channel_id=stage, message_id=last)
    # Deleting the channel ends the stage without a system message.
    await app.call("create_stage_instance", ANN, {"channel_id": str(stage), "topic": "news"})
    await send_voice_state(app, BOB, stage)
    app.take_events()
    await app.call("delete_channel", ANN, channel_id=stage)
    assert "STAGE_INSTANCE_DELETE" in app.take_events()


async def test_participants_set_the_status_of_a_voice_channel(app: AppHarness) -> None:
    talk = await channel(app)
    at = {"channel_id": talk}
    body = {"status": "chess"}
    await grant(app, P.SET_VOICE_CHANNEL_STATUS)
    await app.expect_error(MISSING_PERMISSIONS, "update_voice_channel_status", BOB, body, **at)
    await send_voice_state(app, BOB, talk)
    app.take_events()
    await app.call("update_voice_channel_status", BOB, body, **at)
    assert app.take_events() == ["GUILD_AUDIT_LOG_ENTRY_CREATE", "VOICE_CHANNEL_STATUS_UPDATE"]
    request = {"guild_id": GUILD, "fields": ["status", "voice_start_time"]}
    info = await app.call("request_channel_info", CAT, request, **WHERE)
    (found,) = info["channels"]
    assert (found["id"], found["status"]) == (str(talk), "chess")
    assert found["voice_start_time"] == app.entry.wall_ms() // 1000
    await send_voice_state(app, BOB, None)
    assert app.take_events() == [*LEFT, "VOICE_CHANNEL_STATUS_UPDATE"]
    info = await app.call("request_channel_statuses", CAT, {"guild_id": GUILD}, **WHERE)
    assert info["channels"] == []


async def test_a_participant_needs_no_connect_to_set_the_status(app: AppHarness) -> None:
    closed = [{"id": str(GUILD), "type": 0, "deny": str(P.CONNECT)}]
    lobby, talk = await channel(app), await channel(app, permission_overwrites=closed)
    await grant(app, P.SET_VOICE_CHANNEL_STATUS | P.MANAGE_CHANNELS)
    request = "update_voice_channel_status", BOB, {"status": "chess"}
    await send_voice_state(app, BOB, lobby)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, *request, channel_id=talk)
    await app.call("update_guild_member", ANN, {"channel_id": talk}, guild_id=GUILD, user_id=BOB)
    await app.call(*request, channel_id=talk)
    assert (await app.snapshot()).voice_channels[talk].status == "chess"


async def test_the_audit_log_names_the_channel_of_a_status(app: AppHarness) -> None:
    talk = await channel(app)
    for status in ("chess", None):
        body = {"status": status}
        await app.call("update_voice_channel_status", ANN, body, channel_id=talk)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    deleted, updated = log["audit_log_entries"][:2]
    assert (updated["action_type"], deleted["action_type"]) == (192, 193)
    assert updated["options"] == {"channel_id": str(talk), "status": "chess"}
    assert deleted["options"] == {"channel_id": str(talk)}


async def test_voice_states_in_hidden_channels_are_hidden(app: AppHarness) -> None:
    hidden = [
        {"id": str(GUILD), "type": 0, "deny": str(P.VIEW_CHANNEL)},
        {"id": str(MODS), "type": 0, "allow": str(P.VIEW_CHANNEL)},
    ]
    talk = await channel(app, permission_overwrites=hidden)
    await send_voice_state(app, CAT, talk)
    app.take_events()
    await app.expect_error(UNKNOWN_VOICE_STATE, "get_voice_state", BOB, user_id=CAT, **WHERE)
    request = {"guild_id": GUILD, "fields": ["voice_start_time"]}
    info = await app.call("request_channel_info", BOB, request, **WHERE)
    assert info["channels"] == []
    await app.expect_error(
        UNKNOWN_VOICE_STATE, "update_voice_state", BOB, {"suppress": True}, user_id=CAT, **WHERE
    )


async def test_idle_members_move_to_the_afk_channel(app: AppHarness) -> None:
    talk, away = await channel(app), await channel(app)
    await app.call("update_guild", ANN, {"afk_channel_id": str(away)}, **WHERE)
    await send_voice_state(app, BOB, talk)
    app.take_events()
    at = {"home_id": GUILD, "user_id": BOB}
    await dispatch_operation(app.entry, OPERATIONS["move_to_afk"], SYSTEM, at)
    await asyncio.sleep(0)
    state = (await states(app))[BOB]
    assert (state.channel_id, state.suppress) == (away, True)


async def test_a_member_gets_a_new_token_after_losing_the_media_server(app: AppHarness) -> None:
    talk = await channel(app)
    await send_voice_state(app, BOB, talk)
    (first,) = events(app, "VOICE_SERVER_UPDATE")
    state = (await states(app))[BOB]
    at: dict[str, int | str] = {"home_id": GUILD, "user_id": BOB, "session_id": state.session_id}
    await dispatch_operation(app.entry, OPERATIONS["set_streaming"], SYSTEM, {**at, "on": 1})
    app.take_events()
    await dispatch_operation(
        app.entry, OPERATIONS["readmit_voice"], SYSTEM, {**at, "session_id": "another"}
    )
    assert events(app, "VOICE_SERVER_UPDATE") == []
    await dispatch_operation(app.entry, OPERATIONS["readmit_voice"], SYSTEM, at)
    await asyncio.sleep(0)
    (again,) = events(app, "VOICE_SERVER_UPDATE")
    assert again.token != first.token
    # The screen share has ended, and the member is still in the channel.
    after = (await states(app))[BOB]
    assert after == replace(state, self_stream=False)


@pytest.mark.parametrize("cause", ["moderator", "own request", "closed socket", "two moves"])
async def test_a_bot_gets_its_new_token_after_its_socket_has_closed(
    app: AppHarness, cause: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    closed = asyncio.Event()
    monkeypatch.setattr(reconnect, "asyncio", SimpleNamespace(sleep=lambda _: closed.wait()))
    bot = User(id=1004, username="music", bot=True)
    await app.leader_of(bot.id).save([bot], aggregate_id=bot.id)
    await app.join(bot.id)
    talk, other = await channel(app), await channel(app)
    await send_voice_state(app, bot.id, talk)
    assert app.take_events() == JOINED
    if cause in ("moderator", "two moves"):
        await app.call("update_guild_member", ANN, {"channel_id": other}, user_id=bot.id, **WHERE)
    if cause in ("own request", "two moves"):
        await send_voice_state(app, bot.id, talk if cause == "two moves" else other)
    state = (await states(app))[bot.id]
    if cause == "closed socket":
        at = {"home_id": GUILD, "user_id": bot.id, "session_id": state.session_id, "closing": 1}
        await dispatch_operation(app.entry, OPERATIONS["readmit_voice"], SYSTEM, at)
        await asyncio.sleep(0)
    assert events(app, "VOICE_SERVER_UPDATE") == []
    closed.set()
    await app.leader.tasks.wait("voice-token")
    (update,) = events(app, "VOICE_SERVER_UPDATE")
    token = VoiceToken(bot.id, state.session_id, update.token)
    entered = await dispatch_operation(
        app.entry, OPERATIONS["enter_voice"], SYSTEM, {"home_id": GUILD}, token
    )
    assert entered.value == state.channel_id
