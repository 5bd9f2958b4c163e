"""Builds a shard from the message log, and updates it from its journal.

Each transaction includes the journal cursor. Messages are indexed in their current state, so
replays are idempotent. A shard starts over if it is damaged, or its journal lacks the next row.
"""

import logging
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import iter_chunks, read_journal_batch
from hearth.actions.messages.indexing.documents import IndexChanges, collect_changes, scan_channels
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.search.index import IndexedAggregate, IndexProgress
from hearth.runtime.maintenance import unknown_channels
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import Shard

logger = logging.getLogger(__name__)

PAGE_SIZE = 1_000
"""Messages that one step indexes or evicts."""

USE_PRECISION_MS = 60_000
"""How often an aggregate's last use is stored."""

MIN_BULK_SIZE, MAX_BULK_SIZE = 500, 4_000
"""Imports on a busy server switch to bulk writes at the minimum, and flush at the maximum.

Larger batches write fewer bytes per message.
"""

BUSY_BULK_SIZE = 200
"""A batch this large is also written in bulk, because index flushes would delay new messages."""


def is_open(runtime: Runtime, shard: Shard) -> bool:
    """Return whether this process may follow a shard's journal."""
    epoch = runtime.partitions.epochs.get(shard.journal)
    is_current = shard.epoch == epoch and runtime.jobs.covers(shard.journal)
    return is_current or not runtime.search.is_lazy


def open_shards(runtime: Runtime) -> list[Shard]:
    """Return the shards that this process follows."""
    return [shard for shard in runtime.search.shards.values() if is_open(runtime, shard)]


async def advance(runtime: Runtime, shard: Shard, searched_id: int = 0) -> tuple[int, bool]:
    """Follow the journal, and build or evict a page. Return the work done, and if there is more.

    The aggregate `searched_id` is added if necessary, and takes priority.
    """
    state = runtime.search
    async with shard.lock, runtime.jobs.step(shard.journal):
        if not is_open(runtime, shard):
            return 0, False
        progress = await load(runtime, shard)
        entry = shard.aggregates.get(searched_id) or IndexedAggregate(searched_id, IndexProgress())
        if searched_id and runtime.wall_ms() - entry.used_at_ms > USE_PRECISION_MS:
            entry = replace(entry, used_at_ms=runtime.wall_ms())
            await store(runtime, shard, progress, aggregates=[entry])
        elif not state.is_lazy and not progress.built:
            state.ready = state.reindexing = progress.renewing

        changes = await _next_changes(runtime, shard, progress.cursor)
        if changes.rows:
            progress = replace(progress, cursor=changes.cursor)
            await store(runtime, shard, progress, changes)
        shard.followed_at = runtime.clock.now()

        entry = shard.unfinished.get(searched_id or next(iter(shard.unfinished), 0))
        if entry is not None and entry.is_evicting:
            return changes.rows + await _evict_page(runtime, shard, entry.id), True
        if entry is not None or not (state.is_lazy or progress.built):
            return changes.rows + await _build_page(runtime, shard, progress, entry), True
        if progress.cursor >= shard.ready_row:
            state.ready, state.reindexing = True, False
        return changes.rows, changes.has_more


async def load(runtime: Runtime, shard: Shard) -> IndexProgress:
    """Return the progress to continue from. Clear a shard that cannot follow its journal."""
    index, journal = runtime.search.index_of(shard.journal), shard.journal
    index.on_damage = runtime.search.wakeup.set
    if index.is_damaged:
        await _start_over(runtime, shard)
    last_row = runtime.log.last_row(partition=journal)
    if (progress := shard.progress) is None or progress != await index.progress():
        entries = await index.aggregates() if runtime.search.is_lazy else ()
        shard.progress = progress = await index.progress()
        shard.aggregates, shard.unfinished, shard.ready_row, shard.size = {}, {}, last_row, None
        shard.has_unread_files = True
        for entry in entries:
            shard.remember(entry)
    is_unused = not shard.aggregates and progress == IndexProgress(progress.cursor)
    if is_unused and not await index.count():
        return IndexProgress(last_row)  # A build sees the log as of this row, or later.
    if progress.cursor != last_row:
        rows = await runtime.log.journal(progress.cursor, 1, partition=journal)
        if not rows or rows[0].n != progress.cursor + 1:
            logger.warning("rebuilding search index reason=journal cursor=%d", progress.cursor)
            await _start_over(runtime, shard)
            return await load(runtime, shard)
    return progress


async def _start_over(runtime: Runtime, shard: Shard) -> None:
    shard.progress = None
    runtime.search.ready = runtime.search.is_lazy
    await runtime.search.index_of(shard.journal).clear()


async def store(
    runtime: Runtime,
    shard: Shard,
    progress: IndexProgress,
    changes: IndexChanges | None = None,
    aggregates: Sequence[IndexedAggregate] = (),
) -> None:
    """Write one transaction."""
    index, changes = runtime.search.index_of(shard.journal), changes or IndexChanges()
    documents = [*changes.documents.values()]
    try:
        await index.put(documents, changes.deleted_ids, progress, aggregates, bulk=changes.bulk)
    except BaseException:
        shard.progress = None  # An interrupted write may still commit.
        raise
    shard.progress = progress
    if documents or changes.deleted_ids:
        shard.size = None
    if any(document.has_unread_files for document in documents):
        shard.has_unread_files = True
    for entry in aggregates:
        shard.remember(entry)


async def _next_changes(runtime: Runtime, shard: Shard, after: int) -> IndexChanges:
    """Return the changes for one step. Rows are dropped early, to spare the garbage collector."""
    changes, imported, state = IndexChanges(after), 0, runtime.search
    while True:
        rows, changes.has_more = await read_journal_batch(
            runtime, changes.cursor, lambda _: True, low_priority=state.ready, journal=shard.journal
        )
        if rows and rows[-1].n - rows[0].n >= len(rows):
            # The journal has lost rows. The cursor stops before them, where `load` notices it.
            rows = [row for n, row in enumerate(rows, rows[0].n) if row.n == n]
            changes.has_more = True
        async for chunk in iter_chunks(runtime, rows):
            selected = [await _select_entries(runtime, shard, chunk)] if state.is_lazy else chunk
            await collect_changes(runtime, changes, selected)
        # Only a local log shares the disk with the index.
        is_busy = runtime.load.is_busy and not state.is_lazy
        imported += (new := _count_imported(rows) if is_busy else 0)
        if not (MIN_BULK_SIZE <= imported < MAX_BULK_SIZE and changes.has_more and new):
            is_large = len(changes.documents) >= BUSY_BULK_SIZE
            changes.bulk = imported >= MIN_BULK_SIZE or (is_busy and is_large)
            return changes
        rows.clear()
        await runtime.load.yield_if_due()


def _count_imported(rows: list[JournalRow]) -> int:
    return [entry[0] for row in rows for entry in row.entries].count(EntryKind.IMPORT)


async def _select_entries(runtime: Runtime, shard: Shard, rows: list[JournalRow]) -> JournalRow:
    """Merge rows into one with only the changes of the shard's aggregates."""
    entries, channels = [entry for row in rows for entry in row.entries], set[int]()
    for channel_id in {entry[1] for entry in entries}:
        indexed = shard.aggregates.get(await runtime.aggregate_id_of(channel_id) or 0)
        if indexed is not None and not indexed.is_evicting:
            channels.add(channel_id)
    return JournalRow(rows[-1].n, tuple(entry for entry in entries if entry[1] in channels))


async def _build_page(
    runtime: Runtime, shard: Shard, progress: IndexProgress, entry: IndexedAggregate | None
) -> int:
    """Index the next page of an aggregate, or of the whole log. Return its size, at least 1.

    Deleted channels are included, because an undo can bring them back.
    """
    channels = await (runtime.metadata.channel_ids(entry.id) if entry else runtime.log.channels())
    start = entry.progress if entry else progress
    documents, end, size = await scan_channels(runtime, channels, start, PAGE_SIZE)
    if end.channel_id > max(channels, default=-1):
        end = IndexProgress(progress.cursor, built=True)
    changes = IndexChanges(documents={document.id: document for document in documents})
    if entry is None:
        await store(runtime, shard, end, changes)
        if end.built and (total := await runtime.search.count()):
            logger.info("search index built documents=%d", total)
    else:
        await store(runtime, shard, progress, changes, [replace(entry, progress=end)])
        if end.built and start.channel_id:  # It took several pages, so a snapshot may be due.
            runtime.search.built.set()
    return max(size, 1)


async def _evict_page(runtime: Runtime, shard: Shard, aggregate_id: int) -> int:
    if await runtime.search.index_of(shard.journal).evict(aggregate_id, PAGE_SIZE):
        del shard.aggregates[aggregate_id], shard.unfinished[aggregate_id]
    shard.size = None
    return PAGE_SIZE


async def prune(runtime: Runtime, shard: Shard) -> int:
    """Remove the messages of purged channels, which no journal lists. Return the count."""
    index, deleted = runtime.search.index_of(shard.journal), 0
    for channel_id in await unknown_channels(runtime, await index.channels()):
        while True:
            async with shard.lock:
                if not (ids := await index.channel_message_ids(channel_id, PAGE_SIZE)):
                    break
                await index.put((), ids, await index.progress())
                deleted, shard.size = deleted + len(ids), None
    return deleted
