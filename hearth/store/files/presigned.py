"""Direct client access to a bucket: presigned URLs, and uploads under `uploads/`.

S3 can't send the headers that block scripts, so downloads preserve only a few safe types. The
server reads each direct upload back, so it saves no bandwidth. Uploading straight to the hash key
would let a client overwrite a blob and would keep location metadata. A server-side copy would race
with the client until common S3 servers support conditional copies.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import cached_property

from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.store.files.bucket import S3Bucket, blob_key
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.files.presigned_probe import PresignProbeResult, probe_presigned_urls
from hearth.store.files.presigned_urls import UrlPresigner

logger = logging.getLogger(__name__)

UPLOADS_PREFIX = "uploads"

READ_BYTES = 4 << 20
"""Bytes per request when reading an upload."""

PROBE_RETRY_DELAY_S = 60.0
"""Delay before probing again after the S3 server did not respond."""


class S3DirectAccess:
    """Implements the `DirectTransfer` port. Clients reach the S3 server at `endpoint`.

    `downloads` returns whether direct downloads are currently allowed. No client is redirected
    until the server has passed a probe. After a transfer, uploads can still arrive in `previous`.
    """

    def __init__(
        self,
        location: BucketLocation,
        endpoint: str | None,
        wall: Callable[[], float],
        may_delete: Callable[[], Awaitable[bool]],
        *,
        downloads: Callable[[], bool] | None,
        uploads: bool,
        previous: BucketLocation | None = None,
    ) -> None:
        self._signer = UrlPresigner(location, endpoint, wall)
        self.origin = self._signer.origin if downloads or uploads else None
        self._location = location
        self._wall = wall
        self._may_delete = may_delete
        self._downloads, self._uploads = downloads, uploads
        self._previous = previous
        self._probe_result: PresignProbeResult | None = None
        self._probe_lock = asyncio.Lock()
        self._next_probe_at = 0.0

    @cached_property
    def _buckets(self) -> list[S3Bucket]:
        """Separate clients, so that a bad upload cannot trigger backoff for stored files."""
        return [
            S3Bucket(location)
            for location in (self._location, self._previous)
            if location is not None
        ]

    async def _find(self, name: str) -> tuple[S3Bucket, int] | None:
        """Return the bucket that has an upload, and its size."""
        for bucket in self._buckets:
            if (item := await bucket.head(f"{UPLOADS_PREFIX}/{name}")) is not None:
                return bucket, item.size
        return None

    async def download_url(
        self, blob: bytes, type: str, disposition: str, valid_s: int
    ) -> str | None:
        result = (
            await self._ensure_probed()
            if self._downloads is not None and self._downloads()
            else None
        )
        if result is None or result.downloads:
            return None
        return self._signer.download_url(blob_key(blob.hex()), type, disposition, valid_s)

    async def accepts_uploads(self) -> bool:
        result = await self._ensure_probed() if self._uploads else None
        return result is not None and not result.uploads

    def upload_url(self, name: str, size: int) -> str:
        assert self._probe_result is not None
        return self._signer.upload_url(f"{UPLOADS_PREFIX}/{name}", size, self._probe_result.guard)

    async def size(self, name: str) -> int | None:
        upload = await self._find(name)
        return None if upload is None else upload[1]

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        upload = None if self._previous is None else await self._find(name)
        bucket = self._buckets[0] if upload is None else upload[0]
        for offset in range(0, size, READ_BYTES):
            try:
                yield await bucket.read(
                    f"{UPLOADS_PREFIX}/{name}", offset, min(offset + READ_BYTES, size)
                )
            except FileNotFoundError:
                raise BlobNotFoundError from None

    async def delete(self, name: str) -> None:
        if await self._may_delete():
            await self._buckets[0].delete(f"{UPLOADS_PREFIX}/{name}")

    async def names(self) -> AsyncIterator[str]:
        if await self._may_delete():
            async for page in self._buckets[0].pages(UPLOADS_PREFIX):
                for item in page:
                    yield item.key.removeprefix(f"{UPLOADS_PREFIX}/")

    async def _ensure_probed(self) -> PresignProbeResult | None:
        """Return the probe result, or None while the S3 server is unreachable."""
        async with self._probe_lock:
            if self._probe_result is None and time.monotonic() >= self._next_probe_at:
                self._probe_result = await asyncio.to_thread(self._probe)
                self._next_probe_at = time.monotonic() + PROBE_RETRY_DELAY_S
        return self._probe_result

    def _probe(self) -> PresignProbeResult | None:
        # Use the internal endpoints: the public one may be unreachable from here.
        for endpoint in self._location.endpoints:
            try:
                result = probe_presigned_urls(
                    UrlPresigner(self._location, endpoint, self._wall), "trial"
                )
            except OSError as error:
                logger.warning("signed URL probe failed reason=%s", error)
                continue
            if self._downloads is not None and result.downloads:
                logger.warning("direct downloads are off reason=the S3 server %s", result.downloads)
            if self._uploads and result.uploads:
                logger.warning("direct uploads are off reason=the S3 server %s", result.uploads)
            return result
        return None
