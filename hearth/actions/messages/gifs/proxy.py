"""Downloads the external GIFs that the picker shows. Unreferenced blobs are collected later."""

import asyncio

from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.previews.unfurl import HOURLY_FETCHES_PER_USER
from hearth.core.caches import BoundedDict
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.previews.embeds import LinkPreview
from hearth.runtime.runtime import Runtime

CACHE_TTL_S = 3 * 3600
"""Must be shorter than `BLOB_GRACE_S`, after which the blob may be collected."""

RETRY_AFTER_S = 30
MAX_CACHED = 2000


class CachingGifProxy:
    """Implements the `GifProxy` port. Concurrent requests for a URL share one download."""

    def __init__(self, runtime: Runtime, reader: PreviewFetcher) -> None:
        self._runtime, self._reader = runtime, reader
        self._downloads = BoundedDict[str, tuple[float, asyncio.Task[LinkPreview | None]]](
            MAX_CACHED
        )

    async def fetch(self, url: str, user_id: int | None) -> Attachment | None:
        runtime, now = self._runtime, self._runtime.clock.now()
        if (direct := runtime.settings.direct_gifs) and direct.is_gif(url):
            return None  # The URL was signed in proxy mode.
        expires, download = self._downloads.get(url, (0.0, None))
        if download is None or now >= expires:
            if user_id and await runtime.counters.use(
                runtime.counters.previews, f"gifs {user_id}", HOURLY_FETCHES_PER_USER, now
            ):
                return None
            expires = now + CACHE_TTL_S
            download = runtime.tasks.start(self._reader.fetch(url), name="gif")
            self._downloads[url] = expires, download
        preview = await asyncio.shield(download)
        if preview is None and url in self._downloads:
            self._downloads[url] = min(expires, now + RETRY_AFTER_S), download
        return preview and (preview.video or preview.picture)
