"""Bulk-deletes a user's recent messages."""

from hearth.actions.messages.audit import (
    audit_deletion,
)
from hearth.actions.messages.bulk_delete import channels_active_since, run_shielded, sweep_channel
from hearth.actions.messages.undo import begin_deletion
from hearth.core.errors import missing_permissions
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import first_id
from hearth.core.messages.models import Message, MessageType
from hearth.core.moderation.undo.forms import DeletedObject, RecentMessagesDelete
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import AuditDraft, GuildScope


@operation("POST", "/guilds/{guild_id}/messages/bulk-delete", rate=Rate(20, per=10))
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
    return DeletedObject(
        await run_shielded(runtime, _delete(scope, channel_ids, body.user_id, oldest))
    )


async def _delete(scope: GuildScope, channel_ids: list[int], user_id: int, oldest: int) -> int:
    """Return the number deleted. Automod alerts list the user as author, but are kept."""

    def wanted(message: Message) -> bool:
        return message.author_id == user_id and message.type != MessageType.AUTO_MODERATION_ACTION

    action_of = begin_deletion(scope, AuditAction.MESSAGE_DELETE, user_id)
    total = 0
    for channel_id in channel_ids:
        options = {"channel_id": str(channel_id)}
        draft = AuditDraft(AuditAction.MESSAGE_DELETE, user_id, options=options)
        async with audit_deletion(scope, channel_id, draft) as audit:
            total += await sweep_channel(scope, channel_id, oldest, wanted, action_of, audit)
    return total
