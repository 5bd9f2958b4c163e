"""Garbage collection of unattached uploads and unreferenced blobs."""

import logging

from hearth.actions.messages.consumers import attachments
from hearth.core.ids import first_id
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BLOB_GRACE_S = 6 * 3600.0
"""Protects new blobs whose references have not been written yet."""


IMAGE_CACHE_TTL_S = 7 * 86_400.0
"""Measured from a resized image's last use."""


UPLOAD_TTL_S = 86_400.0

_BATCH_SIZE = 200


async def collect_files(runtime: Runtime) -> int:
    """Delete expired unattached uploads, and return the count.

    Attachments are collected only when the journal consumer has caught up, because until then they
    can look unattached.
    """
    before_ms = runtime.wall_ms() - int(UPLOAD_TTL_S * 1000)
    deleted = 0
    while expired := await runtime.metadata.expired_uploads(before_ms, _BATCH_SIZE):
        await runtime.write([], expired)
        deleted += len(expired)
    cursor = await runtime.metadata.cursor(attachments.NAME)
    if await runtime.log.journal(cursor, 1):
        return deleted
    before = first_id(before_ms)
    while unclaimed := await runtime.metadata.unclaimed_files(before, _BATCH_SIZE):
        await runtime.write([], unclaimed)
        deleted += len(unclaimed)
    return deleted


async def collect_blobs(runtime: Runtime) -> int:
    """Delete unreferenced blobs and stale image variants, and return the blob count.

    A blob that is stored or touched concurrently survives (see `BlobStore`).
    """
    cutoff = runtime.clock.wall() - BLOB_GRACE_S
    deleted = 0
    async with runtime.files.gc_lock:  # a backup may still need these blobs
        async for batch in runtime.blobs.iter_older_than(cutoff):
            referenced = await runtime.metadata.filter_referenced_blobs(batch)
            for hash in batch:
                if hash not in referenced and await runtime.blobs.delete(hash, cutoff):
                    deleted += 1
    unused = runtime.clock.wall() - IMAGE_CACHE_TTL_S
    async for batch in runtime.images.cache.iter_older_than(unused):
        for hash in batch:
            await runtime.images.cache.delete(hash, unused)
    if deleted:
        logger.info("blobs collected=%d", deleted)
    return deleted
