"""Carries out a move, or its undo, after the commit that decides it.

That commit stores each message's new location. The step moves only those whose location still
says so, which keeps a late retry from overriding an undo or a second move.
"""

from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct

from hearth.actions.messages.delete import delete_messages
from hearth.actions.messages.moves.transfer import Transfer
from hearth.actions.messages.render import load_message_users
from hearth.actions.messages.system_messages import find_by_step_nonce, step_nonce
from hearth.actions.moderation.moves.exports import is_exporting
from hearth.actions.threads.answers import StalePosts
from hearth.actions.threads.purge import ThreadSweep, remove_thread
from hearth.core.errors import MESSAGES_CHANGING, UNAUTHORIZED, ApiError
from hearth.core.ids import created_ms
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryExistsError, EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageReference, MessageType
from hearth.core.messages.record import encode_record
from hearth.core.moderation.undo.models import MessagesMoved
from hearth.core.operations import operation
from hearth.runtime.follow_ups import batch_step, is_retry
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import GuildScope


class PendingMove(Struct, kw_only=True):
    """A decided move. Its notice has the ID of its action."""

    move: MessagesMoved
    action_id: int
    user_id: int
    is_widening: bool = False
    is_undo: bool = False


def move_steps(scope: GuildScope, pending: PendingMove) -> list[Step]:
    """Return the steps to store with the new locations."""
    steps = [batch_step("finish_move", scope.guild.id, pending)]
    if pending.move.solved_source:
        posts = StalePosts([pending.move.source_id])
        steps.append(batch_step("refresh_post_summaries", scope.guild.id, posts))
    return steps


# On a crash: an outbox entry repeats the step.
@operation(lock="call")
async def finish_move(scope: GuildScope, body: PendingMove) -> None:
    """Move the messages and leave a notice, or take both back. Idempotent."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    if is_retry(scope) and await is_exporting(scope):
        raise ApiError(MESSAGES_CHANGING)  # The outbox tries again later.
    runtime, move = scope.runtime, body.move
    target_id = move.source_id if body.is_undo else move.target_id
    locations = await runtime.metadata.get_message_locations(move.message_ids)
    due = [row for row in locations.values() if row.channel_id == target_id]
    # An interrupted move, or an undo of two at once, leaves messages in an earlier channel.
    source_ids = {id for row in due for id in row.former_channel_ids}
    await runtime.archived_threads.load(
        scope.aggregate, move.source_id, move.target_id, *source_ids
    )
    scope.authorize()
    if scope.snapshot.channel(target_id) is None:
        return  # The messages stay, and their former locations still find them.
    # An undo returns messages to readers who have seen all but the later edits.
    since_ms = created_ms(body.action_id) if body.is_undo else 0
    private_since_ms = since_ms if body.is_widening else None
    transfer = Transfer(scope, target_id=target_id, private_since_ms=private_since_ms)
    arrived_ids = await transfer.run(due)
    if body.is_undo:
        await _remove_traces(scope, body)
    elif arrived_ids and scope.snapshot.channel(move.source_id) is not None:
        await _post_notice(scope, body, arrived_ids)


async def _post_notice(scope: GuildScope, body: PendingMove, moved_ids: Sequence[int]) -> None:
    """Post the notice once. It doesn't name the target, which some readers can't see."""
    channel_id, nonce = body.move.source_id, step_nonce(body.action_id)
    if await find_by_step_nonce(scope, nonce):
        return
    notice = Message(
        id=body.action_id,
        channel_id=channel_id,
        author_id=body.user_id,
        type=MessageType.MESSAGES_MOVED,
        content=str(len(moved_ids)),
        reference=MessageReference(channel_id, moved_ids[0], scope.guild.id),
        keeps_unread=True,
    )
    await load_message_users(scope.runtime, [notice])
    entry = LogEntry(EntryKind.CREATE, channel_id, notice.id, encode_record(notice), nonce=nonce)
    with suppress(EntryExistsError):
        await scope.runtime.append(scope.aggregate, entry, MessageCreate(notice))


async def _remove_traces(scope: GuildScope, body: PendingMove) -> None:
    """Delete the notice, and the move's own thread unless anything else was written there."""
    runtime, move = scope.runtime, body.move
    await delete_messages(scope, move.source_id, [body.action_id])
    if not move.created_target or runtime.log.gaps(move.target_id):
        return
    has_messages = bool(await runtime.log.page(move.target_id, 1))
    has_retained = await runtime.metadata.has_retained_replies(move.target_id, owner_id=-1)
    if not (has_messages or has_retained):
        await remove_thread(scope, move.target_id, ThreadSweep(body.user_id))
