"""Signed addresses of a bucket, and the uploads that clients leave in its folder `uploads`."""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import cached_property

from hearth.core.ports.blobs import NoBlob
from hearth.store.bucket import Bucket, Place, key_of
from hearth.store.direct_addresses import Addresses
from hearth.store.direct_trial import Trial, try_addresses

logger = logging.getLogger(__name__)

FOLDER = "uploads"

READ_BYTES = 4 << 20
"""Bytes of an upload that one request reads."""

AGAIN_S = 60.0
"""Pause before signed addresses are tried again, if the S3 server did not answer."""


class BucketDirect:
    """Implements the `Direct` port. Clients reach the S3 server at `endpoint`.

    `downloads` says whether readers may go to the bucket now. No client is sent there before the
    S3 server has passed a trial. After a move, uploads can still arrive in the bucket `former`.
    """

    def __init__(
        self,
        place: Place,
        endpoint: str | None,
        wall: Callable[[], float],
        may_delete: Callable[[], Awaitable[bool]],
        *,
        downloads: Callable[[], bool] | None,
        uploads: bool,
        former: Place | None = None,
    ) -> None:
        self._addresses = Addresses(place, endpoint, wall)
        self.origin = self._addresses.origin if downloads or uploads else None
        self._place = place
        self._wall = wall
        self._may_delete = may_delete
        self._downloads, self._uploads = downloads, uploads
        self._former = former
        self._trial: Trial | None = None
        self._trying = asyncio.Lock()
        self._try_at = 0.0

    @cached_property
    def _buckets(self) -> list[Bucket]:
        """Connections of their own: a client's odd object must not pause the stored files."""
        return [Bucket(each) for each in (self._place, self._former) if each is not None]

    async def _find(self, name: str) -> tuple[Bucket, int] | None:
        """Return the bucket that has an upload, and its size."""
        for bucket in self._buckets:
            if (item := await bucket.item(f"{FOLDER}/{name}")) is not None:
                return bucket, item.size
        return None

    async def download_url(
        self, blob: bytes, type: str, disposition: str, valid_s: int
    ) -> str | None:
        trial = await self._tried() if self._downloads is not None and self._downloads() else None
        if trial is None or trial.downloads:
            return None
        return self._addresses.download(key_of(blob.hex()), type, disposition, valid_s)

    async def takes_uploads(self) -> bool:
        trial = await self._tried() if self._uploads else None
        return trial is not None and not trial.uploads

    def upload_url(self, name: str, size: int) -> str:
        assert self._trial is not None
        return self._addresses.upload(f"{FOLDER}/{name}", size, self._trial.guard)

    async def size(self, name: str) -> int | None:
        found = await self._find(name)
        return None if found is None else found[1]

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        found = None if self._former is None else await self._find(name)
        bucket = self._buckets[0] if found is None else found[0]
        for at in range(0, size, READ_BYTES):
            try:
                yield await bucket.read(f"{FOLDER}/{name}", at, min(at + READ_BYTES, size))
            except FileNotFoundError:
                raise NoBlob from None

    async def delete(self, name: str) -> None:
        await self._buckets[0].delete(f"{FOLDER}/{name}")

    async def names(self) -> AsyncIterator[str]:
        if await self._may_delete():
            async for page in self._buckets[0].pages(FOLDER):
                for item in page:
                    yield item.key.removeprefix(f"{FOLDER}/")

    async def _tried(self) -> Trial | None:
        """Return the result of the trial, or None while the S3 server does not answer."""
        async with self._trying:
            if self._trial is None and time.monotonic() >= self._try_at:
                self._trial = await asyncio.to_thread(self._try)
                self._try_at = time.monotonic() + AGAIN_S
        return self._trial

    def _try(self) -> Trial | None:
        # At the server's own endpoints: it may not reach the address that clients use.
        for endpoint in self._place.endpoints:
            try:
                trial = try_addresses(Addresses(self._place, endpoint, self._wall), "trial")
            except OSError as error:
                logger.warning("signed addresses not tried reason=%s", error)
                continue
            if self._downloads is not None and trial.downloads:
                logger.warning("direct downloads are off reason=the S3 server %s", trial.downloads)
            if self._uploads and trial.uploads:
                logger.warning("direct uploads are off reason=the S3 server %s", trial.uploads)
            return trial
        return None
