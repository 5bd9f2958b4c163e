"""The port that reads pictures, sounds, videos and web pages."""

from collections.abc import AsyncIterable
from contextlib import AbstractAsyncContextManager
from typing import Literal, Protocol

from msgspec import Struct

from hearth.core.images import ImageType
from hearth.core.media import FileContent
from hearth.core.models.images import Crop
from hearth.core.pages import Page
from hearth.core.ports.blobs import Blob, Blobs

MAX_PIXELS = 64_000_000
"""Maximum pixels of a picture that is decoded. All frames of an animation may have 8 times more."""

MAX_JPEG_PIXELS = 256_000_000
"""Maximum pixels of a JPEG, which can be decoded at an eighth of its size."""


BannerStyle = Literal["shield", "banner1", "banner2", "banner3", "banner4"]


class Banner(Struct, frozen=True, gc=False, kw_only=True):
    """The texts in the picture of a widget: names of guild and server, people online, a button."""

    style: BannerStyle
    name: str
    server: str
    online: str
    join: str


class BadPicture(Exception):
    """A picture that cannot be shown. The text is a sentence that says why.

    `cause` says the same to clients: "damaged", "too large" or "unsupported".
    """

    def __init__(self, text: str, cause: str = "too large") -> None:
        super().__init__(text)
        self.cause = cause


class Pictures(Protocol):
    """Reads files and web pages in other processes, with limits on memory and time.

    Files from outside become blobs through `store` or `clean` only. Both work on the local disk, so
    an original with its location never reaches a bucket or a backup.
    """

    @property
    def cache(self) -> Blobs:
        """The pictures that `variant` made."""
        ...

    async def store(
        self, chunks: AsyncIterable[bytes], limit: int
    ) -> tuple[Blob, FileContent | None]:
        """Store any file without its metadata, and describe it if it can be read.

        Raises `BadPicture` if the machine lacks the memory or time to remove the metadata,
        `TooLarge` after `limit` bytes, `StorageFull`, and every error of `chunks`.
        """
        ...

    async def clean(
        self,
        chunks: AsyncIterable[bytes],
        limit: int,
        *,
        side: int | None = None,
        turn: AbstractAsyncContextManager[object] | None = None,
    ) -> tuple[Blob, FileContent]:
        """Store a picture upright and without metadata. Raises `BadPicture` for other files too.

        With `side`, it becomes a still WebP of at most this size. Decoding holds `turn`.
        """
        ...

    async def measure(self, hash: bytes) -> FileContent | None:
        """Return type, length and size of a sound or video, or None if its headers are invalid."""
        ...

    async def variant(
        self, hash: bytes, type: ImageType, size: int, *, moving: bool, max_bytes: int | None = None
    ) -> bytes:
        """Make a picture in another format, its longer side at most `size`; return its cache key.

        It is animated only with `moving`, and if the format allows it. A still image loses quality
        and size until it fits `max_bytes`. Raises `BadPicture`, `NoBlob`, `StorageFull`.
        """
        ...

    async def convert(
        self, data: bytes, type: ImageType, size: int, *, max_bytes: int, crop: Crop | None
    ) -> bytes:
        """Return an image or animation, cropped and shrunk to `size` and `max_bytes`.

        Nothing is stored. Raises `BadPicture`, `StorageFull`, and `Refused` if too many wait.
        """
        ...

    async def banner(self, banner: Banner, icon: bytes | None) -> bytes:
        """Return the PNG of a widget, with the picture in the blob `icon` if it can be read.

        Raises `BadPicture` if the machine lacks memory or time.
        """
        ...

    async def page(self, data: bytes, content_type: str, url: str) -> Page:
        """Read the beginning of a web page. The arguments are those of `core.pages.read_page`.

        Raises `BadPicture` if the page needs too much memory, time or disk space.
        """
        ...

    async def close(self) -> None:
        """End all processes."""
        ...
