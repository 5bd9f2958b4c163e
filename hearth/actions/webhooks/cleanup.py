"""Deletes what a leaked webhook has posted."""

from hearth.actions.messages.audit import (
    audit_deletion,
)
from hearth.actions.messages.bulk_delete import run_shielded, sweep_channel
from hearth.actions.messages.undo import begin_deletion
from hearth.actions.webhooks.scopes import WebhookScope
from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import first_id
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.webhooks.models import WebhookCleanup, WebhookCleanupObject
from hearth.runtime.scopes import AuditDraft


@operation(
    "POST",
    "/webhooks/{webhook_id}/bulk-delete",
    needs=P.MANAGE_WEBHOOKS | P.MANAGE_MESSAGES,
    rate=Rate(5, per=60),
)
async def bulk_delete_webhook_messages(
    scope: WebhookScope, body: WebhookCleanup
) -> WebhookCleanupObject:
    """Delete the messages that a webhook posted into its channel in the last `seconds`."""
    if not scope.has_message_access(scope.channel):
        raise ApiError(MISSING_ACCESS)
    # Shielded, so that deletion events are published even if the caller disconnects.
    oldest_ms = scope.runtime.wall_ms() - body.seconds * 1000
    count = await run_shielded(scope.runtime, _delete_since(scope, oldest_ms))
    return WebhookCleanupObject(deleted=count)


async def _delete_since(scope: WebhookScope, oldest_ms: int) -> int:
    """Return the number of deleted messages."""
    channel_id, oldest = scope.channel.id, first_id(oldest_ms)
    action_of = begin_deletion(scope, AuditAction.MESSAGE_BULK_DELETE, channel_id)
    draft = AuditDraft(AuditAction.MESSAGE_BULK_DELETE, channel_id)
    async with audit_deletion(scope, channel_id, draft) as audit:
        return await sweep_channel(
            scope, channel_id, oldest, lambda m: m.author_id == scope.webhook.id, action_of, audit
        )
