"""Copies shards through the blob store, so that a partition's next leader indexes only what is new.

A manifest is stored with its journal, which keeps all rows from the snapshot's cursor on. Replacing
the manifest makes the old blobs unreadable, even where the bucket keeps deleted objects.
"""

import logging
import math
import secrets
import zlib
from collections.abc import AsyncIterator
from contextlib import suppress

import msgspec

from hearth.core.encryption import NONCE_BYTES, SEAL_OVERHEAD_BYTES, seal
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.search.shards import FRAME_BYTES, ShardSnapshot, frame_purpose
from hearth.core.ports.errors import StorageUnavailableError
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import Shard

logger = logging.getLogger(__name__)


async def save(runtime: Runtime, shard: Shard) -> None:
    """Replace a shard's snapshot. Indexing and searches continue meanwhile."""
    salt, blobs, now_ms = secrets.token_bytes(32), list[bytes](), runtime.wall_ms()

    async def encrypt(part: bytes) -> AsyncIterator[bytes]:
        size = FRAME_BYTES - SEAL_OVERHEAD_BYTES
        for frame, start in enumerate(range(0, len(part), size)):
            purpose = frame_purpose(salt, len(blobs), frame, is_last=start + size >= len(part))
            nonce = secrets.token_bytes(NONCE_BYTES)
            yield seal(runtime.settings.key, purpose, part[start : start + size], nonce)

    async def upload(part: bytes) -> None:
        blobs.append((await runtime.blobs.put(encrypt(part), 2 * len(part))).hash)

    assert runtime.search.files is not None
    try:
        cursor, documents = await runtime.search.files.export(shard.journal, upload)
        checksum = await _row_checksum(runtime, shard.journal, cursor)
    except Exception:
        await _delete_blobs(runtime, blobs)
        raise
    await publish(runtime, shard, ShardSnapshot(cursor, checksum, documents, now_ms, salt, blobs))
    logger.info("search snapshot saved partition=%d documents=%d", shard.journal, documents)


async def publish(runtime: Runtime, shard: Shard, snapshot: ShardSnapshot | None) -> None:
    """Replace or delete a shard's manifest, and delete the previous blobs."""
    assert runtime.log.lookup is not None
    async with runtime.jobs.step(shard.journal):
        previous = await runtime.log.lookup.swap_search_snapshot(shard.journal, snapshot)
    shard.snapshot = snapshot
    await _delete_blobs(runtime, previous.blobs if previous else [])


async def restore(runtime: Runtime, shard: Shard, snapshot: ShardSnapshot) -> None:
    """Replace a shard's file with its snapshot, or delete the snapshot if it is unusable."""
    assert runtime.search.files is not None
    if snapshot.row_checksum == await _row_checksum(runtime, shard.journal, snapshot.cursor):
        with suppress(BlobNotFoundError):
            await runtime.search.files.restore(
                shard.journal, snapshot, runtime.settings.key, runtime.blobs.read
            )
            logger.info("search snapshot restored partition=%d", shard.journal)
            return
    logger.warning("search snapshot unusable partition=%d", shard.journal)
    await publish(runtime, shard, None)


async def _row_checksum(runtime: Runtime, journal: int, n: int) -> int:
    rows = await runtime.log.journal(n - 1, 1, partition=journal) if n else []
    return zlib.crc32(msgspec.msgpack.encode([(row.n, row.entries) for row in rows]))


async def _delete_blobs(runtime: Runtime, blobs: list[bytes]) -> None:
    """Delete blobs that nothing else can share. Garbage collection gets any that remain."""
    with suppress(StorageUnavailableError):
        for hash in blobs:
            await runtime.blobs.delete(hash, math.inf)
