"""Files in a bucket, as `ab/cd/<hash>` below its prefix: the same names as on a disk.

An upload is first written to a local file, which tells its hash, and then sent under this hash. The
local files stay as copies of what was used last. Pictures are read from them.
"""

import asyncio
import hashlib
import logging
import math
import sys
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path

from hearth.core.ports.blobs import PIECE_BYTES, Blob, NoBlob, TooLarge
from hearth.core.ports.failures import StorageAway
from hearth.core.retry import Failure
from hearth.store.blobs_disk import AT_ONCE, DiskBlobs
from hearth.store.bucket import REASON, Bucket, BucketError, Item, Listing, key_of, name_of
from hearth.store.comparing import FOLDERS, Comparison
from hearth.store.exports_s3 import BucketExports

logger = logging.getLogger(__name__)

READ_BYTES = 1 << 20
"""Bytes that a download requests at once, so that a slow reader keeps no connection open."""

KNOWN_SIZES = 10_000
"""Number of files whose size is remembered, to save requests."""

LATER_S = 60.0
"""If the server's time of a file is this much later than ours, another process has sent it."""

DAY_S = 86_400.0

TOGETHER = 8
"""Files that are compared at the same time."""

Held = Callable[[bytes, int], Awaitable[list[bytes]]]
"""Returns up to a number of files above a hash that stored data refers to, ascending."""


class ObjectTooLarge(BucketError, TooLarge):
    """The bucket refuses a file of this size, so retrying is useless."""


class S3Blobs:
    """`Blobs` in `bucket`. `recent` has local copies, at most `recent_bytes` of them.

    Files are deleted only if they were not touched since this object exists, because an earlier
    process may have touched them at its end. `may_delete` says whether this server may delete files
    at all. If another process deletes files, `hold` tells it which ones to keep. `state` is a
    directory for the results of comparisons. While `keeps_all` is true, no file is deleted.
    """

    def __init__(
        self,
        bucket: Bucket,
        recent: DiskBlobs,
        state: Path,
        held: Held,
        *,
        wall: Callable[[], float],
        may_delete: Callable[[], Awaitable[bool]],
        keeps_all: Callable[[], bool] = lambda: False,
        recent_bytes: int = 2 << 30,
        hold: Callable[[bytes], Awaitable[None]] | None = None,
    ) -> None:
        self._hold = hold or self.hold
        self.bucket = bucket
        self._recent = recent
        self._recent_bytes = recent_bytes
        self._room = 0
        """Bytes that fit into `recent` before it is trimmed."""
        self._held = held
        self._wall = wall
        self._keeps_all = keeps_all
        self.may_delete = may_delete
        self._opened = wall()
        self._touched: dict[bytes, float] = {}
        """When files were put or touched by this process."""
        self._sizes: dict[bytes, int] = {}
        self._going: dict[bytes, asyncio.Future[None]] = {}
        """Files that are being deleted. A put of the same file waits."""
        self._dropping: set[asyncio.Task[bool]] = set()
        self.comparison = Comparison(state, wall)

    def exports(self, key: bytes) -> BucketExports:
        """Return the data exports in the same bucket. `key` is the secret key of the server."""
        return BucketExports(self.bucket, key, self.may_delete)

    async def put(
        self, chunks: AsyncIterable[bytes], most: int, *, under: bytes | None = None
    ) -> Blob:
        if under is not None:
            raise ValueError("A cache belongs on the disk.")
        self.bucket.require("write")
        blob = await self._recent.put(chunks, most)
        hash = blob.hash
        known = hash in self._sizes
        try:
            await self._hold(hash)
            # Sent again if it is there already: this repairs a damaged file, and renews its time.
            await self._send(blob)
        except BaseException:
            if not known:
                dropping = asyncio.create_task(self._recent.delete(hash, math.inf))
                self._dropping.add(dropping)
                dropping.add_done_callback(self._dropping.discard)
            raise
        self._remember(hash, blob.size)
        self.comparison.note(hash.hex(), damaged=False)
        await self._make_room(blob.size)
        return blob

    async def _send(self, blob: Blob) -> None:
        name, had_checksums = blob.hash.hex(), self.bucket.checksums
        error = StorageAway(f"The local copy of {name} is damaged.", REASON, 1.0)
        pieces = sound(self._recent.read(blob.hash), name, error)
        try:
            await self.bucket.put(key_of(name), pieces, blob.size)
        except BucketError as refusal:
            if refusal.fault.cause == "object":
                raise ObjectTooLarge(refusal.fault, refusal.retry_s) from None
            if self.bucket.checksums == had_checksums:
                raise
            await self._send(blob)

    async def touch(self, hash: bytes) -> bool:
        await self._hold(hash)
        try:
            return await self.size(hash) is not None
        except StorageAway:
            return True  # It stays if it is there, and that is all that callers need.

    async def hold(self, hash: bytes) -> None:
        """Delete a file no more. Wait if it is being deleted."""
        self._touched[hash] = self._wall()
        if (going := self._going.get(hash)) is not None:
            await asyncio.wait([going])

    async def size(self, hash: bytes) -> int | None:
        size = self._sizes.get(hash)
        if size is None and (item := await self.bucket.item(key_of(hash.hex()))) is not None:
            size = item.size
            self._remember(hash, size)
        return size

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        if await self._recent.touch(hash):
            with suppress(NoBlob):
                async for piece in self._recent.read(hash, start, end):
                    yield piece
                return
        async for piece in self._fetched(hash, start, end):
            yield piece

    async def file(self, hash: bytes) -> str:
        if not await self._recent.touch(hash):
            got = await self._recent.put(self._fetched(hash), sys.maxsize)
            if got.hash != hash:
                await self._recent.delete(got.hash, math.inf)
                self.comparison.note(hash.hex(), damaged=True)
                raise NoBlob
            await self._make_room(got.size)
        return await self._recent.file(hash)

    async def older(self, than: float) -> AsyncIterator[list[bytes]]:
        if than <= self._opened or self._keeps_all() or not await self.may_delete():
            return
        async for items in self.bucket.pages():
            found = [
                hash
                for item in items
                if (hash := _hash(item)) and self._touched_at(hash, item) < than
            ]
            if found:
                yield found
        self._touched = {
            hash: at for hash, at in self._touched.items() if at >= min(than, self._wall() - DAY_S)
        }

    async def delete(self, hash: bytes, than: float) -> bool:
        item = await self.bucket.item(key_of(hash.hex()))
        if item is None or than <= self._opened or self._touched_at(hash, item) >= than:
            return False
        going = self._going[hash] = asyncio.get_running_loop().create_future()
        try:
            await self.bucket.delete(key_of(hash.hex()))
        except BucketError as error:
            if error.kind is not Failure.ITEM:
                raise
            return False  # A locked object must not keep the others from being deleted.
        finally:
            del self._going[hash]
            going.set_result(None)
        self._sizes.pop(hash, None)
        await self._recent.delete(hash, math.inf)
        self.comparison.note(hash.hex(), damaged=False)
        return True

    async def trim(self, most: int) -> int:
        found: list[tuple[float, int, bytes]] = []
        async for items in self.bucket.pages():
            found += [
                (self._touched_at(hash, item), item.size, hash)
                for item in items
                if (hash := _hash(item))
            ]
        found.sort()
        left = sum(size for _, size, _ in found)
        for touched, size, hash in found[:-1]:
            if left > most and await self.delete(hash, math.nextafter(touched, math.inf)):
                left -= size
        return left

    async def compare(self) -> None:
        listing = Listing(self.bucket)
        for folder in FOLDERS:
            sizes = await self._find_missing(folder, listing.sizes)
            files = [(bytes.fromhex(name), size) for name, size in sizes.items()]
            for at in range(0, len(files), TOGETHER):
                await asyncio.gather(*(self._compare(*each) for each in files[at : at + TOGETHER]))

    async def compare_some(self) -> None:
        """Look for files that are gone. Their contents are left to the bucket's own checks."""
        for folder in self.comparison.oldest(AT_ONCE):
            await self._find_missing(folder, self.bucket.sizes)
        await self._recent.compare_some()
        for hash in self._recent.damaged():
            await self._recent.delete(hash, math.inf)

    def damaged(self) -> list[bytes]:
        return [bytes.fromhex(name) for name in self.comparison.damaged()]

    async def close(self) -> None:
        while self._dropping:
            await asyncio.wait(self._dropping)
        await self._recent.close()

    async def _fetched(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        size = await self.size(hash)
        if size is None:
            raise NoBlob
        end = size if end is None else min(end, size)
        for at in range(start, end, READ_BYTES):
            try:
                data = await self.bucket.read(key_of(hash.hex()), at, min(at + READ_BYTES, end))
            except FileNotFoundError:
                self._sizes.pop(hash, None)
                raise NoBlob from None
            for part in range(0, len(data), PIECE_BYTES):
                yield data[part : part + PIECE_BYTES]

    async def _make_room(self, size: int) -> None:
        """Keep the local copies within their limit after `size` new bytes."""
        self._room -= size
        if self._room < 0:
            self._room = self._recent_bytes // 10  # so that calls in the meantime do not trim too
            left = await self._recent.trim(self._recent_bytes * 9 // 10)
            self._room = self._recent_bytes - left

    async def _find_missing(
        self, folder: str, listed: Callable[[str], dict[str, int]]
    ) -> dict[str, int]:
        """Remember which files of a folder are gone, although stored data refers to them.

        Return the size of each file that is there.
        """
        began = self._wall()
        wanted: set[str] = set()
        first = int(folder, 16)
        after = bytes([first - 1]) + b"\xff" * 31 if first else b""
        # Before the bucket is listed: a file is stored before anything refers to it.
        while some := await self._held(after, 500):
            after = some[-1]
            wanted.update(hash.hex() for hash in some if hash[0] == first)
            if after[0] != first:
                break
        there = await asyncio.to_thread(listed, folder)
        for name in wanted.difference(there):
            self._sizes.pop(bytes.fromhex(name), None)
            self.comparison.note(name, damaged=True)
        self.comparison.set_compared(folder, began)
        self.comparison.save()
        return there

    async def _compare(self, hash: bytes, size: int) -> None:
        self._remember(hash, size)
        digest = hashlib.sha256()
        try:
            async for piece in self._fetched(hash):
                digest.update(piece)
        except NoBlob:  # Deleted meanwhile.
            return
        self.comparison.note(hash.hex(), damaged=digest.digest() != hash)

    def _touched_at(self, hash: bytes, item: Item) -> float:
        known = self._touched.get(hash)
        if known is None or item.written_at > known + LATER_S:
            return item.written_at
        return known

    def _remember(self, hash: bytes, size: int) -> None:
        if len(self._sizes) >= KNOWN_SIZES:
            del self._sizes[next(iter(self._sizes))]
        self._sizes[hash] = size


async def sound(pieces: AsyncIterator[bytes], name: str, error: Exception) -> AsyncIterator[bytes]:
    """Yield `pieces`. Raise `error` before the last one if their SHA-256 is not `name`."""
    digest, held = hashlib.sha256(), b""
    async for piece in pieces:
        digest.update(piece)
        if held:
            yield held
        held = piece
    if digest.hexdigest() != name:
        raise error
    yield held


def _hash(item: Item) -> bytes | None:
    name = name_of(item.key)
    return bytes.fromhex(name) if name else None
