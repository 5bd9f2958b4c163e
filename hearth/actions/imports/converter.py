"""The state that the conversion of one import shares, and the copying of its files."""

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
from hearth.core.errors import FILE_TOO_LARGE, ApiError
from hearth.core.ids import first_id
from hearth.core.imports.foreign import ForeignUser, ImportLoss
from hearth.core.imports.ports import FileUnavailableError, ImportSource
from hearth.core.imports.sanitize import LossTracker
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import Upload
from hearth.core.messages.files.blobs import BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.runtime import Runtime

AuthorResolver = Callable[[Sequence[ForeignUser]], Awaitable[tuple[Mapping[int, int], Set[int]]]]
"""Returns the local IDs of users by their foreign IDs, and the foreign IDs that stay out."""

StoredImage = tuple[bytes, MediaInfo]
"""The blob of an image, and its description."""

MAX_CONCURRENT_COPIES = 4
"""Maximum messages whose files are copied at the same time."""

MAX_CACHED_IMAGES = 2000
"""Maximum images that are remembered by their address, so that each is copied once."""

MAX_RESERVED_IDS = 20_000
"""Maximum file IDs that are remembered. Older ones are in the database."""


def min_future_id(runtime: Runtime) -> int:
    """Return the lowest ID that this server may still make. No foreign object may have it."""
    return first_id(runtime.wall_ms() + 1)


def build_asset(path: str, image: StoredImage, **owners: int) -> Asset:
    """Return the row of an image whose address has a hash. `owners` are IDs of the `Asset`."""
    blob, content = image
    hash = ("a_" if content.animated else "") + blob.hex()[:32]
    return Asset(path=path, hash=hash, blob=blob, type=asset_type(content), **owners)


class ImportConverter:
    """Converts for one run of an import. It stores blobs, and its caller stores everything else.

    A bad object becomes a loss. Only `ImportSourceError`, and `ApiError` for a full disk, are
    raised.
    """

    def __init__(self, runtime: Runtime, source: ImportSource, guild_id: int) -> None:
        self.runtime, self.source, self.guild_id = runtime, source, guild_id
        self.losses = LossTracker()
        self.own_emoji_ids: set[int | None] = set()
        """The emojis that come with the structure. Messages must not bring deleted ones back."""
        self.copy_limit = asyncio.Semaphore(MAX_CONCURRENT_COPIES)
        self._images: dict[str, StoredImage | None] = {}
        self._stored_bytes: int | None = None
        self._reserved: dict[int, tuple[int, int]] = {}

    def take_losses(self) -> list[ImportLoss]:
        """Return what the conversion has left out since the last call."""
        return self.losses.take()

    def reserve_file_id(self, file_id: int, location: tuple[int, int]) -> bool:
        """Return whether a message may have a file ID, as far as unstored pages are concerned.

        `location` is the channel and the ID of the message.
        """
        if len(self._reserved) > MAX_RESERVED_IDS:
            del self._reserved[next(iter(self._reserved))]
        return self._reserved.setdefault(file_id, location) == location

    async def copy_image(self, url: str | None, subject: str) -> StoredImage | None:
        """Store an image of the source without its metadata; return None if it is lost."""
        if not url:
            return None
        if url in self._images:
            cached = self._images[url]
            # A blob that nothing refers to is deleted after some hours.
            if cached is None or await self.runtime.blobs.touch(cached[0]):
                return cached
        if len(self._images) >= MAX_CACHED_IMAGES:
            del self._images[next(iter(self._images))]
        found = self._images[url] = await self._fetch_image(url, subject)
        return found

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
        except StorageFullError as error:
            raise error.to_api_error() from error
        else:
            return blob.hash, content
        return None

    async def copy_file(
        self, name: str, content: str | bytes, content_type: str | None
    ) -> Upload | None:
        """Store a file like an upload; return None if it is lost.

        `content` is an address of the source, or the bytes. `content_type` is the source's type.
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
        except FileUnavailableError as lost:
            self.losses.add(lost.reason, name)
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
