"""Deletes what a leaked webhook has posted."""

import asyncio

from hearth.actions.messages.keeping import deletion
from hearth.actions.messages.sweeping import sweep_channel
from hearth.actions.webhooks.scopes import OfWebhook
from hearth.core.errors import MISSING_ACCESS, Refused
from hearth.core.ids import first_id
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.webhooks import WebhookCleanup, WebhookCleanupObject
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.rollback import best_effort
from hearth.world.scopes import Audit


@operation(
    "POST",
    "/webhooks/{webhook_id}/bulk-delete",
    needs=P.MANAGE_WEBHOOKS | P.MANAGE_MESSAGES,
    rate=Rate(5, per=60),
)
async def bulk_delete_webhook_messages(
    here: OfWebhook, body: WebhookCleanup
) -> WebhookCleanupObject:
    """Delete the messages that a webhook posted into its channel in the last `seconds`."""
    if not here.has_message_access(here.channel):
        raise Refused(MISSING_ACCESS)
    # Shielded, because readers must hear of deleted messages even if the caller disconnects.
    oldest_ms = here.world.wall_ms() - body.seconds * 1000
    task = here.world.tasks.start(_delete_since(here, oldest_ms), name="webhook-cleanup")
    count = await asyncio.shield(task)
    if isinstance(count, Refused):
        raise count
    return WebhookCleanupObject(deleted=count)


async def _delete_since(here: OfWebhook, oldest_ms: int) -> int | Refused:
    """Return the number of deleted messages, or the reason why the deletion stopped."""
    channel_id, oldest = here.channel.id, first_id(oldest_ms)
    action_of = deletion(here, AuditAction.MESSAGE_BULK_DELETE, channel_id)
    try:
        count = await sweep_channel(
            here, channel_id, oldest, lambda each: each.author_id == here.webhook.id, action_of
        )
        if count:
            options = {"count": str(count)}
            with best_effort("audit entry"):
                await here.write_audit(
                    Audit(AuditAction.MESSAGE_BULK_DELETE, channel_id, options=options)
                )
    except Refused as refused:
        return refused
    return count
