"""Reads the page behind a link, and stores its picture and video."""

import asyncio
import logging
import re
from collections.abc import AsyncIterator, Awaitable

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.media import FileContent, content_of
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import EmbedObject, EmbedProviderObject
from hearth.core.pages import Page
from hearth.core.ports.blobs import Blob, NoBlob, TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.core.ports.web import Answer, NotConnected, Unreachable, Web
from hearth.core.previews import MAX_IMAGE_BYTES, MAX_VIDEO_BYTES, Preview
from hearth.world.world import World

logger = logging.getLogger(__name__)

PAGE_BYTES = 1 << 20
"""Maximum bytes that are read of a page. Title and picture stand at its beginning."""

VIDEO_TIMEOUT_S = 15.0

MAX_LOOP_MS = 30_000
"""Maximum length of a video that counts as a GIF because its poster is animated."""

PICTURE_SIDE = 800
"""Maximum width and height of the picture of a page, in pixels. It is stored in this size."""

AT_ONCE = 16
"""Maximum pages that are read at the same time."""

_HTML = ("text/html", "application/xhtml+xml")
_BODY = re.compile(rb"<body[\s>]", re.IGNORECASE)
_VIDEO_EXTENSIONS = {"video/mp4": "mp4", "video/webm": "webm", "video/quicktime": "mov"}
_VIDEO_URL = re.compile(r"[^?#]*\.(mp4|m4v|webm|mov|gifv)([?#]|$)", re.IGNORECASE)
_GIF_URL = re.compile(
    r"https?://([\w-]+\.)*(tenor|giphy|klipy)\.com/(?!clips/).|[^?#]*\.gifv([?#]|$)", re.IGNORECASE
)
_FAILURES = (Unreachable, BadPicture, TooLarge, NoBlob, StorageFull)


class PageReader:
    """Reads pages through `web`, with the files and pictures of `world`.

    A `strict` reader raises `NotConnected` and `StorageFull`, because another machine may succeed.
    """

    def __init__(self, world: World, web: Web, *, strict: bool = False) -> None:
        self._world, self._strict = world, strict
        self._web = web
        self._turns = asyncio.Semaphore(AT_ONCE)
        self._picture_turn = asyncio.Semaphore(1)
        """Leaves a process that reads pictures to the uploads of people."""

    async def read(self, url: str) -> Preview | None:
        """Return the preview of a page, or None if it has nothing to show."""
        try:
            async with self._turns:
                return await self._read_page(url)
        except _FAILURES as failure:
            if self._strict and isinstance(failure, NotConnected | StorageFull):
                raise
            logger.debug("no preview reason=%s", type(failure).__name__)
            return None

    async def _read_page(self, url: str) -> Preview | None:
        is_video_url = _VIDEO_URL.match(url) is not None
        async with self._web.get(url, VIDEO_TIMEOUT_S if is_video_url else None) as answer:
            kind = _media_type(answer)
            if kind.startswith("image/"):
                picture = await self._store(answer.chunks, small=False)
                return Preview(EmbedObject(type="image", url=url), picture)
            if kind.startswith("video/") or (is_video_url and kind.endswith("/octet-stream")):
                embed = EmbedObject(type="gifv" if _GIF_URL.match(url) else "video", url=url)
                return Preview(embed, video=await self._store_video(answer))
            if kind not in _HTML:
                return None
            head = await _head(answer.chunks)
        async with self._picture_turn:
            page = await self._world.pictures.page(head, answer.content_type, answer.url)
        return await self._page_preview(url, page)

    async def _page_preview(self, url: str, page: Page) -> Preview | None:
        picture = await self._optional(self._picture(page)) if page.picture else None
        video = await self._optional(self._video(page.video)) if page.video else None
        if not (page.title or page.description or picture or video):
            return None
        embed = EmbedObject(
            type=_embed_type(url, page, picture, video),
            url=url,
            title=page.title or UNSET,
            description=page.description or UNSET,
            color=UNSET if page.color is None else page.color,
            provider=EmbedProviderObject(name=page.site) if page.site else UNSET,
        )
        if video and picture and picture.animated:
            picture = await self._still(picture)
        picture = picture and replace(picture, description=page.picture_text or None)
        return Preview(embed, picture, video)

    async def _optional(self, download: Awaitable[Attachment]) -> Attachment | None:
        """Return a file of a page, or None if it cannot be shown."""
        try:
            return await download
        except _FAILURES as failure:
            if self._strict and isinstance(failure, StorageFull):
                raise
            logger.debug("no preview file reason=%s", type(failure).__name__)
            return None

    async def _picture(self, page: Page) -> Attachment:
        """Store the picture of a page: an animation whole, and others in the size that is shown."""
        async with self._web.get(page.picture) as answer:
            may_move = _media_type(answer) in ("image/gif", "image/webp", "image/apng")
            picture = await self._store(answer.chunks, small=not may_move)
        return await self._still(picture) if may_move and not picture.animated else picture

    async def _still(self, picture: Attachment) -> Attachment:
        return await self._store(self._world.blobs.read(picture.blob), small=True)

    async def _video(self, url: str) -> Attachment:
        async with self._web.get(url, VIDEO_TIMEOUT_S) as answer:
            if _media_type(answer) in _HTML:
                raise BadPicture("The URL leads to a player, not to a video.")
            return await self._store_video(answer)

    async def _store_video(self, answer: Answer) -> Attachment:
        """Store a video without its metadata. Its content decides the type, not its header."""
        limit = min(MAX_VIDEO_BYTES, self._world.settings.media.file_bytes)
        blob, content = await self._world.pictures.store(answer.chunks, limit)
        if answer.is_truncated() or not content or content.content_type not in _VIDEO_EXTENSIONS:
            raise BadPicture("The file is not a complete video.")
        return self._attachment(blob, content)

    async def _store(self, chunks: AsyncIterator[bytes], *, small: bool) -> Attachment:
        """Store a picture without its metadata. `small` reduces it to the size that is shown."""
        side = PICTURE_SIDE if small else None
        blob, content = await self._world.pictures.clean(
            chunks, MAX_IMAGE_BYTES, side=side, turn=self._picture_turn
        )
        return self._attachment(blob, content)

    def _attachment(self, blob: Blob, content: FileContent) -> Attachment:
        world, kind = self._world, content.content_type or ""
        ending = _VIDEO_EXTENSIONS.get(kind) or kind.partition("/")[2]
        file = Attachment(
            id=0,
            filename=f"preview.{ending}",
            size=blob.size,
            blob=blob.hash,
            **content_of(content),
        )
        if not world.settings.media.takes(file.filename, file.content_type):
            raise BadPicture("This server does not allow files of this type.")
        return file


def _media_type(answer: Answer) -> str:
    return answer.content_type.partition(";")[0].strip().lower()


def _embed_type(url: str, page: Page, picture: Attachment | None, video: Attachment | None) -> str:
    is_animated = picture is not None and picture.animated
    if video is not None:
        is_loop = is_animated and (video.duration_ms or 0) <= MAX_LOOP_MS
        return "gifv" if is_loop or _GIF_URL.match(url) else "video"
    if is_animated and (page.is_clip or _GIF_URL.match(url)):
        return "image"
    return "article" if picture and (page.large or is_animated) else "link"


async def _head(chunks: AsyncIterator[bytes]) -> bytes:
    """Return the beginning of a page, up to its `<body>` if that comes early enough."""
    data = bytearray()
    async for chunk in chunks:
        start = max(len(data) - 6, 0)
        data += chunk
        if len(data) >= PAGE_BYTES or _BODY.search(data, start):
            break
    return bytes(data[:PAGE_BYTES])
