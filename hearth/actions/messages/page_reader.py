"""Reads the page behind a link, and stores its picture."""

import asyncio
import logging
import re
from collections.abc import AsyncIterator

from msgspec import UNSET
from msgspec.structs import replace

from hearth.core.media import content_of
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import EmbedObject, EmbedProviderObject
from hearth.core.ports.blobs import NoBlob, TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.core.ports.web import Answer, NotConnected, Unreachable, Web
from hearth.core.previews import Preview
from hearth.world.world import World

logger = logging.getLogger(__name__)

PAGE_BYTES = 512 << 10
"""Maximum bytes that are read of a page. Title and picture stand at its beginning."""

PICTURE_BYTES = 8 << 20
"""Maximum size of a picture. Larger ones are left out."""

PICTURE_SIDE = 800
"""Maximum width and height of the picture of a page, in pixels. It is stored in this size."""

AT_ONCE = 16
"""Maximum pages that are read at the same time."""

_HTML = ("text/html", "application/xhtml+xml")
_BODY = re.compile(rb"<body[\s>]", re.IGNORECASE)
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
        async with self._web.get(url) as answer:
            kind = answer.content_type.partition(";")[0].strip().lower()
            if kind.startswith("image/"):
                picture = await self._store(answer, small=False)
                return Preview(EmbedObject(type="image", url=url), picture)
            if kind not in _HTML:
                return None
            head = await _head(answer.chunks)
        async with self._picture_turn:
            page = await self._world.pictures.page(head, answer.content_type, answer.url)
        picture = await self._picture(page.picture, page.picture_text) if page.picture else None
        if not (page.title or page.description or picture):
            return None
        embed = EmbedObject(
            type="article" if page.large and picture else "link",
            url=url,
            title=page.title or UNSET,
            description=page.description or UNSET,
            color=UNSET if page.color is None else page.color,
            provider=EmbedProviderObject(name=page.site) if page.site else UNSET,
        )
        return Preview(embed, picture)

    async def _picture(self, url: str, description: str) -> Attachment | None:
        """Return the picture of a page, or None if it cannot be shown."""
        try:
            async with self._web.get(url) as answer:
                picture = await self._store(answer, small=True)
        except _FAILURES as failure:
            if self._strict and isinstance(failure, StorageFull):
                raise
            logger.debug("no picture reason=%s", type(failure).__name__)
            return None
        return replace(picture, description=description or None)

    async def _store(self, answer: Answer, *, small: bool) -> Attachment:
        """Store a picture without its metadata. `small` reduces it to the size that is shown."""
        world = self._world
        side = PICTURE_SIDE if small else None
        blob, content = await world.pictures.clean(
            answer.chunks, PICTURE_BYTES, side=side, turn=self._picture_turn
        )
        ending = (content.content_type or "").partition("/")[2]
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


async def _head(chunks: AsyncIterator[bytes]) -> bytes:
    """Return the beginning of a page, up to its `<body>` if that comes early enough."""
    data = bytearray()
    async for chunk in chunks:
        start = max(len(data) - 6, 0)
        data += chunk
        if len(data) >= PAGE_BYTES or _BODY.search(data, start):
            break
    return bytes(data[:PAGE_BYTES])
