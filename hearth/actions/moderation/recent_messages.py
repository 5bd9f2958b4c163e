"""Deletes what one person wrote lately: "delete the last hour"."""

from hearth.actions.messages.keeping import deletion
from hearth.actions.messages.sweeping import channels_since, shielded, sweep_channel
from hearth.core.errors import lacking
from hearth.core.ids import first_id
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.messages import Message, MessageType
from hearth.core.models.undo_forms import DeletedObject, RecentMessagesDelete
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.rollback import best_effort
from hearth.world.scopes import Audit, InGuild


@operation("POST", "/guilds/{guild_id}/messages/bulk-delete", rate=Rate(20, per=10))
async def delete_recent_messages(here: InGuild, body: RecentMessagesDelete) -> DeletedObject:
    """Delete a user's messages of the last `seconds`, wherever the caller has MANAGE_MESSAGES."""
    world = here.world
    oldest = first_id(world.wall_ms() - body.seconds * 1000)
    ids = await channels_since(here, oldest)
    here.snapshot = await world.threads.including(here.snapshot, ids)
    channel_ids = [
        each.id
        for each in filter(None, map(here.snapshot.channel, ids))
        if here.permissions_in(each) & P.MANAGE_MESSAGES and here.has_message_access(each)
    ]
    if not channel_ids:
        raise lacking(P.MANAGE_MESSAGES)
    here.require_factor(P.MANAGE_MESSAGES)
    return DeletedObject(await shielded(world, _delete(here, channel_ids, body.user_id, oldest)))


async def _delete(here: InGuild, channel_ids: list[int], user_id: int, oldest: int) -> int:
    """Return the number of deleted messages. Alerts of automod only name the user as author."""

    def wanted(message: Message) -> bool:
        return message.author_id == user_id and message.type != MessageType.AUTO_MODERATION_ACTION

    action_of = deletion(here, AuditAction.MESSAGE_DELETE, user_id)
    total = 0
    for channel_id in channel_ids:
        if count := await sweep_channel(here, channel_id, oldest, wanted, action_of):
            total += count
            options = {"channel_id": str(channel_id), "count": str(count)}
            with best_effort("audit entry"):
                await here.write_audit(Audit(AuditAction.MESSAGE_DELETE, user_id, options=options))
    return total
