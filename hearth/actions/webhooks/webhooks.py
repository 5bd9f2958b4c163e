"""Creates, lists, changes and deletes webhooks (Discord reference, "Webhook resource")."""

import secrets
from collections.abc import Sequence
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES
from hearth.actions.users.auth.history import build_security_event, is_recorded_today
from hearth.actions.webhooks.avatars import (
    build_avatar_asset,
    store_webhook_avatar,
)
from hearth.actions.webhooks.followed_channels import add_source_fields
from hearth.actions.webhooks.scopes import WebhookScope, WebhookTokenScope
from hearth.core.commits import Entity
from hearth.core.encryption import unseal
from hearth.core.errors import (
    MAX_GUILD_WEBHOOKS,
    MAX_WEBHOOKS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_WEBHOOK,
    WEBHOOK_WITHOUT_TOKEN,
    WRONG_CHANNEL_TYPE,
    ApiError,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import FORUM_TYPES, TEXT_CHANNELS, Channel
from hearth.core.operations import SYSTEM, operation
from hearth.core.outbox import OutboxEntry
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_object
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.models import (
    MAX_WEBHOOKS_PER_CHANNEL,
    MAX_WEBHOOKS_PER_GUILD,
    Webhook,
    WebhookCreate,
    WebhookObject,
    WebhookPatch,
    WebhookProfilePatch,
    webhook_object,
    webhooks_in_channel,
)
from hearth.core.webhooks.tokens import (
    TOKEN_BYTES,
    derive_reader_token,
    hash_webhook_token,
    uses_stored_token,
)
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.paused import is_webhook_paused
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildLeaderScope, GuildScope

_MANAGE_PERMISSIONS = P.VIEW_CHANNEL | P.MANAGE_WEBHOOKS


@operation("GET", "/webhooks/{webhook_id}")
async def get_webhook(scope: WebhookScope) -> WebhookObject:
    """Get a webhook. Requires MANAGE_WEBHOOKS, unless it belongs to the calling bot."""
    if scope.webhook.application_id != scope.caller.user_id:
        scope.require(P.MANAGE_WEBHOOKS)
    return (await _serialize_webhooks(scope, [scope.webhook]))[0]


@operation(
    "POST",
    "/channels/{channel_id}/webhooks",
    needs=P.MANAGE_WEBHOOKS,
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
    retry=refetch(Webhook, get_webhook),
)
async def create_webhook(scope: ChannelScope, body: WebhookCreate) -> WebhookObject:
    """Create a webhook. If a bot creates it, it belongs to the bot's application."""
    application_id = scope.caller.user_id if scope.caller.kind == "bot" else None
    webhook = await add_webhook(scope, scope.channel, body, application_id)
    return (await _serialize_webhooks(scope, [webhook], is_new=True))[0]


async def add_webhook(
    scope: GuildScope,
    channel: Channel,
    body: WebhookCreate,
    application_id: int | None,
    *,
    id: int = 0,
    finished: Sequence[OutboxEntry] = (),
) -> Webhook:
    """Create a webhook on behalf of the caller, who must hold the guild lock.

    Raises unless the caller can manage webhooks in `channel`. Use `serialize_with_token` on the
    result.
    """
    runtime = scope.runtime
    require_can_add_webhook(scope, channel)
    if len(scope.snapshot.webhooks) >= MAX_WEBHOOKS_PER_GUILD:
        raise ApiError(MAX_GUILD_WEBHOOKS)
    blank = Webhook(
        id=id or runtime.make_id(),
        guild_id=scope.guild.id,
        channel_id=channel.id,
        name=body.name,
        token_hash=b"",
        sealed_token=b"",
        application_id=application_id,
    )
    webhook = _with_new_token(runtime, blank.taken_over_by(scope.caller.user_id))
    images = [await store_webhook_avatar(runtime, webhook, body.avatar)] if body.avatar else []
    if images:
        webhook = replace(webhook, avatar=images[0].hash)
    await scope.commit(
        save=[webhook],
        delete=finished,
        store_only=images,
        audit=[webhook_audit(None, webhook)],
        events=[WebhooksUpdate(channel.id)],
    )
    return webhook


@operation("GET", "/channels/{channel_id}/webhooks", needs=P.MANAGE_WEBHOOKS)
async def list_channel_webhooks(scope: ChannelScope) -> list[WebhookObject]:
    """List a channel's webhooks."""
    return await _serialize_webhooks(
        scope, webhooks_in_channel(scope.snapshot.webhooks.values(), scope.channel.id)
    )


@operation("GET", "/guilds/{guild_id}/webhooks", needs=P.MANAGE_WEBHOOKS)
async def get_guild_webhooks(scope: GuildScope) -> list[WebhookObject]:
    """List the webhooks in all channels where the caller can manage them."""
    return await _serialize_webhooks(scope, list_managed_webhooks(scope))


def list_managed_webhooks(scope: GuildScope) -> list[Webhook]:
    """Return the webhooks that the caller can manage."""
    channels, webhooks = scope.snapshot.channels, scope.snapshot.webhooks.values()
    used = {webhook.channel_id for webhook in webhooks}
    managed = {
        id
        for id in used
        if scope.permissions_in(channels[id]) & _MANAGE_PERMISSIONS == _MANAGE_PERMISSIONS
    }
    return [webhook for webhook in webhooks if webhook.channel_id in managed]


@operation(
    "PATCH",
    "/webhooks/{webhook_id}",
    needs=P.MANAGE_WEBHOOKS,
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_webhook(scope: WebhookScope, body: WebhookPatch) -> WebhookObject:
    """Update a webhook's name or avatar, or move it to another channel in the guild."""
    moved = scope.webhook
    if body.channel_id is not None and body.channel_id != moved.channel_id:
        moved = move_webhook(scope, moved, body.channel_id)
    return (await _serialize_webhooks(scope, [await _update(scope, moved, body)]))[0]


def move_webhook(scope: GuildScope, webhook: Webhook, channel_id: int) -> Webhook:
    """Return a webhook in another channel, where the caller must be allowed to add one."""
    channel = scope.snapshot.channels.get(channel_id)
    if channel is None:
        raise ApiError(UNKNOWN_CHANNEL)
    require_can_add_webhook(scope, channel)
    return replace(webhook, channel_id=channel.id, tag_id=None)


@operation(
    "POST",
    "/webhooks/{webhook_id}/token",
    needs=P.MANAGE_WEBHOOKS,
    lock="call",
    extension=True,
    retry=refetch(Webhook, get_webhook),
)
async def replace_webhook_token(scope: WebhookScope) -> WebhookObject:
    """Rotate a webhook's tokens. Everyone's old URLs stop working immediately.

    If its creator has lost access, the caller takes it over.
    """
    if not scope.webhook.token_hash:
        raise ApiError(WEBHOOK_WITHOUT_TOKEN)
    after = replace(_with_new_token(scope.runtime, scope.webhook), outlives_creator=False)
    if await is_webhook_paused(scope.runtime, scope.snapshot, after):
        former_id = after.former_user_id or after.user_id
        after = replace(after, former_user_id=former_id, application_id=None)
        after = after.taken_over_by(scope.caller.user_id)
    await scope.commit(
        save=[after],
        audit=[
            AuditDraft(
                AuditAction.WEBHOOK_UPDATE, after.id, [FieldChange("token_replaced", new=True)]
            )
        ],
        events=[WebhooksUpdate(after.channel_id)],
    )
    return (await _serialize_webhooks(scope, [after]))[0]


@operation(lock="call")
async def replace_reader_tokens(scope: GuildLeaderScope, reader_id: int) -> None:
    """Replace one user's URLs for a guild's webhooks, because an intruder may have copied them.

    The intruder may have deleted a channel or the guild, so this covers what can be restored.
    """
    runtime, aggregate = scope.runtime, scope.aggregate
    webhooks = [
        replace(webhook, recovered_ids=(*webhook.recovered_ids, reader_id))
        for webhook in await runtime.metadata.list_stored_webhooks(aggregate.id)
        # Only an application's own bot sees the tokens of its webhooks.
        if webhook.application_id in (None, reader_id)
    ]
    if (snapshot := aggregate.snapshot) is None:
        await runtime.write(webhooks)
        return
    live = [webhook for webhook in webhooks if webhook.id in snapshot.webhooks]
    hidden = [webhook for webhook in webhooks if webhook.id not in snapshot.webhooks]
    events = [*map(WebhooksUpdate, {webhook.channel_id for webhook in live})]
    await runtime.commit(aggregate, save=live, store_only=hidden, events=events)


@operation("DELETE", "/webhooks/{webhook_id}", needs=P.MANAGE_WEBHOOKS, lock="call")
async def delete_webhook(scope: WebhookScope) -> None:
    """Delete a webhook. Its messages stay."""
    await _delete(scope)


@operation("GET", "/webhooks/{webhook_id}/{webhook_token}")
async def get_webhook_by_token(scope: WebhookTokenScope) -> WebhookObject:
    """Get a webhook by its token."""
    return _serialize_for_token(scope, scope.webhook)


@operation(
    "PATCH",
    "/webhooks/{webhook_id}/{webhook_token}",
    rate=Rate(30, per=300),
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_webhook_by_token(
    scope: WebhookTokenScope, body: WebhookProfilePatch
) -> WebhookObject:
    """Update a webhook's name or avatar by its token."""
    return _serialize_for_token(scope, await _update(scope, scope.webhook, body))


@operation("DELETE", "/webhooks/{webhook_id}/{webhook_token}", lock="call")
async def delete_webhook_by_token(scope: WebhookTokenScope) -> None:
    """Delete the webhook that a token belongs to. Its messages stay."""
    await _delete(scope)


# On a crash: an outbox entry repeats the step.
async def revoke_webhook(runtime: Runtime, webhook: Webhook) -> None:
    """Delete a webhook as the system. The caller must not hold the guild lock."""
    try:
        await dispatch(runtime, delete_webhook, SYSTEM, {"webhook_id": webhook.id})
    except ApiError as exc:
        if exc.error.code != UNKNOWN_WEBHOOK.code:
            raise
        await runtime.write([], [webhook])  # Its channel is deleted, but could be restored.


def require_can_add_webhook(scope: GuildScope, channel: Channel) -> None:
    """Raise unless the caller may put one more webhook into a channel."""
    permissions = scope.permissions_in(channel)
    if missing := _MANAGE_PERMISSIONS & ~permissions:
        raise missing_permissions(
            missing, MISSING_PERMISSIONS if permissions & P.VIEW_CHANNEL else MISSING_ACCESS
        )
    if channel.type not in TEXT_CHANNELS | FORUM_TYPES or channel.is_thread:
        raise ApiError(WRONG_CHANNEL_TYPE)
    if (
        len(webhooks_in_channel(scope.snapshot.webhooks.values(), channel.id))
        >= MAX_WEBHOOKS_PER_CHANNEL
    ):
        raise ApiError(MAX_WEBHOOKS)


async def _update(scope: WebhookScope, after: Webhook, body: WebhookProfilePatch) -> Webhook:
    """Commit `after` with the name and the image of `body`, and return it."""
    before = scope.webhook
    if body.name is not UNSET:
        after = replace(after, name=body.name)
    images = [await store_webhook_avatar(scope.runtime, before, body.avatar)] if body.avatar else []
    if body.avatar is not UNSET:
        after = replace(after, avatar=images[0].hash if images else None)
    if after != before:
        await scope.commit(
            save=[after],
            store_only=images,
            delete=await _find_unused_avatar(scope) if after.avatar != before.avatar else [],
            audit=[webhook_audit(before, after)],
            events=[
                WebhooksUpdate(id) for id in dict.fromkeys((before.channel_id, after.channel_id))
            ],
        )
    return after


async def _delete(scope: WebhookScope) -> None:
    webhook = scope.webhook
    await scope.commit(
        delete=[webhook, *await _find_unused_avatar(scope)],
        audit=[webhook_audit(webhook, None)],
        events=[WebhooksUpdate(webhook.channel_id)],
    )


async def _find_unused_avatar(scope: WebhookScope) -> list[Entity]:
    """Return the row of the webhook's image if the webhook has never posted."""
    webhook = scope.webhook
    if not webhook.avatar or await scope.runtime.webhooks.last_uses(webhook.guild_id, [webhook.id]):
        return []
    return [build_avatar_asset(webhook, webhook.avatar)]


def webhook_audit(before: Webhook | None, after: Webhook | None) -> AuditDraft:
    """Return the audit log entry for a webhook that is created, changed or deleted."""
    webhook = after or before
    assert webhook is not None
    results = diff_fields(before, after, ["name"])
    results.append(FieldChange("avatar_hash", before and before.avatar, after and after.avatar))
    for entry in diff_fields(before, after, ["channel_id", "application_id"]):
        results.append(
            FieldChange(entry.key, entry.old and str(entry.old), entry.new and str(entry.new))
        )
    if webhook.is_feed:
        results += _diff_feed(before, after)
    results.append(FieldChange("type", before and before.type, after and after.type))
    action = AuditAction.WEBHOOK_UPDATE
    if before is None or after is None:
        action = AuditAction.WEBHOOK_CREATE if before is None else AuditAction.WEBHOOK_DELETE
    return AuditDraft(action, webhook.id, results)


def _diff_feed(before: Webhook | None, after: Webhook | None) -> list[FieldChange]:
    """Return the changes that only a feed has. Its URL stays out, because it may be a secret."""
    changes = [FieldChange("feed", before and True, after and True)]
    for change in diff_fields(before, after, ["role_id", "tag_id", "user_id"]):
        old, new = change.old and str(change.old), change.new and str(change.new)
        changes.append(FieldChange(f"feed_{change.key}", old, new))
    return changes


def _key_purpose(webhook: Webhook) -> str:
    """Return the key purpose that binds an encrypted token to this webhook."""
    return f"webhook {webhook.id}"


def _with_new_token(runtime: Runtime, webhook: Webhook) -> Webhook:
    token = secrets.token_urlsafe(TOKEN_BYTES)
    sealed = runtime.seal(_key_purpose(webhook), token.encode())
    return replace(
        webhook, token_hash=hash_webhook_token(token), sealed_token=sealed, recovered_ids=()
    )


def serialize_with_token(
    runtime: Runtime, webhook: Webhook, reader_id: int | None = None
) -> WebhookObject:
    """Serialize a webhook with a reader's token and URL, or else with the creator's.

    The creator's are omitted if the server key changed.
    """
    result = webhook_object(webhook)
    if reader_id is not None:
        result.token = derive_reader_token(runtime.settings.key, webhook, reader_id)
    elif token := unseal(runtime.settings.key, _key_purpose(webhook), webhook.sealed_token):
        result.token = token.decode()
    if result.token:
        result.url = f"{runtime.settings.origin}/api/webhooks/{webhook.id}/{result.token}"
    return result


def _serialize_for_token(scope: WebhookTokenScope, webhook: Webhook) -> WebhookObject:
    """Serialize a webhook with the token of the call, which must not reveal anyone else's."""
    return serialize_with_token(scope.runtime, webhook, scope.token_reader_id)


def _serialize_for_member(scope: GuildScope, webhook: Webhook) -> WebhookObject:
    """Serialize a webhook with the caller's own token.

    An application's webhook posts on its behalf, so only that application's bot gets a token.
    """
    caller_id = scope.caller.user_id
    if not webhook.token_hash or webhook.application_id not in (None, caller_id):
        return webhook_object(webhook)
    # A recovery can't replace the URL that OAuth2 gave to a service, so its bot gets another.
    is_own = caller_id == webhook.user_id and uses_stored_token(webhook)
    return serialize_with_token(scope.runtime, webhook, None if is_own else caller_id)


async def _serialize_webhooks(
    scope: GuildScope, webhooks: Sequence[Webhook], *, is_new: bool = False
) -> list[WebhookObject]:
    """Serialize webhooks for a manager."""
    if not webhooks:
        return []
    runtime = scope.runtime
    await runtime.load_users({webhook.user_id for webhook in webhooks if webhook.user_id})
    uses = await runtime.webhooks.last_uses(scope.guild.id, [webhook.id for webhook in webhooks])
    results: list[WebhookObject] = []
    for webhook in webhooks:
        result = _serialize_for_member(scope, webhook)
        if webhook.user_id:
            result.user = user_object(runtime.user(webhook.user_id))
        result.last_used_at = timestamp(uses[webhook.id]) if webhook.id in uses else None
        result.paused = await is_webhook_paused(runtime, scope.snapshot, webhook) or UNSET
        await add_source_fields(runtime, result, webhook)
        results.append(result)
    if not is_new and any(result.token for result in results):
        await _record_view(scope)
    return results


async def _record_view(scope: GuildScope) -> None:
    """Record that a session has seen its user's URLs, so that a recovery can replace them."""
    if scope.caller.kind != "user":
        return
    guild, user_id = scope.guild, scope.caller.user_id
    event = await build_security_event(
        scope, "webhook_urls_viewed", guild.name, user_id=user_id, target_id=guild.id
    )
    if not await is_recorded_today(scope.runtime, event.row):
        with suppress(ApiError):  # A full disk doesn't stop reads.
            await scope.runtime.write([event.row])
