"""The interface for processing untrusted images, audio, video and web pages."""

from collections.abc import AsyncIterable
from typing import TYPE_CHECKING, Literal, Protocol

from msgspec import Struct

from hearth.core.messages.files.blobs import Blob, BlobStore
from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.images import OutputImageType
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.messages.previews.open_graph import PageMetadata

if TYPE_CHECKING:  # Importing it would add half to the time that a worker needs to start.
    from hearth.core.webhooks.feeds.models import FeedDocument

MAX_PIXELS = 64_000_000
"""Maximum pixels per image that is decoded. All frames of an animation may have 8 times more."""

MAX_JPEG_PIXELS = 256_000_000
"""Maximum pixels per JPEG, which can be decoded at an eighth of its size."""


BannerStyle = Literal["shield", "banner1", "banner2", "banner3", "banner4"]


def variant_key(digest: bytes, original: bytes) -> bytes:
    """Return a key in the image cache. It names the original, so that both are deleted together."""
    return digest[:16] + original


def original_of(key: bytes) -> bytes:
    """Return the hash of a cache entry's original. For keys of earlier versions, there is none."""
    return key[-32:]


class WidgetBanner(Struct, frozen=True, gc=False, kw_only=True):
    """The text on a widget banner: guild name, server name, online count and button label."""

    style: BannerStyle
    name: str
    server: str
    online: str
    join: str
    english: tuple[str, str]
    """Replaces `online` and `join` if no font can render them."""


class InvalidImageError(Exception):
    """An image that cannot be processed. The message says why.

    `cause` is the reason for clients: "damaged", "too large" or "unsupported".
    """

    def __init__(self, text: str, cause: str = "too large") -> None:
        super().__init__(text)
        self.cause = cause


class MediaProcessor(Protocol):
    """Parses files and web pages in subprocesses with memory and time limits.

    Untrusted files become blobs only through `store` or `store_image`. Both work on the local disk,
    so an original with location data never reaches a bucket or a backup.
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
        `BlobTooLargeError` after `limit` bytes, `StorageError`, and every error of `chunks`.
        """
        ...

    async def store_image(
        self, chunks: AsyncIterable[bytes], limit: int, *, side: int | None = None
    ) -> tuple[Blob, MediaInfo]:
        """Store an image without metadata but its orientation, or raise `InvalidImageError`.

        With `side`, it becomes a still WebP of at most that size.
        """
        ...

    async def describe_image(self, hash: bytes) -> MediaInfo | None:
        """Return what `store` has returned for a stored image, or None if it can't be decoded."""
        ...

    async def probe(self, hash: bytes) -> MediaInfo | None:
        """Return type, length and size of a sound or video, or None if its headers are invalid."""
        ...

    async def make_variant(
        self, hash: bytes, type: OutputImageType, size: int, *, animated: bool
    ) -> bytes:
        """Make an image in another format, its longer side at most `size`; return its cache key.

        It is animated only with `animated`, and if the format allows it. Raises
        `InvalidImageError`, `BlobNotFoundError`, `StorageError`.
        """
        ...

    async def make_preview(
        self, hash: bytes, type: OutputImageType, size: int, *, animated: bool, max_bytes: int
    ) -> bytes | None:
        """Like `make_variant`, but return None if readers are better off with the original.

        A still image loses quality and size until it fits `max_bytes`.
        """
        ...

    async def convert(
        self, data: bytes, type: OutputImageType, size: int, *, max_bytes: int, crop: Crop | None
    ) -> bytes:
        """Crop an image or animation, and shrink it to `size` and `max_bytes`. Stores nothing.

        Raises `InvalidImageError`, `StorageError`, or `ApiError` if the queue is full.
        """
        ...

    async def render_icon(self, data: bytes, size: int, margin: float | None) -> bytes:
        """Fit an image into a square PNG. With a `margin`, a fraction of `size`, it is opaque.

        Raises `InvalidImageError`, `StorageError`.
        """
        ...

    async def render_banner(self, banner: WidgetBanner, icon: bytes | None) -> bytes:
        """Return the PNG of a widget, with the image in the blob `icon` if it can be read.

        Raises `InvalidImageError` if the machine lacks memory or time.
        """
        ...

    async def parse_page(self, data: bytes, content_type: str, url: str) -> PageMetadata:
        """Run `open_graph.parse_page` in a subprocess.

        Raises `InvalidImageError` if the page needs too much memory, time or disk space.
        """
        ...

    async def parse_feed(
        self, data: bytes, content_type: str, url: str, private_url: str, public_parts: str
    ) -> "FeedDocument":
        """Parse a feed, or find the feed of a web page, in a subprocess.

        `url` is the response's. `private_url` is the request's if it may have a secret, or empty.
        `public_parts` is that of the `Feed`.
        Raises `InvalidImageError` if it needs too much memory or time, and `StorageError`.
        """
        ...

    async def close(self) -> None:
        """End all processes."""
        ...
