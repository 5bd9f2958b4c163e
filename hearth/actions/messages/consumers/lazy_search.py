"""Indexes only the guilds and DMs that someone searches, for a partitioned message log.

Each indexed aggregate has its own cursor in its partition's journal, and a search catches up before
it answers. An aggregate that cannot follow its journal is evicted, so deleted text never stays: its
partition has moved, or the rows were trimmed while this process was down.
"""

from collections import defaultdict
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

PAGE_SIZE = 1_000
"""Messages that one step indexes or evicts."""

INLINE_STEPS = 3
"""Steps that a search runs itself, so that small aggregates need no second request."""

MIN_IDLE_MS = 600_000
"""More recently searched aggregates may exceed the budget, or a large one could never be built."""

USE_PRECISION_MS = 60_000
"""How often an aggregate's last use is stored."""

STARTUP_GRACE_S = 60.0
"""How long a restarted leader keeps its index while it waits for its partitions to return."""


async def prepare(runtime: Runtime, index: SearchIndex, aggregate_id: int) -> bool:
    """Bring an aggregate's index up to date. Return False if that continues in the background."""
    state, now_ms = runtime.search, runtime.wall_ms()
    until = _last_row(runtime, aggregate_id)

    def is_ready() -> bool:
        entry = (state.aggregates or {}).get(aggregate_id)
        if entry is None or entry.is_evicting or now_ms - entry.used_at_ms > USE_PRECISION_MS:
            return False
        return entry.progress.built and entry.progress.cursor >= until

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
    entries, now_ms = await _load_entries(runtime, index), runtime.wall_ms()
    entry = entries.get(aggregate_id)
    if entry is None:
        # The build sees the current log. Later changes come after this row.
        entry = IndexedAggregate(aggregate_id, IndexProgress(_last_row(runtime, aggregate_id)))
    entry = replace(entry, used_at_ms=now_ms)
    if entry.is_evicting:
        await _evict(runtime, index, entry)
    elif entry.progress.built:
        await _follow(runtime, index, [entry])
    else:
        await _build(runtime, index, entry)


async def step(runtime: Runtime, index: SearchIndex) -> tuple[int, bool]:
    """Follow, evict and build a little. Return the number of tasks, and whether there are more."""
    state, covers = runtime.search, runtime.jobs.covers
    async with state.lock, runtime.jobs.step():
        entries = await _load_entries(runtime, index)
        since, state.behind_since = state.behind_since, None
        lagging = [
            entry
            for id, entry in entries.items()
            if not entry.is_evicting
            and covers(id)
            and entry.progress.cursor != _last_row(runtime, id)
        ]
        has_more = bool(lagging) and await _follow(runtime, index, lagging)
        if has_more:
            state.behind_since = since
        if (victim := await _next_victim(runtime, index, [*entries.values()])) is not None:
            await _evict(runtime, index, victim)
        unbuilt = [
            entry
            for id, entry in entries.items()
            if not (entry.is_evicting or entry.progress.built) and covers(id)
        ]
        if unbuilt:
            await _build(runtime, index, unbuilt[0])
    unfinished = len(unbuilt) + (victim is not None)
    return len(lagging) + unfinished, has_more or bool(unfinished)


def _last_row(runtime: Runtime, aggregate_id: int) -> int:
    return runtime.log.last_row(partition=runtime.log.journal_of(aggregate_id))


async def _load_entries(runtime: Runtime, index: SearchIndex) -> dict[int, IndexedAggregate]:
    state = runtime.search
    if state.aggregates is None:
        if await index.progress() != IndexProgress():
            await index.clear()  # It followed an unpartitioned log.
        state.aggregates = {entry.id: entry for entry in await index.aggregates()}
    return state.aggregates


async def _store(
    runtime: Runtime, index: SearchIndex, changed: Sequence[IndexedAggregate], changes: IndexChanges
) -> None:
    entries = await _load_entries(runtime, index)
    try:
        await index.put_aggregates(changed, [*changes.documents.values()], changes.deleted_ids)
    except BaseException:
        runtime.search.aggregates = None  # An interrupted write may still commit.
        raise
    for entry in changed:
        entries.pop(entry.id, None)  # It goes to the end, so that the others take turns.
        entries[entry.id] = entry


async def _follow(runtime: Runtime, index: SearchIndex, entries: list[IndexedAggregate]) -> bool:
    """Apply the next journal rows in one transaction. Return whether there are more."""
    groups = defaultdict[tuple[int, int], list[IndexedAggregate]](list)
    for entry in entries:
        groups[runtime.log.journal_of(entry.id), entry.progress.cursor].append(entry)
    changes, changed = IndexChanges(), list[IndexedAggregate]()
    for (journal, cursor), group in groups.items():
        if len(changes.documents) > MAX_BATCH_ENTRIES:
            changes.has_more = True
            break
        if cursor == runtime.log.last_row(partition=journal):
            changed += group
            continue
        rows, has_more = await read_journal_batch(runtime, cursor, lambda _: True, journal=journal)
        changes.has_more |= has_more
        if not rows or rows[0].n != cursor + 1:
            changed += [replace(entry, is_evicting=True) for entry in group]
            continue
        await collect_changes(runtime, changes, [await _select_entries(runtime, rows, group)])
        changed += [replace(e, progress=replace(e.progress, cursor=rows[-1].n)) for e in group]
    await _store(runtime, index, changed, changes)
    return changes.has_more


async def _select_entries(
    runtime: Runtime, rows: list[JournalRow], aggregates: list[IndexedAggregate]
) -> JournalRow:
    """Merge rows into one that has only the changes of these aggregates."""
    ids = {aggregate.id for aggregate in aggregates}
    entries = [entry for row in rows for entry in row.entries]
    channels = {id for id in {e[1] for e in entries} if await runtime.aggregate_id_of(id) in ids}
    return JournalRow(rows[-1].n, tuple(entry for entry in entries if entry[1] in channels))


async def _build(runtime: Runtime, index: SearchIndex, entry: IndexedAggregate) -> None:
    """Index the next page. Deleted channels are included, because an undo can bring them back."""
    channels = await runtime.metadata.channel_ids(entry.id)
    documents, progress, _ = await scan_channels(runtime, channels, entry.progress, PAGE_SIZE)
    if progress.channel_id > max(channels, default=-1):
        progress = IndexProgress(progress.cursor, built=True)
    changes = IndexChanges(documents={document.id: document for document in documents})
    await _store(runtime, index, [replace(entry, progress=progress)], changes)


async def _next_victim(
    runtime: Runtime, index: SearchIndex, entries: list[IndexedAggregate]
) -> IndexedAggregate | None:
    """Return an aggregate that is stale, or else the least recently searched one over budget."""
    keeps_foreign = runtime.clock.now() < runtime.search.keep_foreign_until
    for entry in entries:
        if entry.is_evicting or not (keeps_foreign or runtime.leads(entry.id)):
            return entry
    oldest = min(entries, key=lambda entry: entry.used_at_ms, default=None)
    if oldest is None or runtime.wall_ms() - oldest.used_at_ms < MIN_IDLE_MS:
        return None
    return oldest if await index.used_bytes() > runtime.settings.search_bytes else None


async def _evict(runtime: Runtime, index: SearchIndex, entry: IndexedAggregate) -> None:
    """Remove a page of an aggregate's documents. From then on, it cannot be searched."""
    if not entry.is_evicting:
        await _store(runtime, index, [replace(entry, is_evicting=True)], IndexChanges())
    if await index.evict(entry.id, PAGE_SIZE):
        del (await _load_entries(runtime, index))[entry.id]
