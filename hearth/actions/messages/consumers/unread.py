"""Stores mentions and keyword matches, and marks channels as read for the authors of new messages.

Rows are keyed by message, so processing a message again after a crash changes nothing. The
counters of threads are stored along with them.
"""

from contextlib import suppress
from functools import cache, partial

from hearth.actions.messages.consumers import thread_counts
from hearth.actions.messages.consumers.journal import (
    iter_messages,
    message_keys,
    moved_ids,
    on_journal_change,
    read_journals,
    run_batches,
    run_consumer_loop,
)
from hearth.core.commits import Entity
from hearth.core.imports.bridge.models import INBOUND
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.mentions import Mention
from hearth.core.messages.models import NOTIFYING_TYPES, Message, MessageType
from hearth.core.notifications.keywords import KeywordIndex
from hearth.core.notifications.rules import keyword_text
from hearth.core.ports.errors import StorageError
from hearth.core.threads.access import can_read_channel
from hearth.core.users.models import ReadState
from hearth.runtime.cursors import lagging_cursors, save_cursors
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime

NAME = "unread"


async def run(runtime: Runtime) -> None:
    """Follow the journal until canceled."""

    def mark_due() -> None:
        runtime.mentions.is_dirty = True

    on_journal_change(runtime, mark_due)
    await run_consumer_loop(runtime, NAME, lambda: _lock_and_process(runtime))


async def catch_up(runtime: Runtime) -> None:
    """Count the mentions and thread messages of the last second, unless the disk is full.

    Without this, someone who logs in right after a mention would not see it. Most of a long backlog
    is left to `run`.
    """
    state = runtime.mentions
    async with state.lock:
        if state.is_dirty:
            state.is_dirty = False
            with suppress(NotLeaderError, StorageError):
                await _process_batch(runtime)


async def catch_up_fully(runtime: Runtime) -> None:
    """Like `catch_up`, but wait for the whole backlog. Deletions must not overlook a thread."""
    with suppress(NotLeaderError, StorageError):
        await step(runtime)


async def step(runtime: Runtime) -> int:
    """Process the journal to its end, and return the row count."""
    return await run_batches(lambda: _lock_and_process(runtime))


async def _lock_and_process(runtime: Runtime) -> tuple[int, bool]:
    async with runtime.mentions.lock:
        return await _process_batch(runtime)


async def _process_batch(runtime: Runtime) -> tuple[int, bool]:
    """Process one batch, and return (row count, has more). The caller must hold the lock."""
    may_be_thread = cache(partial(thread_counts.may_be_thread, runtime))
    async with runtime.jobs.step():
        cursors = await lagging_cursors(runtime, NAME)
        batch = await read_journals(runtime, cursors, may_be_thread, low_priority=False)
        if rows := batch.rows:
            save, delete = await derive(runtime, rows)
            await runtime.load.yield_if_due(low_priority=False)
            changes = await thread_counts.compute_counts(runtime, rows)
            counts = [new for _, new in changes]
            await save_cursors(runtime, NAME, batch.cursors, [*save, *counts], delete)
            await thread_counts.publish(runtime, changes)
    return len(rows), batch.has_more


async def derive(runtime: Runtime, rows: list[JournalRow]) -> tuple[list[Entity], list[Entity]]:
    """Return new mentions and read states, and the mentions of deleted and edited messages.

    An edit can remove a mention but not add one, as on Discord.
    """
    created = message_keys(rows, {EntryKind.CREATE})
    restored = message_keys(rows, {EntryKind.RESTORE})
    moved = moved_ids(rows) if restored else ()  # They have pinged their readers already.
    added = created | {key: None for key in restored if key[1] not in moved}
    updated = message_keys(rows, {EntryKind.UPDATE}).keys() - added.keys()
    stored = await runtime.metadata.message_mentions(updated)
    edited = {(row.channel_id, row.message_id) for row in stored}
    stored_targets = {(row.message_id, row.target_id) for row in stored}
    save: list[Entity] = []
    delete: list[Entity] = [
        Mention(channel_id=channel_id, message_id=message_id, target_id=0)
        for channel_id, message_id in (*message_keys(rows, {EntryKind.DELETE}), *edited)
    ]
    keywords = await runtime.mentions.keywords.load(runtime.metadata)
    read: dict[tuple[int, int], int] = {}
    async for messages in iter_messages(runtime, (*added, *edited)):
        for message in messages:
            channel_id = message.channel_id
            key = channel_id, message.id
            aggregate_id = runtime.cached_aggregate_id_of(
                channel_id
            ) or await runtime.aggregate_id_of(channel_id)
            if aggregate_id is None:
                continue
            is_local = message.via is None and message.bridge != INBOUND
            marks_read = is_local and not message.keeps_unread
            if key in created and marks_read and message.type != MessageType.POLL_RESULT:
                read[message.author_id, channel_id] = message.id
            targets = message.mentions + message.mention_roles
            notifies = message.type in NOTIFYING_TYPES
            # Each message in a DM counts as a mention of everyone in it.
            if message.mention_everyone or (
                notifies and aggregate_id == channel_id and await runtime.is_dm(channel_id)
            ):
                targets += (aggregate_id,)
            if notifies and keywords:
                targets += await _keyword_targets(runtime, keywords, aggregate_id, message)
            if targets:
                save += [
                    Mention(
                        channel_id=channel_id,
                        message_id=message.id,
                        target_id=target,
                        author_id=message.author_id,
                    )
                    for target in sorted(set(targets))
                    if key in added or (message.id, target) in stored_targets
                ]
    await runtime.load_users({user_id for user_id, _ in read})
    for (user_id, channel_id), message_id in read.items():
        user = runtime.cached_account(user_id)
        if user is not None and not user.bot:
            runtime.read_states.advance_unwritten(user_id, channel_id, message_id)
            save.append(
                ReadState(user_id=user_id, channel_id=channel_id, last_message_id=message_id)
            )
    return save, delete


async def _keyword_targets(
    runtime: Runtime, keywords: KeywordIndex[int], aggregate_id: int, message: Message
) -> tuple[int, ...]:
    """Return the users who can read a message, and have one of their keywords in it."""
    user_ids = keywords.match(keyword_text(message)) - {message.author_id}
    snapshot = (await runtime.load_aggregate(aggregate_id)).snapshot if user_ids else None
    if snapshot is None:
        return ()
    return tuple(id for id in user_ids if can_read_channel(snapshot, id, message.channel_id))
