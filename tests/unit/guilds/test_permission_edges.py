"""The permission rules for holds, bots, voice, commands and the audit log, at their edges."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.bots.commands.models import ApplicationCommand
from hearth.core.bots.commands.permissions import can_use_command, is_available_in_dms
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.audit_log_access import (
    affected_channel_ids,
    can_read_entry,
    with_entry_channel,
)
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.oauth.integrations import Integration
from hearth.core.permissions import (
    DEFAULT_PERMISSIONS,
    P,
    has_message_access,
    has_permission,
    is_read_only,
    outranks,
    resolve_permissions,
)
from hearth.core.voice.models import VoiceState
from hearth.core.voice.permissions import can_stay, can_stream, is_suppressed, media_permissions

GUILD, OWNER, ANN, ROLE, GONE = 100, 301, 302, 201, 999
VOICE = Channel(id=401, guild_id=GUILD, type=ChannelType.GUILD_VOICE, name="talk")
STATE = VoiceState(
    home_id=GUILD,
    user_id=ANN,
    channel_id=VOICE.id,
    session_id="",
    session="",
    endpoint="",
    joined_at_ms=0,
)
NOTHING = (False,) * 5


def guild(
    permissions: int = DEFAULT_PERMISSIONS, holds: int = 0, *, capped: bool | None = None
) -> tuple[Snapshot, Member]:
    """Return a guild and its member. With `capped`, that is a bot whose sponsor has left."""
    member = Member(guild_id=GUILD, user_id=ANN, joined_at_ms=0, roles=(ROLE,), holds=holds)
    integration = Integration(
        guild_id=GUILD, application_id=ANN, bot_id=ANN, user_id=GONE, is_cap_deferred=not capped
    )
    snapshot = Snapshot(
        guild=Guild(id=GUILD, name="g", owner_id=OWNER),
        channels={VOICE.id: VOICE},
        roles={
            id: Role(id=id, guild_id=GUILD, name="", permissions=permissions)
            for id in (GUILD, ROLE)
        },
        members={ANN: member},
        users={},
        presences={},
        integrations={} if capped is None else {ANN: integration},
    )
    return snapshot, member


def entry(action: AuditAction, **fields: Any) -> AuditEntry:
    return AuditEntry(
        id=1, guild_id=GUILD, user_id=OWNER, action_type=action, target_id=VOICE.id, **fields
    )


def test_a_held_member_can_only_read() -> None:
    snapshot, member = guild(holds=Hold.RULES)
    bits = resolve_permissions(snapshot, member, VOICE, 0)
    assert bits == P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY
    assert has_message_access(snapshot, member, VOICE, bits)
    assert is_read_only(snapshot, member, 0)
    assert not can_stay(snapshot, replace(STATE, let_in=True), 0)


def test_administrators_are_exempt_from_holds_but_not_from_a_pause() -> None:
    assert not is_read_only(*guild(P.ADMINISTRATOR, Hold.RULES), 0)
    assert can_stay(guild(P.ADMINISTRATOR, Hold.RULES)[0], STATE, 0)
    assert not can_stay(guild(P.ADMINISTRATOR, Hold.OWNER_EXPELLED)[0], STATE, 0)


@pytest.mark.parametrize("capped", [False, True])
def test_a_missing_sponsor_matters_only_with_the_cap(capped: bool) -> None:
    snapshot, bot = guild(capped=capped)
    assert outranks(snapshot, bot, snapshot.roles[GUILD]) != capped
    assert has_permission(snapshot, bot, None, P.SEND_MESSAGES, 0) != capped


def test_only_message_permissions_need_connect() -> None:
    snapshot, member = guild(DEFAULT_PERMISSIONS & ~P.CONNECT)
    assert has_permission(snapshot, member, VOICE, P.VIEW_CHANNEL, 0)
    assert not has_permission(snapshot, member, VOICE, P.SEND_MESSAGES, 0)


@pytest.mark.parametrize("field", ["user_id", "channel_id"])
def test_a_stale_voice_state_permits_nothing(field: str) -> None:
    stale = guild(P.STREAM)[0], replace(STATE, **{field: GONE}), 0
    assert (can_stay(*stale), can_stream(*stale), is_suppressed(*stale)) == (False, False, False)
    assert media_permissions(*stale) == NOTHING


def test_media_needs_its_permissions() -> None:
    assert media_permissions(guild()[0], STATE, 0) == (True, True, True, False, True)
    assert media_permissions(guild(P.VIEW_CHANNEL)[0], STATE, 0) == NOTHING
    listener, _ = guild(P.VIEW_CHANNEL | P.CONNECT)
    assert media_permissions(listener, STATE, 0) == (False, True, False, False, False)


def test_a_stages_audience_is_suppressed() -> None:
    stage = replace(VOICE, type=ChannelType.GUILD_STAGE_VOICE)
    snapshot = replace(guild()[0], channels={stage.id: stage})
    assert is_suppressed(snapshot, replace(STATE, suppress=True), 0)


def test_only_recipients_stay_in_a_call() -> None:
    assert not can_stay(replace(guild()[0], guild=None), STATE, 0)


def test_a_command_is_available_only_where_it_is_installed() -> None:
    command = ApplicationCommand(id=1, application_id=2, guild_id=None, version=1, type=1, name="a")
    _, member = guild()
    assert can_use_command(command, member, VOICE, P.ADMINISTRATOR, [])
    assert not can_use_command(
        replace(command, integration_types=(1,)), member, VOICE, P.ADMINISTRATOR, []
    )
    assert is_available_in_dms(command)
    assert not is_available_in_dms(replace(command, guild_id=GUILD))


@pytest.mark.parametrize(
    ("action", "channel", "needed"),
    [
        (AuditAction.CHANNEL_UPDATE, VOICE, P.VIEW_CHANNEL),
        (AuditAction.MESSAGE_DELETE, VOICE, P.CONNECT),
        (AuditAction.THREAD_UPDATE, VOICE, P.READ_MESSAGE_HISTORY),
        (AuditAction.CHANNEL_UPDATE, None, P.ADMINISTRATOR),
    ],
)
def test_an_audit_entry_needs_access_to_its_subject(
    action: AuditAction, channel: Channel | None, needed: int
) -> None:
    assert can_read_entry(*guild(DEFAULT_PERMISSIONS | needed), entry(action), [channel])
    assert not can_read_entry(*guild(DEFAULT_PERMISSIONS & ~needed), entry(action), [channel])


def test_an_audit_entry_records_what_decides_about_access() -> None:
    snapshot, _ = guild()
    assert affected_channel_ids(entry(AuditAction.CHANNEL_UPDATE)) == {VOICE.id}
    welcome = b'[{"key":"welcome_channels","new_value":[{"channel_id":"7"}]}]'
    assert affected_channel_ids(entry(AuditAction.GUILD_UPDATE, changes=welcome)) == {7}
    thread = replace(VOICE, type=ChannelType.PRIVATE_THREAD, parent_id=7)
    assert (
        with_entry_channel(snapshot, entry(AuditAction.THREAD_UPDATE), thread).private_parent_id
        == 7
    )
    hidden = replace(VOICE, overwrites=(Overwrite(GUILD, 0, 0, P.VIEW_CHANNEL),))
    assert (
        with_entry_channel(snapshot, entry(AuditAction.CHANNEL_DELETE), hidden).overwrites
        == hidden.overwrites
    )
    assert with_entry_channel(snapshot, entry(AuditAction.WEBHOOK_DELETE)).channel_id == 0
