"""Storage maintenance: garbage collection and integrity checks."""

import asyncio
from collections.abc import Awaitable, Iterable, Sequence
from functools import partial
from math import inf
from typing import TypeVar

from hearth.core.batches import batched
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.messages.log import CONSUMERS, ORPHAN_MARKER, PURGE_MARKER
from hearth.core.ports.errors import StorageError, StorageOpenError, StorageUnavailableError
from hearth.runtime.cursors import cursor_name, led_journals, load_cursors
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.stamps import unconfirmed_error

T = TypeVar("T")

BATCH_SIZE = 1000
"""Batch size for channel lookups."""

RETAINED_JOURNAL_ROWS = 100_000
"""How many fully consumed journal rows are retained for `check_stores`."""

MIN_JOURNAL_AGE_S = 1800.0
"""How long a partition keeps consumed rows, for backups and search indexes that follow it."""

RESCAN_DELAY_S = 1800.0
"""When a leader looks for orphans again. Partitions have settled, and no blob is collected yet."""

PURGE_TASK = "purge-channels"
"""The task name for channel purges."""


def purge_channels(runtime: Runtime, channel_ids: Iterable[int]) -> None:
    """Delete the messages of deleted channels in the background."""
    runtime.tasks.start(_purge_all(runtime, list(channel_ids)), name=PURGE_TASK)


async def _purge_all(runtime: Runtime, channel_ids: list[int]) -> None:
    for channel_id in channel_ids:
        await _purge(runtime, channel_id)


async def _purge(runtime: Runtime, channel_id: int) -> None:
    """Purge a channel's messages, waiting out any storage outage.

    Unconfirmed data leaves them hidden, and `resume_purges` tries again.
    """
    while True:
        try:
            if await runtime.stamps.may_destroy_messages():
                await runtime.log.purge(channel_id)
        except StorageUnavailableError as error:
            await asyncio.sleep(error.retry_s)
        else:
            return


async def erase_guild_batch(runtime: Runtime, guild_id: int) -> bool:
    """Erase one batch of a deleted guild's rows. Return False once nothing is left."""
    channel_ids = await redact(runtime.metadata.erase_guild_batch(guild_id))
    if channel_ids and runtime.leads(guild_id):  # Another leader finds their markers.
        purge_channels(runtime, channel_ids)
    return channel_ids is not None


async def finish_erasing_guilds(runtime: Runtime) -> None:
    """Erase what is left of the deleted guilds, so that their IDs are free."""
    for guild_id in await runtime.metadata.deleted_guild_ids():
        while await erase_guild_batch(runtime, guild_id):
            pass


async def resume_purges(runtime: Runtime) -> None:
    """Finish the purges that a crash or a handover interrupted, or that had to wait."""
    async with runtime.messages.consumer_locks[PURGE_TASK]:
        deleted = await runtime.metadata.markers(PURGE_MARKER)
        led = {id for id, aggregate_id in deleted.items() if runtime.jobs.covers(aggregate_id)}
        await _purge_all(runtime, await unknown_channels(runtime, sorted(led)))
        finished = led - await _filter_orphans(runtime, led)
        await runtime.metadata.delete_markers(PURGE_MARKER, [*finished])


async def scan_for_orphans(runtime: Runtime) -> None:
    """Check all channels after a start. A restore restarts every leader, so takeovers need not."""
    while not runtime.partitions.epochs:  # noqa: ASYNC110
        await asyncio.sleep(1)
    await purge_orphans(runtime)
    if runtime.has_peers:
        await asyncio.sleep(RESCAN_DELAY_S)
        await purge_orphans(runtime)


async def purge_orphans(runtime: Runtime, *, include_unknown: bool = False) -> None:
    """Compare all led channels with SQL, and purge the deleted ones.

    A channel that is merely missing from SQL may be newer than a restored database. Its messages
    are kept and marked, unless `include_unknown` is set.
    """
    if include_unknown and not await runtime.stamps.may_destroy_messages():
        raise unconfirmed_error()
    metadata = runtime.metadata
    async with runtime.messages.consumer_locks[PURGE_TASK]:
        # In this order, a channel that is deleted meanwhile has its marker.
        missing = await unknown_channels(runtime, await runtime.log.channels())
        deleted = await metadata.markers(PURGE_MARKER)
        await _purge_all(runtime, [id for id in missing if include_unknown or id in deleted])
        await _mark_orphans(runtime, {*missing} - deleted.keys())
    await resume_purges(runtime)


async def _mark_orphans(runtime: Runtime, found: set[int]) -> None:
    """Mark new orphans, and unmark those of any leader that are resolved."""
    marked = {*await runtime.metadata.markers(ORPHAN_MARKER)}
    orphans = await _filter_orphans(runtime, found | marked)
    if orphans != marked:
        await runtime.metadata.set_cursors({f"{ORPHAN_MARKER}{id}": 0 for id in orphans - marked})
        await runtime.metadata.delete_markers(ORPHAN_MARKER, [*marked - orphans])
        runtime.alerts.changed.set()


async def _filter_orphans(runtime: Runtime, channel_ids: set[int]) -> set[int]:
    """Return the channels that have messages, but are missing from SQL."""
    missing, orphans = await unknown_channels(runtime, sorted(channel_ids)), set[int]()
    for batch in batched(missing, BATCH_SIZE):
        await runtime.log.load_heads(batch)
        orphans |= {id for id in batch if runtime.log.last_id(id) is not None}
    return orphans


async def finish_purges(runtime: Runtime) -> None:
    """Wait until all deleted guilds and channels are purged, so their IDs can be reused."""
    await finish_erasing_guilds(runtime)
    await runtime.tasks.wait(PURGE_TASK)
    await purge_orphans(runtime)


async def all_channels(runtime: Runtime) -> list[int]:
    """Return at least the channels with messages, including other leaders', ascending."""
    return await (runtime.metadata.channel_ids() if runtime.has_peers else runtime.log.channels())


async def unknown_channels(runtime: Runtime, channel_ids: Sequence[int]) -> list[int]:
    """Return the channels that are missing from SQL."""
    unknown: list[int] = []
    for batch in batched(channel_ids, BATCH_SIZE):
        existing = await runtime.metadata.existing_channels(batch)
        unknown += [channel_id for channel_id in batch if channel_id not in existing]
    return unknown


async def redact(redaction: Awaitable[T]) -> T:
    """Await a redaction or erasure. Like `Runtime.write`, raise a 503 if the disk is full."""
    try:
        return await redaction
    except StorageError as error:
        raise error.to_api_error() from error


async def trim_journal(runtime: Runtime) -> int:
    """Delete old journal rows that every consumer has read; return how many."""
    if not await runtime.stamps.may_destroy_messages():  # Another copy may not have read them.
        return 0
    log, journals = runtime.log, led_journals(runtime)
    cursors = [await load_cursors(runtime, consumer, journals) for consumer in CONSUMERS]
    consumed = {journal: min(rows[journal] for rows in cursors) for journal in journals}
    if not log.is_partitioned:
        return await log.trim(consumed[0] - RETAINED_JOURNAL_ROWS)
    # Rows have no timestamps, so each pass trims up to the cursors that an earlier one saw.
    marks, now, trimmed = runtime.messages.trim_marks, runtime.clock.now(), 0
    snapshots = await log.lookup.search_snapshots(journals) if log.lookup else {}
    for journal, row in consumed.items():
        marked_row, marked_at = marks.get(journal, (0, inf))
        if now - marked_at >= MIN_JOURNAL_AGE_S and runtime.jobs.covers(journal):
            if journal in snapshots:  # The next leader replays the rows after it.
                marked_row = min(marked_row, snapshots[journal].cursor)
            trimmed += await log.trim(marked_row, partition=journal)
            marked_at = inf
        marks[journal] = (
            (row, now) if marked_at == inf and row > marked_row else (marked_row, marked_at)
        )
    return trimmed


async def search_snapshot_blobs(runtime: Runtime) -> set[bytes]:
    """Return the blobs of all search snapshots, which SQL does not refer to."""
    lookup = runtime.log.lookup
    snapshots = await lookup.search_snapshots(range(PARTITIONS)) if lookup else {}
    return {hash for snapshot in snapshots.values() for hash in snapshot.blobs}


async def check_stores(runtime: Runtime, *, files: bool = True) -> list[str]:
    """Describe each problem found in the stored data.

    Uploads are checked only if `files` is set.
    """
    parts = [runtime.metadata.check, runtime.log.check]
    if files:
        parts.append(partial(_check_files, runtime))
    parts.append(partial(_check_consumers, runtime))
    parts += [index.check for index in runtime.search.indexes()]
    problems: list[str] = []
    for part in parts:
        try:
            problems += await part()
        except StorageOpenError as error:  # A damaged store must not hide what is wrong elsewhere.
            problems.append(str(error))
    return problems


async def _check_files(runtime: Runtime) -> list[str]:
    """Report missing and corrupt files."""
    await runtime.blobs.verify_all()
    written_off = runtime.blobs.written_off()
    lost: list[bytes] = []
    after = b""
    while referenced := await runtime.metadata.referenced_blobs(after, 500):
        after = referenced[-1]
        expected = [blob for blob in referenced if blob not in written_off]
        lost += [blob for blob in expected if await runtime.blobs.size(blob) is None]
    ignored = {*lost, *await search_snapshot_blobs(runtime)}  # Those are only a cache.
    damaged = [blob for blob in runtime.blobs.damaged() if blob not in ignored]
    return [
        *(f"File {blob.hex()} is gone, and something refers to it." for blob in lost),
        *(f"File {blob.hex()} is damaged: its bytes do not match its name." for blob in damaged),
    ]


async def _check_consumers(runtime: Runtime) -> list[str]:
    """Report consumers whose journal position no longer exists."""
    problems: list[str] = []
    for consumer in CONSUMERS:
        cursors = await load_cursors(runtime, consumer, led_journals(runtime))
        for journal, cursor in cursors.items():
            rows = await runtime.log.journal(cursor - 1, 1, partition=journal) if cursor else []
            if cursor and (not rows or rows[0].n != cursor):
                name = cursor_name(runtime, consumer, journal)
                problems.append(f"consumer {name} is at row {cursor}, which the journal lacks")
    return problems
