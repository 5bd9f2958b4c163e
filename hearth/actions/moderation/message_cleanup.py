"""Bulk-deletes a user's recent messages."""

from hearth.actions.messages.bulk_delete import (
    MessageSelection,
    channels_active_since,
    delete_selection,
)
from hearth.core.errors import missing_permissions
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.idempotency import Action
from hearth.core.ids import first_id
from hearth.core.moderation.undo.forms import DeletedObject, RecentMessagesDelete
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import GuildScope


@operation(
    "POST",
    "/guilds/{guild_id}/messages/bulk-delete",
    rate=Rate(20, per=10),
    extension=True,
    retry=Action(stores_response=True),
)
async def delete_recent_messages(scope: GuildScope, body: RecentMessagesDelete) -> DeletedObject:
    """Delete a user's messages from the last `seconds`, wherever the caller has MANAGE_MESSAGES."""
    runtime = scope.runtime
    oldest = first_id(runtime.wall_ms() - body.seconds * 1000)
    ids = await channels_active_since(scope, oldest)
    scope.snapshot = await runtime.archived_threads.extend_snapshot(scope.snapshot, ids)
    channel_ids = [
        channel.id
        for channel in filter(None, map(scope.snapshot.channel, ids))
        if scope.permissions_in(channel) & P.MANAGE_MESSAGES and scope.has_message_access(channel)
    ]
    if not channel_ids:
        raise missing_permissions(P.MANAGE_MESSAGES)
    scope.require_mfa(P.MANAGE_MESSAGES)
    selection = MessageSelection(channel_ids, author_id=body.user_id, oldest=oldest)
    count = await delete_selection(scope, AuditAction.MESSAGE_DELETE, body.user_id, selection)
    return DeletedObject(count)
