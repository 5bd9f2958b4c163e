"""Retains messages that moderators delete, and restores them on undo.

A copy is written to SQL before the message leaves the log, and deleted only after the message is
back. A crash can leave both, but never neither.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager, suppress

from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.lost import cancel_missed_sweeps
from hearth.actions.messages.notices import build_notices, tally_messages
from hearth.actions.messages.pages.erasure import restore_page_edits
from hearth.actions.messages.pages.index import is_shared_work
from hearth.actions.messages.render import try_decode_message
from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.messages.erasure.redaction import as_copy
from hearth.core.messages.events import ChannelPinsUpdate, MessagesRestore
from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryNotFoundError,
    LogEntry,
    MessageMarks,
)
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.moderation.undo.models import (
    ModeratorAction,
    RetainedBlob,
    RetainedMark,
    RetainedMessage,
)
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope

RESTORE_BATCH_SIZE = 100

MARK_PAGE_SIZE = 5000

UndoActionResolver = Callable[[Message], ModeratorAction | None]
"""Returns the action that retains a message, or None to erase it."""


def new_moderator_action(
    scope: GuildScope, kind: AuditAction, target_id: int, id: int | None = None
) -> ModeratorAction:
    """Return an action of the caller whose only effect is the deletion of messages."""
    return ModeratorAction(
        id=id or scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=scope.caller.user_id,
        action_type=kind,
        target_id=target_id,
        reason=scope.reason,
    )


def begin_deletion(
    scope: GuildScope, kind: AuditAction, target_id: int, id: int | None = None
) -> UndoActionResolver:
    """Start one action for all messages that the caller deletes now.

    The caller's own messages are not kept, unless they are pages that others wrote in. Nor are
    those that the operator deletes.
    """
    caller_id = scope.caller.user_id
    if not caller_id or scope.snapshot.guild is None:
        return lambda message: None
    action = new_moderator_action(scope, kind, target_id, id)
    return lambda message: None if message.author_id == caller_id and not message.page else action


async def is_own_work(scope: GuildScope, message: Message) -> bool:
    """Return whether only the caller wrote a message. They erase it without a copy for undo."""
    return message.author_id == scope.caller.user_id and not await is_shared_work(scope, message)


@asynccontextmanager
async def retain_for_undo(
    scope: GuildScope, messages: Sequence[Message], action_of: UndoActionResolver
) -> AsyncGenerator[list[Message]]:
    """Retain copies of one channel's messages, and yield those to delete immediately.

    Skips messages that are already gone or whose action was undone. Keeps no copy of the caller's
    own work.
    """
    runtime = scope.runtime
    kept = [item for item in messages if action_of(item) and not await is_own_work(scope, item)]
    actions = {action.id: action for message in kept if (action := action_of(message))}
    if not actions:
        yield list(messages)
        return
    async with undo_lock(scope):
        stored = await runtime.metadata.get_moderator_actions(scope.guild.id, actions)
        actions |= {item.id: item for item in stored}
        new: list[Entity] = [action for action in actions.values() if action not in stored]
        actions_by_message = {
            message.id: actions[action.id] for message in kept if (action := action_of(message))
        }
        to_delete = [
            message
            for message in messages
            if message.id not in actions_by_message or not actions_by_message[message.id].undone
        ]
        copied: dict[int, Message] = {}
        # Repeat until the copies are current: an author can edit or delete a message meanwhile.
        while True:
            await runtime.log.preload(scope.aggregate.id, [(m.channel_id, m.id) for m in to_delete])
            to_delete = [
                current for item in to_delete if (current := _reload_message(runtime, item))
            ]
            to_copy = {item.id: item for item in to_delete if item.id in actions_by_message}
            if to_copy == copied:
                break
            stale = [_undo_copy(item, actions_by_message[id].id) for id, item in copied.items()]
            rows = await _undo_rows(runtime, [*to_copy.values()], actions_by_message)
            await runtime.write([*new, *rows], stale)
            copied = to_copy
        yield to_delete


def undo_lock(scope: GuildScope) -> asyncio.Lock:
    """Return the lock that serializes a guild's deletions and restores."""
    return scope.runtime.messages.undo_locks.setdefault(scope.aggregate.id, asyncio.Lock())


def _reload_message(runtime: Runtime, message: Message) -> Message | None:
    return try_decode_message(runtime.log.get(message.channel_id, message.id))


def _undo_copy(
    message: Message, action_id: int, pinned_at_ms: int | None = None, *marks: RetainedMark
) -> RetainedMessage:
    return RetainedMessage(
        id=message.id,
        action_id=action_id,
        channel_id=message.channel_id,
        author_id=None if message.by_webhook else message.author_id,
        record=encode_record(message),
        pinned_at_ms=pinned_at_ms,
        marks=marks,
    )


async def _undo_rows(
    runtime: Runtime, messages: Sequence[Message], actions_by_message: dict[int, ModeratorAction]
) -> list[Entity]:
    """Return the rows that keep messages with their pins, marks and files."""
    if not messages:
        return []
    ids = sorted(message.id for message in messages)
    marks_by_id = await runtime.log.load_marks(messages[0].channel_id, ids, 0, cold=True)
    rows: list[Entity] = []
    for message in messages:
        action_id, message_marks = (
            actions_by_message[message.id].id,
            marks_by_id.get(message.id, MessageMarks()),
        )
        marks = await load_retained_marks(runtime, message, message_marks)
        rows.append(_undo_copy(message, action_id, message_marks.pinned_at_ms, *marks))
        # The journal's consumer may not have seen a forward before its deletion.
        rows += filter(None, [as_copy(message)])
        rows += [
            RetainedBlob(
                action_id=action_id,
                name=str(file.id),
                blob=file.blob,
                message_id=message.id,
                uploader_id=message.author_id,
                size=file.size,
            )
            for file in message.attachments
        ]
    return rows


async def load_retained_marks(
    runtime: Runtime, message: Message, marks: MessageMarks
) -> list[RetainedMark]:
    """Return a message's reactions and votes with all their users."""
    return [
        RetainedMark(tally.name, tally.label, await _load_mark_users(runtime, message, tally.name))
        for tally in marks.tallies
    ]


async def _load_mark_users(runtime: Runtime, message: Message, name: bytes) -> tuple[int, ...]:
    """Return all users who set a mark."""
    users: list[int] = []
    while True:
        after = users[-1] if users else 0
        page = await runtime.log.mark_users(
            message.channel_id, message.id, name, after, MARK_PAGE_SIZE
        )
        users += page
        if len(page) < MARK_PAGE_SIZE:
            return tuple(users)


async def erase_undo_copies(scope: ChannelScope, message_id: int) -> bool:
    """Erase the copies of a message for its author or the operator; return whether it had any."""
    channel_id = scope.channel.id
    # Authors can delete their messages while the database is unavailable.
    with suppress(DatabaseUnavailableError, ApiError):
        copies = await scope.runtime.metadata.list_retained_copies(message_id)
        own = [
            copy
            for copy in copies
            if copy.channel_id == channel_id and await _may_erase(scope, copy)
        ]
        if own:
            await scope.runtime.write([], own)
            return True
    return False


async def _may_erase(scope: GuildScope, copy: RetainedMessage) -> bool:
    if scope.caller.user_id != copy.author_id:
        return not scope.caller.user_id
    message = try_decode_message(copy.record)
    return message is None or await is_own_work(scope, message)


async def restore_messages(scope: GuildScope, action_ids: Sequence[int]) -> None:
    """Restore the messages of undone actions under their original IDs. Idempotent."""
    metadata = scope.runtime.metadata
    # A running deletion finishes its page, then sees that its action was undone.
    async with undo_lock(scope):
        counts = await metadata.count_retained_messages(action_ids)
    await cancel_missed_sweeps(scope.runtime, action_ids)
    await restore_page_edits(scope, action_ids)
    restored: dict[int, list[int]] = {}
    pinned: set[int] = set()
    try:
        for action_id in counts:
            while True:
                async with undo_lock(scope):
                    if not (
                        page := await metadata.list_retained_messages(action_id, RESTORE_BATCH_SIZE)
                    ):
                        break
                    await _restore_batch(scope, page)
                for retained in page:
                    restored.setdefault(retained.channel_id, []).append(retained.id)
                pinned.update(
                    retained.channel_id for retained in page if retained.pinned_at_ms is not None
                )
    finally:
        # One event for each channel, because clients then load the channel again.
        events: list[Event] = [MessagesRestore(id, tuple(ids)) for id, ids in restored.items()]
        for channel_id in restored:
            await scope.runtime.archived_threads.load(scope.aggregate, channel_id)
        if events:
            scope.publish([*events, *map(ChannelPinsUpdate, pinned)])


async def _restore_batch(scope: GuildScope, page: Sequence[RetainedMessage]) -> None:
    runtime = scope.runtime
    await postpone_expiry(runtime, scope.aggregate.id, "message", [item.id for item in page])
    await runtime.log.preload(scope.aggregate.id, [(item.channel_id, item.id) for item in page])
    files: list[Entity] = []
    restored: list[Message] = []
    posted: list[asyncio.Future[None]] = []
    try:
        for retained in page:
            if (message := try_decode_message(retained.record)) is None:
                continue
            restored.append(message)
            if _reload_message(runtime, message) is None:
                channel_id, author_id = message.channel_id, message.author_id
                files += attachment_rows(message.id, channel_id, author_id, message.attachments)
                entry = LogEntry(EntryKind.RESTORE, channel_id, message.id, retained.record)
                posted.append(runtime.append(scope.aggregate, entry))
            entries = mark_entries(
                (retained.channel_id, retained.id),
                retained.marks,
                pinned_at_ms=retained.pinned_at_ms,
                now_ms=runtime.wall_ms(),
            )
            posted += [runtime.append(scope.aggregate, item) for item in entries]
    finally:
        outcomes = await asyncio.gather(*posted, return_exceptions=True)
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, EntryExistsError | EntryNotFoundError):
            raise outcome
    tallies = tally_messages(restored).values()
    notices, events = await build_notices(scope, "messages_restored", tallies, actor="moderator")
    await runtime.write([*files, *notices], page, events=events)


def mark_entries(
    key: tuple[int, int], marks: Sequence[RetainedMark], *, pinned_at_ms: int | None, now_ms: int
) -> list[LogEntry]:
    """Return the entries that put the marks and the pin of a message back."""
    entries = [
        LogEntry(
            EntryKind.MARK, *key, name=mark.name, label=mark.label, user_id=user_id, at_ms=now_ms
        )
        for mark in marks
        for user_id in mark.user_ids
    ]
    if pinned_at_ms is not None:
        entries.append(LogEntry(EntryKind.PIN, *key, at_ms=pinned_at_ms))
    return entries
