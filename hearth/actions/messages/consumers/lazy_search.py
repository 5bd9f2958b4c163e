"""Indexes only the guilds and DMs that someone searches, for a partitioned message log.

The indexed aggregates of a partition follow its journal together, and a search catches up before
it answers. An aggregate that cannot follow its journal is evicted, so deleted text never stays: its
partition has moved, or the rows were trimmed while this process was down.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import MAX_BATCH_ENTRIES, read_journal_batch
from hearth.actions.messages.consumers.search_documents import (
    IndexChanges,
    collect_changes,
    scan_channels,
)
from hearth.core.messages.log import JournalRow
from hearth.core.messages.search.index import IndexedAggregate, IndexProgress, SearchIndex
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import IndexCatalog

PAGE_SIZE = 1_000
"""Messages that one step indexes or evicts."""

INLINE_STEPS = 3
"""Steps that a search runs itself, so that small aggregates need no second request."""

MIN_IDLE_MS = 600_000
"""More recently searched aggregates may exceed the budget, or a large one could never be built."""

USE_PRECISION_MS = 60_000
"""How often an aggregate's last use is stored."""

CHECKPOINT_INTERVAL_S = 600.0
"""How often unchanged aggregates store their cursor. Journals keep rows for an hour."""

STARTUP_GRACE_S = 60.0
"""How long a restarted leader keeps its index while it waits for its partitions to return."""


async def prepare(runtime: Runtime, index: SearchIndex, aggregate_id: int) -> bool:
    """Bring an aggregate's index up to date. Return False if that continues in the background."""
    state, now_ms = runtime.search, runtime.wall_ms()
    until = _last_row(runtime, aggregate_id)

    def is_ready() -> bool:
        if (catalog := state.aggregates) is None:
            return False
        entry = catalog.entries.get(aggregate_id)
        if entry is None or entry.is_evicting or now_ms - entry.used_at_ms > USE_PRECISION_MS:
            return False
        return entry.progress.built and catalog.cursor_of(entry) >= until

    if is_ready():
        return True
    try:
        for _ in range(INLINE_STEPS):
            async with state.lock, runtime.jobs.step(aggregate_id):
                await _advance(runtime, index, aggregate_id)
            if is_ready():
                return True
        return False
    finally:
        state.wakeup.set()


async def _advance(runtime: Runtime, index: SearchIndex, aggregate_id: int) -> None:
    """Do the next step for an aggregate that is being searched."""
    catalog, now_ms = await _load_catalog(runtime, index), runtime.wall_ms()
    entry = catalog.entries.get(aggregate_id)
    if entry is None:
        # The build sees the current log. Later changes come after this row.
        entry = IndexedAggregate(aggregate_id, IndexProgress(_last_row(runtime, aggregate_id)))
    entry = replace(entry, used_at_ms=now_ms)
    if entry.is_evicting:
        await _evict(runtime, index, entry)
    elif entry.progress.built:
        if now_ms - catalog.entries[aggregate_id].used_at_ms > USE_PRECISION_MS:
            await _store(runtime, index, [entry], IndexChanges())
        await _follow(runtime, index, [runtime.log.journal_of(aggregate_id)])
    else:
        await _build(runtime, index, entry)


async def step(runtime: Runtime, index: SearchIndex) -> tuple[int, bool]:
    """Follow, evict and build a little. Return the number of tasks, and whether there are more."""
    state, covers = runtime.search, runtime.jobs.covers
    async with state.lock, runtime.jobs.step():
        catalog, now = await _load_catalog(runtime, index), runtime.clock.now()
        since, state.behind_since = state.behind_since, None
        lagging = [
            number
            for number, journal in catalog.journals.items()
            if covers(journal.any_id)
            and (journal.cursor != runtime.log.last_row(partition=number) or journal.is_due(now))
        ]
        has_more = bool(lagging) and await _follow(runtime, index, lagging)
        if has_more:
            state.behind_since = since
        if (victim := await _next_victim(runtime, index, catalog)) is not None:
            await _evict(runtime, index, victim)
        unbuilt = next((entry for id, entry in catalog.unbuilt.items() if covers(id)), None)
        if unbuilt is not None:
            await _build(runtime, index, unbuilt)
    unfinished = (unbuilt is not None) + (victim is not None)
    return len(lagging) + unfinished, has_more or bool(unfinished)


def _last_row(runtime: Runtime, aggregate_id: int) -> int:
    return runtime.log.last_row(partition=runtime.log.journal_of(aggregate_id))


async def _load_catalog(runtime: Runtime, index: SearchIndex) -> IndexCatalog:
    state = runtime.search
    if state.aggregates is None:
        if await index.progress() != IndexProgress():
            await index.clear()  # It followed an unpartitioned log.
        state.aggregates = IndexCatalog(runtime.log.journal_of, await index.aggregates())
    return state.aggregates


async def _store(
    runtime: Runtime, index: SearchIndex, changed: Sequence[IndexedAggregate], changes: IndexChanges
) -> None:
    catalog = await _load_catalog(runtime, index)
    try:
        await index.put_aggregates(changed, [*changes.documents.values()], changes.deleted_ids)
    except BaseException:
        runtime.search.aggregates = None  # An interrupted write may still commit.
        raise
    for entry in changed:
        catalog.put(entry)


async def _follow(runtime: Runtime, index: SearchIndex, numbers: list[int]) -> bool:
    """Apply the next rows of these journals in one transaction. Return whether there are more."""
    catalog, now = await _load_catalog(runtime, index), runtime.clock.now()
    changes, changed, cursors = IndexChanges(), list[IndexedAggregate](), dict[int, int]()
    for number in numbers:
        if len(changes.documents) + len(changed) > MAX_BATCH_ENTRIES:
            changes.has_more = True
            break
        journal, last_row = catalog.journals[number], runtime.log.last_row(partition=number)
        if journal.cursor is None:
            stored = [catalog.entries[id].progress.cursor for id in journal.ids]
            # A cursor beyond the end belongs to another history, and counts as a gap.
            cursor = max(stored) if max(stored) > last_row else min(stored)
        else:
            cursor = journal.cursor
        touched = set[int]()
        if cursor != last_row:
            rows, more = await read_journal_batch(runtime, cursor, lambda _: True, journal=number)
            changes.has_more |= more
            if not rows or rows[0].n != cursor + 1:
                changed += [replace(catalog.entries[id], is_evicting=True) for id in journal.ids]
                continue
            row, touched = await _select_entries(runtime, rows, journal.ids)
            await collect_changes(runtime, changes, [row])
            cursor = row.n
        cursors[number] = cursor
        for id in journal.ids if journal.is_due(now) else touched:
            if (entry := catalog.entries[id]).progress.cursor < cursor:
                changed.append(replace(entry, progress=replace(entry.progress, cursor=cursor)))
    if changed or changes.documents or changes.deleted_ids:
        await _store(runtime, index, changed, changes)
    for number, cursor in cursors.items():
        # It goes to the end, so that the others take turns.
        journal = catalog.journals[number] = catalog.journals.pop(number)
        if journal.is_due(now):
            journal.checkpoint_at = None
        elif journal.checkpoint_at is None and journal.cursor != cursor:
            journal.checkpoint_at = now + CHECKPOINT_INTERVAL_S
        journal.cursor = cursor
    return changes.has_more


async def _select_entries(
    runtime: Runtime, rows: list[JournalRow], ids: set[int]
) -> tuple[JournalRow, set[int]]:
    """Merge rows into one with only these aggregates' changes. Also return those that have any."""
    entries = [entry for row in rows for entry in row.entries]
    aggregates = {id: await runtime.aggregate_id_of(id) or 0 for id in {e[1] for e in entries}}
    selected = tuple(entry for entry in entries if aggregates[entry[1]] in ids)
    return JournalRow(rows[-1].n, selected), ids & {*aggregates.values()}


async def _build(runtime: Runtime, index: SearchIndex, entry: IndexedAggregate) -> None:
    """Index the next page. Deleted channels are included, because an undo can bring them back."""
    channels = await runtime.metadata.channel_ids(entry.id)
    documents, progress, _ = await scan_channels(runtime, channels, entry.progress, PAGE_SIZE)
    if progress.channel_id > max(channels, default=-1):
        progress = IndexProgress(progress.cursor, built=True)
    changes = IndexChanges(documents={document.id: document for document in documents})
    await _store(runtime, index, [replace(entry, progress=progress)], changes)


async def _next_victim(
    runtime: Runtime, index: SearchIndex, catalog: IndexCatalog
) -> IndexedAggregate | None:
    """Return an aggregate that is stale, or else the least recently searched one over budget."""
    if catalog.evicting:
        return next(iter(catalog.evicting.values()))
    if runtime.clock.now() >= runtime.search.keep_foreign_until:
        for journal in catalog.journals.values():
            if not runtime.leads(journal.any_id):
                return catalog.entries[journal.any_id]
    oldest = next(iter(catalog.entries.values()), None)
    if oldest is None or runtime.wall_ms() - oldest.used_at_ms < MIN_IDLE_MS:
        return None
    return oldest if await index.used_bytes() > runtime.settings.search_bytes else None


async def _evict(runtime: Runtime, index: SearchIndex, entry: IndexedAggregate) -> None:
    """Remove a page of an aggregate's documents. From then on, it cannot be searched."""
    if not entry.is_evicting:
        await _store(runtime, index, [replace(entry, is_evicting=True)], IndexChanges())
    if await index.evict(entry.id, PAGE_SIZE):
        catalog = await _load_catalog(runtime, index)
        del catalog.entries[entry.id], catalog.evicting[entry.id]
