"""The rule for reading an audit log entry: the reader must see every channel that it is about."""

import re
from collections.abc import Iterable
from typing import Any

import msgspec
from msgspec.structs import replace

from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.invite_access import can_give_roles
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, has_message_access, resolve_permissions
from hearth.core.threads.access import NO_TIMEOUT_MS, can_view_private_threads


def _actions_with_prefix(*prefixes: str) -> frozenset[int]:
    return frozenset(action for action in AuditAction if action.name.startswith(prefixes))


_THREAD_ACTIONS = _actions_with_prefix("THREAD_")
_MESSAGE_ACTIONS = _actions_with_prefix("MESSAGE_", "AUTO_MODERATION_")
_CHANNEL_TARGET_ACTIONS = _actions_with_prefix("CHANNEL_", "THREAD_", "MESSAGE_BULK_DELETE")
MOVABLE_TARGET_ACTIONS = _actions_with_prefix("WEBHOOK_", "GUILD_SCHEDULED_EVENT_")
"""Actions whose target belongs to a channel and can move to another one."""

_WELCOME_ACTIONS = (AuditAction.GUILD_UPDATE, AuditAction.HOME_SETTINGS_UPDATE)
_NESTED_CHANNEL_ID = re.compile(rb'"channel_id":"(\d+)"')

_HIDDEN_FROM_TARGET = frozenset({"flagged", "note_id"})
"""Changes that the affected member never learns of, even as an administrator."""


def decode_changes(entry: AuditEntry) -> dict[str, dict[str, Any]]:
    """Return an entry's changes by key."""
    return {change["key"]: change for change in msgspec.json.decode(entry.changes or b"[]")}


def subject_channel_id(entry: AuditEntry) -> int | None:
    """Return the channel or thread that an entry names as its target or in its options."""
    if entry.action_type in _CHANNEL_TARGET_ACTIONS:
        return entry.target_id
    channel_id = msgspec.json.decode(entry.options or b"{}").get("channel_id")
    return int(channel_id) if channel_id else None


def affected_channel_ids(entry: AuditEntry) -> set[int]:
    """Return the channels that an entry is about, such as both ends of a move."""
    moved = decode_changes(entry).get("channel_id", {})
    candidates = [
        entry.channel_id or entry.private_parent_id or subject_channel_id(entry),
        moved.get("old_value"),
        moved.get("new_value"),
    ]
    if entry.action_type in _WELCOME_ACTIONS:  # Welcome screens and guides describe channels.
        candidates += _NESTED_CHANNEL_ID.findall(entry.changes or b"")
    return {int(channel_id) for channel_id in candidates if channel_id}


def with_entry_channel(
    snapshot: Snapshot, entry: AuditEntry, channel: Channel | None = None
) -> AuditEntry:
    """Return an entry with its channel filled in, so that it outlasts the object it is about."""
    target_id = entry.target_id or 0
    if entry.action_type in MOVABLE_TARGET_ACTIONS:
        target = snapshot.webhooks.get(target_id) or snapshot.scheduled_events.get(target_id)
        return replace(entry, channel_id=(target.channel_id if target else None) or 0)
    channel = channel or snapshot.channel(subject_channel_id(entry) or 0)
    if channel is None:
        return entry
    if channel.type == ChannelType.PRIVATE_THREAD:
        entry = replace(entry, private_parent_id=channel.parent_id)
    if entry.action_type == AuditAction.CHANNEL_DELETE:
        entry = replace(entry, overwrites=channel.overwrites)
    elif channel.temporary:  # It is about to go, and only administrators would see the entry.
        channel = snapshot.channels.get(channel.temporary.lobby_id, channel)
    return replace(entry, channel_id=channel.parent_id if channel.is_thread else channel.id)


def deleted_channel(entry: AuditEntry) -> Channel | None:
    """Return the channel whose deletion an entry records, as far as permissions depend on it."""
    if entry.overwrites is None:
        return None
    return Channel(
        id=entry.target_id or 0,
        guild_id=entry.guild_id,
        type=decode_changes(entry).get("type", {}).get("old_value", ChannelType.GUILD_TEXT),
        name="",
        overwrites=entry.overwrites,
    )


def can_read_entry(
    snapshot: Snapshot, member: Member, entry: AuditEntry, channels: Iterable[Channel | None]
) -> bool:
    """Return whether a member with VIEW_AUDIT_LOG may read an entry about `channels`.

    None stands for a channel whose permissions are unknown. Only administrators pass it.
    """
    if entry.target_id == member.user_id and decode_changes(entry).keys() & _HIDDEN_FROM_TARGET:
        return False
    if entry.action_type == AuditAction.INVITE_CREATE:  # The entry has a code that may still work.
        role_ids: list[str] = decode_changes(entry).get("role_ids", {}).get("new_value") or []
        if not can_give_roles(snapshot, member, map(int, role_ids)):
            return False
    return all(_can_read_in_channel(snapshot, member, entry, channel) for channel in channels)


def _can_read_in_channel(
    snapshot: Snapshot, member: Member, entry: AuditEntry, channel: Channel | None
) -> bool:
    bits = resolve_permissions(snapshot, member, channel, NO_TIMEOUT_MS)
    if channel is None or bits & P.ADMINISTRATOR:
        return bool(bits & P.ADMINISTRATOR)
    if entry.private_parent_id and not can_view_private_threads(snapshot, member, channel):
        return False
    if entry.action_type in _MESSAGE_ACTIONS:
        return has_message_access(snapshot, member, channel, bits)
    if entry.action_type in _THREAD_ACTIONS:  # Archived thread titles count as message history.
        return bool(bits & P.READ_MESSAGE_HISTORY)
    return bool(bits & P.VIEW_CHANNEL)
