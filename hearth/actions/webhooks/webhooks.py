"""Creates, lists, changes and deletes webhooks (Discord reference, "Webhook resource")."""

import secrets
from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.assets import PICTURE_BODY_BYTES
from hearth.actions.webhooks.pictures import asset_of, own_picture
from hearth.actions.webhooks.scopes import ByWebhook, OfWebhook, token_hash
from hearth.actions.webhooks.sources import add_source
from hearth.core.commits import Noun
from hearth.core.errors import (
    MAX_GUILD_WEBHOOKS,
    MAX_WEBHOOKS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_WEBHOOK,
    WEBHOOK_WITHOUT_TOKEN,
    WRONG_CHANNEL_TYPE,
    Refused,
    lacking,
)
from hearth.core.events.webhooks import WebhooksUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import FORUMS, TEXT_CHANNELS, Channel
from hearth.core.models.users import user_object
from hearth.core.models.webhooks import (
    MOST_IN_CHANNEL,
    MOST_IN_GUILD,
    Webhook,
    WebhookCreate,
    WebhookLook,
    WebhookObject,
    WebhookPatch,
    in_channel,
    webhook_object,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P
from hearth.core.seal import NONCE_BYTES, seal, unseal
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.paused import is_webhook_paused
from hearth.world.scopes import Audit, InChannel, InGuild
from hearth.world.world import World

TOKEN_BYTES = 51
"""Random bytes of a token. They give 68 characters, which discord.js insists on."""

_MANAGER = P.VIEW_CHANNEL | P.MANAGE_WEBHOOKS


@operation(
    "POST",
    "/channels/{channel_id}/webhooks",
    needs=P.MANAGE_WEBHOOKS,
    commits=True,
    body_bytes=PICTURE_BODY_BYTES,
)
async def create_webhook(here: InChannel, body: WebhookCreate) -> WebhookObject:
    """Create a webhook. If a bot creates it, it belongs to the bot's application."""
    application_id = here.who.user_id if here.who.kind == "bot" else None
    webhook = await add_webhook(here, here.channel, body, application_id)
    return (await _shown(here, [webhook]))[0]


async def add_webhook(
    here: InGuild, channel: Channel, body: WebhookCreate, application_id: int | None
) -> Webhook:
    """Commit a new webhook in the caller's name. The caller holds the lock of the guild.

    Refuses callers who may not manage the webhooks of `channel`. `with_token` shows the result.
    """
    world = here.world
    require_room(here, channel)
    if len(here.snapshot.webhooks) >= MOST_IN_GUILD:
        raise Refused(MAX_GUILD_WEBHOOKS)
    blank = Webhook(
        id=world.make_id(),
        guild_id=here.guild.id,
        channel_id=channel.id,
        name=body.name,
        token_hash=b"",
        sealed_token=b"",
        user_id=here.who.user_id or None,
        application_id=application_id,
    )
    webhook = _with_new_token(world, blank)
    pictures = [await own_picture(world, webhook, body.avatar)] if body.avatar else []
    if pictures:
        webhook = replace(webhook, avatar=pictures[0].hash)
    await here.commit(
        save=[webhook],
        beside=pictures,
        audit=[webhook_audit(None, webhook)],
        tell=[WebhooksUpdate(channel.id)],
    )
    return webhook


@operation("GET", "/channels/{channel_id}/webhooks", needs=P.MANAGE_WEBHOOKS)
async def list_channel_webhooks(here: InChannel) -> list[WebhookObject]:
    """The webhooks of a channel."""
    return await _shown(here, in_channel(here.snapshot.webhooks.values(), here.channel.id))


@operation("GET", "/guilds/{guild_id}/webhooks", needs=P.MANAGE_WEBHOOKS)
async def get_guild_webhooks(here: InGuild) -> list[WebhookObject]:
    """The webhooks of all channels in which the caller may manage them."""
    channels, webhooks = here.snapshot.channels, here.snapshot.webhooks.values()
    used = {each.channel_id for each in webhooks}
    managed = {id for id in used if here.permissions_in(channels[id]) & _MANAGER == _MANAGER}
    return await _shown(here, [each for each in webhooks if each.channel_id in managed])


@operation("GET", "/webhooks/{webhook_id}")
async def get_webhook(here: OfWebhook) -> WebhookObject:
    """One webhook. Needs MANAGE_WEBHOOKS, unless it belongs to the calling bot."""
    if here.webhook.application_id != here.who.user_id:
        here.require(P.MANAGE_WEBHOOKS)
    return (await _shown(here, [here.webhook]))[0]


@operation(
    "PATCH",
    "/webhooks/{webhook_id}",
    needs=P.MANAGE_WEBHOOKS,
    commits=True,
    body_bytes=PICTURE_BODY_BYTES,
)
async def update_webhook(here: OfWebhook, body: WebhookPatch) -> WebhookObject:
    """Change a webhook's name or picture, or move it to another channel of the guild."""
    moved = here.webhook
    if body.channel_id is not None and body.channel_id != moved.channel_id:
        channel = here.snapshot.channels.get(body.channel_id)
        if channel is None:
            raise Refused(UNKNOWN_CHANNEL)
        require_room(here, channel)
        moved = replace(moved, channel_id=channel.id)
    return (await _shown(here, [await _change(here, moved, body)]))[0]


@operation("POST", "/webhooks/{webhook_id}/token", needs=P.MANAGE_WEBHOOKS, commits=True)
async def replace_webhook_token(here: OfWebhook) -> WebhookObject:
    """Give a webhook a new address. The old one stops working at once.

    The caller takes over a paused webhook, which resumes it.
    """
    if here.webhook.source_channel_id is not None:
        raise Refused(WEBHOOK_WITHOUT_TOKEN)
    after = _with_new_token(here.world, here.webhook)
    if await is_webhook_paused(here.world, here.snapshot, after):
        after = replace(after, user_id=here.who.user_id or None, application_id=None)
    await here.commit(
        save=[after],
        audit=[Audit(AuditAction.WEBHOOK_UPDATE, after.id, [Change("token_replaced", new=True)])],
        tell=[WebhooksUpdate(after.channel_id)],
    )
    return (await _shown(here, [after]))[0]


@operation("DELETE", "/webhooks/{webhook_id}", needs=P.MANAGE_WEBHOOKS, commits=True)
async def delete_webhook(here: OfWebhook) -> None:
    """Delete a webhook. Its messages stay."""
    await _delete(here)


@operation("GET", "/webhooks/{webhook_id}/{webhook_token}")
async def get_webhook_by_token(here: ByWebhook) -> WebhookObject:
    """The webhook that a token belongs to."""
    return with_token(here.world, here.webhook)


@operation(
    "PATCH",
    "/webhooks/{webhook_id}/{webhook_token}",
    rate=Rate(30, per=300),
    commits=True,
    body_bytes=PICTURE_BODY_BYTES,
)
async def update_webhook_by_token(here: ByWebhook, body: WebhookLook) -> WebhookObject:
    """Change the name or picture of the webhook that a token belongs to."""
    return with_token(here.world, await _change(here, here.webhook, body))


@operation("DELETE", "/webhooks/{webhook_id}/{webhook_token}", commits=True)
async def delete_webhook_by_token(here: ByWebhook) -> None:
    """Delete the webhook that a token belongs to. Its messages stay."""
    await _delete(here)


async def revoke_webhook(world: World, webhook: Webhook) -> None:
    """Delete a webhook in the server's name. The caller must not hold the lock of its guild."""
    try:
        await call(world, OPERATIONS["delete_webhook"], SYSTEM, {"webhook_id": webhook.id})
    except Refused as refused:
        if refused.error.code != UNKNOWN_WEBHOOK.code:
            raise
        await world.write([], [webhook])  # Its channel is deleted, but could be restored.


def require_room(here: InGuild, channel: Channel) -> None:
    """Refuse unless the caller may put one more webhook into a channel."""
    permissions = here.permissions_in(channel)
    if missing := _MANAGER & ~permissions:
        raise lacking(
            missing, MISSING_PERMISSIONS if permissions & P.VIEW_CHANNEL else MISSING_ACCESS
        )
    if channel.type not in TEXT_CHANNELS | FORUMS or channel.is_thread:
        raise Refused(WRONG_CHANNEL_TYPE)
    if len(in_channel(here.snapshot.webhooks.values(), channel.id)) >= MOST_IN_CHANNEL:
        raise Refused(MAX_WEBHOOKS)


async def _change(here: OfWebhook, after: Webhook, body: WebhookLook) -> Webhook:
    """Commit `after` with the name and the picture of `body`, and return it."""
    before = here.webhook
    if body.name is not UNSET:
        after = replace(after, name=body.name)
    pictures = [await own_picture(here.world, before, body.avatar)] if body.avatar else []
    if body.avatar is not UNSET:
        after = replace(after, avatar=pictures[0].hash if pictures else None)
    if after != before:
        await here.commit(
            save=[after],
            beside=pictures,
            delete=await _unused_picture(here) if after.avatar != before.avatar else [],
            audit=[webhook_audit(before, after)],
            tell=[
                WebhooksUpdate(id) for id in dict.fromkeys((before.channel_id, after.channel_id))
            ],
        )
    return after


async def _delete(here: OfWebhook) -> None:
    webhook = here.webhook
    await here.commit(
        delete=[webhook, *await _unused_picture(here)],
        audit=[webhook_audit(webhook, None)],
        tell=[WebhooksUpdate(webhook.channel_id)],
    )


async def _unused_picture(here: OfWebhook) -> list[Noun]:
    """Return the row of the webhook's picture if the webhook has never posted."""
    webhook = here.webhook
    if not webhook.avatar or await here.world.webhooks.last_uses(webhook.guild_id, [webhook.id]):
        return []
    return [asset_of(webhook, webhook.avatar)]


def webhook_audit(before: Webhook | None, after: Webhook | None) -> Audit:
    """Return the audit log entry for a webhook that is created, changed or deleted."""
    webhook = after or before
    assert webhook is not None
    found = changes(before, after, ["name"])
    found.append(Change("avatar_hash", before and before.avatar, after and after.avatar))
    for each in changes(before, after, ["channel_id", "application_id"]):
        found.append(Change(each.key, each.old and str(each.old), each.new and str(each.new)))
    found.append(Change("type", before and before.type, after and after.type))
    action = AuditAction.WEBHOOK_UPDATE
    if before is None or after is None:
        action = AuditAction.WEBHOOK_CREATE if before is None else AuditAction.WEBHOOK_DELETE
    return Audit(action, webhook.id, found)


def _use(webhook: Webhook) -> str:
    """Return the name of the key that seals a token. It fits this webhook only."""
    return f"webhook {webhook.id}"


def _with_new_token(world: World, webhook: Webhook) -> Webhook:
    token, nonce = secrets.token_urlsafe(TOKEN_BYTES), secrets.token_bytes(NONCE_BYTES)
    sealed = seal(world.settings.key, _use(webhook), token.encode(), nonce)
    return replace(webhook, token_hash=token_hash(token), sealed_token=sealed)


def with_token(world: World, webhook: Webhook) -> WebhookObject:
    """Return a webhook with its token and address. Both are missing if the server's key is new."""
    shown = webhook_object(webhook)
    token = unseal(world.settings.key, _use(webhook), webhook.sealed_token)
    if token is not None:
        shown.token = token.decode()
        shown.url = f"{world.settings.origin}/api/webhooks/{webhook.id}/{shown.token}"
    return shown


async def _shown(here: InGuild, webhooks: Sequence[Webhook]) -> list[WebhookObject]:
    """Return webhooks for somebody who manages them.

    Only its own bot gets the token of an application's webhook: it posts in the application's name.
    """
    if not webhooks:
        return []
    world = here.world
    await world.load_users({each.user_id for each in webhooks if each.user_id})
    uses = await world.webhooks.last_uses(here.guild.id, [each.id for each in webhooks])
    found: list[WebhookObject] = []
    for webhook in webhooks:
        secret = webhook.application_id not in (None, here.who.user_id)
        shown = webhook_object(webhook) if secret else with_token(world, webhook)
        if webhook.user_id:
            shown.user = user_object(world.user(webhook.user_id))
        shown.last_used_at = timestamp(uses[webhook.id]) if webhook.id in uses else None
        shown.paused = await is_webhook_paused(world, here.snapshot, webhook) or UNSET
        await add_source(world, shown, webhook)
        found.append(shown)
    return found
