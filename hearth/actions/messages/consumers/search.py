"""Builds the search index from the message log, and updates it from the journal.

Each index transaction includes the journal cursor. Messages are indexed in their current state, so
replays are idempotent. If the journal was trimmed past the cursor, the index is rebuilt.
"""

import asyncio
import logging
import time
from collections.abc import Container, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import (
    ENTRIES_PER_YIELD,
    iter_chunks,
    iter_messages,
    message_keys,
    read_journal_batch,
    throttle_since,
)
from hearth.actions.messages.render import author_ids, decode_messages, try_decode_message
from hearth.core.messages.log import ADDITIONS, EntryKind, JournalRow
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.search.index import (
    IndexProgress,
    SearchDocument,
    SearchIndex,
    build_document,
)
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.maintenance import unknown_channels
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BUILD_PAGE_SIZE = 1_000

BATCH_DELAY_S = 1.0
"""Lets new entries accumulate into a batch."""

DOCUMENTS_PER_YIELD = 4

MIN_BULK_SIZE, MAX_BULK_SIZE = 500, 4_000
"""Imports on a busy server switch to bulk writes at the minimum, and flush at the maximum.

Larger batches write fewer bytes per message.
"""

BUSY_BULK_SIZE = 200
"""A batch this large is also written in bulk, because index flushes would delay new messages."""

RETRY_DELAY_S = 5.0
PRUNE_INTERVAL_S = 3600.0

_CREATE_KINDS = EntryKind.CREATE, EntryKind.IMPORT
_INDEXED_KINDS = ADDITIONS | {EntryKind.UPDATE, EntryKind.DELETE, EntryKind.PIN, EntryKind.UNPIN}


async def run(runtime: Runtime) -> None:
    """Build and follow until canceled."""
    search, indexing = runtime.search.index, runtime.search
    if search is None:
        return
    wakeup = asyncio.Event()

    def on_write() -> None:
        wakeup.set()
        if indexing.behind_since is None:
            indexing.behind_since = runtime.clock.now()

    runtime.after_batch_hooks.append(on_write)
    pruned_at = -PRUNE_INTERVAL_S
    indexing.behind_since = runtime.clock.now()
    while True:
        wakeup.clear()
        since = indexing.behind_since
        try:
            await catch_up(runtime)
            if runtime.clock.now() - pruned_at >= PRUNE_INTERVAL_S:
                await prune_deleted_channels(runtime)
                pruned_at = runtime.clock.now()
            await wakeup.wait()
            await asyncio.sleep(BATCH_DELAY_S)
        except asyncio.CancelledError:
            raise
        except Exception as error:
            indexing.behind_since = since or runtime.clock.now()
            if isinstance(error, StorageFullError):
                logger.warning("%s consumer=search", error.reason)
            else:
                logger.exception("failed consumer=search")
            await asyncio.sleep(RETRY_DELAY_S)


async def catch_up(runtime: Runtime) -> None:
    """Build the index if necessary, and process all rows that the journal has by now."""
    has_more, calls = True, runtime.load
    while has_more:
        started_at = time.monotonic()
        _, has_more = await _step(runtime)
        if has_more and (calls.is_saturated if runtime.search.ready else calls.is_busy):
            await throttle_since(started_at)
    runtime.search.ready = True


async def step(runtime: Runtime) -> int:
    """Do the next piece of work; return its size, 0 if all is done."""
    done, _ = await _step(runtime)
    return done


async def _step(runtime: Runtime) -> tuple[int, bool]:
    """Return how much was done, and whether there is more."""
    search, indexing = runtime.search.index, runtime.search
    assert search is not None
    async with indexing.lock:
        progress = await search.progress()
        if not progress.built:
            indexing.ready = indexing.reindexing = progress.renewing
            if not progress.cursor and not progress.channel_id:
                # The build sees the current log. Later changes come after this row.
                progress = IndexProgress(await _last_journal_row(runtime))
        if await _has_gap(runtime, progress):
            logger.warning("search index is rebuilt reason=journal cursor=%d", progress.cursor)
            await search.clear()
            return 1, True
        since, indexing.behind_since = indexing.behind_since, None
        changes = await _next_changes(runtime, progress.cursor)
        if changes.rows:
            progress, documents = replace(progress, cursor=changes.cursor), changes.documents
            await search.put(
                [*documents.values()], changes.deleted_ids, progress, bulk=changes.bulk
            )
        indexing.row = progress.cursor
        if changes.has_more and indexing.behind_since is None:
            indexing.behind_since = since
        if progress.built:
            indexing.reindexing = False
            return changes.rows, changes.has_more
        return changes.rows + await _build_next_page(runtime, search, progress), True


async def _has_gap(runtime: Runtime, progress: IndexProgress) -> bool:
    """Return whether unprocessed rows have been trimmed from the journal."""
    # The last row that was processed must still be there, or the very first one.
    last = await runtime.log.journal(max(progress.cursor - 1, 0), 1)
    if progress.cursor:
        return not last or last[0].n != progress.cursor
    return progress.built and bool(last) and last[0].n != 1


class _Changes(Struct):
    """The index changes for the journal rows up to `cursor`."""

    cursor: int
    rows: int = 0
    has_more: bool = False
    bulk: bool = False
    documents: dict[int, SearchDocument] = {}
    deleted_ids: set[int] = set()
    """The changed messages that have no document."""


async def _next_changes(runtime: Runtime, after: int) -> _Changes:
    """Return the changes for one step. Rows are dropped early, to spare the garbage collector."""
    changes, imported = _Changes(after), 0
    while True:
        ready = runtime.search.ready
        rows, changes.has_more = await read_journal_batch(
            runtime, changes.cursor, lambda _: True, low_priority=ready
        )
        async for chunk in iter_chunks(runtime, rows):
            await _collect_changes(runtime, changes, chunk)
        imported += (new := _count_imported(rows) if runtime.load.is_busy else 0)
        if not (MIN_BULK_SIZE <= imported < MAX_BULK_SIZE and changes.has_more and new):
            is_busy = len(changes.documents) >= BUSY_BULK_SIZE and runtime.load.is_busy
            changes.bulk = imported >= MIN_BULK_SIZE or is_busy
            return changes
        rows.clear()
        await runtime.load.yield_if_due()


def _count_imported(rows: list[JournalRow]) -> int:
    return [entry[0] for row in rows for entry in row.entries].count(EntryKind.IMPORT)


async def _collect_changes(runtime: Runtime, changes: _Changes, rows: list[JournalRow]) -> None:
    """Add the effect of the next rows."""
    touched = message_keys(rows, _INDEXED_KINDS)
    # A pin has its own entry, so new messages without one need no lookup.
    unpinned = message_keys(rows, _CREATE_KINDS).keys() - message_keys(rows, {EntryKind.PIN})
    may_be_pinned = {id for _, id in touched.keys() - unpinned}
    documents: dict[int, SearchDocument] = {}
    async for messages in iter_messages(runtime, touched, low_priority=runtime.search.ready):
        documents |= {
            item.id: item for item in await _build_documents(runtime, messages, may_be_pinned)
        }
    for id in {id for _, id in touched} - documents.keys():
        changes.deleted_ids.add(id)
        changes.documents.pop(id, None)
    changes.documents |= documents
    changes.cursor, changes.rows = rows[-1].n, changes.rows + len(rows)


async def _build_documents(
    runtime: Runtime, messages: Sequence[Message], may_be_pinned: Container[int]
) -> list[SearchDocument]:
    """Return the documents of these messages. System messages have none."""
    documents: list[SearchDocument] = []
    await runtime.load_users(author_ids(messages))
    for i, message in enumerate(messages):
        # Search is down until the build ends, so do not yield to requests.
        if not runtime.search.ready:
            if i and not i % ENTRIES_PER_YIELD:
                await asyncio.sleep(0)
        elif i % DOCUMENTS_PER_YIELD == 1:
            await runtime.load.yield_if_due()
        if message.type not in USER_MESSAGE_TYPES:
            continue
        channel_id = message.channel_id
        aggregate_id = runtime.cached_aggregate_id_of(channel_id) or await runtime.aggregate_id_of(
            channel_id
        )
        if aggregate_id is None:
            continue
        pinned = message.id in may_be_pinned and runtime.log.is_pinned(channel_id, message.id)
        documents.append(
            build_document(
                message,
                aggregate_id,
                _author_type(runtime, message),
                pinned=pinned,
                replied_to=_replied_author_id(runtime, message),
            )
        )
    return documents


def _author_type(runtime: Runtime, message: Message) -> str:
    if message.by_webhook:
        return "webhook"
    user = runtime.cached_user(message.author_id)
    return "bot" if user is not None and user.bot else "user"


def _replied_author_id(runtime: Runtime, message: Message) -> int | None:
    reference = message.reference
    if reference is None or not message.shows_referenced:
        return None
    other = try_decode_message(runtime.log.get(reference.channel_id, reference.message_id))
    return None if other is None else other.author_id


async def _build_next_page(runtime: Runtime, search: SearchIndex, progress: IndexProgress) -> int:
    """Index about a page of the log, channel by channel; return its size, at least 1."""
    channels = [
        candidate_id
        for candidate_id in await runtime.log.channels()
        if candidate_id >= progress.channel_id
    ]
    if not channels:
        await search.put((), (), IndexProgress(progress.cursor, built=True))
        if total := await search.count():
            logger.info("search index built documents=%d", total)
        return 1
    # Threads are many and small, so one step takes several channels.
    documents: list[SearchDocument] = []
    size = 0
    for channel_id in channels:
        after = progress.message_id if channel_id == progress.channel_id else 0
        records = await runtime.log.page(channel_id, BUILD_PAGE_SIZE, after=after)
        messages = decode_messages(records)
        pins = frozenset(message_id for _, message_id in await runtime.log.pins(channel_id))
        documents += await _build_documents(runtime, messages, pins)
        if len(records) < BUILD_PAGE_SIZE:
            progress = replace(progress, channel_id=channel_id + 1, message_id=0)
        else:
            last = max((message.id for message in messages), default=after)
            progress = replace(progress, channel_id=channel_id, message_id=last)
        size += max(len(records), 1)
        if size >= BUILD_PAGE_SIZE:
            break
    await search.put(documents, (), progress)
    return size


async def _last_journal_row(runtime: Runtime) -> int:
    """Return the number of the last journal row."""
    end = 0
    while rows := await runtime.log.journal(end, 10_000):
        end = rows[-1].n
    return end


async def prune_deleted_channels(runtime: Runtime) -> int:
    """Remove the messages of deleted channels, and return the count."""
    search, deleted = runtime.search.index, 0
    assert search is not None
    for channel_id in await unknown_channels(runtime, await search.channels()):
        while True:
            async with runtime.search.lock:
                ids = await search.channel_message_ids(channel_id, BUILD_PAGE_SIZE)
                if not ids:
                    break
                await search.put((), ids, await search.progress())
                deleted += len(ids)
    return deleted
