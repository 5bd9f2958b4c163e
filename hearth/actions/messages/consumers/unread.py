"""Stores mentions, and marks channels as read for the authors of new messages.

Rows are keyed by message, so processing a message again after a crash changes nothing. The
counters of threads are stored along with them.
"""

from contextlib import suppress
from functools import cache, partial

from hearth.actions.messages.consumers import thread_counts
from hearth.actions.messages.consumers.journal import (
    iter_messages,
    message_keys,
    on_journal_change,
    read_journals,
    run_consumer_loop,
)
from hearth.core.commits import Entity
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.mentions import Mention
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, MessageType
from hearth.core.ports.errors import StorageFullError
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
    """Count the mentions of the last second, which `run` has not counted yet.

    Without this, someone who logs in right after a mention would not see it. Most of a long backlog
    is left to `run`.
    """
    state = runtime.mentions
    async with state.lock:
        if state.is_dirty:
            state.is_dirty = False
            with suppress(NotLeaderError):
                await _process_batch(runtime)


async def update_thread_counters(runtime: Runtime) -> None:
    """Bring the counters of threads up to date. On a full disk they stay as they are."""
    with suppress(StorageFullError):
        await catch_up(runtime)


async def step(runtime: Runtime) -> int:
    """Process one batch of journal rows, and return the row count."""
    return (await _lock_and_process(runtime))[0]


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
            counts = await thread_counts.compute_counts(runtime, rows)
            await save_cursors(runtime, NAME, batch.cursors, [*save, *counts], delete)
            await thread_counts.publish(runtime, counts)
    return len(rows), batch.has_more


async def derive(runtime: Runtime, rows: list[JournalRow]) -> tuple[list[Entity], list[Entity]]:
    """Return new mentions and read states, and the mentions of deleted messages."""
    save: list[Entity] = []
    delete: list[Entity] = [
        Mention(channel_id=channel_id, message_id=message_id, target_id=0)
        for channel_id, message_id in message_keys(rows, {EntryKind.DELETE})
    ]
    read: dict[tuple[int, int], int] = {}
    async for messages in iter_messages(
        runtime, message_keys(rows, {EntryKind.CREATE, EntryKind.RESTORE})
    ):
        for message in messages:
            channel_id = message.channel_id
            aggregate_id = runtime.cached_aggregate_id_of(
                channel_id
            ) or await runtime.aggregate_id_of(channel_id)
            if aggregate_id is not None:
                if message.via is None and message.type != MessageType.POLL_RESULT:
                    read[message.author_id, channel_id] = message.id
                is_dm = aggregate_id == channel_id and await runtime.is_dm(channel_id)
                save += _mention_rows(message, aggregate_id, is_dm=is_dm)
    await runtime.load_users({user_id for user_id, _ in read})
    for (user_id, channel_id), message_id in read.items():
        user = runtime.cached_account(user_id)
        if user is not None and not user.bot:
            save.append(
                ReadState(user_id=user_id, channel_id=channel_id, last_message_id=message_id)
            )
    return save, delete


def _mention_rows(message: Message, aggregate_id: int, *, is_dm: bool) -> list[Mention]:
    """Return a row for each mentioned user and role. `aggregate_id` is the target for @everyone."""
    targets = message.mentions + message.mention_roles
    # Each message in a DM counts as a mention of everyone in it.
    if message.mention_everyone or (is_dm and message.type in USER_MESSAGE_TYPES):
        targets += (aggregate_id,)
    if not targets:
        return []
    return [
        Mention(
            channel_id=message.channel_id,
            message_id=message.id,
            target_id=target,
            author_id=message.author_id,
        )
        for target in sorted(set(targets))
    ]
