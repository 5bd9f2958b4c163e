"""Turns a guild into the content of a template, and this content into the form of a new guild."""

from collections.abc import Callable, Mapping
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.models.channels import (
    FORUMS,
    Channel,
    ChannelType,
    OverwriteRequest,
    OverwriteType,
    overwrite_object,
)
from hearth.core.models.guild_forms import GuildCreate
from hearth.core.models.guilds import Snapshot
from hearth.core.models.roles import Role, RoleColorsObject
from hearth.core.models.templates import (
    TemplateChannel,
    TemplateEmoji,
    TemplateGuild,
    TemplateRole,
    TemplateTag,
    TemplateUse,
)
from hearth.core.permissions import rank

_NEAREST: Mapping[int, int] = {
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.GUILD_TEXT,
    ChannelType.GUILD_STAGE_VOICE: ChannelType.GUILD_VOICE,
    ChannelType.GUILD_MEDIA: ChannelType.GUILD_FORUM,
}
"""The types that libraries get for channels that Discord's templates cannot have."""


def content_of(snapshot: Snapshot, sees: Callable[[Channel], bool]) -> TemplateGuild:
    """Return a guild without its people, bots, pictures, and the channels that `sees` refuses."""
    guild = snapshot.the_guild
    roles = [each for each in snapshot.roles.values() if not each.managed]
    roles.sort(key=lambda each: (each.id != guild.id, rank(each)))
    channels = [each for each in snapshot.channels.values() if not each.is_thread and sees(each)]
    channels.sort(key=lambda c: (c.type != ChannelType.GUILD_CATEGORY, c.position, c.id))
    numbers = {each.id: number for number, each in enumerate((*roles, *channels))}
    return TemplateGuild(
        name=guild.name,
        description=guild.description,
        verification_level=guild.verification_level,
        default_message_notifications=guild.default_message_notifications,
        explicit_content_filter=guild.explicit_content_filter,
        preferred_locale=guild.preferred_locale,
        afk_channel_id=_named(numbers, guild.afk_channel_id),
        afk_timeout=guild.afk_timeout,
        system_channel_id=_named(numbers, guild.system_channel_id),
        system_channel_flags=guild.system_channel_flags,
        roles=[_role(each, numbers[each.id]) for each in roles],
        channels=[_channel(each, numbers) for each in channels],
    )


def _named(numbers: Mapping[int, int], id: int | None) -> str | None:
    return str(numbers[id]) if id is not None and id in numbers else None


def _role(role: Role, number: int) -> TemplateRole:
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


def _channel(channel: Channel, numbers: Mapping[int, int]) -> TemplateChannel:
    shown = TemplateChannel(
        id=numbers[channel.id],
        type=int(_NEAREST.get(channel.type, channel.type)),
        exact_type=int(channel.type) if channel.type in _NEAREST else UNSET,
        name=channel.name,
        position=channel.position,
        topic=channel.topic,
        bitrate=channel.bitrate or 64_000,
        user_limit=channel.user_limit or 0,
        nsfw=channel.nsfw,
        rate_limit_per_user=channel.rate_limit_per_user,
        parent_id=_named(numbers, channel.parent_id),
        permission_overwrites=[
            overwrite_object(replace(each, id=numbers[each.id]))
            for each in channel.overwrites
            if each.type == OverwriteType.ROLE and each.id in numbers
        ],
        default_auto_archive_duration=channel.default_auto_archive_duration,
        default_thread_rate_limit_per_user=channel.default_thread_rate_limit_per_user,
        link_previews=UNSET if channel.link_previews else False,
    )
    if channel.type in FORUMS:
        shown.flags = channel.flags or UNSET
        shown.available_tags = [
            TemplateTag(
                id=number, name=tag.name, emoji_name=tag.emoji_name, moderated=tag.moderated
            )
            for number, tag in enumerate(channel.available_tags, 1)
        ]
        if channel.default_reaction_name is not None:
            shown.default_reaction_emoji = TemplateEmoji(emoji_name=channel.default_reaction_name)
        shown.default_sort_order = channel.default_sort_order
        shown.default_forum_layout = channel.default_forum_layout
        shown.default_tag_setting = channel.default_tag_setting
    return shown


def guild_form(content: TemplateGuild, use: TemplateUse) -> GuildCreate:
    """Return the body of create_my_guild for a template. Both have the same names for fields."""
    body: dict[str, Any] = msgspec.to_builtins(content)
    for channel in body["channels"]:
        channel["type"] = channel.pop("exact_type", channel["type"])
        if channel["type"] not in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
            del channel["bitrate"], channel["user_limit"]
    # A channel can have more overwrites than one request may set.
    overwrites = [each.pop("permission_overwrites") for each in body["channels"]]
    form = msgspec.convert(body | {"name": use.name, "icon": use.icon}, GuildCreate, strict=False)
    for channel, each in zip(form.channels or (), overwrites, strict=True):
        channel.permission_overwrites = msgspec.convert(each, list[OverwriteRequest], strict=False)
    return form
