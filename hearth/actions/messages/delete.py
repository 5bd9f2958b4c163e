"""Deleting messages."""

import asyncio
from contextlib import suppress

from hearth.actions.messages.audit import (
    audit_deletion,
)
from hearth.actions.messages.edit import post_change
from hearth.actions.messages.files.attachments import (
    delete_files,
)
from hearth.actions.messages.moves.lookup import follow_move
from hearth.actions.messages.notices import build_notices, tally_messages
from hearth.actions.messages.pages.editing import protect_shared_work
from hearth.actions.messages.render import (
    preload_messages,
    require_message,
)
from hearth.actions.messages.undo import (
    UndoActionResolver,
    begin_deletion,
    erase_undo_copies,
    is_own_work,
    retain_for_undo,
)
from hearth.core.errors import (
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.messages.erasure.models import ErasedMessage
from hearth.core.messages.events import (
    MessageDelete,
    MessageDeleteBulk,
)
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import (
    UNDELETABLE_TYPES,
    Message,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, MessageScope


# On a crash: a job repeats the step.
@operation(
    "DELETE", "/channels/{channel_id}/messages/{message_id}", rate=Rate(5, per=1), guests=True
)
async def delete_message(scope: MessageScope, message_id: int) -> None:
    """Delete your own message, or any message with MANAGE_MESSAGES.

    Other users' words are retained for undo. Deleting your own also erases any retained copy.
    """
    await preload_messages(scope, [(scope.channel.id, message_id)])
    deleted = scope.runtime.log.get(scope.channel.id, message_id) is None
    if deleted and await erase_undo_copies(scope, message_id) and scope.member is None:
        await remember_erasures(scope, [message_id])
        return  # Report success to the operator. Authors get "Unknown Message" below.
    # A report or a delayed request names the old channel, and 404 would pass for a deletion.
    if deleted and scope.snapshot.guild and (moved := await follow_move(scope, message_id)):
        scope = moved
        await preload_messages(scope, [(scope.channel.id, message_id)])
    message = require_message(scope, message_id)
    if message.type in UNDELETABLE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    is_author = message.author_id == scope.caller.user_id
    if not is_author:
        scope.require(P.MANAGE_MESSAGES)
    await protect_shared_work(scope, message)
    is_erased = await is_own_work(scope, message)
    scope.runtime.stamps.require_changeable([message_id])
    resolve_action = begin_deletion(scope, AuditAction.MESSAGE_DELETE, message.author_id)
    if not is_erased and scope.snapshot.guild is not None:
        options = {"channel_id": str(scope.channel.id)}
        draft = AuditDraft(AuditAction.MESSAGE_DELETE, message.author_id, options=options)
        async with audit_deletion(scope, scope.channel.id, draft) as audit:
            await audit.begin([message])
            await _retain_and_remove(scope, message, resolve_action)
            audit.add([message_id])
    else:
        await _retain_and_remove(scope, message, resolve_action)
        if scope.snapshot.guild is not None:
            # A crash can leave a copy of a message that is still there.
            scope.runtime.tasks.start(erase_undo_copies(scope, message_id), name="erase-copies")
        elif not is_author:
            await _notify_dm_author(scope, message)
    if (is_erased and scope.caller.kind == "user") or not scope.caller.user_id:
        await remember_erasures(scope, [message_id])


# On a crash: docs/develop/side-effects.md lists the exception.
async def remember_erasures(scope: ChannelScope, message_ids: list[int]) -> None:
    """Keep a restore from reviving messages. The deletion stands even if this fails."""
    records = [ErasedMessage(channel_id=scope.channel.id, id=id) for id in message_ids]
    with suppress(StorageError), best_effort("erasure record"):
        # An older backup has a moved message in one of its former channels.
        locations = await scope.runtime.metadata.get_message_locations(message_ids)
        for id, location in locations.items():
            records += [ErasedMessage(channel_id=old, id=id) for old in location.former_channel_ids]
        await scope.runtime.write(records)


# On a crash: docs/develop/side-effects.md lists the exception.
async def _notify_dm_author(scope: ChannelScope, message: Message) -> None:
    """Tell an author that the operator has deleted their message. A DM has no audit log."""
    with suppress(StorageError), best_effort("moderation notice"):
        tallies = tally_messages([message]).values()
        notices, events = await build_notices(scope, "messages_deleted", tallies)
        await scope.runtime.write(notices, events=events)


async def _retain_and_remove(
    scope: ChannelScope, message: Message, action_of: UndoActionResolver
) -> None:
    async with retain_for_undo(scope, [message], action_of) as to_delete:
        if not to_delete:
            raise ApiError(UNKNOWN_MESSAGE)
        await remove_message(scope, to_delete[0])


# On a crash: a job repeats the step.
async def remove_message(scope: ChannelScope, message: Message) -> None:
    """Delete a message and its attachments, and publish MESSAGE_DELETE."""
    entry = LogEntry(EntryKind.DELETE, message.channel_id, message.id, None)
    await post_change(scope, entry, MessageDelete(message.channel_id, message.id))
    with best_effort("file cleanup"):
        await delete_files(scope.runtime, message.attachments)


async def delete_messages(scope: GuildScope, channel_id: int, message_ids: list[int]) -> list[int]:
    """Delete a batch of messages with a single event. Return the IDs that existed."""
    message_ids = [*dict.fromkeys(message_ids)]
    entries = [LogEntry(EntryKind.DELETE, channel_id, message_id) for message_id in message_ids]
    deleted: list[int] = []

    # The event goes out with the last batch, because no leader replays a published journal row.
    def collect(entry: LogEntry, error: Exception | None) -> list[MessageDeleteBulk]:
        if error is None:
            deleted.append(entry.id)
        is_last = entry.id == message_ids[-1]
        return [MessageDeleteBulk(channel_id, tuple(deleted))] if is_last and deleted else []

    posted = [scope.runtime.append(scope.aggregate, entry, collect=collect) for entry in entries]
    for outcome in await asyncio.gather(*posted, return_exceptions=True):
        if outcome is not None and not isinstance(outcome, EntryNotFoundError):
            raise outcome
    return deleted
