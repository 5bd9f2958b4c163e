"""Blob storage in a bucket, with the same `ab/cd/<hash>` layout as on disk.

An upload is spooled to a local file to compute its hash, and then sent. The local files remain as a
cache of recently used blobs, which image processing reads from.
"""

import asyncio
import fcntl
import hashlib
import logging
import math
import os
import sys
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from hearth.core.batches import batched
from hearth.core.caches import BoundedDict
from hearth.core.messages.files.blobs import CHUNK_BYTES, Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.files.bucket import (
    UNAVAILABLE_REASON,
    BucketError,
    BucketListing,
    ObjectInfo,
    S3Bucket,
    blob_key,
    parse_blob_key,
)
from hearth.store.files.disk import SCRUB_BATCH_SIZE, DiskBlobStore
from hearth.store.files.exports import S3ExportStore
from hearth.store.files.scrub import HASH_PREFIXES, Scrubber, find_referenced

logger = logging.getLogger(__name__)

READ_BYTES = 1 << 20
"""Bytes per range request, so that a slow reader does not hold a connection open."""

SIZE_CACHE_ENTRIES = 10_000
"""Number of cached file sizes, which save requests."""

MTIME_TOLERANCE_S = 60.0
"""An object that is this much newer than our last write was uploaded by another process."""

MIN_DEDUPLICATED_BYTES = 256 << 10
"""Smaller files are sent without asking whether the bucket has them, which would cost as much."""

RETRY_WINDOW_S = 3600.0
"""A file that comes again within this time is taken for a retry, and isn't sent again."""

LOCK_POLL_INTERVAL_S = 0.1

DAY_S = 86_400.0

SCRUB_CONCURRENCY = 8

ListReferenced = Callable[[bytes, int], Awaitable[list[bytes]]]
"""Returns a page of referenced blobs after the given hash, in ascending order."""


class ObjectTooLargeError(BucketError, BlobTooLargeError):
    """The bucket rejects a file of this size, so retrying is useless."""


class S3BlobStore:
    """`BlobStore` in `bucket`, with up to `cache_bytes` of local copies in `cache`.

    A file is deleted only if it has not been touched during this object's lifetime, because the
    previous process may have touched it just before exiting. `may_delete` returns whether this
    server may delete at all, and `keeps_all` suspends deletion. If another process does the
    deleting, `hold` tells it which files to keep. `state` is the directory for scrub results.
    """

    def __init__(
        self,
        bucket: S3Bucket,
        cache: DiskBlobStore,
        state: Path,
        list_referenced: ListReferenced,
        *,
        wall: Callable[[], float],
        may_delete: Callable[[], Awaitable[bool]],
        keeps_all: Callable[[], bool] = lambda: False,
        cache_bytes: int = 2 << 30,
        hold: Callable[[bytes], Awaitable[None]] | None = None,
    ) -> None:
        self._hold = hold or self.hold
        self.bucket = bucket
        self._cache = cache
        self._cache_bytes = cache_bytes
        self._headroom_bytes = 0
        """Bytes that fit into `cache` before it is trimmed."""
        self._list_referenced = list_referenced
        self._wall = wall
        self._keeps_all = keeps_all
        self.may_delete = may_delete
        self._opened_at = wall()
        self._touched: dict[bytes, float] = {}
        """When files were put or touched by this process."""
        self._sizes = BoundedDict[bytes, int](SIZE_CACHE_ENTRIES)
        self._deleting: dict[bytes, asyncio.Future[None]] = {}
        """Files that are being deleted. A put of the same file waits."""
        self._evictions: set[asyncio.Task[bool]] = set()
        self.scrubber = Scrubber(state, wall)

    def exports(self, key: bytes) -> S3ExportStore:
        """Return the data exports in the same bucket. `key` is the secret key of the server."""
        return S3ExportStore(self.bucket, key, self.may_delete)

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        if under is not None:
            raise ValueError("A cache belongs on the disk.")
        self.bucket.require_available("write")
        blob = await self._cache.put(chunks, max_bytes)
        hash = blob.hash
        known = hash in self._sizes
        cached_at = self._wall()
        try:
            await self._upload_once(blob)
        except BaseException:
            if not known:
                # A later put of the same file still needs the local copy.
                eviction = asyncio.create_task(self._cache.delete(hash, cached_at + 0.001))
                self._evictions.add(eviction)
                eviction.add_done_callback(self._evictions.discard)
            raise
        self._sizes[hash] = blob.size
        self.scrubber.record(hash.hex(), damaged=False)
        await self._trim_cache(blob.size)
        return blob

    async def _upload_once(self, blob: Blob) -> None:
        """Upload a cached file, unless another request has just done so."""
        if blob.size < MIN_DEDUPLICATED_BYTES:
            await self._hold_if_present(blob.hash)
            await self._upload(blob)
            return
        async with _lock_file(await self._cache.local_path(blob.hash)) as has_waited:
            may_exist = await self._hold_if_present(blob.hash)
            # Upload an older object again: that repairs corruption and refreshes the mtime.
            max_age_s = math.inf if has_waited else RETRY_WINDOW_S
            if not (may_exist and await self._is_uploaded(blob, max_age_s)):
                await self._upload(blob)

    async def _hold_if_present(self, hash: bytes) -> bool:
        """Protect a file from deletion, and return True, unless the bucket is known to lack it."""
        # Most files are new, and then the process that deletes need not hear of them.
        if self._hold != self.hold and not await self._may_exist(hash):
            return False
        await self._hold(hash)
        return True

    async def _is_uploaded(self, blob: Blob, max_age_s: float) -> bool:
        name = blob.hash.hex()
        if self.scrubber.is_damaged(name):
            return False
        try:
            item = await self.bucket.head(blob_key(name))
        except StorageUnavailableError:
            return False
        if item is None or item.size != blob.size:
            return False
        return abs(self._wall() - item.written_at) < max_age_s

    async def _upload(self, blob: Blob) -> None:
        name, had_checksums = blob.hash.hex(), self.bucket.checksums
        error = StorageUnavailableError(
            f"The local copy of {name} is damaged.", UNAVAILABLE_REASON, 1.0
        )
        chunks = verify_chunks(self._cache.read(blob.hash), name, error)
        try:
            await self.bucket.put(blob_key(name), chunks, blob.size)
        except BucketError as rejection:
            if rejection.fault.cause == "object":
                raise ObjectTooLargeError(rejection.fault, rejection.retry_s) from None
            if self.bucket.checksums == had_checksums:
                raise
            await self._upload(blob)

    async def touch(self, hash: bytes) -> bool:
        await self._hold(hash)
        return await self._may_exist(hash)

    async def _may_exist(self, hash: bytes) -> bool:
        try:
            return await self.size(hash) is not None
        except StorageUnavailableError:
            return True  # If it exists it will be kept, which is all that callers need.

    async def hold(self, hash: bytes) -> None:
        """Protect a file from deletion. Waits if it is being deleted."""
        self._touched[hash] = self._wall()
        if (deletion := self._deleting.get(hash)) is not None:
            await asyncio.wait([deletion])

    def delegate_holds(self, hold: Callable[[bytes], Awaitable[None]]) -> None:
        """Tell another process, which does the deleting, which files to keep."""
        self._hold = hold

    def take_over_holds(self) -> None:
        """Become the process that deletes. Its predecessor may have just held any file."""
        self._hold, self._opened_at = self.hold, self._wall()

    async def size(self, hash: bytes) -> int | None:
        size = self._sizes.get(hash)
        if size is None and (item := await self.bucket.head(blob_key(hash.hex()))) is not None:
            size = item.size
            self._sizes[hash] = size
        return size

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        if await self._cache.touch(hash):
            with suppress(BlobNotFoundError):
                async for chunk in self._cache.read(hash, start, end):
                    yield chunk
                return
        async for chunk in self._download(hash, start, end):
            yield chunk

    async def local_path(self, hash: bytes) -> str:
        if not await self._cache.touch(hash):
            blob = await self._cache.put(self._download(hash), sys.maxsize)
            if blob.hash != hash:
                await self._cache.delete(blob.hash, math.inf)
                self.scrubber.record(hash.hex(), damaged=True)
                raise BlobNotFoundError
            await self._trim_cache(blob.size)
        return await self._cache.local_path(hash)

    async def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        if cutoff <= self._opened_at or self._keeps_all() or not await self.may_delete():
            return
        async for items in self.bucket.pages():
            hashes = [
                hash
                for item in items
                if (hash := _hash(item)) and self._touched_at(hash, item) < cutoff
            ]
            if hashes:
                yield hashes
        self._touched = {
            hash: at
            for hash, at in self._touched.items()
            if at >= min(cutoff, self._wall() - DAY_S)
        }

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        if not await self.may_delete():
            return False
        item = await self.bucket.head(blob_key(hash.hex()))
        if item is None or cutoff <= self._opened_at or self._touched_at(hash, item) >= cutoff:
            return False
        deletion = self._deleting[hash] = asyncio.get_running_loop().create_future()
        try:
            await self.bucket.delete(blob_key(hash.hex()))
        except BucketError as error:
            if error.kind is not FailureKind.ITEM:
                raise
            return False  # A locked object must not keep the others from being deleted.
        finally:
            del self._deleting[hash]
            deletion.set_result(None)
        self._sizes.pop(hash, None)
        await self._cache.delete(hash, math.inf)
        self.scrubber.record(hash.hex(), damaged=False)
        return True

    async def trim(self, max_bytes: int) -> int:
        entries: list[tuple[float, int, bytes]] = []
        async for items in self.bucket.pages():
            entries += [
                (self._touched_at(hash, item), item.size, hash)
                for item in items
                if (hash := _hash(item))
            ]
        entries.sort()
        left = sum(size for _, size, _ in entries)
        for touched, size, hash in entries[:-1]:
            if left > max_bytes and await self.delete(hash, math.nextafter(touched, math.inf)):
                left -= size
        return left

    async def verify_all(self) -> None:
        listing = BucketListing(self.bucket)
        for folder in HASH_PREFIXES:
            sizes = await self._find_missing(folder, listing.sizes)
            files = [(bytes.fromhex(name), size) for name, size in sizes.items()]
            for batch in batched(files, SCRUB_CONCURRENCY):
                await asyncio.gather(*(self._verify(*file) for file in batch))

    async def verify_batch(self) -> None:
        """Look for missing files. Content integrity is left to the S3 server."""
        for folder in self.scrubber.oldest(SCRUB_BATCH_SIZE):
            await self._find_missing(folder, self.bucket.sizes)
        await self._cache.verify_batch()
        for hash in self._cache.damaged():
            await self._cache.delete(hash, math.inf)

    def written_off(self) -> set[bytes]:
        return {bytes.fromhex(name) for name in self.scrubber.written_off()}

    def damaged(self) -> list[bytes]:
        return [bytes.fromhex(name) for name in self.scrubber.damaged()]

    async def close(self) -> None:
        while self._evictions:
            await asyncio.wait(self._evictions)
        await self._cache.close()

    async def _download(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        size = await self.size(hash)
        if size is None:
            raise BlobNotFoundError
        end = size if end is None else min(end, size)
        for at in range(start, end, READ_BYTES):
            try:
                data = await self.bucket.read(blob_key(hash.hex()), at, min(at + READ_BYTES, end))
            except FileNotFoundError:
                self._sizes.pop(hash, None)
                raise BlobNotFoundError from None
            for part in range(0, len(data), CHUNK_BYTES):
                yield data[part : part + CHUNK_BYTES]

    async def _trim_cache(self, size: int) -> None:
        """Keep the local copies within their limit after `size` new bytes."""
        self._headroom_bytes -= size
        if self._headroom_bytes < 0:
            self._headroom_bytes = (
                self._cache_bytes // 10
            )  # keeps concurrent calls from trimming too
            left = await self._cache.trim(self._cache_bytes * 9 // 10)
            self._headroom_bytes = self._cache_bytes - left

    async def _find_missing(
        self, folder: str, listed: Callable[[str], dict[str, int]]
    ) -> dict[str, int]:
        """Record which referenced files under a prefix are missing.

        Return the sizes of those that exist.
        """
        started_at = self._wall()
        referenced = await find_referenced(self._list_referenced, folder)
        existing = await asyncio.to_thread(listed, folder)
        for name in referenced.difference(existing):
            self._sizes.pop(bytes.fromhex(name), None)
        self.scrubber.record_missing(folder, referenced, set(existing))
        self.scrubber.set_scrubbed_at(folder, started_at)
        self.scrubber.save()
        return existing

    async def _verify(self, hash: bytes, size: int) -> None:
        self._sizes[hash] = size
        digest = hashlib.sha256()
        try:
            async for chunk in self._download(hash):
                digest.update(chunk)
        except BlobNotFoundError:  # Deleted in the meantime.
            return
        self.scrubber.record(hash.hex(), damaged=digest.digest() != hash)

    def _touched_at(self, hash: bytes, item: ObjectInfo) -> float:
        known = self._touched.get(hash)
        if known is None or item.written_at > known + MTIME_TOLERANCE_S:
            return item.written_at
        return known


@asynccontextmanager
async def _lock_file(path: str) -> AsyncGenerator[bool]:
    """Lock a file against other tasks and workers. Yield whether one of them had the lock."""
    descriptor = await asyncio.to_thread(os.open, path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        has_waited = False
        while not _try_lock(descriptor):
            has_waited = True
            await asyncio.sleep(LOCK_POLL_INTERVAL_S)
        yield has_waited
    finally:
        os.close(descriptor)


def _try_lock(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


async def verify_chunks(
    chunks: AsyncIterator[bytes], name: str, error: Exception
) -> AsyncIterator[bytes]:
    """Yield `chunks`. Raise `error` before the last one if their SHA-256 is not `name`."""
    digest, held = hashlib.sha256(), b""
    async for chunk in chunks:
        digest.update(chunk)
        if held:
            yield held
        held = chunk
    if digest.hexdigest() != name:
        raise error
    yield held


def _hash(item: ObjectInfo) -> bytes | None:
    name = parse_blob_key(item.key)
    return bytes.fromhex(name) if name else None
