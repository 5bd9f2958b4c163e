"""Follows announcement channels, and publishes their messages (Discord reference, "Channel")."""

from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.edit import send_edit
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
    require_message,
)
from hearth.actions.messages.system_messages import (
    system_message_step,
)
from hearth.actions.webhooks.avatars import build_avatar_asset
from hearth.actions.webhooks.followed_channels import get_followed_channel
from hearth.actions.webhooks.webhooks import require_can_add_webhook, revoke_webhook, webhook_audit
from hearth.core.errors import (
    ALREADY_CROSSPOSTED,
    INVALID_MESSAGE_TYPE,
    MAX_GUILD_WEBHOOKS,
    UNKNOWN_WEBHOOK,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.idempotency import Action
from hearth.core.messages.announcements import (
    Crosspost,
    FollowChannelForm,
    FollowerObject,
    ListedFollowerObject,
)
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessageType,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.text.unicode import truncate
from hearth.core.users.models import user_object
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.models import (
    MAX_NAME_LENGTH,
    MAX_WEBHOOKS_PER_GUILD,
    SourceGuildObject,
    Webhook,
    webhooks_in_channel,
)
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.age_gate import require_copy_allowed
from hearth.runtime.scopes import AuditDraft, ChannelScope, MessageScope

PUBLISH_RATE = Rate(10, per=3600)
"""Maximum number of messages that one member publishes in a guild. Rejected calls do not count."""

_TARGET_CHANNEL_TYPES = frozenset({ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT})


class FollowedChannel(Struct):
    """An announcement channel that the caller can read, and the author name for its crossposts."""

    guild_id: int
    channel_id: int
    name: str


@operation(
    "POST",
    "/channels/{channel_id}/followers",
    rate=Rate(10, per=60),
    retry=Action(stores_response=True),
)
async def follow_channel(scope: MessageScope, body: FollowChannelForm) -> FollowerObject:
    """Follow an announcement channel. Requires MANAGE_WEBHOOKS in the target channel."""
    if scope.channel.type != ChannelType.GUILD_ANNOUNCEMENT:
        raise ApiError(WRONG_CHANNEL_TYPE)
    if body.webhook_channel_id == scope.channel.id:
        text = "A channel cannot follow itself."
        raise invalid_form((("webhook_channel_id",), "CHANNEL_FOLLOWS_ITSELF", text))
    name = truncate(f"{scope.guild.name} #{scope.channel.name}", MAX_NAME_LENGTH).strip()
    followed = FollowedChannel(scope.guild.id, scope.channel.id, name)
    params = {"channel_id": body.webhook_channel_id}
    return await dispatch(
        scope.runtime, add_follower, scope.caller, params, followed, reason=scope.reason
    )


@operation(needs=P.MANAGE_WEBHOOKS, lock="call")
async def add_follower(scope: ChannelScope, body: FollowedChannel) -> FollowerObject:
    """Create the follower webhook for this channel.

    If one already exists, the caller becomes its creator.
    """
    runtime, channel = scope.runtime, scope.channel
    if channel.type not in _TARGET_CHANNEL_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    await require_copy_allowed(scope, body.channel_id, "webhook_channel_id")
    for before in webhooks_in_channel(scope.snapshot.webhooks.values(), channel.id):
        if before.source_channel_id == body.channel_id:
            webhook = before.taken_over_by(scope.caller.user_id)
            if webhook != before:
                await scope.commit(save=[webhook], events=[WebhooksUpdate(channel.id)])
            return FollowerObject(channel_id=str(body.channel_id), webhook_id=str(webhook.id))
    require_can_add_webhook(scope, channel)
    if len(scope.snapshot.webhooks) >= MAX_WEBHOOKS_PER_GUILD:
        raise ApiError(MAX_GUILD_WEBHOOKS)
    icon = await runtime.metadata.asset(f"icons/{body.guild_id}")
    webhook = Webhook(
        id=runtime.make_id(),
        guild_id=scope.guild.id,
        channel_id=channel.id,
        name=body.name,
        token_hash=b"",  # No token has this hash.
        sealed_token=b"",
        avatar=icon and icon.hash,
        source_guild_id=body.guild_id,
        source_channel_id=body.channel_id,
    ).taken_over_by(scope.caller.user_id)
    avatar = (
        [build_avatar_asset(webhook, icon.hash, icon.blob, icon.type)] if icon and icon.hash else []
    )
    reference = MessageReference(body.channel_id, 0, body.guild_id)
    notice = system_message_step(
        scope, channel.id, MessageType.CHANNEL_FOLLOW_ADD, content=body.name, reference=reference
    )
    await scope.commit(
        save=[webhook],
        store_only=avatar,
        audit=[webhook_audit(None, webhook)],
        events=[WebhooksUpdate(channel.id)],
        then=[notice],
    )
    return FollowerObject(channel_id=str(body.channel_id), webhook_id=str(webhook.id))


@operation(
    "GET",
    "/channels/{channel_id}/followers",
    needs=P.MANAGE_WEBHOOKS,
    rate=Rate(10, per=10),
    extension=True,
)
async def list_channel_followers(scope: ChannelScope) -> list[ListedFollowerObject]:
    """Return the guilds that follow a channel, each with the user who set that up."""
    runtime = scope.runtime
    webhooks = await runtime.metadata.list_followers(scope.channel.id)
    await runtime.load_users(webhook.user_id for webhook in webhooks if webhook.user_id)
    await runtime.load_aggregates({webhook.guild_id for webhook in webhooks})
    return [
        ListedFollowerObject(
            webhook_id=str(webhook.id),
            guild=SourceGuildObject(str(guild.id), guild.name, guild.icon),
            user=user_object(runtime.user(webhook.user_id or 0)),
            paused=await get_followed_channel(runtime, scope.snapshot, webhook) is None,
        )
        for webhook in webhooks
        if (target := await runtime.load_membership(webhook.guild_id, ()))
        and (guild := target.guild)
    ]


@operation(
    "DELETE",
    "/channels/{channel_id}/followers/{webhook_id}",
    needs=P.MANAGE_WEBHOOKS,
    extension=True,
)
async def delete_channel_follower(scope: ChannelScope, webhook_id: int) -> None:
    """Remove a follower of a channel. Its earlier copies stay."""
    followers = await scope.runtime.metadata.list_followers(scope.channel.id)
    webhook = next((follower for follower in followers if follower.id == webhook_id), None)
    if webhook is None:
        raise ApiError(UNKNOWN_WEBHOOK)
    await revoke_webhook(scope.runtime, webhook)
    change = FieldChange("followers", len(followers), len(followers) - 1)
    await scope.write_audit(AuditDraft(AuditAction.CHANNEL_UPDATE, scope.channel.id, [change]))


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/crosspost",
    needs=P.SEND_MESSAGES,
    lock="call",
    retry=Action(),
)
async def crosspost_message(scope: MessageScope, message_id: int) -> MessageObject:
    """Publish a message to the channel's followers. Others' messages require MANAGE_MESSAGES."""
    runtime = scope.runtime
    if scope.channel.type != ChannelType.GUILD_ANNOUNCEMENT:
        raise ApiError(WRONG_CHANNEL_TYPE)
    message = await load_message(scope, message_id)
    _require_publishable(scope, message)
    runtime.require_log_space()
    scope.rate_limit("publish", PUBLISH_RATE)
    copies = [
        Crosspost(
            message_id=message_id,
            webhook_id=webhook.id,
            source_channel_id=scope.channel.id,
            channel_id=webhook.channel_id,
            after_id=runtime.make_id(),
        )
        for webhook in await runtime.metadata.list_followers(scope.channel.id)
        if await get_followed_channel(runtime, scope.snapshot, webhook) is not None
    ]
    # Write the rows first. They have no effect until the flagged message reaches the journal.
    if copies:
        await runtime.write(copies)
        scope.rollback.append(partial(runtime.write, [], copies))
    await load_message_users(runtime, [message, get_referenced_message(scope, message)])
    before = require_message(scope, message_id)
    after = replace(before, flags=before.flags | MessageFlag.CROSSPOSTED)
    return await send_edit(scope, before, after)


def _require_publishable(scope: ChannelScope, message: Message) -> None:
    if message.author_id != scope.caller.user_id:
        scope.require(P.MANAGE_MESSAGES)
    if message.flags & MessageFlag.CROSSPOSTED:
        raise ApiError(ALREADY_CROSSPOSTED)
    excluded_flags = MessageFlag.IS_CROSSPOST | MessageFlag.HAS_SNAPSHOT | MessageFlag.LOADING
    if message.type not in USER_MESSAGE_TYPES or message.poll or message.flags & excluded_flags:
        raise ApiError(INVALID_MESSAGE_TYPE)
