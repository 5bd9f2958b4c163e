"""Voice rooms: their creation, permissions, lock, limits and end."""

import zipfile
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.imports.export_writer import write_guild_export
from hearth.actions.voice import voice_rooms
from hearth.actions.voice.participants import leave_voice
from hearth.actions.voice.voice_rooms import delete_abandoned_channels
from hearth.core.errors import (
    INVALID_FORM,
    MAX_VOICE_ROOMS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    TITLE_BLOCKED,
    WRONG_CHANNEL_TYPE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.operations import SYSTEM
from hearth.core.operator.exports import ExportProgress
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import timestamp
from hearth.core.users.models import User
from hearth.core.voice.voice_rooms import EMPTY_GRACE_S, RECONNECT_GRACE_S
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import PURGE_TASK
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.automod import mods, rule
from tests.support.actions.reports import queue, say
from tests.support.actions.voice_states import WHERE, channel, send_voice_state

DAN = 1004
UPDATE = "update_temporary_channel"


async def add_dan(app: AppHarness, *, bot: bool = False) -> None:
    await app.leader_of(DAN).save([User(id=DAN, username="dan", bot=bot)])
    await app.leader.load_users([DAN])
    await app.join(DAN)
    if bot:
        app.bots.add(DAN)


async def enter(app: AppHarness, who: int, channel_id: int) -> int:
    """Join a channel, and return the one in which the user ends up."""
    await send_voice_state(app, who, channel_id)
    app.take_events()
    return (await app.snapshot()).voice_states[who].channel_id


async def bobs_room(app: AppHarness, **fields: Any) -> tuple[int, int]:
    """Return a new lobby, and the room that bob has created with it."""
    lobby = await channel(app, creates_rooms=True, **fields)
    return lobby, await enter(app, BOB, lobby)


async def stored(app: AppHarness, channel_id: int) -> Channel:
    return (await app.snapshot()).channels[channel_id]


async def can(app: AppHarness, who: int, permission: int, channel_id: int) -> bool:
    snapshot = await app.snapshot()
    bits = resolve_permissions(snapshot, snapshot.members[who], snapshot.channels[channel_id], 0)
    return bool(bits & permission)


async def put(app: AppHarness, channel_id: int, target: int, **bits: int) -> None:
    body = {"type": int(target < GUILD), **bits}
    path = {"channel_id": channel_id, "overwrite_id": target}
    await app.call("set_channel_permission_overwrite", ANN, body, **path)


async def exists_after(app: AppHarness, seconds: float, channel_id: int) -> bool:
    app.clock.seconds += seconds
    await app.run_job(delete_abandoned_channels)
    return channel_id in (await app.snapshot()).channels


async def refusal(app: AppHarness, who: int, lobby: int) -> tuple[int, str]:
    before = (await app.snapshot()).channels
    with pytest.raises(ApiError) as caught:
        await send_voice_state(app, who, lobby)
    assert (await app.snapshot()).channels == before
    return caught.value.error.code, caught.value.extra["join_refusal"]


async def test_joining_a_lobby_creates_one_room_with_its_settings(app: AppHarness) -> None:
    category = await channel(app, type=4)
    settings = {"user_limit": 1, "nsfw": True, "voice_encryption": "required"}
    lobby = await channel(app, creates_rooms=True, parent_id=category, **settings)
    await send_voice_state(app, BOB, lobby)
    assert app.take_events().count("VOICE_SERVER_UPDATE") == 1
    room = (await app.snapshot()).voice_states[BOB].channel_id
    shown = await app.call("get_channel", CAT, channel_id=room)
    expected = {"name": "bob's room", "type": 2, "parent_id": str(category), **settings}
    assert shown.items() >= expected.items()
    state = {"lobby_id": str(lobby), "creator_id": str(BOB), "locked": False, "guest_ids": []}
    assert shown["temporary"] == {**state, "moderated_fields": []}
    assert "creates_rooms" not in shown
    assert await enter(app, BOB, lobby) == room  # A repeated request
    assert await enter(app, CAT, lobby) not in (lobby, room)
    await send_voice_state(app, BOB, None)
    await enter(app, CAT, room)
    assert await enter(app, BOB, room) == room  # The creator's own limit doesn't keep them out.
    await app.call("update_channel", ANN, {"rate_limit_per_user": 30}, channel_id=lobby)
    assert (await stored(app, room)).rate_limit_per_user == 30


async def test_a_moved_user_gets_a_room_and_a_bot_does_not(app: AppHarness) -> None:
    await add_dan(app, bot=True)
    lobby, plain = await channel(app, creates_rooms=True), await channel(app)
    assert await enter(app, DAN, lobby) == lobby
    for who in (BOB, DAN):
        await enter(app, who, plain)
        await app.call("update_guild_member", ANN, {"channel_id": lobby}, user_id=who, **WHERE)
    states = (await app.snapshot()).voice_states
    assert states[DAN].channel_id == lobby
    state = (await stored(app, states[BOB].channel_id)).temporary
    assert state is not None
    assert state.creator_id == BOB


async def test_only_a_lasting_voice_channel_creates_rooms(app: AppHarness) -> None:
    lobby, room = await bobs_room(app)
    inactive, stage = await channel(app), await channel(app, type=13)
    await app.call("update_guild", ANN, {"afk_channel_id": inactive}, **WHERE)
    app.take_events()
    on = {"creates_rooms": True}
    for id in (room, inactive, stage):
        await app.expect_error(INVALID_FORM, "update_channel", ANN, on, channel_id=id)
    for id in (room, lobby):
        await app.expect_error(INVALID_FORM, "update_guild", ANN, {"afk_channel_id": id}, **WHERE)
    with pytest.raises(ApiError):
        await channel(app, type=0, creates_rooms=True)
    await app.expect_error(WRONG_CHANNEL_TYPE, UPDATE, ANN, {"locked": True}, channel_id=lobby)


async def test_the_creator_gains_no_other_power(app: AppHarness) -> None:
    await add_dan(app)
    await rule(app)
    _, room = await bobs_room(app)
    at = {"channel_id": room}
    body = {"name": "Chess", "user_limit": 2, "locked": True}
    assert (await app.call(UPDATE, BOB, body, **at))["user_limit"] == 2
    await app.call(UPDATE, BOB, {"locked": False}, **at)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, UPDATE, DAN, {"name": "Mine"}, **at)
    for name in ("update_channel", "delete_channel", "create_webhook"):
        await app.expect_error(MISSING_PERMISSIONS, name, BOB, {"name": "x"}, **at)
    with pytest.raises(ApiError) as caught:
        await app.call(UPDATE, BOB, {"name": "my cat"}, **at)
    assert caught.value.error is TITLE_BLOCKED
    until = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await app.call("update_guild_member", ANN, until, user_id=BOB, **WHERE)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, UPDATE, BOB, {"name": "Help"}, **at)
    assert (await stored(app, room)).name == "Chess"


async def test_a_lock_admits_callers_guests_and_moderators(app: AppHarness) -> None:
    await add_dan(app)
    lobby, room = await bobs_room(app)
    await put(app, lobby, DAN, allow=P.CONNECT)
    at = {"channel_id": room}
    await enter(app, DAN, room)
    locked = await app.call(UPDATE, BOB, {"locked": True}, **at)
    assert locked["temporary"]["guest_ids"] == [str(DAN)]
    assert (await app.snapshot()).voice_states.keys() == {BOB, DAN}
    await app.call(UPDATE, BOB, {"guest_ids": []}, **at)
    assert (await app.snapshot()).voice_states.keys() == {BOB}
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "list_messages", DAN, **at)
    assert await enter(app, CAT, room) == room
    await app.call(UPDATE, BOB, {"guest_ids": [DAN]}, **at)
    assert await can(app, DAN, P.CONNECT, room)
    await put(app, lobby, DAN, deny=P.CONNECT)  # An invitation doesn't get past the lobby's rules.
    assert not await can(app, DAN, P.CONNECT, room)
    await app.call(UPDATE, CAT, {"locked": False}, **at)
    assert (await stored(app, room)).overwrites == (await stored(app, lobby)).overwrites


@pytest.mark.parametrize(
    ("name", "change", "refused", "allowed"),
    [
        ("update_channel", {"name": "Calm"}, {"name": "Rude"}, {"locked": False}),
        (UPDATE, {"name": "Calm"}, {"name": "Rude"}, {"name": "Calm", "user_limit": 3}),
        ("update_channel", {"user_limit": 5}, {"user_limit": 0}, {"name": "Chess"}),
        (UPDATE, {"user_limit": 5}, {"user_limit": 0}, {"guest_ids": []}),
        (UPDATE, {"locked": False}, {"locked": True}, {"name": "Chess"}),
        (UPDATE, {"locked": False}, {"user_limit": 1}, {"user_limit": 0}),
        (UPDATE, {"guest_ids": []}, {"guest_ids": [DAN]}, {"name": "Chess"}),
        (UPDATE, {"guest_ids": []}, {"locked": False}, {"locked": True}),
    ],
)
async def test_a_moderators_change_stands(
    app: AppHarness, name: str, change: Any, refused: Any, allowed: Any
) -> None:
    await add_dan(app)
    _, room = await bobs_room(app)
    await app.call(UPDATE, BOB, {"locked": True, "guest_ids": [DAN]}, channel_id=room)
    await app.call(name, ANN, change, channel_id=room)
    await app.call(UPDATE, BOB, allowed, channel_id=room)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, UPDATE, BOB, refused, channel_id=room)
    await app.call(UPDATE, ANN, refused, channel_id=room)


async def test_a_retried_lock_keeps_the_callers(app: AppHarness) -> None:
    await add_dan(app)
    _, room = await bobs_room(app)
    await enter(app, DAN, room)
    body = {"name": "Chess", "locked": True, "guest_ids": [CAT]}
    first = await app.call(UPDATE, BOB, body, channel_id=room)
    assert await app.call(UPDATE, BOB, body, channel_id=room) == first


@pytest.mark.parametrize("is_locked", [False, True])
async def test_removing_a_guest_undoes_a_move(app: AppHarness, is_locked: bool) -> None:
    await add_dan(app)
    _, room = await bobs_room(app)
    await app.call(UPDATE, BOB, {"locked": is_locked}, channel_id=room)
    await enter(app, DAN, await channel(app))
    await app.call("update_guild_member", ANN, {"channel_id": room}, user_id=DAN, **WHERE)
    assert (await app.snapshot()).voice_states[DAN].channel_id == room
    await app.call(UPDATE, BOB, {} if is_locked else {"locked": True}, channel_id=room)
    assert DAN in (await app.snapshot()).voice_states
    await app.call(UPDATE, BOB, {"guest_ids": []}, channel_id=room)
    assert DAN not in (await app.snapshot()).voice_states


async def test_a_lock_prevents_no_report_and_leaks_nothing_later(app: AppHarness) -> None:
    await add_dan(app)
    lobby, room = await bobs_room(app)
    await app.call(UPDATE, BOB, {"locked": True, "guest_ids": [DAN]}, channel_id=room)
    insult, body = await say(app, BOB, "Rude", room), {"category": "spam"}
    await app.call(UPDATE, BOB, {"guest_ids": []}, channel_id=room)
    later = await say(app, BOB, "Private", room)
    await app.call("report_message", DAN, body, **insult)
    await app.call("report_member", DAN, body, user_id=BOB, **WHERE)
    assert len(await queue(app, ANN)) == 2
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "report_message", DAN, body, **later)
    await put(app, lobby, DAN, deny=P.CONNECT)
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "report_message", DAN, body, **insult)


async def test_a_lock_follows_roles_and_memberships(app: AppHarness) -> None:
    await add_dan(app)
    lobby, room = await bobs_room(app)
    role_id = int((await app.call("create_guild_role", ANN, {"permissions": "0"}, **WHERE))["id"])
    for who in (BOB, DAN):
        await app.call("add_guild_member_role", ANN, user_id=who, role_id=role_id, **WHERE)
    await put(app, lobby, role_id, allow=P.CONNECT)
    await put(app, lobby, GUILD, deny=P.CONNECT)
    await app.call(UPDATE, BOB, {"locked": True, "guest_ids": [DAN]}, channel_id=room)
    assert await can(app, DAN, P.CONNECT, room)
    await app.call("delete_guild_member_role", ANN, user_id=DAN, role_id=role_id, **WHERE)
    assert not await can(app, DAN, P.CONNECT, room)
    assert not await can(app, CAT, P.CONNECT, room)  # A lock opens nothing, even for a moderator.
    await app.call("add_guild_member_role", ANN, user_id=CAT, role_id=role_id, **WHERE)
    assert await can(app, CAT, P.CONNECT, room)
    await app.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **WHERE)
    assert not await can(app, CAT, P.CONNECT, room)
    await app.call("add_guild_member_role", ANN, user_id=CAT, role_id=MODS, **WHERE)
    assert await can(app, CAT, P.CONNECT, room)
    await mods(app, 0)
    assert not await can(app, CAT, P.CONNECT, room)
    await app.call("delete_guild_member", ANN, user_id=BOB, **WHERE)
    await app.call("delete_guild_role", ANN, role_id=role_id, **WHERE)
    shown = await app.call("get_channel", ANN, channel_id=room)
    assert shown["temporary"]["creator_id"] is None
    assert [each["id"] for each in shown["permission_overwrites"]] == [str(GUILD)]


async def test_a_lock_lifts_no_denial_of_another_role(app: AppHarness) -> None:
    lobby, room = await bobs_room(app)
    role_id = int((await app.call("create_guild_role", ANN, {"permissions": "0"}, **WHERE))["id"])
    await put(app, lobby, role_id, deny=P.CONNECT)
    await app.call(UPDATE, BOB, {"locked": True}, channel_id=room)
    assert await can(app, CAT, P.CONNECT, room)
    await app.call("add_guild_member_role", ANN, user_id=CAT, role_id=role_id, **WHERE)
    assert not await can(app, CAT, P.CONNECT, room)


@pytest.mark.parametrize("is_role", [False, True])
async def test_a_moderator_of_only_the_lobby_passes_a_lock(app: AppHarness, is_role: bool) -> None:
    await add_dan(app)
    lobby, room = await bobs_room(app)
    target = DAN
    if is_role:
        role = await app.call("create_guild_role", ANN, {"permissions": "0"}, **WHERE)
        target = int(role["id"])
        await app.call("add_guild_member_role", ANN, user_id=DAN, role_id=target, **WHERE)
    await app.call(UPDATE, BOB, {"locked": True}, channel_id=room)
    await put(app, lobby, target, allow=P.CONNECT)
    assert not await can(app, DAN, P.CONNECT, room)
    await put(app, lobby, target, allow=P.CONNECT | P.MOVE_MEMBERS)
    assert await can(app, DAN, P.CONNECT, room)


async def test_moderators_keep_the_audit_entries_of_a_closed_room(app: AppHarness) -> None:
    await mods(app, P.VIEW_AUDIT_LOG)
    _, room = await bobs_room(app)
    await app.call(UPDATE, BOB, {"name": "Rude"}, channel_id=room)
    await app.call("delete_message", ANN, **await say(app, BOB, "x", room))
    await send_voice_state(app, BOB, None)
    assert not await exists_after(app, EMPTY_GRACE_S, room)
    entries = (await app.call("list_guild_audit_log_entries", CAT, **WHERE))["audit_log_entries"]
    actions = [each["action_type"] for each in entries[:2]]
    assert actions == [AuditAction.MESSAGE_DELETE, AuditAction.CHANNEL_UPDATE]


async def test_no_event_is_planned_in_a_room(app: AppHarness) -> None:
    lobby, room = await bobs_room(app)
    start = timestamp(app.leader.wall_ms() + 3_600_000)
    body = {"name": "Chess", "entity_type": 2, "privacy_level": 2, "scheduled_start_time": start}
    name = "create_guild_scheduled_event"
    await app.expect_error(INVALID_FORM, name, ANN, body | {"channel_id": room}, **WHERE)
    await app.call(name, ANN, body | {"channel_id": lobby}, **WHERE)


@pytest.mark.parametrize("is_synced", [True, False])
async def test_a_room_follows_its_category_and_its_lobby(app: AppHarness, is_synced: bool) -> None:
    await add_dan(app)
    category = await channel(app, type=4)
    lobby, room = await bobs_room(app, parent_id=category)
    if not is_synced:
        await put(app, lobby, DAN, deny=P.VIEW_CHANNEL)
    await app.call(UPDATE, BOB, {"locked": True}, channel_id=room)
    await put(app, room, BOB, deny=P.SPEAK)  # A moderator's own change lasts.
    app.take_events()
    await put(app, category, GUILD, deny=P.STREAM)
    updated = [e.channel.id for c in app.commits for e in c.events if e.name == "CHANNEL_UPDATE"]  # type: ignore[attr-defined]
    assert updated.count(room) == 1
    await put(app, category, DAN, allow=P.VIEW_CHANNEL)
    await app.call(UPDATE, BOB, {"locked": False}, channel_id=room)
    assert not await can(app, BOB, P.STREAM | P.SPEAK, room)
    await app.call(
        "delete_channel_permission_overwrite", ANN, channel_id=category, overwrite_id=GUILD
    )
    assert await can(app, BOB, P.STREAM, room)
    await app.call("delete_channel", ANN, channel_id=lobby)
    await app.call(UPDATE, BOB, {"locked": False, "name": "Still here"}, channel_id=room)
    assert await can(app, DAN, P.VIEW_CHANNEL, room) == is_synced


async def test_a_private_lobby_leaks_no_room(app: AppHarness) -> None:
    category = await channel(app, type=4)
    lobby = await channel(app, creates_rooms=True, parent_id=category)
    await put(app, lobby, MODS, allow=P.CONNECT)
    await put(app, lobby, GUILD, deny=P.CONNECT)
    await put(app, category, BOB, allow=P.CONNECT)
    assert await refusal(app, BOB, lobby) == (MISSING_PERMISSIONS.code, "permission")
    assert not await can(app, BOB, P.CONNECT, await enter(app, CAT, lobby))
    await put(app, category, CAT, deny=P.VIEW_CHANNEL)
    assert await refusal(app, CAT, lobby) == (MISSING_PERMISSIONS.code, "permission")


@pytest.mark.parametrize(
    ("limit", "value", "expected"),
    [
        ("MAX_TEMPORARY_PER_GUILD", 2, (MAX_VOICE_ROOMS.code, "rooms")),
        ("MAX_CHANNELS_PER_CATEGORY", 5, (MAX_VOICE_ROOMS.code, "rooms")),
        ("MAX_GUILD_CHANNELS", 8, (MAX_VOICE_ROOMS.code, "rooms")),
    ],
)
async def test_rooms_are_limited(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, limit: str, value: int, expected: object
) -> None:
    monkeypatch.setattr(voice_rooms, limit, value)
    category = await channel(app, type=4)
    *lobbies, last = [await channel(app, creates_rooms=True, parent_id=category) for _ in range(3)]
    rooms = [await enter(app, BOB, lobby) for lobby in lobbies]
    assert await refusal(app, BOB, last) == expected
    assert await enter(app, BOB, lobbies[0]) == rooms[0]


async def test_creating_rooms_has_a_rate_limit(app: AppHarness) -> None:
    lobby = await channel(app, creates_rooms=True)
    app.leader.settings.scale = 1
    for _ in range(3):
        await app.call("delete_channel", ANN, channel_id=await enter(app, BOB, lobby))
    assert (await refusal(app, BOB, lobby))[1] == "rate"
    assert await delete_abandoned_channels(app.leader) is None  # Deleted rooms need no polling.


async def test_an_empty_room_closes_but_its_chat_can_come_back(app: AppHarness) -> None:
    await add_dan(app, bot=True)
    await mods(app, P.MODERATE_MEMBERS)
    _, room = await bobs_room(app)
    assert app.leader.voice.voice_room_saved.is_set()
    await enter(app, DAN, room)
    await app.call("create_webhook", ANN, {"name": "hook"}, channel_id=room)
    await app.call(UPDATE, BOB, {"name": "Rude", "locked": True}, channel_id=room)
    await app.call("report_message", ANN, {"category": "spam"}, **await say(app, BOB, "x", room))
    assert await exists_after(app, 3600, room)
    await send_voice_state(app, BOB, None)
    assert await exists_after(app, EMPTY_GRACE_S - 1, room)
    assert not await exists_after(app, 1, room)
    await app.leader.tasks.wait(PURGE_TASK)
    snapshot = await app.snapshot()
    assert not snapshot.voice_states
    assert not snapshot.webhooks
    (report,) = await queue(app, CAT)
    assert (report["channel_name"], report["context"][0]["content"]) == ("Rude", "x")
    entries = (await app.call("list_guild_audit_log_entries", ANN, **WHERE))["audit_log_entries"]
    (entry,) = (each for each in entries if each["target_id"] == str(room))
    assert entry["changes"] == [{"key": "name", "old_value": "bob's room", "new_value": "Rude"}]
    page = await app.call("list_moderator_actions", ANN, query={"deleted": "true"}, **WHERE)
    body = {"action_ids": [action["id"] for action in page["actions"]]}
    await app.call("undo_moderator_actions", ANN, body, **WHERE)
    assert await exists_after(app, 3600, room)
    assert await exists_after(app, 3600, room)
    assert [m["content"] for m in await app.call("list_messages", BOB, channel_id=room)] == ["x"]
    assert len((await app.snapshot()).webhooks) == 1


async def test_a_room_without_messages_leaves_nothing(app: AppHarness) -> None:
    _, room = await bobs_room(app)
    await send_voice_state(app, BOB, None)
    assert not await exists_after(app, EMPTY_GRACE_S, room)
    assert not await app.leader.metadata.existing_channels([room])


async def test_a_room_waits_for_a_lost_connection(app: AppHarness) -> None:
    _, room = await bobs_room(app)
    await enter(app, CAT, room)
    params = {"home_id": GUILD, "user_id": BOB, "session": f"s{BOB}"}
    await dispatch(app.leader, leave_voice, SYSTEM, params)
    await send_voice_state(app, CAT, None)
    assert await exists_after(app, RECONNECT_GRACE_S - 1, room)
    assert not await exists_after(app, 1, room)


async def test_a_room_waits_for_its_callers_after_a_crash(app: AppHarness) -> None:
    lobby, room = await bobs_room(app)
    abandoned = await enter(app, CAT, lobby)
    await app.call(UPDATE, BOB, {"locked": True}, channel_id=room)
    for runtime in {app.leader, app.entry}:
        runtime.evict([GUILD])
    assert await exists_after(app, 3600, abandoned)
    assert await exists_after(app, RECONNECT_GRACE_S - 1, abandoned)
    await send_voice_state(app, BOB, room, rejoin_session_id="before")
    assert not await exists_after(app, 1, abandoned)
    assert await exists_after(app, 0, room)


async def test_templates_and_exports_have_the_lobby_but_no_room(
    app: AppHarness, tmp_path: Path
) -> None:
    _, room = await bobs_room(app)
    await say(app, BOB, "Passing remark", room)
    await write_guild_export(app.leader, GUILD, tmp_path / "den.zip", ExportProgress())
    with zipfile.ZipFile(tmp_path / "den.zip") as archive:
        exported = b"".join(archive.read(name) for name in archive.namelist())
    assert b"creates_rooms" in exported
    assert b"bob's room" not in exported
    assert b"Passing remark" not in exported
    template = await app.call("create_guild_template", ANN, {"name": "Den"}, **WHERE)
    voice = [each for each in template["serialized_source_guild"]["channels"] if each["type"] == 2]
    assert [each["creates_rooms"] for each in voice] == [True]
