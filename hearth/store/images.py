"""Runs the processes that read pictures (`image_worker`), and caches the variants they make.

A hostile picture can end a worker, but never this process. Workers start with the first picture
and end after a minute without work. The cache has a size limit, and the oldest variants go first.
"""

import asyncio
import base64
import hashlib
import json
import logging
import os
import secrets
import sys
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

import msgspec

from hearth.core.errors import rate_limited
from hearth.core.images import ImageType, sniff
from hearth.core.media import HEAD_BYTES, FileContent, may_be_media
from hearth.core.metadata import file_type
from hearth.core.models.images import Crop
from hearth.core.pages import Page
from hearth.core.ports.blobs import Blob, Blobs, NoBlob, TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture, Banner
from hearth.store.free_space import NO_ROOM, disk_full, free_bytes

logger = logging.getLogger(__name__)

WORKERS = 2
REST_S = 60.0
"""An idle worker ends after this time."""

ANSWER_S = 40.0
"""Timeout for one picture. Workers have a lower limit on CPU time."""

BYTES_PER_S = 10_000_000
"""Large files get another second for this many bytes."""

FORM = 2
"""Part of each cache key. Raise it when variants are made differently, so that all are new."""

MOST_BANNERS = 64
"""Pictures of widgets that stay in memory. Each has a few kilobytes."""

MAX_FAILURES, FAILURE_TTL_S = 1000, 60.0
"""Variants that failed are remembered, so that a bad image is not decoded for every reader."""

MAX_CONVERSIONS, CONVERSION_RETRY_S = 4, 2.0
"""Maximum conversions that run or wait. Each keeps its original in memory."""

PIECE_BYTES = 256 * 1024


class ImagePool:
    """Implements the `Pictures` port. Workers write into `path`, which is emptied at the start."""

    def __init__(
        self,
        blobs: Blobs,
        cache: Blobs,
        path: Path,
        cache_bytes: int = 2 << 30,
        reserve_bytes: int = 0,
    ) -> None:
        self._reserve_bytes = reserve_bytes
        self._blobs = blobs
        self._cache = cache
        self._path = path
        self._cache_bytes = cache_bytes
        self._room = 0
        """Bytes that fit into the cache before it is trimmed. The first variant trims it."""
        self._free = asyncio.Semaphore(WORKERS)
        self._resting: list[Process] = []
        self._making: dict[bytes, asyncio.Future[None]] = {}
        self._banners: dict[tuple[Banner, bytes | None], bytes] = {}
        self._failures: dict[bytes, tuple[str, str]] = {}
        self._converting = asyncio.Lock()
        self._conversion_slots = asyncio.Semaphore(MAX_CONVERSIONS)
        self._drawing = asyncio.Lock()
        self._end: asyncio.TimerHandle | None = None
        path.mkdir(mode=0o700, parents=True, exist_ok=True)
        for left in path.iterdir():
            left.unlink()

    @property
    def cache(self) -> Blobs:
        """See the port."""
        return self._cache

    async def store(
        self, chunks: AsyncIterable[bytes], limit: int
    ) -> tuple[Blob, FileContent | None]:
        """See the port."""
        head, chunks = await _peek(chunks)
        if file_type(head) is None:
            blob = await self._blobs.put(chunks, limit)
        else:
            async with self._draft() as original:
                await self._receive(chunks, limit, original)
                if (kind := sniff(head)) is not None:
                    try:
                        return await self._rewrite("clean", original)
                    except BadPicture as bad:
                        logger.info("no preview type=%s reason=%s", kind, bad)
                blob, _ = await self._rewrite("strip", original)
        return blob, await self.measure(blob.hash) if may_be_media(head) else None

    async def clean(
        self,
        chunks: AsyncIterable[bytes],
        limit: int,
        *,
        side: int | None = None,
        turn: AbstractAsyncContextManager[object] | None = None,
    ) -> tuple[Blob, FileContent]:
        """See the port."""
        async with self._draft() as original, self._draft() as small:
            await self._receive(chunks, limit, original)
            async with turn or nullcontext():
                if side is None:
                    return await self._rewrite("clean", original)
                await self._convert(
                    "variant", original, small, type="webp", size=side, moving=False
                )
                return await self._rewrite("clean", small)

    @asynccontextmanager
    async def _draft(self) -> AsyncGenerator[Path]:
        """Return the path for a local file, which is deleted after the block."""
        path = self._path / secrets.token_hex(16)
        try:
            yield path
        finally:
            await asyncio.to_thread(path.unlink, missing_ok=True)

    async def _receive(self, chunks: AsyncIterable[bytes], limit: int, path: Path) -> None:
        waiting, size = bytearray(), 0
        async for chunk in chunks:
            if (size := size + len(chunk)) > limit:
                raise TooLarge
            waiting += chunk
            if len(waiting) >= PIECE_BYTES:
                await asyncio.to_thread(self._append, path, waiting)
                waiting = bytearray()
        await asyncio.to_thread(self._append, path, waiting)

    def _append(self, path: Path, data: bytes | bytearray) -> None:
        if free_bytes(self._path) < self._reserve_bytes:
            raise disk_full(self._path, self._reserve_bytes)
        try:
            with path.open("ab") as file:
                file.write(data)
        except OSError as error:
            if error.errno in NO_ROOM:
                raise disk_full(self._path) from error
            raise

    async def _rewrite(self, do: str, original: Path) -> tuple[Blob, FileContent]:
        """Let a worker clean a local file, and store the result."""
        async with self._draft() as cleaned:
            described = await self._convert(do, original, cleaned)
            result = cleaned if described.pop("written") else original
            return await self._blobs.put(_pieces(result), sys.maxsize), FileContent(**described)

    async def _convert(self, do: str, file: Path, into: Path, **more: object) -> dict[str, Any]:
        request = {"do": do, "file": str(file), "into": str(into), **more}
        return await self._send(request, await asyncio.to_thread(os.path.getsize, file))

    async def measure(self, hash: bytes) -> FileContent | None:
        """See the port."""
        try:
            return msgspec.convert(await self._ask("measure", hash), FileContent)
        except (BadPicture, msgspec.ValidationError):
            return None

    async def variant(
        self, hash: bytes, type: ImageType, size: int, *, moving: bool, max_bytes: int | None = None
    ) -> bytes:
        """See the port."""
        name = f"{FORM} {hash.hex()} {type} {size} {moving} {max_bytes}"
        key = hashlib.sha256(name.encode()).digest()
        while (other := self._making.get(key)) is not None:
            await asyncio.wait([other])
        if key in self._failures:
            raise BadPicture(*self._failures[key])
        self._making[key] = asyncio.get_running_loop().create_future()
        into = self._path / secrets.token_hex(16)
        try:
            if await self._cache.touch(key):
                return key
            wanted = {"type": type, "size": size, "moving": moving, "max_bytes": max_bytes}
            await self._ask("variant", hash, into=str(into), **wanted)
            made = await self._cache.put(_pieces(into), sys.maxsize, under=key)
            await self._make_room(made.size)
        except BadPicture as error:
            if len(self._failures) < MAX_FAILURES:
                self._failures[key] = str(error), error.cause
                asyncio.get_running_loop().call_later(FAILURE_TTL_S, self._failures.pop, key)
            raise
        finally:
            self._making.pop(key).set_result(None)
            await asyncio.to_thread(into.unlink, missing_ok=True)
        return key

    async def convert(
        self, data: bytes, type: ImageType, size: int, *, max_bytes: int, crop: Crop | None
    ) -> bytes:
        """See the port."""
        if self._conversion_slots.locked():
            raise rate_limited(CONVERSION_RETRY_S)
        # One conversion at a time leaves a worker for uploads and previews.
        async with (
            self._conversion_slots,
            self._converting,
            self._draft() as original,
            self._draft() as result,
        ):
            await asyncio.to_thread(self._append, original, data)
            options = {"type": type, "size": size, "moving": True, "max_bytes": max_bytes}
            await self._convert(
                "convert", original, result, crop=msgspec.to_builtins(crop), **options
            )
            return await asyncio.to_thread(result.read_bytes)

    async def _make_room(self, size: int) -> None:
        """Keep the cache within its limit after `size` new bytes. Trimming frees a tenth of it."""
        self._room -= size
        if self._room < 0:
            self._room = self._cache_bytes // 10  # so that calls in the meantime do not trim too
            left = await self._cache.trim(self._cache_bytes * 9 // 10)
            self._room = self._cache_bytes - left

    async def banner(self, banner: Banner, icon: bytes | None) -> bytes:
        """See the port."""
        key = banner, icon
        if key not in self._banners:
            # Everybody can ask. One at a time leaves a worker for the pictures of members.
            async with self._drawing:
                if key not in self._banners:
                    drawn = await self._draw(banner, icon)
                    if len(self._banners) >= MOST_BANNERS:
                        del self._banners[next(iter(self._banners))]
                    self._banners[key] = drawn
        return self._banners[key]

    async def _draw(self, banner: Banner, icon: bytes | None) -> bytes:
        file = os.devnull
        if icon is not None:
            with suppress(BadPicture, NoBlob, StorageFull):
                file = await self._cache.file(await self.variant(icon, "png", 512, moving=False))
        request = {"do": "banner", "file": file, "banner": msgspec.to_builtins(banner)}
        return base64.b64decode((await self._send(request, 0))["png"])

    async def page(self, data: bytes, content_type: str, url: str) -> Page:
        """See the port."""
        file = self._path / secrets.token_hex(16)
        try:
            await asyncio.to_thread(file.write_bytes, data)
            request = {"do": "page", "file": str(file), "content_type": content_type, "url": url}
            return msgspec.convert(await self._send(request, len(data)), Page)
        except OSError as error:
            raise BadPicture("The disk has no room for the page.") from error
        finally:
            await asyncio.to_thread(file.unlink, missing_ok=True)

    async def close(self) -> None:
        """See the port."""
        if self._end is not None:
            self._end.cancel()
        resting, self._resting = self._resting, []
        for worker in resting:
            await _stop(worker)

    async def _ask(self, do: str, hash: bytes, **more: object) -> dict[str, Any]:
        """Return a worker's answer about a blob; raise `BadPicture` if it has none."""
        request = {"do": do, "file": await self._blobs.file(hash), **more}
        return await self._send(request, await self._blobs.size(hash) or 0)

    async def _send(self, request: dict[str, Any], size: int) -> dict[str, Any]:
        """Return a worker's answer to a request about a file of `size` bytes."""
        timeout_s = ANSWER_S + size / BYTES_PER_S
        async with self._free:
            worker = self._resting.pop() if self._resting else await _start()
            assert worker.stdin is not None
            assert worker.stdout is not None
            try:
                worker.stdin.write(json.dumps(request).encode() + b"\n")
                await worker.stdin.drain()
                line = await asyncio.wait_for(worker.stdout.readline(), timeout_s)
                answer: dict[str, Any] = json.loads(line)
            except (TimeoutError, ConnectionError, ValueError) as error:
                await _stop(worker)
                logger.warning(
                    "image worker failed; restart Hearth if it was just updated code=%s reason=%s",
                    worker.returncode,
                    type(error).__name__,
                )
                raise BadPicture("The picture needs too much memory or time.") from None
            except BaseException:
                worker.kill()
                raise
            self._resting.append(worker)
            self._rest()
        if "bad" in answer:
            raise BadPicture(answer["bad"], answer["cause"])
        return answer

    def _rest(self) -> None:
        if self._end is not None:
            self._end.cancel()
        self._end = asyncio.get_running_loop().call_later(REST_S, self._part)

    def _part(self) -> None:
        resting, self._resting = self._resting, []
        for worker in resting:
            # A worker ends by itself when its input is closed.
            assert worker.stdin is not None
            worker.stdin.close()


async def _start() -> Process:
    return await asyncio.create_subprocess_exec(
        sys.executable, "-m", "hearth.store.image_worker", stdin=PIPE, stdout=PIPE, stderr=DEVNULL
    )  # fmt: skip


async def _stop(worker: Process) -> None:
    if worker.returncode is None:
        worker.kill()
    await worker.communicate()


async def _peek(chunks: AsyncIterable[bytes]) -> tuple[bytes, AsyncIterator[bytes]]:
    """Return the first bytes of a file, and all of its chunks."""
    rest, start = aiter(chunks), b""
    while len(start) < HEAD_BYTES and (chunk := await anext(rest, None)) is not None:
        start += chunk

    async def whole() -> AsyncIterator[bytes]:
        yield start
        async for chunk in rest:
            yield chunk

    return start[:HEAD_BYTES], whole()


async def _pieces(file: Path) -> AsyncIterator[bytes]:
    descriptor = await asyncio.to_thread(os.open, file, os.O_RDONLY | os.O_CLOEXEC)
    try:
        at = 0
        while piece := await asyncio.to_thread(os.pread, descriptor, PIECE_BYTES, at):
            at += len(piece)
            yield piece
    finally:
        os.close(descriptor)
