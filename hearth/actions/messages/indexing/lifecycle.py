"""Decides when the shards of a partitioned log are opened, snapshotted, evicted and deleted."""

import logging
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.indexing import snapshots, steps
from hearth.core.ports.errors import (
    MessagesUnavailableError,
    StorageError,
    StorageUnavailableError,
)
from hearth.runtime.cursors import led_journals
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import Shard

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 30.0

MOVE_GRACE_S = 300.0
"""A partition often returns after a restart, so its shard is neither deleted nor prefetched yet."""

MIN_SNAPSHOT_DOCUMENTS = 1_000
"""Fewer messages are indexed about as fast as a snapshot is restored."""

SNAPSHOT_GROWTH, MAX_SNAPSHOT_AGE_MS = 0.25, 3_600_000
"""A snapshot is replaced once its shard's size differs by this share, or hourly after a change."""

MIN_IDLE_MS = 600_000
"""More recently searched aggregates may exceed the budget, or a large one could never be built."""


async def open_shard(runtime: Runtime, shard: Shard, *, can_wait: bool = False) -> None:
    """Start from the local file or the snapshot, whichever leaves less to index.

    Unless the caller `can_wait` for the blob store, an outage leaves the local file in place.
    So does a full disk, or the snapshot would keep its deleted text and journal rows indefinitely.
    """
    files, lookup, journal = runtime.search.files, runtime.log.lookup, shard.journal
    assert files is not None
    assert lookup is not None
    await files.upgrade()
    async with shard.lock:
        if steps.is_open(runtime, shard):
            return
        async with runtime.jobs.step(journal):
            epoch = runtime.partitions.epochs[journal]
            await steps.load(runtime, shard)
        snapshot = shard.snapshot = (await lookup.search_snapshots([journal])).get(journal)
        if snapshot is not None and runtime.has_peers:
            missing = snapshot.documents - await files.get(journal).count()
            if missing >= MIN_SNAPSHOT_DOCUMENTS:
                try:
                    await snapshots.restore(runtime, shard, snapshot)
                except StorageError as error:
                    awaited = StorageUnavailableError if can_wait else MessagesUnavailableError
                    if isinstance(error, awaited):
                        raise
                    logger.warning("search snapshot skipped partition=%d reason=%s", journal, error)
        shard.progress = None
        async with runtime.jobs.step(journal):
            await steps.load(runtime, shard)
        shard.epoch, shard.unused_since = epoch, None
    runtime.search.wakeup.set()
    await steps.prune(runtime, shard)


async def maintain_shards(runtime: Runtime, *, erase: bool = False) -> None:
    """Do what is due. With `erase`, no snapshot or unused shard keeps deleted text afterward."""
    state, failures = runtime.search, list[Exception]()
    if state.files is None:
        return
    async with state.maintenance_lock:
        local = await _discover(runtime, again=erase)
        for shard in [*state.shards.values()]:
            try:
                await _maintain(runtime, shard, is_local=shard.journal in local, erase=erase)
            except NotLeaderError:
                continue
            except Exception as error:  # noqa: BLE001 - one shard must not hold up the others
                failures.append(error)
        with suppress(NotLeaderError):
            await _enforce_budget(runtime)
    if failures:
        raise failures[0]


async def clear_shards(runtime: Runtime) -> None:
    """Delete this leader's shards and their snapshots."""
    async with runtime.search.maintenance_lock:
        await _discover(runtime, again=True)
        for shard in [*runtime.search.shards.values()]:
            async with shard.lock:
                await _delete(runtime, shard)


async def _discover(runtime: Runtime, *, again: bool) -> set[int]:
    """Find the shards with a file or a snapshot, and return the partitions that have a file."""
    state, lookup, epochs = runtime.search, runtime.log.lookup, runtime.partitions.epochs
    if state.files is None or lookup is None:
        return set()
    await state.files.upgrade()
    led = {journal: epochs[journal] for journal in led_journals(runtime)}
    new = [n for n, epoch in led.items() if again or state.discovered.get(n) != epoch]
    for journal, snapshot in (await lookup.search_snapshots(new)).items():
        state.shard(journal).snapshot = snapshot
    state.discovered = led
    return {state.shard(journal).journal for journal in state.files.partitions()}


async def _maintain(runtime: Runtime, shard: Shard, *, is_local: bool, erase: bool) -> None:
    if not steps.is_open(runtime, shard):
        if not is_local and shard.snapshot is None:
            return
        if shard.unused_since is None:
            shard.unused_since = runtime.clock.now()
        is_settled = erase or runtime.clock.now() - shard.unused_since >= MOVE_GRACE_S
        if runtime.jobs.covers(shard.journal) and (is_local or is_settled):
            await open_shard(runtime, shard, can_wait=not erase)
        elif not is_settled:
            return
    async with shard.lock:
        if steps.is_open(runtime, shard):
            # A recent search may be about to add the first aggregate.
            is_used = shard.aggregates or runtime.clock.now() - shard.searched_at < POLL_INTERVAL_S
        else:
            is_used = runtime.leads(shard.journal)
        if not is_used:
            await _delete(runtime, shard)
    if steps.is_open(runtime, shard):
        await _update_snapshot(runtime, shard, erase=erase)


async def _delete(runtime: Runtime, shard: Shard) -> None:
    state = runtime.search
    if shard.snapshot is not None and runtime.jobs.covers(shard.journal):
        await snapshots.publish(runtime, shard, None)
    shard.epoch = shard.progress = shard.snapshot = shard.size = shard.unused_since = None
    shard.aggregates, shard.unfinished, state.ready = {}, {}, state.is_lazy
    await (state.files.delete(shard.journal) if state.files else state.index_of(0).clear())


async def _update_snapshot(runtime: Runtime, shard: Shard, *, erase: bool) -> None:
    old, last_row = shard.snapshot, runtime.log.last_row(partition=shard.journal)
    if erase:
        await _drain(runtime, shard)
    documents, _ = await _measure(runtime, shard)
    if documents < MIN_SNAPSHOT_DOCUMENTS or not runtime.has_peers:
        if old is not None:
            await snapshots.publish(runtime, shard, None)
        return
    saved = 0 if old is None else old.documents
    is_resized = abs(documents - saved) >= max(MIN_SNAPSHOT_DOCUMENTS, saved * SNAPSHOT_GROWTH)
    is_expired = (
        old is not None
        and (old.cursor, old.documents) != (last_row, documents)
        and (erase or abs(runtime.wall_ms() - old.saved_at_ms) >= MAX_SNAPSHOT_AGE_MS)
    )
    if is_expired or (is_resized and not shard.unfinished):
        try:
            await _drain(runtime, shard)
            await snapshots.save(runtime, shard)
        except Exception as error:
            if is_expired:  # It may have deleted text, and it keeps the journal from being trimmed.
                await snapshots.publish(runtime, shard, None)
            if not isinstance(error, StorageError):
                raise
            logger.warning("search snapshot not saved partition=%d reason=%s", shard.journal, error)


async def _drain(runtime: Runtime, shard: Shard) -> None:
    """Apply all deletions so far."""
    async with runtime.jobs.step(shard.journal):
        until = runtime.log.last_row(partition=shard.journal)
    while shard.cursor < until or any(entry.is_evicting for entry in shard.unfinished.values()):
        _, has_more = await steps.advance(runtime, shard)
        if not has_more:
            break
    await steps.prune(runtime, shard)


async def _measure(runtime: Runtime, shard: Shard) -> tuple[int, int]:
    index = runtime.search.index_of(shard.journal)
    async with shard.lock:
        shard.size = shard.size or (await index.count(), await index.used_bytes())
        return shard.size


async def _enforce_budget(runtime: Runtime) -> None:
    """Evict the least recently searched aggregates until the shards fit `storage.search_bytes`."""
    shards = {n: each for n, each in runtime.search.shards.items() if steps.is_open(runtime, each)}
    sizes = {journal: (await _measure(runtime, shard))[1] for journal, shard in shards.items()}
    if sum(sizes.values()) <= runtime.settings.search_bytes:
        return
    entries = [entry for shard in shards.values() for entry in shard.aggregates.values()]
    for entry in sorted(entries, key=lambda entry: entry.used_at_ms):
        is_recent = runtime.wall_ms() - entry.used_at_ms < MIN_IDLE_MS
        if is_recent or sum(sizes.values()) <= runtime.settings.search_bytes:
            return
        shard = shards[runtime.log.journal_of(entry.id)]
        async with shard.lock:
            if shard.progress is None or shard.aggregates.get(entry.id) != entry:
                continue
            evicting = replace(entry, is_evicting=True)
            await steps.store(runtime, shard, shard.progress, aggregates=[evicting])
        await _drain(runtime, shard)
        _, sizes[shard.journal] = await _measure(runtime, shard)
