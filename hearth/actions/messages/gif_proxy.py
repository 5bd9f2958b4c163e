"""Downloads the external GIFs that the picker shows. Unreferenced blobs are collected later."""

import asyncio

from hearth.actions.messages.page_reader import PageReader
from hearth.actions.messages.previews import PAGES_OF_PERSON
from hearth.core.models.attachments import Attachment
from hearth.core.previews import Preview
from hearth.world.world import World

CACHE_TTL_S = 3 * 3600
"""Must be shorter than `collection.GRACE_S`, after which the blob may be gone."""

RETRY_AFTER_S = 30
MAX_CACHED = 2000


class CachingGifProxy:
    """Implements the `GifProxy` port. Concurrent requests for a URL share one download."""

    def __init__(self, world: World, reader: PageReader) -> None:
        self._world, self._reader = world, reader
        self._downloads: dict[str, tuple[float, asyncio.Task[Preview | None]]] = {}

    async def fetch(self, url: str, user_id: int | None) -> Attachment | None:
        """See the port."""
        world, now = self._world, self._world.clock.now()
        expires, download = self._downloads.get(url, (0.0, None))
        if download is None or now >= expires:
            if user_id and world.counters.previews.use(f"gifs {user_id}", 1, PAGES_OF_PERSON, now):
                return None
            expires = now + CACHE_TTL_S
            download = world.tasks.start(self._reader.read(url), name="gif")
            self._downloads[url] = expires, download
            if len(self._downloads) > MAX_CACHED:
                del self._downloads[next(iter(self._downloads))]
        preview = await asyncio.shield(download)
        if preview is None and url in self._downloads:
            self._downloads[url] = min(expires, now + RETRY_AFTER_S), download
        return preview and (preview.video or preview.picture)
