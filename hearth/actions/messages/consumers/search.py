"""Builds the search index from the message log, and updates it from the journal.

Each index transaction includes the journal cursor. Messages are indexed in their current state, so
replays are idempotent. If the journal was trimmed past the cursor, the index is rebuilt.

A partitioned log has no single cursor. The same loop then runs the steps of `lazy_search`.
"""

import asyncio
import logging
import time
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.consumers import lazy_search
from hearth.actions.messages.consumers.journal import (
    iter_chunks,
    on_journal_change,
    read_journal_batch,
    throttle_since,
)
from hearth.actions.messages.consumers.search_documents import (
    IndexChanges,
    collect_changes,
    scan_channels,
)
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.search.index import (
    IndexProgress,
    SearchIndex,
)
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.maintenance import unknown_channels
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BUILD_PAGE_SIZE = 1_000

BATCH_DELAY_S = 1.0
"""Lets new entries accumulate into a batch."""

MIN_BULK_SIZE, MAX_BULK_SIZE = 500, 4_000
"""Imports on a busy server switch to bulk writes at the minimum, and flush at the maximum.

Larger batches write fewer bytes per message.
"""

BUSY_BULK_SIZE = 200
"""A batch this large is also written in bulk, because index flushes would delay new messages."""

MAX_INDEX_LAG_S = 10.0
"""Searches return 202 while the index lags by more than this."""

RETRY_DELAY_S = 5.0
PRUNE_INTERVAL_S = 3600.0
EVICTION_INTERVAL_S = 30.0


async def run(runtime: Runtime) -> None:
    """Build and follow until canceled."""
    search, indexing = runtime.search.index, runtime.search
    if search is None:
        return
    wakeup = indexing.wakeup

    def on_write() -> None:
        wakeup.set()
        if indexing.behind_since is None:
            indexing.behind_since = runtime.clock.now()

    on_journal_change(runtime, on_write)
    runtime.partitions.released.append(lambda _: wakeup.set())
    indexing.keep_foreign_until = runtime.clock.now() + lazy_search.STARTUP_GRACE_S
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
            with suppress(TimeoutError):
                async with asyncio.timeout(EVICTION_INTERVAL_S if indexing.is_lazy else None):
                    await wakeup.wait()
            await runtime.load.sleep(BATCH_DELAY_S)
        except NotLeaderError:
            pass  # A handover interrupted the step. The next one omits that partition.
        except Exception as error:
            indexing.behind_since = since or runtime.clock.now()
            if isinstance(error, StorageFullError):
                logger.warning("%s consumer=search", error.reason)
            else:
                logger.exception("journal consumer failed consumer=search")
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


async def prepare_search(
    runtime: Runtime, aggregate_id: int, max_lag_s: float = MAX_INDEX_LAG_S
) -> bool:
    """Return whether an aggregate can be searched now. A lazy index starts building it."""
    state = runtime.search
    if state.index is not None and state.is_lazy:
        return await lazy_search.prepare(runtime, state.index, aggregate_id)
    return state.ready and state.lag_s(runtime.clock.now()) <= max_lag_s


async def step(runtime: Runtime) -> int:
    """Do the next piece of work; return its size, 0 if all is done."""
    done, _ = await _step(runtime)
    return done


async def _step(runtime: Runtime) -> tuple[int, bool]:
    """Return how much was done, and whether there is more."""
    search, indexing = runtime.search.index, runtime.search
    assert search is not None
    if indexing.is_lazy:
        return await lazy_search.step(runtime, search)
    async with indexing.lock:
        progress = await search.progress()
        if not progress.built:
            indexing.ready = indexing.reindexing = progress.renewing
            if not progress.cursor and not progress.channel_id:
                # The build sees the current log. Later changes come after this row.
                progress = IndexProgress(await _last_journal_row(runtime))
        if await _has_gap(runtime, progress):
            logger.warning("rebuilding search index reason=journal cursor=%d", progress.cursor)
            await search.clear()
            return 1, True
        since, indexing.behind_since = indexing.behind_since, None
        changes = await _next_changes(runtime, progress.cursor)
        if changes.rows:
            progress, documents = replace(progress, cursor=changes.cursor), changes.documents
            await search.put(
                [*documents.values()], changes.deleted_ids, progress, bulk=changes.bulk
            )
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


async def _next_changes(runtime: Runtime, after: int) -> IndexChanges:
    """Return the changes for one step. Rows are dropped early, to spare the garbage collector."""
    changes, imported = IndexChanges(after), 0
    while True:
        ready = runtime.search.ready
        rows, changes.has_more = await read_journal_batch(
            runtime, changes.cursor, lambda _: True, low_priority=ready
        )
        async for chunk in iter_chunks(runtime, rows):
            await collect_changes(runtime, changes, chunk)
        imported += (new := _count_imported(rows) if runtime.load.is_busy else 0)
        if not (MIN_BULK_SIZE <= imported < MAX_BULK_SIZE and changes.has_more and new):
            is_busy = len(changes.documents) >= BUSY_BULK_SIZE and runtime.load.is_busy
            changes.bulk = imported >= MIN_BULK_SIZE or is_busy
            return changes
        rows.clear()
        await runtime.load.yield_if_due()


def _count_imported(rows: list[JournalRow]) -> int:
    return [entry[0] for row in rows for entry in row.entries].count(EntryKind.IMPORT)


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
    documents, progress, size = await scan_channels(runtime, channels, progress, BUILD_PAGE_SIZE)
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
