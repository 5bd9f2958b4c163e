"""A journal consumer that keeps crossposts in sync with their original messages."""

import asyncio
from itertools import groupby

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.bridge import queue_bridge_changes
from hearth.actions.messages.consumers.journal import consume_backlog, run_consumer
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.copy_sync import follow_journal
from hearth.actions.messages.edit import post_change
from hearth.actions.messages.files.attachments import delete_files
from hearth.actions.messages.lost import delete_if_lost
from hearth.actions.messages.render import decode_messages, try_decode_message, try_load_message
from hearth.actions.webhooks.followed_channels import get_followed_channel
from hearth.core.batches import batched
from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.messages.announcements import DELETED_TEXT, Crosspost
from hearth.core.messages.events import MessageCreate, MessageUpdate
from hearth.core.messages.log import EntryKind, JournalRow, LogEntry
from hearth.core.messages.models import (
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
    WebhookOrigin,
)
from hearth.core.messages.record import encode_record
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.webhooks.models import Webhook
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.paused import is_webhook_paused
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

NAME = "crossposts"

_IGNORED_KINDS = frozenset(
    {
        EntryKind.CREATE,
        EntryKind.IMPORT,
        EntryKind.MARK,
        EntryKind.UNMARK,
        EntryKind.CLEAR,
        EntryKind.PIN,
        EntryKind.UNPIN,
    }
)
"""Changes that are not propagated to copies. Publishing is an UPDATE."""

DELIVERY_BATCH_SIZE = 16
"""Copies written concurrently, so that they share disk flushes."""

PAGE_SIZE = 100
"""Page size when scanning for an existing copy."""


class CrosspostDelivery(Struct):
    """A copy and its current original, which is None if it was deleted."""

    crosspost: Crosspost
    original: Message | None


async def run(runtime: Runtime) -> None:
    """Follow the journal until canceled."""
    await run_consumer(runtime, NAME, derive)


async def step(runtime: Runtime) -> int:
    """Process the journal to its end, and return the row count."""
    return await consume_backlog(runtime, NAME, derive)


async def derive(runtime: Runtime, rows: list[JournalRow]) -> tuple[list[Entity], list[Entity]]:
    """Bring the copies of all changed messages up to date. Each delivery stores its own row."""
    await queue_bridge_changes(runtime, rows)  # First, because another guild's delivery can fail.
    changed = {id for row in rows for kind, _, id in row.entries if kind not in _IGNORED_KINDS}
    copies = await runtime.metadata.list_crossposts(sorted(changed))
    for source, group in groupby(copies, lambda item: (item.source_channel_id, item.message_id)):
        record = next(iter(await runtime.log.fetch([source])), None)
        if record is None and runtime.log.is_lost(*source):
            continue
        original = try_decode_message(record)
        if record is None or (original and original.flags & MessageFlag.CROSSPOSTED):
            deliveries = [CrosspostDelivery(item, original) for item in group]
            for batch in batched(deliveries, DELIVERY_BATCH_SIZE):
                await _deliver(runtime, batch)
    await follow_journal(runtime, rows)
    return [], []


# On a crash: a job repeats the step.
async def _deliver(runtime: Runtime, deliveries: list[CrosspostDelivery]) -> None:
    """Run deliveries concurrently. All of them finish before a failure triggers a retry."""
    calls = (
        dispatch(
            runtime,
            deliver_crosspost,
            SYSTEM,
            {"channel_id": delivery.crosspost.channel_id},
            delivery,
        )
        for delivery in deliveries
    )
    for outcome in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(outcome, ApiError):
            # Other errors mean that the follower deleted the channel or the copy.
            if outcome.error.status >= 500:
                raise StorageError(outcome.error.text, failure_reason(outcome)) from outcome
        elif isinstance(outcome, BaseException):
            raise outcome


@operation()
async def deliver_crosspost(scope: ChannelScope, body: CrosspostDelivery) -> None:
    """Create, edit or blank the copy of a published message. Idempotent."""
    # The source's next leader can repeat a delivery that is still running here.
    key = body.crosspost.webhook_id, body.crosspost.message_id
    async with scope.runtime.messages.delivery_locks.setdefault(key, asyncio.Lock()):
        row, original = body.crosspost, body.original
        if original is not None:
            # A former leader's delivery can also arrive last, with text that was since deleted.
            records = await scope.runtime.log.fetch([(row.source_channel_id, row.message_id)])
            original = next(iter(decode_messages(records)), None)
        await _write_copy(scope, row, original)


async def _write_copy(scope: ChannelScope, row: Crosspost, original: Message | None) -> None:
    webhook = await _get_active_follower(scope, row.webhook_id)
    copy_id = row.copy_id or await _find_existing_copy(scope, row)
    if copy_id is None:
        if original is not None and webhook is not None:
            copy_id = await _post_copy(scope, webhook, original)
    elif original is None or webhook is not None:
        await delete_if_lost(scope.runtime, scope.aggregate, scope.channel.id, copy_id)
        await _edit_copy(scope, copy_id, original)
    if copy_id != row.copy_id:
        await scope.runtime.write([replace(row, copy_id=copy_id)])


async def _get_active_follower(scope: ChannelScope, webhook_id: int) -> Webhook | None:
    """Return a webhook of this guild if it still follows its channel."""
    runtime, webhook = scope.runtime, scope.snapshot.webhooks.get(webhook_id)
    if webhook is None or webhook.source_guild_id is None:
        return None
    if await is_webhook_paused(runtime, scope.snapshot, webhook):
        return None
    source = (
        await runtime.load_aggregate(webhook.source_guild_id, members=[webhook.user_id or 0])
    ).snapshot
    here = replace(webhook, channel_id=scope.channel.id)  # It may have moved since it posted.
    return None if await get_followed_channel(runtime, source, here) is None else webhook


async def _find_existing_copy(scope: ChannelScope, row: Crosspost) -> int | None:
    """Return the ID of a copy that was posted just before a crash."""
    after, log = row.after_id, scope.runtime.log
    while messages := decode_messages(await log.page(scope.channel.id, PAGE_SIZE, after=after)):
        for message in messages:
            copied = message.reference and message.reference.message_id
            if (message.author_id, copied) == (row.webhook_id, row.message_id):
                return message.id
        after = messages[0].id
    return None


async def _post_copy(scope: ChannelScope, webhook: Webhook, original: Message) -> int:
    """Post a new copy, which mentions no one; return its ID."""
    runtime = scope.runtime
    files = await copy_files(runtime, original, scope.channel.id, webhook.id)
    blank = Message(
        id=runtime.make_id(),
        channel_id=scope.channel.id,
        author_id=webhook.id,
        type=MessageType.DEFAULT,
        content="",
        flags=MessageFlag.IS_CROSSPOST | original.flags & MessageFlag.SUPPRESS_NOTIFICATIONS,
        edited_at_ms=original.edited_at_ms,
        reference=MessageReference(original.channel_id, original.id, webhook.source_guild_id),
        via=WebhookOrigin(webhook.id, None, webhook.name, webhook.avatar),
    )
    copy = with_content_of(blank, original, files)
    entry = LogEntry(EntryKind.CREATE, copy.channel_id, copy.id, encode_record(copy))
    await runtime.append(scope.aggregate, entry, MessageCreate(copy))
    runtime.webhooks.record_use(webhook.id, runtime.wall_ms())
    return copy.id


async def _edit_copy(scope: ChannelScope, copy_id: int, original: Message | None) -> None:
    """Update a copy with the original's content, or with a notice that it was deleted."""
    runtime = scope.runtime
    before = await try_load_message(scope, copy_id)
    if before is None:
        return
    source = original or Message(id=0, channel_id=0, author_id=0, type=0, content=DELETED_TEXT)
    files = await copy_files(
        runtime, source, scope.channel.id, before.author_id, before.attachments
    )
    # Read the copy again: a moderator may have hidden its embeds. They stay hidden.
    before = await try_load_message(scope, copy_id) or before
    after = with_content_of(before, source, files)
    deleted_flag = MessageFlag.SOURCE_MESSAGE_DELETED
    flags = after.flags & ~deleted_flag | before.flags & MessageFlag.SUPPRESS_EMBEDS
    after = replace(
        after, flags=flags if original else flags | deleted_flag, edited_at_ms=source.edited_at_ms
    )
    if after != before:
        entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
        await post_change(scope, entry, MessageUpdate(after))
        kept_ids = {file.id for file in files}
        await delete_files(
            runtime,
            [attachment for attachment in before.attachments if attachment.id not in kept_ids],
        )
