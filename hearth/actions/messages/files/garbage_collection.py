"""Garbage collection of unattached uploads and unreferenced blobs."""

import logging

from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.consumers.journal import message_keys
from hearth.actions.messages.files.upload_parts import collect_parts
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.files.image_processor import original_of
from hearth.core.messages.log import ORPHAN_MARKER, EntryKind
from hearth.core.operator.models import REPAIR_FILES_ALERT
from hearth.runtime.cursors import lagging_cursors, led_journals, load_cursors
from hearth.runtime.maintenance import search_snapshot_blobs
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BLOB_GRACE_S = 6 * 3600.0
"""Protects new blobs whose references have not been written yet."""


IMAGE_CACHE_TTL_S = 7 * 86_400.0
"""Measured from a resized image's last use."""

VARIANT_GRACE_S = 60.0
"""Protects a resized image that a request is about to serve."""

UPLOAD_TTL_S = 86_400.0

_BATCH_SIZE = 200


async def collect_files(runtime: Runtime) -> int:
    """Delete expired unattached uploads, and return the count.

    Attachments are collected only in partitions whose journal consumer has caught up, because until
    then they can look unattached.
    """
    if not await runtime.stamps.may_destroy_messages():
        return 0
    before_ms = runtime.expiry_clock.now_ms() - int(UPLOAD_TTL_S * 1000)
    deleted = 0
    while expired := await runtime.metadata.expired_uploads(before_ms, _BATCH_SIZE):
        await runtime.write([], expired)
        deleted += len(expired)
    while count := await _delete_unattached(runtime, first_id(before_ms)):
        deleted += count
    return deleted


async def _delete_unattached(runtime: Runtime, before: int) -> int:
    """Delete a batch of files. The consumer waits, so that it attaches none of them meanwhile."""
    async with runtime.messages.consumer_locks[attachments.NAME], runtime.jobs.step():
        caught_up = {*led_journals(runtime)}
        caught_up.difference_update(await lagging_cursors(runtime, attachments.NAME))
        if not caught_up:
            return 0
        partitions = caught_up if runtime.log.is_partitioned else None
        if unclaimed := await runtime.metadata.unclaimed_files(before, _BATCH_SIZE, partitions):
            await runtime.write([], unclaimed)
    return len(unclaimed)


async def collect_blobs(runtime: Runtime) -> int:
    """Delete this node's stale image variants, parts and unreferenced blobs; count the blobs.

    Only the coordinator deletes blobs, because only its `gc_lock` knows of a running backup. A blob
    that is stored or touched concurrently survives (see `BlobStore`).
    """
    await _collect_variants(runtime)
    await collect_parts(runtime)
    if not runtime.partitions.coordinating.is_set():
        return 0
    if await runtime.metadata.markers(ORPHAN_MARKER):  # SQL lacks their files too.
        return 0
    alerts = await runtime.metadata.alerts()
    if any(alert.key == REPAIR_FILES_ALERT and alert.raised_at_ms for alert in alerts):
        return 0
    if not await runtime.stamps.may_destroy_messages():
        return 0
    cutoff = await _references_complete_until(runtime) - BLOB_GRACE_S
    deleted, snapshots = 0, await search_snapshot_blobs(runtime)
    async with runtime.files.gc_lock:  # a backup may still need these blobs
        async for batch in runtime.blobs.iter_older_than(cutoff):
            referenced = await runtime.metadata.filter_referenced_blobs(batch) | snapshots
            for hash in batch:
                if hash not in referenced and await runtime.blobs.delete(hash, cutoff):
                    deleted += 1
    if deleted:
        logger.info("blobs collected=%d", deleted)
    return deleted


async def _collect_variants(runtime: Runtime) -> None:
    """Delete the resized images that are unused, or whose original nothing refers to."""
    cache = runtime.images.cache
    unused = runtime.clock.wall() - IMAGE_CACHE_TTL_S
    async for batch in cache.iter_older_than(unused):
        for key in batch:
            await cache.delete(key, unused)
    served = runtime.clock.wall() - VARIANT_GRACE_S
    async for batch in cache.iter_older_than(served):
        referenced = await runtime.metadata.filter_referenced_blobs({*map(original_of, batch)})
        for key in batch:
            if original_of(key) not in referenced:
                await cache.delete(key, served)


async def _references_complete_until(runtime: Runtime) -> float:
    """Return the Unix time up to which the files of all partitions' messages are in SQL.

    Another leader's consumer may have been stuck for longer than the grace period.
    """
    log, until = runtime.log, runtime.expiry_clock.wall()
    ends = await log.last_rows() if runtime.has_peers else {}
    for journal, cursor in (await load_cursors(runtime, attachments.NAME, ends)).items():
        after = cursor
        while after < ends[journal] and (rows := await log.journal(after, 100, partition=journal)):
            if created := message_keys(rows, {EntryKind.CREATE}):
                until = min(until, *(created_ms(id) / 1000 for _, id in created))
                break
            after = rows[-1].n
    return until
