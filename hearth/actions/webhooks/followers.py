"""Follows announcement channels, and publishes their messages (Discord reference, "Channel")."""

from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.messages import send_edit
from hearth.actions.messages.reading import load_named, message_of, referenced_by
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.webhooks.pictures import asset_of
from hearth.actions.webhooks.sources import source_of
from hearth.actions.webhooks.webhooks import require_room, revoke_webhook, webhook_audit
from hearth.core.errors import (
    ALREADY_CROSSPOSTED,
    INVALID_MESSAGE_TYPE,
    MAX_GUILD_WEBHOOKS,
    UNKNOWN_WEBHOOK,
    WRONG_CHANNEL_TYPE,
    Refused,
    invalid_form,
)
from hearth.core.events.webhooks import WebhooksUpdate
from hearth.core.limits import Rate
from hearth.core.models.announcements import Crosspost, Follow, FollowerObject, ListedFollowerObject
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import ChannelType
from hearth.core.models.messages import (
    WRITTEN,
    Message,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessageType,
)
from hearth.core.models.users import user_object
from hearth.core.models.webhooks import (
    MOST_IN_GUILD,
    NAME_LENGTH,
    SourceGuildObject,
    Webhook,
    in_channel,
)
from hearth.core.operations import OPERATIONS, operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.text.unicode import truncate
from hearth.world.gate import call
from hearth.world.scopes import Audit, InChannel, InMessages

PUBLISH_RATE = Rate(10, per=3600)
"""Maximum messages that one member publishes in a guild. Refused calls do not count."""

_TARGETS = frozenset({ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT})


class Followed(Struct):
    """An announcement channel that the caller can read, and the name of its copies' author."""

    guild_id: int
    channel_id: int
    name: str


@operation("POST", "/channels/{channel_id}/followers", rate=Rate(10, per=60))
async def follow_channel(here: InMessages, body: Follow) -> FollowerObject:
    """Get the published messages in another channel, where you need MANAGE_WEBHOOKS."""
    if here.channel.type != ChannelType.GUILD_ANNOUNCEMENT:
        raise Refused(WRONG_CHANNEL_TYPE)
    if body.webhook_channel_id == here.channel.id:
        text = "A channel cannot follow itself."
        raise invalid_form((("webhook_channel_id",), "CHANNEL_FOLLOWS_ITSELF", text))
    name = truncate(f"{here.guild.name} #{here.channel.name}", NAME_LENGTH).strip()
    followed = Followed(here.guild.id, here.channel.id, name)
    params = {"channel_id": body.webhook_channel_id}
    add = OPERATIONS["add_follower"]
    return (await call(here.world, add, here.who, params, followed, reason=here.reason)).value


@operation(name="add_follower", needs=P.MANAGE_WEBHOOKS, commits=True)
async def add_follower(here: InChannel, body: Followed) -> FollowerObject:
    """Create the webhook with which this channel follows another, unless there is one.

    If the channel follows already, the caller takes the place of the person who set that up.
    """
    world, channel = here.world, here.channel
    if channel.type not in _TARGETS:
        raise Refused(WRONG_CHANNEL_TYPE)
    for before in in_channel(here.snapshot.webhooks.values(), channel.id):
        if before.source_channel_id == body.channel_id:
            webhook = replace(before, user_id=here.who.user_id)
            if webhook != before:
                await here.commit(save=[webhook], tell=[WebhooksUpdate(channel.id)])
            return FollowerObject(channel_id=str(body.channel_id), webhook_id=str(webhook.id))
    require_room(here, channel)
    if len(here.snapshot.webhooks) >= MOST_IN_GUILD:
        raise Refused(MAX_GUILD_WEBHOOKS)
    icon = await world.directory.asset(f"icons/{body.guild_id}")
    webhook = Webhook(
        id=world.make_id(),
        guild_id=here.guild.id,
        channel_id=channel.id,
        name=body.name,
        token_hash=b"",  # No token has this hash.
        sealed_token=b"",
        avatar=icon and icon.hash,
        user_id=here.who.user_id,
        source_guild_id=body.guild_id,
        source_channel_id=body.channel_id,
    )
    await here.commit(
        save=[webhook],
        beside=[asset_of(webhook, icon.hash, icon.blob, icon.type)] if icon and icon.hash else [],
        audit=[webhook_audit(None, webhook)],
        tell=[WebhooksUpdate(channel.id)],
    )
    reference = MessageReference(body.channel_id, 0, body.guild_id)
    await write_system_message(
        here, MessageType.CHANNEL_FOLLOW_ADD, content=body.name, reference=reference
    )
    return FollowerObject(channel_id=str(body.channel_id), webhook_id=str(webhook.id))


@operation(
    "GET", "/channels/{channel_id}/followers", needs=P.MANAGE_WEBHOOKS, rate=Rate(10, per=10)
)
async def list_channel_followers(here: InChannel) -> list[ListedFollowerObject]:
    """Return the guilds that follow a channel, each with the person who set that up."""
    world = here.world
    webhooks = await world.directory.followers(here.channel.id)
    await world.load_users(webhook.user_id for webhook in webhooks if webhook.user_id)
    await world.load_homes({webhook.guild_id for webhook in webhooks})
    return [
        ListedFollowerObject(
            webhook_id=str(webhook.id),
            guild=SourceGuildObject(str(guild.id), guild.name, guild.icon),
            user=user_object(world.user(webhook.user_id or 0)),
            paused=await source_of(world, here.snapshot, webhook) is None,
        )
        for webhook in webhooks
        if (target := (await world.home(webhook.guild_id)).snapshot) and (guild := target.guild)
    ]


@operation("DELETE", "/channels/{channel_id}/followers/{webhook_id}", needs=P.MANAGE_WEBHOOKS)
async def delete_channel_follower(here: InChannel, webhook_id: int) -> None:
    """Remove a follower of a channel. Its earlier copies stay."""
    followers = await here.world.directory.followers(here.channel.id)
    webhook = next((follower for follower in followers if follower.id == webhook_id), None)
    if webhook is None:
        raise Refused(UNKNOWN_WEBHOOK)
    await revoke_webhook(here.world, webhook)
    change = Change("followers", len(followers), len(followers) - 1)
    await here.write_audit(Audit(AuditAction.CHANNEL_UPDATE, here.channel.id, [change]))


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/crosspost",
    needs=P.SEND_MESSAGES,
    commits=True,
)
async def crosspost_message(here: InMessages, message_id: int) -> MessageObject:
    """Publish a message to the channel's followers. Those of others need MANAGE_MESSAGES."""
    world = here.world
    if here.channel.type != ChannelType.GUILD_ANNOUNCEMENT:
        raise Refused(WRONG_CHANNEL_TYPE)
    message = message_of(here, message_id)
    _check_publishing(here, message)
    world.require_log_room()
    here.limit("publish", PUBLISH_RATE)
    copies = [
        Crosspost(
            message_id=message_id,
            webhook_id=webhook.id,
            source_channel_id=here.channel.id,
            channel_id=webhook.channel_id,
            after_id=world.make_id(),
        )
        for webhook in await world.directory.followers(here.channel.id)
        if await source_of(world, here.snapshot, webhook) is not None
    ]
    # The rows come first. They do nothing until the journal has the message with its flag.
    if copies:
        await world.write(copies)
        here.rollback.append(partial(world.write, [], copies))
    await load_named(world, [message, referenced_by(here, message)])
    before = message_of(here, message_id)
    after = replace(before, flags=before.flags | MessageFlag.CROSSPOSTED)
    return await send_edit(here, before, after)


def _check_publishing(here: InChannel, message: Message) -> None:
    if message.author_id != here.who.user_id:
        here.require(P.MANAGE_MESSAGES)
    if message.flags & MessageFlag.CROSSPOSTED:
        raise Refused(ALREADY_CROSSPOSTED)
    unfit = MessageFlag.IS_CROSSPOST | MessageFlag.HAS_SNAPSHOT | MessageFlag.LOADING
    if message.type not in WRITTEN or message.poll or message.flags & unfit:
        raise Refused(INVALID_MESSAGE_TYPE)
