"""Collects what the commit of a move stores. An undo is a move back, and shares this."""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.notices import build_notices, tally_messages
from hearth.actions.messages.thread_activity import free_active_thread_slot
from hearth.actions.moderation.moves.checks import refusal
from hearth.actions.moderation.moves.exports import is_exporting
from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.moves import MessageLocation
from hearth.core.moderation.undo.models import MessagesMoved, ModeratorAction, PostMoved
from hearth.core.patch import FieldChange
from hearth.core.threads.events import ThreadUpdate
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.scopes import AuditDraft, GuildScope, MessageScope


class MovePlan(Struct):
    """Arguments for `GuildScope.commit`."""

    save: list[Entity] = []
    store_only: list[Entity] = []
    audit: list[AuditDraft] = []
    events: list[Event] = []

    def reopen(self, scope: GuildScope, thread: Channel) -> None:
        """Save a thread as an active one."""
        if thread.archived:
            archived, events = free_active_thread_slot(scope)
            self.save += archived
            self.events += events
        self.save.append(
            replace(thread, archived=False, archive_changed_ms=scope.runtime.wall_ms())
        )
        self.events.append(ThreadUpdate(thread.id, unarchived=thread.archived))


def new_move_action(scope: MessageScope, effect: MessagesMoved | PostMoved) -> ModeratorAction:
    """Return the action that undoes a move out of the scope's channel."""
    return ModeratorAction(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=scope.caller.user_id or None,
        action_type=AuditAction.CHANNEL_UPDATE,
        target_id=scope.channel.id,
        reason=scope.reason,
        effects=(effect,),
    )


async def plan_move(
    scope: GuildScope,
    messages: Sequence[Message],
    *,
    source: Channel,
    target_id: int,
    action_id: int,
) -> MovePlan:
    """Return the locations, the authors' notices and the audit entry of a move."""
    if await is_exporting(scope):
        raise refusal("exporting")
    ids = [message.id for message in messages]
    # A rule that the messages are too old for leaves a day to undo the move.
    await postpone_expiry(scope.runtime, scope.guild.id, "message", ids)
    others = [message for message in messages if message.author_id != scope.caller.user_id]
    tallies = [replace(each, channel_id=target_id) for each in tally_messages(others).values()]
    notices, events = await build_notices(
        scope, "messages_moved", tallies, reason=scope.shown_reason
    )
    changes = [FieldChange("moved_messages", None, len(ids))]
    audit = AuditDraft(AuditAction.CHANNEL_UPDATE, source.id, changes, channel=source, id=action_id)
    plan = MovePlan(store_only=[*notices], audit=[audit], events=[*events])
    if target_id != source.id:  # A post that changes its forum keeps its messages.
        plan.store_only += await _build_locations(scope, messages, source.id, target_id)
    return plan


async def _build_locations(
    scope: GuildScope, messages: Sequence[Message], source_id: int, target_id: int
) -> list[MessageLocation]:
    """Return the new locations, and those of the messages that moved replies leave behind."""
    ids = {message.id for message in messages}
    replied_ids = {
        message.reference.message_id
        for message in messages
        if message.type == MessageType.REPLY and message.reference is not None
    }
    stored = await scope.runtime.metadata.get_message_locations(ids | replied_ids)
    locations = [
        stored.get(id, MessageLocation(id=id, channel_id=source_id))
        .moved_to(source_id)
        .moved_to(target_id)
        for id in ids
    ]
    left_ids = replied_ids - ids - stored.keys()
    return locations + [MessageLocation(id=id, channel_id=source_id) for id in left_ids]
