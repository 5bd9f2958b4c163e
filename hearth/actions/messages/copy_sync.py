"""Redacts copies of deleted or edited messages, titles and names, and restores them after an undo.

`as_copy` decides which messages are copies. `sync_copies` compares each with the current state of
its source, so it is idempotent and operations do not have to track their copies.
"""

import asyncio
import struct
import time
from collections.abc import Iterable
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import iter_messages, message_keys, throttle_since
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.files.attachments import delete_files
from hearth.actions.messages.lost import delete_if_lost
from hearth.actions.messages.moves.lookup import find_message, find_moved_message
from hearth.actions.messages.pages.index import index_new_pages, sync_entry
from hearth.actions.messages.render import (
    decode_messages,
    fetch_referenced,
    load_message_users,
    try_decode_message,
    try_fetch_message,
)
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Guild
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.models import INBOUND
from hearth.core.messages.erasure.edits import trim_copy, with_copied_ids
from hearth.core.messages.erasure.models import MessageCopy
from hearth.core.messages.erasure.redaction import as_copy, redact_bystanders, redact_copy
from hearth.core.messages.events import MessageUpdate
from hearth.core.messages.log import EntryKind, EntryNotFoundError, JournalRow, LogEntry
from hearth.core.messages.models import Message, MessageFlag, MessageType
from hearth.core.messages.polls.models import result_embeds
from hearth.core.messages.record import encode_record
from hearth.core.moderation.reports.models import OPEN, Report
from hearth.core.moderation.undo.models import DeletedChannel
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.users.models import User
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import all_channels
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, SystemScope

BACKFILL_CURSOR = "copies-backfill"
"""The cursor that stores the last backfilled channel ID."""

PAGE_SIZE = 400
DEBOUNCE_S, RETRY_DELAY_S, POLL_INTERVAL_S = 1.0, 30.0, 600.0

_REDACTED_FLAG = MessageFlag.SOURCE_MESSAGE_DELETED


async def follow_journal(runtime: Runtime, rows: list[JournalRow]) -> None:
    """Record new copies and pages, and update those of changed messages. Raises `StorageError`."""
    keys = [*message_keys(rows, {EntryKind.UPDATE, EntryKind.DELETE, EntryKind.RESTORE})]
    changed = {id for _, id in keys}
    channel_ids = {channel_id for channel_id, _ in keys}
    for location in (await runtime.metadata.get_message_locations(changed)).values():
        channel_ids.update(location.former_channel_ids)
    reports = await runtime.metadata.list_open_reports_in(channel_ids)
    quoting = [each for each in reports if any(quote.id in changed for quote in each.context)]
    await trim_reports(runtime, quoting)
    try:
        async for messages in iter_messages(
            runtime, message_keys(rows, {EntryKind.CREATE, EntryKind.RESTORE})
        ):
            await _record_copies(runtime, messages)
            await index_new_pages(runtime, messages)
        for entry in await runtime.metadata.find_pages(keys):
            await sync_entry(runtime, entry)
        await sync_copies(runtime, await runtime.metadata.copies_of(changed))
    except ApiError as exc:
        raise StorageError(exc.error.text, failure_reason(exc)) from exc


async def trim_reports(runtime: Runtime, reports: Iterable[Report]) -> None:
    """Take out of these reports what bystanders have removed from their messages."""
    for report in reports:
        channel_id = report.channel_id or 0
        current: dict[int, Message | None] = {}
        for quote in report.bystander_quotes if report.state == OPEN else ():
            message = await find_message(runtime, channel_id, quote.id)
            if message or not runtime.log.is_lost(channel_id, quote.id):
                current[quote.id] = message
        if redact_bystanders(report, current) != report:
            await runtime.metadata.redact_bystanders(report.id, current)


async def run_copy_sync(runtime: Runtime) -> None:
    """Watch for deleted channels and accounts, which the journal does not record."""
    wakeup = asyncio.Event()

    def wake(aggregate: object, commit: Commit) -> None:
        if any(
            isinstance(n, Channel | Guild | User | DeletedChannel | OwnerAction)
            for n in commit.delete
        ):
            wakeup.set()

    runtime.change_receivers.append(wake)
    runtime.partitions.acquired.append(lambda _: wakeup.set())

    async def sync() -> None:
        await sync_stale(runtime)
        await asyncio.sleep(DEBOUNCE_S)

    backoff = Backoff(RETRY_DELAY_S, RETRY_DELAY_S, ends_on_wakeup=True)
    await supervise("copies", sync, POLL_INTERVAL_S, wakeup=wakeup, backoff=backoff)


async def sync_stale(runtime: Runtime) -> None:
    """Update all copies whose source channel or account has changed its state."""
    if runtime.partitions.coordinating.is_set():
        await _backfill(runtime)
    while stale := await runtime.metadata.stale_copies(PAGE_SIZE):
        await sync_copies(runtime, stale)


async def _backfill(runtime: Runtime) -> None:
    """Find the copies that earlier versions have written. This reads the whole log once."""
    metadata, log = runtime.metadata, runtime.log
    async with runtime.messages.consumer_locks[BACKFILL_CURSOR]:
        if (done := await metadata.cursor(BACKFILL_CURSOR)) == MAX_ID:
            return
        unsaved = 0
        for channel_id in [id for id in await all_channels(runtime) if id > done]:
            after = 0
            while page := decode_messages(await log.page(channel_id, PAGE_SIZE, after=after)):
                started_at = time.monotonic()
                await _record_copies(runtime, page)
                await runtime.load.yield_if_due()
                await throttle_since(started_at)
                after, unsaved = page[0].id, unsaved + len(page)
            if unsaved >= 100 * PAGE_SIZE:
                await metadata.consume(BACKFILL_CURSOR, channel_id, (), ())
                unsaved = 0
        await metadata.redact_titles(None)
        await metadata.consume(BACKFILL_CURSOR, MAX_ID, (), ())


async def _record_copies(runtime: Runtime, messages: Iterable[Message]) -> None:
    """Store the copies among these messages. Their sources may be gone already."""
    if rows := [*filter(None, map(as_copy, messages))]:
        await runtime.write(rows)
        await sync_local_copies(runtime, rows)


async def sync_local_copies(runtime: Runtime, rows: Iterable[MessageCopy]) -> None:
    """Sync copies, except imported ones, whose source may never have been on this server."""
    await sync_copies(runtime, [row for row in rows if not await _is_imported(runtime, row)])


async def _is_imported(runtime: Runtime, row: MessageCopy) -> bool:
    location = (await runtime.metadata.get_message_locations([row.id])).get(row.id)
    for channel_id in (row.channel_id, *(location.former_channel_ids if location else ())):
        pages = await runtime.metadata.list_imported_pages(channel_id, row.id, row.id)
        if any((row.id,) in struct.iter_unpack(">q", page.ids) for page in pages):
            return True
    # The ledger has a bridged message under its ID on Discord.
    copy = await try_fetch_message(runtime, row.channel_id, row.id)
    return copy is not None and copy.bridge == INBOUND


# On a crash: a job repeats the step.
async def sync_copies(runtime: Runtime, rows: Iterable[MessageCopy]) -> None:
    """Sync copies with their sources, both in the log and in the undo store."""
    for row in rows:
        await dispatch(runtime, sync_copy, SYSTEM, {"place_id": row.channel_id}, row)


class CopyScope(SystemScope):
    """For the server itself, in the aggregate of the channel `place_id`, which may be deleted."""

    has_snapshot = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return await runtime.aggregate_id_of(int(params["place_id"])) or 0


@operation()
async def sync_copy(scope: CopyScope, body: MessageCopy) -> None:
    """Sync one copy. This runs in the copy's leader, which need not lead the source."""
    runtime, aggregate = scope.runtime, scope.aggregate
    # The copies in a deleted guild still follow their sources, because it may be restored.
    if aggregate.snapshot is None and not await runtime.metadata.list_owner_actions(aggregate.id):
        await runtime.write([], [body])
        return
    async with runtime.messages.undo_locks.setdefault(aggregate.id, asyncio.Lock()):
        row = await _link_to_original(runtime, body)
        await _sync_copy(runtime, aggregate, await _follow_source(runtime, row))


async def _follow_source(runtime: Runtime, row: MessageCopy) -> MessageCopy:
    """Point a copy at the channel that its source has moved to."""
    location = (await runtime.metadata.get_message_locations([row.source_id])).get(row.source_id)
    # A thread's notice has a source with the same ID, but in a channel that the message never had.
    if location is None or row.source_channel_id not in (None, *location.channel_ids):
        return row
    source = await find_moved_message(runtime, row.source_id)
    if source is None or source.channel_id == row.source_channel_id:
        return row
    followed = replace(row, source_channel_id=source.channel_id)
    await runtime.write([followed])
    return followed


async def _link_to_original(runtime: Runtime, row: MessageCopy) -> MessageCopy:
    """Point the forward of a copy at the first original, so that it outlives those in between."""
    linked = row
    while (
        (
            parent := await runtime.metadata.message_copy(
                linked.source_channel_id or 0, linked.source_id
            )
        )
        and parent.source_id < parent.id
        and not await _is_imported(runtime, parent)
    ):
        linked = replace(
            row, source_channel_id=parent.source_channel_id, source_id=parent.source_id
        )
    if linked == row or await _is_imported(runtime, row):
        return row
    copy = await try_fetch_message(runtime, row.channel_id, row.id)
    if copy is None or copy.forward is None:
        return row
    await runtime.write([linked])
    return linked


async def _sync_copy(runtime: Runtime, aggregate: Aggregate, row: MessageCopy) -> None:
    metadata, channel_id = runtime.metadata, row.source_channel_id or 0
    exists = bool(await metadata.existing_channels([channel_id]))
    hidden = exists and await metadata.is_channel_deleted(channel_id)
    is_open = exists and not hidden
    while (copy := await try_fetch_message(runtime, row.channel_id, row.id)) is not None:
        after = await _from_source(runtime, row, copy) if is_open else None
        if await replace_message(runtime, aggregate, copy, after or redact_copy(copy)):
            break
    if runtime.log.is_lost(row.channel_id, row.id):
        source = await try_fetch_message(runtime, channel_id, row.source_id) if is_open else None
        if source is None or source.flags & _REDACTED_FLAG:
            await delete_if_lost(runtime, aggregate, row.channel_id, row.id)
    for retained in [] if copy else await metadata.list_retained_copies(row.id):
        old = try_decode_message(retained.record) if retained.channel_id == row.channel_id else None
        if old is None or old.flags & _REDACTED_FLAG:
            continue
        after = await _from_source(runtime, row, old) if is_open else None
        if after != old:
            record = encode_record(after or redact_copy(old))
            # Deleting the row first releases the files.
            await runtime.write([replace(retained, record=record)], [retained])
    if not exists:
        await runtime.write([], [row])
    elif hidden != row.hidden:
        await runtime.write([replace(row, hidden=hidden)])


async def _from_source(runtime: Runtime, row: MessageCopy, copy: Message) -> Message | None:
    """Return a copy as it must be while its source exists, or None if the source is gone."""
    source_key = row.source_channel_id or 0, row.source_id
    key = await runtime.aggregate_id_of(row.channel_id) or 0
    if copy.type == MessageType.AUTO_MODERATION_ACTION:
        return None if await runtime.metadata.deleted_user_ids([row.source_id]) else copy
    if copy.type == MessageType.THREAD_CREATED:
        threads = await runtime.metadata.threads(key, [row.source_id])
        return replace(copy, content=threads[0].channel.name) if threads else None
    source = await try_fetch_message(runtime, *source_key)
    if source is None or source.flags & _REDACTED_FLAG:
        return copy if runtime.log.is_lost(*source_key) else None
    # An export can name any message as the source of a copy.
    if await runtime.aggregate_id_of(source.channel_id) != key and await _is_imported(runtime, row):
        return copy
    if copy.type == MessageType.POLL_RESULT:
        return replace(copy, embeds=result_embeds(source.poll)) if source.poll else copy
    # Readers of a copy must not get later edits this way. Published copies have their own rules.
    original = source.forward or source
    is_same = (copy.forward or copy).edited_at_ms == original.edited_at_ms
    if not copy.flags & _REDACTED_FLAG:
        # Neither hiding a preview nor trimming a forward counts as an edit.
        may_differ = source.forward or source.flags & ~copy.flags & MessageFlag.SUPPRESS_EMBEDS
        return copy if is_same and not may_differ else _trim(copy, source)
    if not (is_same and (copy.forward or row.hidden)):
        return copy
    files = await copy_files(runtime, source, copy.channel_id, copy.author_id)
    after = with_content_of(copy, source, files)
    mentions = {"mentions": original.mentions, "mention_roles": original.mention_roles}
    return replace(
        after,
        flags=after.flags & ~_REDACTED_FLAG | copy.flags & MessageFlag.SUPPRESS_EMBEDS,
        forward=copy.forward and replace(copy.forward, **mentions),
    )


def _trim(copy: Message, source: Message) -> Message:
    """Return a copy without what its source no longer has."""
    after = trim_copy(copy, with_content_of(copy, source, with_copied_ids(copy, source)))
    if (forward := after.forward) is None:
        return after
    original = source.forward or source
    users = tuple(id for id in forward.mentions if id in original.mentions)
    roles = tuple(id for id in forward.mention_roles if id in original.mention_roles)
    return replace(after, forward=replace(forward, mentions=users, mention_roles=roles))


async def replace_message(
    runtime: Runtime, aggregate: Aggregate, before: Message, after: Message
) -> bool:
    """Replace a message and publish the update. Return False if it changed concurrently."""
    if after == before:
        return True
    (referenced,) = await fetch_referenced(runtime, [after])
    await load_message_users(runtime, [after, referenced])
    await runtime.archived_threads.load(aggregate, after.channel_id)
    await runtime.log.preload(aggregate.id, [(before.channel_id, before.id)])
    if try_decode_message(runtime.log.get(before.channel_id, before.id)) != before:
        return False
    is_shown = (
        aggregate.snapshot is not None and aggregate.snapshot.channel(after.channel_id) is not None
    )
    with suppress(EntryNotFoundError):
        entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
        entry.uses_reserve = True
        await runtime.append(
            aggregate, entry, *([MessageUpdate(after, referenced)] if is_shown else [])
        )
    await delete_files(runtime, [f for f in before.attachments if f not in after.attachments])
    return True
