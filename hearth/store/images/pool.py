"""Has the image workers process files, and caches the variants they produce.

The cache is size-limited and evicts the oldest variants first.
"""

import asyncio
import base64
import hashlib
import logging
import os
import secrets
import sys
import time
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator
from contextlib import asynccontextmanager, suppress
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from hearth.core.caches import BoundedDict
from hearth.core.errors import rate_limited
from hearth.core.messages.files.blobs import Blob, BlobNotFoundError, BlobStore, BlobTooLargeError
from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.image_processor import (
    InvalidImageError,
    WidgetBanner,
    original_of,
    variant_key,
)
from hearth.core.messages.files.images import OutputImageType, sniff_image_type
from hearth.core.messages.files.media_headers import HEAD_BYTES, MediaInfo, may_be_media
from hearth.core.messages.files.strip_metadata import file_type
from hearth.core.messages.previews.open_graph import PageMetadata
from hearth.core.ports.errors import StorageError
from hearth.core.retry import backoff_s
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes, require_file_space
from hearth.store.images.processes import WorkerProcesses
from hearth.util.fair_queue import FairQueue

logger = logging.getLogger(__name__)

CACHE_VERSION = 3
"""Part of every cache key. Bump it when rendering changes, to invalidate all variants."""

VERIFY_INTERVAL_S = 600.0
"""A variant is compared with its checksum before it is served, at most this often."""

MAX_CACHED_BANNERS = 64
"""Widget banners kept in memory, a few kilobytes each."""

MAX_CACHED_FAILURES = 10_000
"""Variants that failed are remembered, so that a bad image is not decoded for every reader."""

FIRST_RETRY_S, LAST_RETRY_S = 600.0, 7 * 86_400.0
"""A variant may have failed only because the machine was busy, so it is tried ever more rarely."""

MAX_CONVERSIONS, CONVERSION_RETRY_S = 4, 2.0
"""Beyond this, only people without a conversion get one. Each holds its original in memory."""

CHUNK_BYTES = 256 * 1024


class _Failure(NamedTuple):
    """Why a variant could not be made, and when to try again."""

    text: str
    cause: str
    attempts: int
    retry_at: float


class ImagePool:
    """Implements the `MediaProcessor` port.

    Workers write into `path`, which is emptied at the start.
    """

    def __init__(
        self,
        blobs: BlobStore,
        cache: BlobStore,
        path: Path,
        cache_bytes: int = 2 << 30,
        reserve_bytes: int = 0,
    ) -> None:
        self._reserve_bytes = reserve_bytes
        self._blobs = blobs
        self._cache = cache
        self._path = path
        self._cache_bytes = cache_bytes
        self._headroom_bytes = 0
        """Bytes that fit into the cache before it is trimmed. The first variant trims it."""
        self._workers = WorkerProcesses()
        self._pending_variants: dict[bytes, asyncio.Future[None]] = {}
        self._verified: set[bytes] = set()
        self._verified_since = time.monotonic()
        self._banners = BoundedDict[tuple[WidgetBanner, bytes | None], bytes](MAX_CACHED_BANNERS)
        self._failures = BoundedDict[bytes, _Failure](MAX_CACHED_FAILURES)
        # Everybody whom `is_full` admits has a slot, so a quick crop never waits for a slow one.
        self._conversions = FairQueue(2 * MAX_CONVERSIONS, per_person=1)
        self._drawings = FairQueue()
        path.mkdir(mode=0o700, parents=True, exist_ok=True)
        for left in path.iterdir():
            left.unlink()

    @property
    def cache(self) -> BlobStore:
        return self._cache

    async def store(
        self, chunks: AsyncIterable[bytes], limit: int
    ) -> tuple[Blob, MediaInfo | None]:
        head, chunks = await _peek(chunks)
        if file_type(head) is None:
            blob = await self._blobs.put(chunks, limit)
        else:
            async with self._temp_file() as original:
                await self._receive(chunks, limit, original)
                if (kind := sniff_image_type(head)) is not None:
                    try:
                        return await self._rewrite("clean", original)
                    except InvalidImageError as error:
                        logger.info("could not create preview type=%s reason=%s", kind, error)
                blob, _ = await self._rewrite("strip", original)
        return blob, await self.probe(blob.hash) if may_be_media(head) else None

    async def store_image(
        self, chunks: AsyncIterable[bytes], limit: int, *, side: int | None = None
    ) -> tuple[Blob, MediaInfo]:
        async with self._temp_file() as original, self._temp_file() as small:
            await self._receive(chunks, limit, original)
            if side is None:
                return await self._rewrite("clean", original)
            await self._convert("variant", original, small, type="webp", size=side, moving=False)
            return await self._rewrite("clean", small)

    @asynccontextmanager
    async def _temp_file(self) -> AsyncGenerator[Path]:
        """Return the path for a local file, which is deleted after the block."""
        path = self._path / secrets.token_hex(16)
        try:
            yield path
        finally:
            await asyncio.to_thread(path.unlink, missing_ok=True)

    async def _receive(self, chunks: AsyncIterable[bytes], limit: int, path: Path) -> None:
        buffer, size = bytearray(), 0
        async for chunk in chunks:
            if (size := size + len(chunk)) > limit:
                raise BlobTooLargeError
            buffer += chunk
            if len(buffer) >= CHUNK_BYTES:
                await self._require_file_space(len(buffer))
                await asyncio.to_thread(self._append, path, buffer)
                buffer = bytearray()
        await asyncio.to_thread(self._append, path, buffer)

    async def _require_file_space(self, count: int) -> None:
        await asyncio.to_thread(require_file_space, self._path, self._reserve_bytes, count)

    def _append(self, path: Path, data: bytes | bytearray) -> None:
        if free_bytes(self._path) < self._reserve_bytes:
            raise disk_full_error(self._path, self._reserve_bytes)
        try:
            with path.open("ab") as file:
                file.write(data)
        except OSError as error:
            if error.errno in NO_SPACE_ERRNOS:
                raise disk_full_error(self._path) from error
            raise

    async def _rewrite(self, action: str, original: Path) -> tuple[Blob, MediaInfo]:
        """Have a worker sanitize a local file, and store the result."""
        await self._require_file_space(await asyncio.to_thread(os.path.getsize, original))
        async with self._temp_file() as cleaned:
            described = await self._convert(action, original, cleaned)
            result = cleaned if described.pop("written") else original
            return await self._blobs.put(_read_chunks(result), sys.maxsize), MediaInfo(**described)

    async def _convert(
        self, action: str, file: Path, into: Path, **options: object
    ) -> dict[str, Any]:
        request = {"do": action, "file": str(file), "into": str(into), **options}
        return await self._workers.send(request, await asyncio.to_thread(os.path.getsize, file))

    async def describe_image(self, hash: bytes) -> MediaInfo | None:
        async with self._temp_file() as unused:
            try:
                described = await self._process_blob("clean", hash, into=str(unused))
            except InvalidImageError:
                return None
        return msgspec.convert(described, MediaInfo)

    async def probe(self, hash: bytes) -> MediaInfo | None:
        try:
            return msgspec.convert(await self._process_blob("measure", hash), MediaInfo)
        except (InvalidImageError, msgspec.ValidationError):
            return None

    async def make_variant(
        self, hash: bytes, type: OutputImageType, size: int, *, animated: bool
    ) -> bytes:
        return await self._make_cached(hash, type, size, animated=animated, max_bytes=None)

    async def make_preview(
        self, hash: bytes, type: OutputImageType, size: int, *, animated: bool, max_bytes: int
    ) -> bytes | None:
        key = await self._make_cached(hash, type, size, animated=animated, max_bytes=max_bytes)
        # An empty entry records that the original is the better preview.
        return key if await self._cache.size(key) else None

    async def _make_cached(
        self,
        hash: bytes,
        type: OutputImageType,
        size: int,
        *,
        animated: bool,
        max_bytes: int | None,
    ) -> bytes:
        name = f"{CACHE_VERSION} {hash.hex()} {type} {size} {animated} {max_bytes}"
        key = variant_key(hashlib.sha256(name.encode()).digest(), hash)
        while (other := self._pending_variants.get(key)) is not None:
            await asyncio.wait([other])
        failure = self._failures.get(key)
        if failure is not None and time.monotonic() < failure.retry_at:
            raise InvalidImageError(failure.text, failure.cause)
        self._pending_variants[key] = asyncio.get_running_loop().create_future()
        into = self._path / secrets.token_hex(16)
        try:
            if await self._cache.touch(key) and await self._is_intact(key):
                return key
            await self._require_file_space(0)
            options = {"type": type, "size": size, "moving": animated, "max_bytes": max_bytes}
            await self._process_blob("variant", hash, into=str(into), **options)
            await self._store_variant(key, into)
        except InvalidImageError as error:
            attempts = failure.attempts if failure else 0
            retry_at = time.monotonic() + backoff_s(attempts, FIRST_RETRY_S, LAST_RETRY_S)
            self._failures[key] = _Failure(str(error), error.cause, attempts + 1, retry_at)
            raise
        finally:
            self._pending_variants.pop(key).set_result(None)
            await asyncio.to_thread(into.unlink, missing_ok=True)
        return key

    async def _is_intact(self, key: bytes) -> bool:
        """Return whether a cached variant matches its checksum."""
        if time.monotonic() - self._verified_since >= VERIFY_INTERVAL_S:
            self._verified.clear()
            self._verified_since = time.monotonic()
        if key not in self._verified:
            digest = await self._digest_cached(key)
            if digest is None or not await self._cache.touch(digest):
                return False
            self._verified.add(key)
        return True

    async def _store_variant(self, key: bytes, file: Path) -> None:
        """Cache a variant. Its checksum is the name of an empty entry."""
        digest = await _digest(key, _read_chunks(file))
        # Another worker may be about to serve its own, equal result.
        if await self._cache.touch(key) and await self._digest_cached(key) != digest:
            await self._cache.delete(key, inf)
        await self._cache.put(_read_chunks(Path(os.devnull)), 0, under=digest)
        blob = await self._cache.put(_read_chunks(file), sys.maxsize, under=key)
        await self._trim_cache(blob.size)

    async def _digest_cached(self, key: bytes) -> bytes | None:
        """Return the checksum of a cached variant, or None if it is unreadable."""
        try:
            return await _digest(key, self._cache.read(key))
        except (BlobNotFoundError, OSError):
            return None

    async def convert(
        self, data: bytes, type: OutputImageType, size: int, *, max_bytes: int, crop: Crop | None
    ) -> bytes:
        if self._conversions.is_full(MAX_CONVERSIONS):
            raise rate_limited(CONVERSION_RETRY_S)
        async with (
            self._conversions.turn(),
            self._temp_file() as original,
            self._temp_file() as result,
        ):
            await asyncio.to_thread(self._append, original, data)
            options = {"type": type, "size": size, "moving": True, "max_bytes": max_bytes}
            await self._convert(
                "convert", original, result, crop=msgspec.to_builtins(crop), **options
            )
            return await asyncio.to_thread(result.read_bytes)

    async def _trim_cache(self, size: int) -> None:
        """Keep the cache within its limit after `size` new bytes. Trimming frees a tenth of it."""
        self._headroom_bytes -= size
        if self._headroom_bytes < 0:
            self._headroom_bytes = (
                self._cache_bytes // 10
            )  # keeps concurrent calls from trimming too
            left = await self._cache.trim(self._cache_bytes * 9 // 10)
            self._headroom_bytes = self._cache_bytes - left

    async def render_icon(self, data: bytes, size: int, margin: float | None) -> bytes:
        async with self._temp_file() as original, self._temp_file() as result:
            await asyncio.to_thread(self._append, original, data)
            await self._convert("icon", original, result, size=size, margin=margin)
            return await asyncio.to_thread(result.read_bytes)

    async def render_banner(self, banner: WidgetBanner, icon: bytes | None) -> bytes:
        key = banner, icon
        if key not in self._banners:
            # Anyone can request banners. One at a time leaves a worker free for members.
            async with self._drawings.turn():
                if key not in self._banners:
                    self._banners[key] = await self._draw(banner, icon)
        return self._banners[key]

    async def _draw(self, banner: WidgetBanner, icon: bytes | None) -> bytes:
        file = os.devnull
        if icon is not None:
            with suppress(InvalidImageError, BlobNotFoundError, StorageError):
                file = await self._cache.local_path(
                    await self.make_variant(icon, "png", 512, animated=False)
                )
        request = {"do": "banner", "file": file, "banner": msgspec.to_builtins(banner)}
        return base64.b64decode((await self._workers.send(request, 0))["png"])

    async def parse_page(self, data: bytes, content_type: str, url: str) -> PageMetadata:
        file = self._path / secrets.token_hex(16)
        try:
            await asyncio.to_thread(file.write_bytes, data)
            request = {"do": "page", "file": str(file), "content_type": content_type, "url": url}
            return msgspec.convert(await self._workers.send(request, len(data)), PageMetadata)
        except OSError as error:
            raise InvalidImageError("The disk has no room for the page.") from error
        finally:
            await asyncio.to_thread(file.unlink, missing_ok=True)

    async def parse_feed(
        self, data: bytes, content_type: str, url: str, private_url: str, public_parts: str
    ) -> FeedDocument:
        async with self._temp_file() as original, self._temp_file() as result:
            await asyncio.to_thread(self._append, original, data)
            await self._convert(
                "feed",
                original,
                result,
                content_type=content_type,
                url=url,
                private_url=private_url,
                public_parts=public_parts,
            )
            encoded = await asyncio.to_thread(result.read_bytes)
        return msgspec.msgpack.decode(encoded, type=FeedDocument)

    async def close(self) -> None:
        await self._workers.close()

    async def _process_blob(self, action: str, hash: bytes, **options: object) -> dict[str, Any]:
        """Have a worker process a blob. Raises `InvalidImageError` on failure."""
        request = {"do": action, "file": await self._blobs.local_path(hash), **options}
        return await self._workers.send(request, await self._blobs.size(hash) or 0)


async def _digest(key: bytes, chunks: AsyncIterable[bytes]) -> bytes:
    digest = hashlib.sha256(key)
    async for chunk in chunks:
        digest.update(chunk)
    return variant_key(digest.digest(), original_of(key))


async def _peek(chunks: AsyncIterable[bytes]) -> tuple[bytes, AsyncIterator[bytes]]:
    """Return the first bytes of a file, and all of its chunks."""
    rest, start = aiter(chunks), b""
    while len(start) < HEAD_BYTES and (chunk := await anext(rest, None)) is not None:
        start += chunk

    async def replay() -> AsyncIterator[bytes]:
        yield start
        async for chunk in rest:
            yield chunk

    return start[:HEAD_BYTES], replay()


async def _read_chunks(file: Path) -> AsyncIterator[bytes]:
    descriptor = await asyncio.to_thread(os.open, file, os.O_RDONLY | os.O_CLOEXEC)
    try:
        offset = 0
        while chunk := await asyncio.to_thread(os.pread, descriptor, CHUNK_BYTES, offset):
            offset += len(chunk)
            yield chunk
    finally:
        os.close(descriptor)
