"""Fetches a linked page, and stores its image and video."""

import logging
import re
from collections.abc import AsyncIterator, Awaitable
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.core.messages.embeds import EmbedObject, EmbedProviderObject
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import sniff_image_type
from hearth.core.messages.files.media_headers import (
    HEAD_BYTES,
    MediaInfo,
    may_be_media,
    media_fields,
    sniff_audio_type,
)
from hearth.core.messages.previews.decoding import MAX_PAGE_BYTES
from hearth.core.messages.previews.embeds import MAX_IMAGE_BYTES, MAX_VIDEO_BYTES, LinkPreview
from hearth.core.messages.previews.oembed import known_oembed_url
from hearth.core.messages.previews.open_graph import OEMBED_TYPE, PageMetadata
from hearth.core.messages.previews.ports import (
    FetchError,
    FetchStatusError,
    WebFetcher,
    WebResponse,
)
from hearth.core.ports.errors import StorageError
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import FairQueue

logger = logging.getLogger(__name__)

MAX_IMAGE_DOWNLOAD_BYTES = 3 * MAX_IMAGE_BYTES
"""Images over `MAX_IMAGE_BYTES` are downscaled."""

MAX_REFRESHES = 2
"""How many `<meta http-equiv="refresh">` redirects are followed."""

VIDEO_TIMEOUT_S = 15.0

MAX_LOOP_MS = 30_000
"""Maximum length of a video that counts as a GIF because its poster is animated."""

MAX_IMAGE_SIDE = 800
"""Preview images are downscaled to this size, in pixels."""

MAX_CONCURRENT_FETCHES = 16

_HTML_TYPES = ("text/html", "application/xhtml+xml")
_HTML_START = re.compile(rb"(\xef\xbb\xbf)?\s*<(!doctype html|html|head|title|meta)", re.IGNORECASE)
_CARD_TAGS = b"og:title", b"og:description", b"og:image"
_CONSENT_URL = re.compile(r"https?://(consent|guce)\.")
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
    StorageError,
)


class PreviewFetcher:
    """Fetches link previews."""

    def __init__(self, runtime: Runtime, web: WebFetcher) -> None:
        self._runtime = runtime
        self._web = web
        self._fetches = FairQueue(
            MAX_CONCURRENT_FETCHES,
            per_person=MAX_CONCURRENT_FETCHES // 2,
            per_community=MAX_CONCURRENT_FETCHES * 3 // 4,
        )

    async def fetch(self, url: str) -> LinkPreview | None:
        """Return a page's preview, or None if it has nothing to show."""
        try:
            async with self._fetches.turn():
                return await self._fetch_page(url)
        except _FETCH_ERRORS as failure:
            logger.debug("link preview skipped reason=%s", type(failure).__name__)
            return None

    async def _fetch_page(self, url: str) -> LinkPreview | None:
        try:
            page = await self._fetch_document(url, url)
        except FetchStatusError:
            page = PageMetadata()
        with suppress(*_FETCH_ERRORS):
            for _ in range(MAX_REFRESHES):
                if isinstance(page, PageMetadata) and page.redirect not in ("", url):
                    page = await self._fetch_document(url, page.redirect)
        if isinstance(page, LinkPreview):
            return page
        if oembed := page.oembed or (not (page.title and page.picture) and known_oembed_url(url)):
            with suppress(*_FETCH_ERRORS):
                page = await self._add_oembed(page, oembed)
        return await self._page_preview(url, page)

    async def _fetch_document(self, url: str, source: str) -> LinkPreview | PageMetadata:
        """Return the preview of a file, or the metadata of a page. `url` is the posted link."""
        timeout_s = VIDEO_TIMEOUT_S if _VIDEO_URL.match(source) else None
        async with self._web.get(source, timeout_s) as response:
            kind = await _sniff_media_type(response)
            if kind.startswith("image/"):
                image = await self._download_image(response, small=False)
                return LinkPreview(EmbedObject(type="image", url=url), image)
            if kind.startswith("video/"):
                embed = EmbedObject(type="gifv" if _GIF_URL.match(url) else "video", url=url)
                return LinkPreview(embed, video=await self._store_video(response))
            is_cookie_wall = _CONSENT_URL.match(response.url) and not _CONSENT_URL.match(url)
            if kind not in _HTML_TYPES or is_cookie_wall:
                return PageMetadata()
            data = await _read_page(response.chunks)
        return await self._runtime.images.parse_page(data, response.content_type, response.url)

    async def _add_oembed(self, page: PageMetadata, url: str) -> PageMetadata:
        async with self._web.get(url) as response:
            data = await _read_page(response.chunks)
        oembed = await self._runtime.images.parse_page(data, OEMBED_TYPE, response.url)
        return replace(page, **{name: value for name, value in asdict(oembed).items() if value})

    async def _page_preview(self, url: str, page: PageMetadata) -> LinkPreview | None:
        image: Attachment | None = None
        for source in filter(None, (page.picture, page.fallback_picture)):
            image = image or await self._try_download(self._fetch_image(source))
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

    async def _fetch_image(self, url: str) -> Attachment:
        """Store a page's image. Still images are downscaled; animations are not."""
        async with self._web.get(url) as response:
            kinds = {_media_type(response), await _sniff_media_type(response)}
            may_animate = not kinds.isdisjoint(("image/gif", "image/webp", "image/apng"))
            image = await self._download_image(response, small=not may_animate)
        if image.width == image.height == 1:
            raise InvalidImageError("The image is a placeholder.")
        return await self._store_still_frame(image) if may_animate and not image.animated else image

    async def _download_image(self, response: WebResponse, *, small: bool) -> Attachment:
        image = await self._store_image(response.chunks, small=small)
        if response.is_truncated():
            raise InvalidImageError("The image is incomplete.")
        return await self._store_still_frame(image) if image.size > MAX_IMAGE_BYTES else image

    async def _store_still_frame(self, image: Attachment) -> Attachment:
        return await self._store_image(self._runtime.blobs.read(image.blob), small=True)

    async def _fetch_video(self, url: str) -> Attachment:
        async with self._web.get(url, VIDEO_TIMEOUT_S) as response:
            if await _sniff_media_type(response) in _HTML_TYPES:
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
            chunks, MAX_IMAGE_DOWNLOAD_BYTES, side=side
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
    return re.split(r"[;,\s]", response.content_type.strip().lower())[0]


async def _sniff_media_type(response: WebResponse) -> str:
    """Return the type that the first bytes suggest, or else the declared one."""
    head, rest, declared = b"", response.chunks, _media_type(response)
    while len(head) < HEAD_BYTES and (chunk := await anext(rest, None)) is not None:
        head += chunk

    async def replay() -> AsyncIterator[bytes]:
        yield head
        async for chunk in rest:
            yield chunk

    response.chunks = replay()
    if kind := sniff_image_type(head):
        return f"image/{kind}"
    if may_be_media(head) and not sniff_audio_type(head) and not declared.startswith("audio/"):
        return "video/*"
    # Code hosts serve HTML source as plain text on purpose.
    return "text/html" if declared != "text/plain" and _HTML_START.match(head) else declared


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


async def _read_page(chunks: AsyncIterator[bytes]) -> bytes:
    """Read up to the size limit, unless the page's head already has a complete card."""
    data, in_head = bytearray(), True
    async for chunk in chunks:
        data += chunk
        if in_head and (end := data.find(b"</head>", -len(chunk) - 6)) >= 0:
            in_head = False
            if all(data.find(tag, 0, end) >= 0 for tag in _CARD_TAGS):
                break
        if len(data) >= MAX_PAGE_BYTES:
            break
    return bytes(data[:MAX_PAGE_BYTES])
