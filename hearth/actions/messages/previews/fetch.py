"""Fetches a linked page, and stores its image and video."""

import asyncio
import logging
import re
from collections.abc import AsyncIterator, Awaitable

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.messages.embeds import EmbedObject, EmbedProviderObject
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.media_headers import MediaInfo, media_fields
from hearth.core.messages.previews.embeds import MAX_IMAGE_BYTES, MAX_VIDEO_BYTES, LinkPreview
from hearth.core.messages.previews.open_graph import PageMetadata
from hearth.core.messages.previews.ports import (
    FetchError,
    WebFetcher,
    WebResponse,
)
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

MAX_PAGE_BYTES = 1 << 20
"""Enough for the metadata, which is at the start of a page."""

VIDEO_TIMEOUT_S = 15.0

MAX_LOOP_MS = 30_000
"""Maximum length of a video that counts as a GIF because its poster is animated."""

MAX_IMAGE_SIDE = 800
"""Preview images are downscaled to this size, in pixels."""

MAX_CONCURRENT_FETCHES = 16

_HTML_TYPES = ("text/html", "application/xhtml+xml")
_BODY = re.compile(rb"<body[\s>]", re.IGNORECASE)
_VIDEO_EXTENSIONS = {"video/mp4": "mp4", "video/webm": "webm", "video/quicktime": "mov"}
_VIDEO_URL = re.compile(r"[^?#]*\.(mp4|m4v|webm|mov|gifv)([?#]|$)", re.IGNORECASE)
_GIF_URL = re.compile(
    r"https?://([\w-]+\.)*(tenor|giphy|klipy)\.com/(?!clips/).|[^?#]*\.gifv([?#]|$)", re.IGNORECASE
)
_FETCH_ERRORS = (
    FetchError,
    InvalidImageError,
    BlobTooLargeError,
    BlobNotFoundError,
    StorageFullError,
)


class PreviewFetcher:
    """Fetches link previews."""

    def __init__(self, runtime: Runtime, web: WebFetcher) -> None:
        self._runtime = runtime
        self._web = web
        self._fetch_slots = asyncio.Semaphore(MAX_CONCURRENT_FETCHES)
        self._decode_slot = asyncio.Semaphore(1)
        """Keeps an image worker free for user uploads."""

    async def fetch(self, url: str) -> LinkPreview | None:
        """Return a page's preview, or None if it has nothing to show."""
        try:
            async with self._fetch_slots:
                return await self._fetch_page(url)
        except _FETCH_ERRORS as failure:
            logger.debug("link preview skipped reason=%s", type(failure).__name__)
            return None

    async def _fetch_page(self, url: str) -> LinkPreview | None:
        is_video_url = _VIDEO_URL.match(url) is not None
        async with self._web.get(url, VIDEO_TIMEOUT_S if is_video_url else None) as response:
            kind = _media_type(response)
            if kind.startswith("image/"):
                image = await self._store_image(response.chunks, small=False)
                return LinkPreview(EmbedObject(type="image", url=url), image)
            if kind.startswith("video/") or (is_video_url and kind.endswith("/octet-stream")):
                embed = EmbedObject(type="gifv" if _GIF_URL.match(url) else "video", url=url)
                return LinkPreview(embed, video=await self._store_video(response))
            if kind not in _HTML_TYPES:
                return None
            head = await _read_html_head(response.chunks)
        async with self._decode_slot:
            page = await self._runtime.images.parse_page(head, response.content_type, response.url)
        return await self._page_preview(url, page)

    async def _page_preview(self, url: str, page: PageMetadata) -> LinkPreview | None:
        image = await self._try_download(self._fetch_image(page)) if page.picture else None
        video = await self._try_download(self._fetch_video(page.video)) if page.video else None
        if not (page.title or page.description or image or video):
            return None
        embed = EmbedObject(
            type=_embed_type(url, page, image, video),
            url=url,
            title=page.title or UNSET,
            description=page.description or UNSET,
            color=UNSET if page.color is None else page.color,
            provider=EmbedProviderObject(name=page.site) if page.site else UNSET,
        )
        if video and image and image.animated:
            image = await self._store_still_frame(image)
        image = image and replace(image, description=page.picture_text or None)
        return LinkPreview(embed, image, video)

    async def _try_download(self, download: Awaitable[Attachment]) -> Attachment | None:
        """Return a file of a page, or None if it cannot be shown."""
        try:
            return await download
        except _FETCH_ERRORS as failure:
            logger.debug("link preview media skipped reason=%s", type(failure).__name__)
            return None

    async def _fetch_image(self, page: PageMetadata) -> Attachment:
        """Store a page's image. Still images are downscaled; animations are not."""
        async with self._web.get(page.picture) as response:
            may_animate = _media_type(response) in ("image/gif", "image/webp", "image/apng")
            image = await self._store_image(response.chunks, small=not may_animate)
        return await self._store_still_frame(image) if may_animate and not image.animated else image

    async def _store_still_frame(self, image: Attachment) -> Attachment:
        return await self._store_image(self._runtime.blobs.read(image.blob), small=True)

    async def _fetch_video(self, url: str) -> Attachment:
        async with self._web.get(url, VIDEO_TIMEOUT_S) as response:
            if _media_type(response) in _HTML_TYPES:
                raise InvalidImageError("The URL leads to a player, not to a video.")
            return await self._store_video(response)

    async def _store_video(self, response: WebResponse) -> Attachment:
        """Store a video without its metadata. Its content decides the type, not its header."""
        limit = min(MAX_VIDEO_BYTES, self._runtime.settings.media.file_bytes)
        blob, content = await self._runtime.images.store(response.chunks, limit)
        if response.is_truncated() or not content or content.content_type not in _VIDEO_EXTENSIONS:
            raise InvalidImageError("The file is not a complete video.")
        return self._build_attachment(blob, content)

    async def _store_image(self, chunks: AsyncIterator[bytes], *, small: bool) -> Attachment:
        """Store an image without its metadata. `small` reduces it to the size that is shown."""
        side = MAX_IMAGE_SIDE if small else None
        blob, content = await self._runtime.images.store_image(
            chunks, MAX_IMAGE_BYTES, side=side, lock=self._decode_slot
        )
        return self._build_attachment(blob, content)

    def _build_attachment(self, blob: Blob, content: MediaInfo) -> Attachment:
        runtime, kind = self._runtime, content.content_type or ""
        extension = _VIDEO_EXTENSIONS.get(kind) or kind.partition("/")[2]
        file = Attachment(
            id=0,
            filename=f"preview.{extension}",
            size=blob.size,
            blob=blob.hash,
            **media_fields(content),
        )
        if not runtime.settings.media.allows(file.filename, file.content_type):
            raise InvalidImageError("This server does not allow files of this type.")
        return file


def _media_type(response: WebResponse) -> str:
    return response.content_type.partition(";")[0].strip().lower()


def _embed_type(
    url: str, page: PageMetadata, image: Attachment | None, video: Attachment | None
) -> str:
    is_animated = image is not None and image.animated
    if video is not None:
        is_loop = is_animated and (video.duration_ms or 0) <= MAX_LOOP_MS
        return "gifv" if is_loop or _GIF_URL.match(url) else "video"
    if is_animated and (page.is_clip or _GIF_URL.match(url)):
        return "image"
    return "article" if image and (page.large or is_animated) else "link"


async def _read_html_head(chunks: AsyncIterator[bytes]) -> bytes:
    """Return a page's beginning, up to its `<body>` if that comes early enough."""
    data = bytearray()
    async for chunk in chunks:
        start = max(len(data) - 6, 0)
        data += chunk
        if len(data) >= MAX_PAGE_BYTES or _BODY.search(data, start):
            break
    return bytes(data[:MAX_PAGE_BYTES])
