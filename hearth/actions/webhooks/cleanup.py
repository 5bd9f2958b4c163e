"""Deletes what a leaked webhook has posted."""

from hearth.actions.messages.bulk_delete import (
    MessageSelection,
    delete_selection,
)
from hearth.actions.webhooks.scopes import WebhookScope
from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.idempotency import Action
from hearth.core.ids import first_id
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.webhooks.models import WebhookCleanup, WebhookCleanupObject


@operation(
    "POST",
    "/webhooks/{webhook_id}/bulk-delete",
    needs=P.MANAGE_WEBHOOKS | P.MANAGE_MESSAGES,
    rate=Rate(5, per=60),
    extension=True,
    retry=Action(stores_response=True),
)
async def bulk_delete_webhook_messages(
    scope: WebhookScope, body: WebhookCleanup
) -> WebhookCleanupObject:
    """Delete the messages that a webhook posted into its channel in the last `seconds`."""
    if not scope.has_message_access(scope.channel):
        raise ApiError(MISSING_ACCESS)
    channel_id, oldest = scope.channel.id, first_id(scope.runtime.wall_ms() - body.seconds * 1000)
    selection = MessageSelection([channel_id], author_id=scope.webhook.id, oldest=oldest)
    count = await delete_selection(scope, AuditAction.MESSAGE_BULK_DELETE, channel_id, selection)
    return WebhookCleanupObject(deleted=count)
