"""Bulk deletion of messages, by ID or by scanning a channel."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from hearth.actions.messages.audit import (
    DeletionAudit,
    audit_deletion,
)
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.delete import delete_messages
from hearth.actions.messages.files.attachments import delete_files
from hearth.actions.messages.render import decode_messages, preload_messages
from hearth.actions.messages.undo import UndoActionResolver, begin_deletion, retain_for_undo
from hearth.core.errors import MESSAGE_TOO_OLD, SYSTEM_MESSAGE, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import created_ms
from hearth.core.messages.models import UNDELETABLE_TYPES, BulkDelete, Message
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, MessageScope

T = TypeVar("T")

PAGE_SIZE = 100
"""Also the maximum number of IDs in one event."""

MAX_BULK_DELETE_AGE_MS = 14 * 24 * 3_600_000
"""Maximum age for bulk deletion. Older messages must be deleted one by one."""


@operation(
    "POST",
    "/channels/{channel_id}/messages/bulk-delete",
    needs=P.MANAGE_MESSAGES,
    rate=Rate(5, per=5),
)
async def bulk_delete_messages(scope: MessageScope, body: BulkDelete) -> None:
    """Delete 2 to 100 messages of the last two weeks. Missing messages are ignored."""
    runtime = scope.runtime
    oldest_ms = runtime.wall_ms() - MAX_BULK_DELETE_AGE_MS
    if any(created_ms(message_id) < oldest_ms for message_id in body.messages):
        raise ApiError(MESSAGE_TOO_OLD)
    keys = [(scope.channel.id, message_id) for message_id in body.messages]
    await preload_messages(scope, keys)
    targets = decode_messages(runtime.log.get_many(keys))
    if any(message.type in UNDELETABLE_TYPES for message in targets):
        raise ApiError(SYSTEM_MESSAGE)
    resolve_action = begin_deletion(scope, AuditAction.MESSAGE_BULK_DELETE, scope.channel.id)
    draft = AuditDraft(AuditAction.MESSAGE_BULK_DELETE, scope.channel.id)

    async def delete() -> None:
        async with audit_deletion(scope, scope.channel.id, draft) as audit:
            await delete_with_undo(scope, scope.channel.id, targets, resolve_action, audit)

    await run_shielded(runtime, delete())


async def run_shielded(runtime: Runtime, work: Awaitable[T]) -> T:
    """Run work to completion even if the caller disconnects, so that its events are published."""

    async def run() -> T | ApiError:
        try:
            return await work
        except ApiError as exc:
            return exc

    result = await asyncio.shield(runtime.tasks.start(run(), name="many-messages"))
    if isinstance(result, ApiError):
        raise result
    return result


async def delete_with_undo(
    scope: GuildScope,
    channel_id: int,
    messages: Sequence[Message],
    action_of: UndoActionResolver,
    audit: DeletionAudit | None = None,
) -> list[int]:
    """Delete messages like `delete_messages`, with their files, and keep copies for an undo."""
    if messages:  # Load archived threads, so that their readers get the event.
        await scope.runtime.archived_threads.load(scope.aggregate, channel_id)
    if audit is not None:
        await audit.begin([message.id for message in messages])
    async with retain_for_undo(scope, messages, action_of) as to_delete:
        deleted_ids = await delete_messages(
            scope, channel_id, [message.id for message in to_delete]
        )
        files = [
            file
            for message in to_delete
            if message.id in deleted_ids
            for file in message.attachments
        ]
        await delete_files(scope.runtime, files)
    if audit is not None:
        audit.add(len(deleted_ids))
    return deleted_ids


async def channels_active_since(scope: GuildScope, oldest: int) -> list[int]:
    """Return the channels and threads, even deleted ones, that may have IDs from `oldest` on."""
    await catch_up(scope.runtime)  # Thread counters show which threads have recent messages.
    metadata, guild_id, snapshot = scope.runtime.metadata, scope.guild.id, scope.snapshot
    archived = await metadata.thread_ids(guild_id, sent_after=oldest - 1)
    deleted = [channel.id for _, channel in await metadata.list_deleted_channels(guild_id)]
    return [*dict.fromkeys([*snapshot.channels, *snapshot.threads, *archived, *deleted])]


async def sweep_channel(
    scope: GuildScope,
    channel_id: int,
    oldest: int,
    should_delete: Callable[[Message], bool],
    action_of: UndoActionResolver,
    audit: DeletionAudit | None = None,
) -> int:
    """Delete matching messages with IDs from `oldest` on, and return the count."""
    log, count = scope.runtime.log, 0
    await log.load_heads([channel_id])
    last = log.last_id(channel_id)
    before = 0 if last is None else last + 1
    while before > oldest:
        page = decode_messages(await log.page(channel_id, PAGE_SIZE, before=before))
        targets = [message for message in page if message.id >= oldest and should_delete(message)]
        count += len(await delete_with_undo(scope, channel_id, targets, action_of, audit))
        before = page[-1].id if page else 0
    return count
