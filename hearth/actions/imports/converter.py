"""Shared conversion state for one import run, and file copying."""

import asyncio
from collections.abc import (
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Mapping,
    Sequence,
    Set,
)

from hearth.actions.messages.files.assets import MAX_ASSET_BYTES, asset_type
from hearth.actions.messages.files.attachments import receive_upload
from hearth.core.caches import BoundedDict
from hearth.core.errors import FILE_TOO_LARGE, ApiError
from hearth.core.ids import raw_id
from hearth.core.imports.foreign import ForeignUser, ImportLoss
from hearth.core.imports.ports import FileUnavailableError, ImportSource
from hearth.core.imports.sanitize import LossTracker
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import Upload
from hearth.core.messages.files.blobs import BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.ports.errors import StorageError
from hearth.runtime.runtime import Runtime

AuthorResolver = Callable[[Sequence[ForeignUser]], Awaitable[tuple[Mapping[int, int], Set[int]]]]
"""Returns local user IDs by foreign ID, and the excluded foreign IDs."""

StoredImage = tuple[bytes, MediaInfo]
"""An image's blob hash and metadata."""

MAX_CONCURRENT_COPIES = 4
"""Maximum number of messages whose files are copied concurrently."""

MAX_CACHED_IMAGES = 2000
"""Size of the by-URL image cache, which avoids copying an image twice."""

MAX_RESERVED_IDS = 20_000
"""Number of reserved file IDs kept in memory. Older ones are already in the database."""


def min_future_id(runtime: Runtime) -> int:
    """Return the lowest ID that this server could still generate. Foreign IDs must be below it."""
    return raw_id(runtime.wall_ms() + 1)


def build_asset(path: str, image: StoredImage, **owners: int) -> Asset:
    """Build the row for an image with a hash in its URL. `owners` are `Asset` ID fields."""
    blob, content = image
    hash = ("a_" if content.animated else "") + blob.hex()[:32]
    return Asset(path=path, hash=hash, blob=blob, type=asset_type(content), **owners)


class ImportConverter:
    """Converts objects for one import run. It stores blobs; the caller stores everything else.

    Invalid objects are recorded as losses. Raises only `ImportSourceError`, or `ApiError` if the
    disk is full.
    """

    def __init__(self, runtime: Runtime, source: ImportSource, guild_id: int) -> None:
        self.runtime, self.source, self.guild_id = runtime, source, guild_id
        self.losses = LossTracker()
        self.own_emoji_ids: set[int | None] = set()
        """Emojis imported with the guild structure. Messages must not resurrect deleted ones."""
        self.copy_limit = asyncio.Semaphore(MAX_CONCURRENT_COPIES)
        self._images = BoundedDict[str, StoredImage | None](MAX_CACHED_IMAGES)
        self._stored_bytes: int | None = None
        self._reserved = BoundedDict[int, tuple[int, int]](MAX_RESERVED_IDS)

    def take_losses(self) -> list[ImportLoss]:
        """Return and reset the losses recorded since the last call."""
        return self.losses.take()

    def reserve_file_id(self, file_id: int, location: tuple[int, int]) -> bool:
        """Reserve a file ID among pages that are not stored yet. Return False if it is taken.

        `location` is the channel ID and the message ID.
        """
        return self._reserved.setdefault(file_id, location) == location

    async def copy_image(self, url: str | None, subject: str) -> StoredImage | None:
        """Store a source image with its metadata stripped. Return None if it is unavailable."""
        if not url:
            return None
        if url in self._images:
            cached = self._images[url]
            # Unreferenced blobs are garbage collected after a few hours.
            if cached is None or await self.runtime.blobs.touch(cached[0]):
                return cached
        result = self._images[url] = await self._fetch_image(url, subject)
        return result

    async def _fetch_image(self, url: str, subject: str) -> StoredImage | None:
        runtime, limit = self.runtime, MAX_ASSET_BYTES
        try:
            blob, content = await runtime.images.store_image(
                self.source.read_file(url, limit), limit
            )
        except FileUnavailableError as lost:
            self.losses.add(lost.reason, subject)
        except BlobTooLargeError:
            self.losses.add("file_too_large", subject)
        except InvalidImageError:
            self.losses.add("picture_unusable", subject)
        except StorageError as error:
            raise error.to_api_error() from error
        else:
            return blob.hash, content
        return None

    async def copy_file(
        self, name: str, content: str | bytes, content_type: str | None
    ) -> Upload | None:
        """Store a file as if it were uploaded. Return None if it is unavailable.

        `content` is a source URL or the raw bytes. `content_type` is what the source reported.
        """
        runtime, limits = self.runtime, self.runtime.settings.media
        if limits.guild_bytes and self._stored_bytes is None:
            self._stored_bytes = await runtime.metadata.guild_file_bytes(self.guild_id)
        try:
            if not self._is_within_quota(1):
                raise FileUnavailableError("storage_limit")
            upload = await receive_upload(
                runtime, None, "file", name, content_type, self._chunks(content)
            )
            if not self._is_within_quota(upload.size):
                raise FileUnavailableError("storage_limit")
        except FileUnavailableError as error:
            self.losses.add(error.reason, name)
        except ApiError as exc:
            if isinstance(exc.__cause__, InvalidImageError):
                self.losses.add("picture_unusable", name)
            elif exc.error.status >= 500:
                raise
            else:
                large = exc.error is FILE_TOO_LARGE
                self.losses.add("file_too_large" if large else "file_type_refused", name)
        else:
            self._stored_bytes = (self._stored_bytes or 0) + upload.size
            return upload
        return None

    def _is_within_quota(self, size: int) -> bool:
        limit = self.runtime.settings.media.guild_bytes
        return not limit or (self._stored_bytes or 0) + size <= limit

    def _chunks(self, content: str | bytes) -> AsyncIterable[bytes]:
        async def single_chunk(data: bytes) -> AsyncIterator[bytes]:
            yield data

        if isinstance(content, bytes):
            return single_chunk(content)
        return self.source.read_file(content, self.runtime.settings.media.file_bytes)
