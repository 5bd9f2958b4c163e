"""Decides whether a follower's webhook still gets the messages of its announcement channel."""

from hearth.core.models.channels import Channel
from hearth.core.models.discovery import LISTED
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.webhooks import (
    SourceChannelObject,
    SourceGuildObject,
    Webhook,
    WebhookObject,
)
from hearth.core.permissions import P, resolve
from hearth.world.world import World


async def source_of(world: World, snapshot: Snapshot | None, webhook: Webhook) -> Channel | None:
    """Return the channel that a webhook follows, or None if it is gone or closed to the follower.

    `snapshot` is the channel's guild. The person who followed must see the channel. In a listed
    guild, it is enough that they would see it after joining, unless they were kicked or banned.
    """
    channel = snapshot and snapshot.channels.get(webhook.source_channel_id or 0)
    if snapshot is None or channel is None:
        return None
    guild, user_id = snapshot.the_guild, webhook.user_id or 0
    if snapshot.is_stranded(user_id) or await world.standing.is_suspended(user_id):
        return None
    member = snapshot.members.get(user_id)
    if member is None:
        departure = await world.standing.departure(guild.id, user_id)
        is_listed = world.settings.discovery and LISTED in guild.features
        if not is_listed or (departure and departure.expelled):
            return None
        member = Member(guild_id=guild.id, user_id=user_id, joined_at_ms=0)
    return channel if resolve(snapshot, member, channel, world.wall_ms()) & P.VIEW_CHANNEL else None


async def add_source(world: World, shown: WebhookObject, webhook: Webhook) -> None:
    """Add the guild and the channel that a webhook follows, while the channel is open to it."""
    if webhook.source_guild_id is None:
        return
    snapshot = (await world.home(webhook.source_guild_id)).snapshot
    channel = await source_of(world, snapshot, webhook)
    if snapshot is not None and channel is not None:
        guild = snapshot.the_guild
        shown.source_guild = SourceGuildObject(str(guild.id), guild.name, guild.icon)
        shown.source_channel = SourceChannelObject(str(channel.id), channel.name)
