"""Resolves the user, channel and guild names shown in notifications."""

from collections.abc import Callable
from datetime import UTC

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.i18n.texts import Translations
from hearth.core.messages.models import Message, display_author, name_with_character
from hearth.core.notifications.formatting import (
    ChannelLocation,
    MessageExcerpt,
    notification_icon,
    render_plain_text,
)
from hearth.core.notifications.models import find_time_zone
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.moderation.age_gate import has_restricted_content


def get_channel_location(aggregate: Aggregate, channel_id: int) -> ChannelLocation | None:
    """Return a channel's name and guild, or None if it is gone."""
    snapshot = aggregate.snapshot
    channel = None if snapshot is None else snapshot.channel(channel_id)
    if snapshot is None or channel is None:
        return None
    guild = snapshot.guild
    if guild is not None:
        channel = _without_restricted_title(snapshot, channel)
        return ChannelLocation(
            guild_id=guild.id, channel_id=channel_id, guild=guild.name, channel=channel.name or ""
        )
    name = channel.name or ""
    if not name and len(snapshot.recipients) > 2:
        name = ", ".join(
            get_display_name(aggregate, user_id) for user_id in sorted(snapshot.recipients)
        )
    return ChannelLocation(guild_id=0, channel_id=channel_id, channel=name)


def _without_restricted_title(snapshot: Snapshot, channel: Channel) -> Channel:
    """Replace an age-restricted thread with its parent, because its title is content."""
    if channel.is_thread and snapshot.is_age_restricted(channel.id):
        return snapshot.channels[channel.parent_id or 0]
    return channel


def get_display_name(aggregate: Aggregate, user_id: int) -> str:
    """Return a user's display name in this guild or DM."""
    snapshot = aggregate.snapshot
    member = None if snapshot is None else snapshot.members.get(user_id)
    user = aggregate.user(user_id)
    return (member and member.nick) or user.global_name or user.imported_name or user.username


def summarize_message(
    aggregate: Aggregate,
    message: Message,
    can_see: Callable[[int], bool],
    texts: Translations,
    time_zone: str = "UTC",
) -> MessageExcerpt:
    """Summarize a message for a notification. Its author must be loaded.

    Mentioned channels are shown as unknown unless `can_see` accepts them.
    """
    snapshot, strings = aggregate.snapshot, texts.notifications

    def name(kind: str, id: int) -> str:
        if kind == "user":
            return get_display_name(aggregate, id)
        if snapshot is None or (kind == "channel" and not can_see(id)):
            return strings.unknown
        entity = snapshot.roles.get(id) if kind == "role" else snapshot.channel(id)
        if isinstance(entity, Channel):
            entity = _without_restricted_title(snapshot, entity)
        return (entity and entity.name) or strings.unknown

    if snapshot is not None and has_restricted_content(snapshot, message):
        text = strings.age_restricted
    else:
        text = render_plain_text(message, name, strings, find_time_zone(time_zone) or UTC)
    author = display_author(message, aggregate.user(message.author_id))
    own_name = author.username if message.by_webhook else get_display_name(aggregate, author.id)
    return MessageExcerpt(
        message_id=message.id,
        at_ms=message.sent_at_ms,
        author=name_with_character(own_name, message, author),
        text=text,
        icon=notification_icon(author),
        is_encrypted=message.ciphertext is not None,
    )
