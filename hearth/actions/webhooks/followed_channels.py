"""Decides whether a follower's webhook still gets the messages of its announcement channel."""

from hearth.core.community.discovery import DISCOVERABLE_FEATURE
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, resolve_permissions
from hearth.core.webhooks.models import (
    SourceChannelObject,
    SourceGuildObject,
    Webhook,
    WebhookObject,
)
from hearth.runtime.moderation.age_gate import can_copy
from hearth.runtime.runtime import Runtime


async def get_followed_channel(
    runtime: Runtime, snapshot: Snapshot | None, webhook: Webhook
) -> Channel | None:
    """Return the channel that a webhook follows, or None if it is gone or closed to the follower.

    `snapshot` is the channel's guild. The user who followed must see the channel. In a listed
    guild, it is enough that they would see it after joining, unless they were kicked or banned.
    """
    channel = snapshot and snapshot.channels.get(webhook.source_channel_id or 0)
    if snapshot is None or channel is None:
        return None
    if channel.nsfw and not await can_copy(runtime, channel.id, webhook.channel_id):
        return None
    guild, user_id = snapshot.required_guild, webhook.user_id or 0
    if snapshot.is_stranded(user_id) or await runtime.sanctions.is_suspended(user_id):
        return None
    member = snapshot.members.get(user_id)
    if member is None:
        departure = await runtime.sanctions.departure(guild.id, user_id)
        is_listed = runtime.settings.discovery and DISCOVERABLE_FEATURE in guild.features
        if not is_listed or (departure and departure.expelled):
            return None
        member = Member(guild_id=guild.id, user_id=user_id, joined_at_ms=0)
    return (
        channel
        if resolve_permissions(snapshot, member, channel, runtime.wall_ms()) & P.VIEW_CHANNEL
        else None
    )


async def add_source_fields(runtime: Runtime, result: WebhookObject, webhook: Webhook) -> None:
    """Add the guild and the channel that a webhook follows, while the channel is open to it."""
    if webhook.source_guild_id is None:
        return
    members = [webhook.user_id or 0]
    snapshot = (await runtime.load_aggregate(webhook.source_guild_id, members=members)).snapshot
    channel = await get_followed_channel(runtime, snapshot, webhook)
    if snapshot is not None and channel is not None:
        guild = snapshot.required_guild
        result.source_guild = SourceGuildObject(str(guild.id), guild.name, guild.icon)
        result.source_channel = SourceChannelObject(str(channel.id), channel.name)
