"""Renders an interaction for its bot (Discord reference, "Interaction object").

Libraries read most of these fields without checking that they exist.
"""

from collections.abc import Mapping
from typing import Any

from msgspec import UNSET, Raw, Struct

from hearth.actions.messages.render import load_message_users, render_message
from hearth.core.bots.commands.models import CONTEXT_BOT_DM, CONTEXT_GUILD
from hearth.core.bots.interactions.message_metadata import InteractionRecord
from hearth.core.guilds.channels import Channel, channel_object
from hearth.core.guilds.members import Member, member_object, partial_member_json
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import role_object
from hearth.core.messages.dms.models import dm_channel_object
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageObject
from hearth.core.permissions import DISCORD_PERMISSIONS, has_message_access, resolve_permissions
from hearth.core.serialization import encode
from hearth.core.threads.models import thread_object
from hearth.core.users.models import user_json
from hearth.runtime.scopes import ChannelScope

Json = dict[str, Any]


class ResolvedData(Struct, kw_only=True):
    """The objects that an interaction's `data` references by ID."""

    users: list[int] = []
    roles: list[int] = []
    channels: list[int] = []
    files: list[Attachment] = []
    message: MessageObject | None = None


def is_installed(snapshot: Snapshot, application_id: int) -> bool:
    """Return whether an application is present in a guild or DM and allowed to respond."""
    if snapshot.is_stranded(application_id):
        return False
    return application_id in snapshot.members or application_id in snapshot.integrations


def is_blocked_by_cap(scope: ChannelScope, application_id: int) -> bool:
    """Return whether the bot permission cap applies and the sponsor cannot access this channel."""
    snapshot = scope.snapshot
    sponsor_id = snapshot.sponsor_id(application_id)
    if sponsor_id is None:
        return False
    installer = snapshot.members.get(sponsor_id)
    if installer is None:
        return True
    bits = resolve_permissions(snapshot, installer, scope.channel, scope.runtime.wall_ms())
    return not has_message_access(snapshot, installer, scope.channel, bits)


def app_permissions(scope: ChannelScope, application_id: int) -> int:
    """Return a bot's channel permissions, or those of @everyone if it is not a member."""
    member = scope.snapshot.members.get(application_id) or Member(
        guild_id=scope.aggregate.id, user_id=application_id, joined_at_ms=0
    )
    return resolve_permissions(scope.snapshot, member, scope.channel, scope.runtime.wall_ms())


async def serialize_message_for_bot(
    scope: ChannelScope, message: Message, bot_id: int
) -> MessageObject:
    """Serialize a message with its full content, but without the message it replies to."""
    await load_message_users(scope.runtime, [message])
    attached = await scope.runtime.log.load_marks(message.channel_id, [message.id], bot_id)
    payload = render_message(scope, message, None, attached, full_content=True)
    payload.referenced_message = UNSET
    return payload


def resolved_object(scope: ChannelScope, resolved: ResolvedData, bot_id: int) -> Json:
    """Build the `resolved` field, omitting empty sections. The users must be loaded."""
    snapshot, wall_ms = scope.snapshot, scope.runtime.wall_ms()
    members: Mapping[int, Member] = {} if snapshot.guild is None else snapshot.members
    kinds: Json = {
        "users": {i: user_json(scope.runtime.user(i)) for i in resolved.users},
        "members": {
            i: _with_permissions(
                partial_member_json(member),
                resolve_permissions(snapshot, member, scope.channel, wall_ms),
            )
            for i in resolved.users
            if (member := members.get(i)) is not None
        },
        "roles": {i: role_object(snapshot.roles[i]) for i in resolved.roles if i in snapshot.roles},
        "channels": {
            i: _serialize_resolved_channel(scope, channel, members.get(bot_id))
            for i in resolved.channels
            if (channel := snapshot.channel(i))
        },
        "attachments": {
            attachment.id: attachment
            for attachment in scope.runtime.sign_attachments(scope.channel.id, resolved.files)
        },
        "messages": {} if resolved.message is None else {resolved.message.id: resolved.message},
    }
    return {kind: objects for kind, objects in kinds.items() if objects}


def interaction_object(
    scope: ChannelScope, record: InteractionRecord, application_id: int, token: str, locale: str
) -> Json:
    """Build the interaction payload, without `data` and `message`."""
    guild, user = scope.snapshot.guild, scope.runtime.user(record.user_id)
    payload: Json = {
        "id": str(record.id),
        "application_id": str(application_id),
        "type": record.type,
        "token": token,
        "version": 1,
        "channel_id": str(scope.channel.id),
        "channel": _serialize_channel(scope, scope.channel),
        "locale": locale,
        "app_permissions": str(app_permissions(scope, application_id) & DISCORD_PERMISSIONS),
        "entitlements": [],
        "entitlement_sku_ids": [],
        "authorizing_integration_owners": record.integration_owners,
        "context": CONTEXT_BOT_DM if guild is None else CONTEXT_GUILD,
        "attachment_size_limit": scope.runtime.settings.media.file_bytes,
    }
    if guild is None or scope.member is None:
        return payload | {"user": user_json(user)}
    return payload | {
        "guild_id": str(guild.id),
        "guild": {
            "id": str(guild.id),
            "locale": guild.preferred_locale,
            "features": guild.features,
        },
        "guild_locale": guild.preferred_locale,
        "member": _with_permissions(member_object(scope.member, user), scope.permissions),
    }


def _serialize_channel(scope: ChannelScope, channel: Channel) -> object:
    """Serialize a channel for the bot. Guild channels include the caller's permissions."""
    runtime = scope.runtime
    last_id = runtime.log.last_id(channel.id)
    if scope.snapshot.guild is None:
        return dm_channel_object(channel, [runtime.user(scope.caller.user_id)], last_id)
    thread = scope.snapshot.thread(channel.id)
    payload = channel_object(channel, last_id) if thread is None else thread_object(thread, last_id)
    return _with_permissions(payload, scope.permissions_in(channel))


def _serialize_resolved_channel(
    scope: ChannelScope, channel: Channel, bot: Member | None
) -> object:
    """Serialize a channel with the bot's permissions there, if the bot is a member."""
    payload = _serialize_channel(scope, channel)
    if bot is None:
        return payload
    bits = resolve_permissions(scope.snapshot, bot, channel, scope.runtime.wall_ms())
    return _with_permissions(payload, bits, key=b"app_permissions")


def _with_permissions(payload: object, bits: int, *, key: bytes = b"permissions") -> Raw:
    """Encode an object as JSON with an extra key."""
    return Raw(b'%s,"%s":"%d"}' % (encode(payload)[:-1], key, bits & DISCORD_PERMISSIONS))
