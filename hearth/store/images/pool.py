"""Runs the image worker processes and caches the variants they produce.

A malicious image can crash a worker, but never this process. Workers start on demand and exit after
a minute idle. The cache is size-limited and evicts the oldest variants first.
"""

import asyncio
import base64
import hashlib
import json
import logging
import os
import secrets
import sys
import time
from asyncio.subprocess import DEVNULL
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from math import inf
from pathlib import Path
from typing import Any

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
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes, require_file_space
from hearth.util import child_process
from hearth.util.child_process import Process

logger = logging.getLogger(__name__)

POOL_SIZE = 2
IDLE_TIMEOUT_S = 60.0

LARGE_IMAGE_BYTES = 512 * 1024
"""Larger images are decoded one at a time, so that their memory peaks do not add up."""

REQUEST_TIMEOUT_S = 40.0
"""Timeout for one image. Workers have a lower limit on CPU time."""

BYTES_PER_S = 10_000_000
"""Large files get one more second per this many bytes."""

CACHE_VERSION = 2
"""Part of every cache key. Bump it when rendering changes, to invalidate all variants."""

VERIFY_INTERVAL_S = 600.0
"""A variant is compared with its checksum before it is served, at most this often."""

MAX_CACHED_BANNERS = 64
"""Widget banners kept in memory, a few kilobytes each."""

MAX_FAILURES, FAILURE_TTL_S = 1000, 60.0
"""Variants that failed are remembered, so that a bad image is not decoded for every reader."""

MAX_CONVERSIONS, CONVERSION_RETRY_S = 4, 2.0
"""Maximum running or queued conversions. Each holds its original in memory."""

CHUNK_BYTES = 256 * 1024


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
        self._worker_slots = asyncio.Semaphore(POOL_SIZE)
        self._large_image_lock = asyncio.Lock()
        self._idle: list[Process] = []
        self._pending_variants: dict[bytes, asyncio.Future[None]] = {}
        self._verified: set[bytes] = set()
        self._verified_since = time.monotonic()
        self._banners = BoundedDict[tuple[WidgetBanner, bytes | None], bytes](MAX_CACHED_BANNERS)
        self._failures: dict[bytes, tuple[str, str]] = {}
        self._convert_lock = asyncio.Lock()
        self._conversion_slots = asyncio.Semaphore(MAX_CONVERSIONS)
        self._draw_lock = asyncio.Lock()
        self._idle_timer: asyncio.TimerHandle | None = None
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
        self,
        chunks: AsyncIterable[bytes],
        limit: int,
        *,
        side: int | None = None,
        lock: AbstractAsyncContextManager[object] | None = None,
    ) -> tuple[Blob, MediaInfo]:
        async with self._temp_file() as original, self._temp_file() as small:
            await self._receive(chunks, limit, original)
            async with lock or nullcontext():
                if side is None:
                    return await self._rewrite("clean", original)
                await self._convert(
                    "variant", original, small, type="webp", size=side, moving=False
                )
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
        return await self._send(request, await asyncio.to_thread(os.path.getsize, file))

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
        self,
        hash: bytes,
        type: OutputImageType,
        size: int,
        *,
        animated: bool,
        max_bytes: int | None = None,
    ) -> bytes:
        name = f"{CACHE_VERSION} {hash.hex()} {type} {size} {animated} {max_bytes}"
        key = variant_key(hashlib.sha256(name.encode()).digest(), hash)
        while (other := self._pending_variants.get(key)) is not None:
            await asyncio.wait([other])
        if key in self._failures:
            raise InvalidImageError(*self._failures[key])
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
            if len(self._failures) < MAX_FAILURES:
                self._failures[key] = str(error), error.cause
                asyncio.get_running_loop().call_later(FAILURE_TTL_S, self._failures.pop, key)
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
        if self._conversion_slots.locked():
            raise rate_limited(CONVERSION_RETRY_S)
        # One conversion at a time leaves a worker for uploads and previews.
        async with (
            self._conversion_slots,
            self._convert_lock,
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
            async with self._draw_lock:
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
        return base64.b64decode((await self._send(request, 0))["png"])

    async def parse_page(self, data: bytes, content_type: str, url: str) -> PageMetadata:
        file = self._path / secrets.token_hex(16)
        try:
            await asyncio.to_thread(file.write_bytes, data)
            request = {"do": "page", "file": str(file), "content_type": content_type, "url": url}
            return msgspec.convert(await self._send(request, len(data)), PageMetadata)
        except OSError as error:
            raise InvalidImageError("The disk has no room for the page.") from error
        finally:
            await asyncio.to_thread(file.unlink, missing_ok=True)

    async def parse_feed(
        self, data: bytes, content_type: str, url: str, private_url: str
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
            )
            encoded = await asyncio.to_thread(result.read_bytes)
        return msgspec.msgpack.decode(encoded, type=FeedDocument)

    async def close(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        idle, self._idle = self._idle, []
        for worker in idle:
            await child_process.stop(worker)

    async def _process_blob(self, action: str, hash: bytes, **options: object) -> dict[str, Any]:
        """Have a worker process a blob. Raises `InvalidImageError` on failure."""
        request = {"do": action, "file": await self._blobs.local_path(hash), **options}
        return await self._send(request, await self._blobs.size(hash) or 0)

    async def _send(self, request: dict[str, Any], size: int) -> dict[str, Any]:
        """Send a worker a request for a file of `size` bytes, and return its response."""
        timeout_s = REQUEST_TIMEOUT_S + size / BYTES_PER_S
        is_large = size > LARGE_IMAGE_BYTES and request["do"] in ("clean", "variant", "convert")
        async with self._large_image_lock if is_large else nullcontext(), self._worker_slots:
            worker = await self._take_worker()
            assert worker.stdin is not None
            assert worker.stdout is not None
            try:
                worker.stdin.write(json.dumps(request).encode() + b"\n")
                await worker.stdin.drain()
                line = await asyncio.wait_for(worker.stdout.readline(), timeout_s)
                response: dict[str, Any] = json.loads(line)
            except (TimeoutError, ConnectionError, ValueError) as error:
                await child_process.stop(worker)
                logger.warning(
                    "image worker failed; restart Hearth if it was just updated code=%s reason=%s",
                    worker.returncode,
                    type(error).__name__,
                )
                raise InvalidImageError("The image needs too much memory or time.") from None
            except BaseException:
                child_process.kill(worker)
                raise
            self._idle.append(worker)
            self._reset_idle_timer()
        if "bad" in response:
            raise InvalidImageError(response["bad"], response["cause"])
        return response

    async def _take_worker(self) -> Process:
        """Return a running worker. The OOM killer takes idle ones before the server."""
        while self._idle:
            worker = self._idle.pop()
            if worker.stdin is not None and not worker.stdin.is_closing():
                return worker
            await child_process.stop(worker)
        return await _start_worker()

    def _reset_idle_timer(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        self._idle_timer = asyncio.get_running_loop().call_later(IDLE_TIMEOUT_S, self._stop_idle)

    def _stop_idle(self) -> None:
        idle, self._idle = self._idle, []
        for worker in idle:
            # A worker exits when its stdin is closed.
            assert worker.stdin is not None
            worker.stdin.close()


async def _start_worker() -> Process:
    return await child_process.start_module("hearth.store.images.worker", stderr=DEVNULL)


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
