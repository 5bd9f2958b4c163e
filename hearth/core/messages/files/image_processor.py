"""The port that reads images, sounds, videos and web pages."""

from collections.abc import AsyncIterable
from contextlib import AbstractAsyncContextManager
from typing import Literal, Protocol

from msgspec import Struct

from hearth.core.messages.files.blobs import Blob, BlobStore
from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.images import OutputImageType
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.messages.previews.open_graph import PageMetadata

MAX_PIXELS = 64_000_000
"""Maximum pixels of an image that is decoded. All frames of an animation may have 8 times more."""

MAX_JPEG_PIXELS = 256_000_000
"""Maximum pixels of a JPEG, which can be decoded at an eighth of its size."""


BannerStyle = Literal["shield", "banner1", "banner2", "banner3", "banner4"]


class WidgetBanner(Struct, frozen=True, gc=False, kw_only=True):
    """The texts in the image of a widget: names of guild and server, people online, a button."""

    style: BannerStyle
    name: str
    server: str
    online: str
    join: str


class InvalidImageError(Exception):
    """An image that cannot be shown. The text is a sentence that says why.

    `cause` says the same to clients: "damaged", "too large" or "unsupported".
    """

    def __init__(self, text: str, cause: str = "too large") -> None:
        super().__init__(text)
        self.cause = cause


class MediaProcessor(Protocol):
    """Reads files and web pages in other processes, with limits on memory and time.

    Files from outside become blobs through `store` or `store_image` only. Both work on the local
    disk, so an original with its location never reaches a bucket or a backup.
    """

    @property
    def cache(self) -> BlobStore:
        """The images that `make_variant` made."""
        ...

    async def store(
        self, chunks: AsyncIterable[bytes], limit: int
    ) -> tuple[Blob, MediaInfo | None]:
        """Store any file without its metadata, and describe it if it can be read.

        Raises `InvalidImageError` if the machine lacks the memory or time to remove the metadata,
        `BlobTooLargeError` after `limit` bytes, `StorageFullError`, and every error of `chunks`.
        """
        ...

    async def store_image(
        self,
        chunks: AsyncIterable[bytes],
        limit: int,
        *,
        side: int | None = None,
        lock: AbstractAsyncContextManager[object] | None = None,
    ) -> tuple[Blob, MediaInfo]:
        """Store an image upright and without metadata.

        Raises `InvalidImageError` for other files too.

        With `side`, it becomes a still WebP of at most this size. Decoding holds `lock`.
        """
        ...

    async def probe(self, hash: bytes) -> MediaInfo | None:
        """Return type, length and size of a sound or video, or None if its headers are invalid."""
        ...

    async def make_variant(
        self,
        hash: bytes,
        type: OutputImageType,
        size: int,
        *,
        animated: bool,
        max_bytes: int | None = None,
    ) -> bytes:
        """Make an image in another format, its longer side at most `size`; return its cache key.

        It is animated only with `animated`, and if the format allows it. A still image loses
        quality and size until it fits `max_bytes`. Raises `InvalidImageError`, `BlobNotFoundError`,
        `StorageFullError`.
        """
        ...

    async def convert(
        self, data: bytes, type: OutputImageType, size: int, *, max_bytes: int, crop: Crop | None
    ) -> bytes:
        """Return an image or animation, cropped and shrunk to `size` and `max_bytes`.

        Nothing is stored. Raises `InvalidImageError`, `StorageFullError`, and `Refused` if too many
        wait.
        """
        ...

    async def render_banner(self, banner: WidgetBanner, icon: bytes | None) -> bytes:
        """Return the PNG of a widget, with the image in the blob `icon` if it can be read.

        Raises `InvalidImageError` if the machine lacks memory or time.
        """
        ...

    async def parse_page(self, data: bytes, content_type: str, url: str) -> PageMetadata:
        """Read the beginning of a web page. The arguments are those of `core.pages.read_page`.

        Raises `InvalidImageError` if the page needs too much memory, time or disk space.
        """
        ...

    async def close(self) -> None:
        """End all processes."""
        ...
