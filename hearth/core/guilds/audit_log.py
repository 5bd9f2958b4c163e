"""Audit log entries (Discord reference, "Audit log resource")."""

from enum import IntEnum
from typing import Annotated, Any

from msgspec import UNSET, Meta, Raw, Struct, UnsetType

from hearth.core.bots.commands.models import CommandObject
from hearth.core.community.scheduled_events.objects import ScheduledEventObject
from hearth.core.guilds.channels import Overwrite
from hearth.core.moderation.automod.models import RuleObject
from hearth.core.serialization import Snowflake, documented_as
from hearth.core.threads.models import ThreadObject
from hearth.core.users.models import UserObject
from hearth.core.webhooks.models import WebhookObject


class AuditAction(IntEnum):
    """Discord's audit log events that Hearth writes."""

    GUILD_UPDATE = 1
    CHANNEL_CREATE = 10
    CHANNEL_UPDATE = 11
    CHANNEL_DELETE = 12
    CHANNEL_OVERWRITE_CREATE = 13
    CHANNEL_OVERWRITE_UPDATE = 14
    CHANNEL_OVERWRITE_DELETE = 15
    MEMBER_KICK = 20
    MEMBER_PRUNE = 21
    MEMBER_BAN_ADD = 22
    MEMBER_BAN_REMOVE = 23
    MEMBER_UPDATE = 24
    MEMBER_ROLE_UPDATE = 25
    MEMBER_MOVE = 26
    MEMBER_DISCONNECT = 27
    BOT_ADD = 28
    ROLE_CREATE = 30
    ROLE_UPDATE = 31
    ROLE_DELETE = 32
    INVITE_CREATE = 40
    INVITE_UPDATE = 41
    INVITE_DELETE = 42
    WEBHOOK_CREATE = 50
    WEBHOOK_UPDATE = 51
    WEBHOOK_DELETE = 52
    EMOJI_CREATE = 60
    EMOJI_UPDATE = 61
    EMOJI_DELETE = 62
    MESSAGE_DELETE = 72
    MESSAGE_BULK_DELETE = 73
    MESSAGE_PIN = 74
    MESSAGE_UNPIN = 75
    INTEGRATION_CREATE = 80
    INTEGRATION_UPDATE = 81
    INTEGRATION_DELETE = 82
    STAGE_INSTANCE_CREATE = 83
    STAGE_INSTANCE_UPDATE = 84
    STAGE_INSTANCE_DELETE = 85
    STICKER_CREATE = 90
    STICKER_UPDATE = 91
    STICKER_DELETE = 92
    GUILD_SCHEDULED_EVENT_CREATE = 100
    GUILD_SCHEDULED_EVENT_UPDATE = 101
    GUILD_SCHEDULED_EVENT_DELETE = 102
    THREAD_CREATE = 110
    THREAD_UPDATE = 111
    THREAD_DELETE = 112
    APPLICATION_COMMAND_PERMISSION_UPDATE = 121
    AUTO_MODERATION_RULE_CREATE = 140
    AUTO_MODERATION_RULE_UPDATE = 141
    AUTO_MODERATION_RULE_DELETE = 142
    AUTO_MODERATION_BLOCK_MESSAGE = 143
    AUTO_MODERATION_FLAG_TO_CHANNEL = 144
    AUTO_MODERATION_USER_COMMUNICATION_DISABLED = 145
    AUTO_MODERATION_QUARANTINE_USER = 146
    ONBOARDING_UPDATE = 167
    HOME_SETTINGS_UPDATE = 191
    SOUNDBOARD_SOUND_CREATE = 130
    SOUNDBOARD_SOUND_UPDATE = 131
    SOUNDBOARD_SOUND_DELETE = 132
    VOICE_CHANNEL_STATUS_UPDATE = 192
    VOICE_CHANNEL_STATUS_DELETE = 193
    GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE = 200
    GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE = 201
    GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE = 202


USER_TARGET_ACTIONS = frozenset(
    {
        AuditAction.MEMBER_KICK,
        AuditAction.MEMBER_BAN_ADD,
        AuditAction.MEMBER_BAN_REMOVE,
        AuditAction.MEMBER_UPDATE,
        AuditAction.MEMBER_ROLE_UPDATE,
        AuditAction.BOT_ADD,
        AuditAction.MESSAGE_DELETE,
        AuditAction.MESSAGE_PIN,
        AuditAction.MESSAGE_UNPIN,
    }
)
"""Actions that target a user. Message actions target the author."""


class AuditEntry(Struct, frozen=True, gc=False, kw_only=True):
    """One action in a guild. `changes` and `options` are JSON in the form of the API.

    `user_id` is None if the operator of the server acted.
    """

    id: int
    guild_id: int
    user_id: int | None
    action_type: int
    target_id: int | None
    changes: bytes | None = None
    options: bytes | None = None
    reason: str | None = None
    private_parent_id: int | None = None
    """The channel of a private thread that the entry is about. Only its moderators see it."""
    channel_id: int | None = None
    """The channel that a reader must see: for a thread, its parent.

    See `core/guilds/audit_log_access.py`.
    """
    overwrites: tuple[Overwrite, ...] | None = None
    """The last overwrites of the channel whose deletion this entry records."""


class AuditChangeObject(Struct, gc=False, kw_only=True):
    """A changed field in an audit log entry."""

    key: str
    old_value: Any = UNSET
    new_value: Any = UNSET


class AuditEntryObject(Struct, gc=False, kw_only=True):
    """An audit log entry in responses and events. Only events have `guild_id`."""

    id: str
    action_type: int
    user_id: str | None
    target_id: str | None
    changes: Annotated[Raw, documented_as(list[AuditChangeObject])] | UnsetType = UNSET
    options: Annotated[Raw, documented_as(dict[str, str])] | UnsetType = UNSET
    reason: str | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET


def audit_entry_object(entry: AuditEntry, *, in_event: bool = False) -> AuditEntryObject:
    """Serialize an audit log entry."""
    return AuditEntryObject(
        id=str(entry.id),
        action_type=entry.action_type,
        user_id=None if entry.user_id is None else str(entry.user_id),
        target_id=None if entry.target_id is None else str(entry.target_id),
        changes=UNSET if entry.changes is None else Raw(entry.changes),
        options=UNSET if entry.options is None else Raw(entry.options),
        reason=UNSET if entry.reason is None else entry.reason,
        guild_id=str(entry.guild_id) if in_event else UNSET,
    )


class AuditLogObject(Struct, gc=False, kw_only=True):
    """Audit log entries with their users. Objects that Hearth lacks are empty lists."""

    audit_log_entries: list[AuditEntryObject]
    users: list[UserObject]
    integrations: tuple[Any, ...] = ()
    webhooks: tuple[WebhookObject, ...] = ()
    threads: tuple[ThreadObject, ...] = ()
    guild_scheduled_events: tuple[ScheduledEventObject, ...] = ()
    application_commands: tuple[CommandObject, ...] = ()
    auto_moderation_rules: tuple[RuleObject, ...] = ()


class AuditLogQuery(Struct, kw_only=True):
    """Query parameters for list_guild_audit_log_entries."""

    user_id: Snowflake | None = None
    target_id: Snowflake | None = None
    action_type: Annotated[int, Meta(ge=0, le=1000)] | None = None
    before: Snowflake | None = None
    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 50
