"""Converts guilds to templates, and templates to guild creation requests."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.community.templates import (
    TemplateChannel,
    TemplateEmoji,
    TemplateGuild,
    TemplateRole,
    TemplateTag,
    TemplateUse,
)
from hearth.core.guilds.channels import (
    CHANNEL_SETTINGS,
    FORUM_TYPES,
    Channel,
    ChannelType,
    OverwriteRequest,
    OverwriteType,
    overwrite_object,
)
from hearth.core.guilds.forms import GuildCreate
from hearth.core.guilds.models import GUILD_SETTINGS, Snapshot
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.guilds.roles import Role, RoleColorsObject
from hearth.core.guilds.settings import template_values
from hearth.core.permissions import P, role_rank
from hearth.core.voice.voice_rooms import without_voice_rooms

_FALLBACK_CHANNEL_TYPES: Mapping[int, int] = {
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.GUILD_TEXT,
    ChannelType.GUILD_STAGE_VOICE: ChannelType.GUILD_VOICE,
    ChannelType.GUILD_MEDIA: ChannelType.GUILD_FORUM,
}
"""Substitutes for the channel types that Discord's templates do not support."""


def serialize_guild(snapshot: Snapshot, is_visible: Callable[[Channel], bool]) -> TemplateGuild:
    """Return a guild without users, bots, images, or channels that `is_visible` rejects."""
    snapshot = without_voice_rooms(snapshot)
    guild = snapshot.required_guild
    roles = [item for item in snapshot.roles.values() if not item.managed]
    roles.sort(key=lambda item: (item.id != guild.id, role_rank(item)))
    channels = [
        item for item in snapshot.channels.values() if not item.is_thread and is_visible(item)
    ]
    channels.sort(key=lambda c: (c.type != ChannelType.GUILD_CATEGORY, c.position, c.id))
    numbers = {item.id: number for number, item in enumerate((*roles, *channels))}
    return TemplateGuild(
        name=guild.name,
        description=guild.description,
        afk_channel_id=_placeholder_id(numbers, guild.afk_channel_id),
        system_channel_id=_placeholder_id(numbers, guild.system_channel_id),
        roles=[_serialize_role(item, numbers[item.id]) for item in roles],
        channels=[_serialize_channel(item, numbers) for item in channels],
        **template_values(GUILD_SETTINGS, guild, TemplateGuild),
    )


def _placeholder_id(numbers: Mapping[int, int], id: int | None) -> str | None:
    return str(numbers[id]) if id is not None and id in numbers else None


def _serialize_role(role: Role, number: int) -> TemplateRole:
    return TemplateRole(
        id=number,
        name=role.name,
        permissions=str(role.permissions),
        color=role.color,
        colors=RoleColorsObject(role.color, role.secondary_color, role.tertiary_color),
        hoist=role.hoist,
        mentionable=role.mentionable,
        unicode_emoji=role.unicode_emoji,
    )


def _serialize_channel(channel: Channel, numbers: Mapping[int, int]) -> TemplateChannel:
    # Discord's templates have these two numbers in channels of every type.
    channel = replace(
        channel, bitrate=channel.bitrate or 64_000, user_limit=channel.user_limit or 0
    )
    rendered = TemplateChannel(
        id=numbers[channel.id],
        type=int(_FALLBACK_CHANNEL_TYPES.get(channel.type, channel.type)),
        exact_type=int(channel.type) if channel.type in _FALLBACK_CHANNEL_TYPES else UNSET,
        name=channel.name,
        position=channel.position,
        parent_id=_placeholder_id(numbers, channel.parent_id),
        permission_overwrites=[
            overwrite_object(replace(overwrite, id=numbers[overwrite.id]))
            for overwrite in channel.overwrites
            if overwrite.type == OverwriteType.ROLE and overwrite.id in numbers
        ],
        **template_values(CHANNEL_SETTINGS, channel, TemplateChannel),
    )
    if channel.type in FORUM_TYPES:
        rendered.flags = channel.flags or UNSET
        rendered.available_tags = [
            TemplateTag(
                id=number, name=tag.name, emoji_name=tag.emoji_name, moderated=tag.moderated
            )
            for number, tag in enumerate(channel.available_tags, 1)
        ]
        if channel.default_reaction_name is not None:
            rendered.default_reaction_emoji = TemplateEmoji(
                emoji_name=channel.default_reaction_name
            )
    return rendered


def without_private_channels(content: TemplateGuild, snapshot: Snapshot) -> TemplateGuild:
    """Leave out the channels that a member without roles couldn't see then, or can't see now."""
    is_open = partial(is_open_to_everyone, snapshot, needs=P.VIEW_CHANNEL)
    # A template has no real IDs, so names must do.
    hidden_names = {item.name for item in snapshot.channels.values()}
    hidden_names -= {item.name for item in snapshot.channels.values() if is_open(item.id)}
    channels = [
        item
        for item in content.channels
        if _was_open(item, everyone=content.roles[0]) and item.name not in hidden_names
    ]
    ids = {str(item.id) for item in channels}

    def keep(id: str | None) -> str | None:
        return id if id in ids else None

    return replace(
        content,
        channels=[replace(item, parent_id=keep(item.parent_id)) for item in channels],
        afk_channel_id=keep(content.afk_channel_id),
        system_channel_id=keep(content.system_channel_id),
    )


def _was_open(channel: TemplateChannel, everyone: TemplateRole) -> bool:
    bits = int(everyone.permissions)
    for overwrite in channel.permission_overwrites:
        if overwrite.id == str(everyone.id):
            bits = bits & ~int(overwrite.deny) | int(overwrite.allow)
    return bool(bits & P.VIEW_CHANNEL)


def guild_form_from_template(content: TemplateGuild, use: TemplateUse) -> GuildCreate:
    """Return the body of create_my_guild for a template. Both have the same names for fields."""
    body: dict[str, Any] = msgspec.to_builtins(content)
    for channel in body["channels"]:
        channel["type"] = channel.pop("exact_type", channel["type"])
        if channel["type"] not in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
            del channel["bitrate"], channel["user_limit"]
    # A channel can have more overwrites than one request may set.
    overwrites = [item.pop("permission_overwrites") for item in body["channels"]]
    form = msgspec.convert(body | {"name": use.name, "icon": use.icon}, GuildCreate, strict=False)
    for channel, item in zip(form.channels or (), overwrites, strict=True):
        channel.permission_overwrites = msgspec.convert(item, list[OverwriteRequest], strict=False)
    return form
