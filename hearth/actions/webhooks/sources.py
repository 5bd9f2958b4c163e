"""Decides whether a follower's webhook still gets the messages of its announcement channel."""

from hearth.core.models.channels import Channel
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


def source_of(snapshot: Snapshot | None, webhook: Webhook, wall_ms: int) -> Channel | None:
    """Return the channel that a webhook follows, or None if it is gone or closed to the follower.

    `snapshot` is the channel's guild. A channel is open if a member without roles can see it, or
    the person who followed it.
    """
    channel = snapshot and snapshot.channels.get(webhook.source_channel_id or 0)
    if snapshot is None or channel is None:
        return None
    anybody = Member(guild_id=snapshot.the_guild.id, user_id=0, joined_at_ms=0)
    for member in (anybody, snapshot.members.get(webhook.user_id or 0)):
        if member is not None and resolve(snapshot, member, channel, wall_ms) & P.VIEW_CHANNEL:
            return channel
    return None


async def add_source(world: World, shown: WebhookObject, webhook: Webhook) -> None:
    """Add the guild and the channel that a webhook follows, while the channel is open to it."""
    if webhook.source_guild_id is None:
        return
    snapshot = (await world.home(webhook.source_guild_id)).snapshot
    channel = source_of(snapshot, webhook, world.wall_ms())
    if snapshot is not None and channel is not None:
        guild = snapshot.the_guild
        shown.source_guild = SourceGuildObject(str(guild.id), guild.name, guild.icon)
        shown.source_channel = SourceChannelObject(str(channel.id), channel.name)
