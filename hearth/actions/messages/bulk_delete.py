"""Bulk deletion of messages, by ID or by scanning a channel."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Sequence
from contextlib import AbstractAsyncContextManager
from typing import TypeVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.audit import (
    DeletionAudit,
    audit_deletion,
)
from hearth.actions.messages.consumers.unread import catch_up_fully
from hearth.actions.messages.delete import delete_messages, remember_erasures
from hearth.actions.messages.files.attachments import delete_files
from hearth.actions.messages.lost import delete_if_lost, record_missed_sweeps
from hearth.actions.messages.moves.lookup import iter_moved
from hearth.actions.messages.pages.erasure import sweep_page_edits
from hearth.actions.messages.render import decode_messages, preload_messages
from hearth.actions.messages.undo import (
    UndoActionResolver,
    begin_deletion,
    is_own_work,
    retain_for_undo,
)
from hearth.core.errors import MESSAGE_TOO_OLD, SYSTEM_MESSAGE, UNAUTHORIZED, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.idempotency import Action
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.messages.models import UNDELETABLE_TYPES, BulkDelete, Message
from hearth.core.messages.sweeps import MessageSweep, swept_user_ids
from hearth.core.operations import Principal, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.follow_ups import is_retry
from hearth.runtime.outbox import Step
from hearth.runtime.rollback import best_effort
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, MessageScope

T = TypeVar("T")

PAGE_SIZE = 100
"""Also the maximum number of IDs in one event."""

MAX_BULK_DELETE_AGE_MS = 14 * 24 * 3_600_000
"""Discord's maximum age for bulk deletion, on which bots rely."""


@operation(
    "POST",
    "/channels/{channel_id}/messages/bulk-delete",
    needs=P.MANAGE_MESSAGES,
    rate=Rate(5, per=5),
    retry=Action(),
)
async def bulk_delete_messages(scope: MessageScope, body: BulkDelete) -> None:
    """Delete 2 to 100 messages of the last two weeks, or of `any_age`. Missing ones are ignored."""
    runtime = scope.runtime
    oldest_ms = runtime.wall_ms() - MAX_BULK_DELETE_AGE_MS
    if not body.any_age and any(created_ms(id) < oldest_ms for id in body.messages):
        raise ApiError(MESSAGE_TOO_OLD)
    keys = [(scope.channel.id, message_id) for message_id in body.messages]
    await preload_messages(scope, keys)
    targets = decode_messages(runtime.log.get_many(keys))
    if any(message.type in UNDELETABLE_TYPES for message in targets):
        raise ApiError(SYSTEM_MESSAGE)
    own_ids = [message.id for message in targets if await is_own_work(scope, message)]
    if ids := [message.id for message in targets]:
        selection = MessageSelection([scope.channel.id], message_ids=ids)
        await delete_selection(scope, AuditAction.MESSAGE_BULK_DELETE, scope.channel.id, selection)
    if own_ids and scope.caller.kind == "user":
        await remember_erasures(scope, own_ids)
    for key in keys:
        await delete_if_lost(runtime, scope.aggregate, *key)


class MessageSelection(Struct):
    """Either some `message_ids`, or an author's messages with IDs from `oldest` on."""

    channel_ids: list[int]
    message_ids: list[int] = []
    author_id: int = 0
    oldest: int = 0


class BulkDeletion(Struct):
    """An authorized deletion, and the moderator action that can undo it."""

    selection: MessageSelection
    action_id: int
    kind: AuditAction
    target_id: int
    user_id: int
    reason: str | None


# On a crash: an outbox entry repeats the step.
async def delete_selection(
    scope: GuildScope, kind: AuditAction, target_id: int, selection: MessageSelection
) -> int:
    """Delete messages as one action, which survives a crash. Return their number."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    runtime.stamps.require_changeable(selection.message_ids or [selection.oldest])
    deletion = BulkDeletion(selection, runtime.make_id(), kind, target_id, user_id, scope.reason)
    step = Step("resume_bulk_deletion", {"guild_id": scope.guild.id}, deletion)

    async def delete() -> int:
        with runtime.outbox.on_failure(scope.guild.id, step) as entries:
            with best_effort("outbox entry"):
                await runtime.write(entries)
            return await _run_deletion(scope, deletion)

    return await run_shielded(runtime, delete())


@operation()
async def resume_bulk_deletion(scope: GuildScope, body: BulkDeletion) -> None:
    """Finish an interrupted deletion in its moderator's name, unless it was undone."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    is_undoable = body.user_id not in (0, body.selection.author_id)
    actions = await scope.runtime.metadata.get_moderator_actions(scope.guild.id, [body.action_id])
    if is_undoable and not actions:
        return  # It never began, so an undo in the meantime could not have canceled it.
    threads = scope.runtime.archived_threads
    scope.snapshot = await threads.extend_snapshot(scope.snapshot, body.selection.channel_ids)
    scope.caller, scope.reason = Principal(kind="system", user_id=body.user_id), body.reason
    await _run_deletion(scope, body)


async def _run_deletion(scope: GuildScope, deletion: BulkDeletion) -> int:
    selection, kind, total = deletion.selection, deletion.kind, 0
    action_of = begin_deletion(scope, kind, deletion.target_id, deletion.action_id)

    def audited(channel_id: int) -> AbstractAsyncContextManager[DeletionAudit]:
        options = {"channel_id": str(channel_id)} if kind == AuditAction.MESSAGE_DELETE else None
        draft = AuditDraft(kind, deletion.target_id, options=options)
        return audit_deletion(scope, channel_id, draft)

    if selection.message_ids:
        for channel_id in selection.channel_ids:
            keys = [(channel_id, id) for id in selection.message_ids]
            async with audited(channel_id) as audit:
                await scope.runtime.log.preload(scope.guild.id, keys)
                targets = decode_messages(scope.runtime.log.get_many(keys))
                total += len(await delete_with_undo(scope, channel_id, targets, action_of, audit))
        return total
    sweep = MessageSweep(
        channel_id=0,
        author_id=selection.author_id,
        oldest=selection.oldest,
        newest=deletion.action_id if is_retry(scope) else MAX_ID,
        action_id=deletion.action_id,
    )
    sweeps = AuthorSweeps([sweep])
    allowed_ids = {*selection.channel_ids}
    async for channel_id in sweeps.iter_channels(scope, selection.channel_ids):
        if channel_id in allowed_ids:
            async with audited(channel_id) as audit:
                total += await sweeps.run(scope, channel_id, action_of, audit)
    await sweep_page_edits(scope, [sweep], action_of, allowed_ids)
    return total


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
    scope.runtime.stamps.require_changeable(message.id for message in messages)
    if messages:  # Load archived threads, so that their readers get the event.
        await scope.runtime.archived_threads.load(scope.aggregate, channel_id)
    if audit is not None:
        await audit.begin(messages)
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
        audit.add(deleted_ids)
    return deleted_ids


async def channels_active_since(scope: GuildScope, oldest: int) -> list[int]:
    """Return the channels and threads, even deleted ones, that may have IDs from `oldest` on."""
    await catch_up_fully(scope.runtime)  # Counters show which threads have recent messages.
    metadata, guild_id, snapshot = scope.runtime.metadata, scope.guild.id, scope.snapshot
    archived = await metadata.thread_ids(guild_id, sent_after=oldest - 1)
    deleted = [channel.id for _, channel in await metadata.list_deleted_channels(guild_id)]
    return [*dict.fromkeys([*snapshot.channels, *snapshot.threads, *archived, *deleted])]


class AuthorSweeps:
    """The sweeps of different authors, which are the same in each channel."""

    def __init__(self, sweeps: Sequence[MessageSweep]) -> None:
        """The sweeps' own `channel_id` is ignored."""
        self._by_author = {sweep.author_id: sweep for sweep in sweeps}
        self.oldest = min(sweep.oldest for sweep in sweeps)

    async def iter_channels(
        self, scope: GuildScope, channel_ids: Sequence[int]
    ) -> AsyncIterator[int]:
        """Yield the channels with messages that are new enough, or with gaps that may hide some.

        Then yield any channel of the guild that a matching message has moved to meanwhile.
        """
        runtime, log = scope.runtime, scope.runtime.log
        await log.load_heads(channel_ids)
        for channel_id in channel_ids:
            await runtime.load.yield_if_due(low_priority=False)
            await log.load_heads([channel_id])  # A cluster's cache may have dropped it since.
            if (log.last_id(channel_id) or 0) >= self.oldest or log.gaps(channel_id):
                yield channel_id
        async for moved in iter_moved(runtime, guild_id=scope.guild.id, oldest=self.oldest):
            for channel_id in {message.channel_id for message in filter(self._matches, moved)}:
                yield channel_id

    async def run(
        self,
        scope: GuildScope,
        channel_id: int,
        action_of: UndoActionResolver,
        audit: DeletionAudit | None = None,
    ) -> int:
        """Delete the authors' messages in a channel, and count them."""
        log, count = scope.runtime.log, 0
        await log.load_heads([channel_id])
        last = log.last_id(channel_id)
        before = 0 if last is None else last + 1
        while before > self.oldest:
            page = decode_messages(await log.page(channel_id, PAGE_SIZE, before=before))
            if targets := [*filter(self._matches, page)]:
                count += len(await delete_with_undo(scope, channel_id, targets, action_of, audit))
            before = page[-1].id if page else 0
        if log.gaps(channel_id):
            own = [replace(sweep, channel_id=channel_id) for sweep in self._by_author.values()]
            await record_missed_sweeps(scope.runtime, own)
        return count

    def _matches(self, message: Message) -> bool:
        sweeps = map(self._by_author.get, swept_user_ids(message))
        return any(sweep is not None and sweep.matches(message) for sweep in sweeps)
