"""Adds link previews and copies of embed images to messages in the background.

The server fetches each page once, so clients never contact the linked site. Previews are best
effort: they are not retried after a failure or a crash.
"""

import asyncio
import logging
import re
from collections import Counter
from contextlib import suppress
from urllib.parse import urldefrag, urlsplit

from msgspec.structs import replace

from hearth.actions.messages.files.attachments import (
    attachment_rows,
    delete_files,
)
from hearth.actions.messages.files.local_links import names_local_object
from hearth.actions.messages.files.quotas import charge_recent_bytes, require_storage_quota
from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
    require_message,
)
from hearth.core.caches import BoundedDict
from hearth.core.errors import ApiError
from hearth.core.messages.embeds import LINK_SCHEMES, url_problem
from hearth.core.messages.events import MessageUpdate
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.previews.embed_images import add_image_copies, missing_images
from hearth.core.messages.previews.embeds import LinkPreview, missing_previews, with_previews
from hearth.core.messages.record import encode_record
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P, resolve_permissions
from hearth.core.ports.errors import StorageError
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope
from hearth.util.fair_queue import on_behalf_of

logger = logging.getLogger(__name__)

MAX_PENDING_MESSAGES, MAX_PENDING_PER_AUTHOR = 400, 100
"""Per node. Messages beyond this backlog get no previews."""

CACHE_TTL_S, FAILURE_TTL_S = 1800.0, 120.0
"""How long successful and failed fetches are cached."""

MAX_CACHED_PAGES = 1000

HOURLY_FETCHES_PER_USER, HOURLY_FETCHES_PER_HOST = 120, 600

_DISCORD_APP_URL = re.compile(r"https://(\w+\.)?discord(app)?\.com/(channels|events|users)/")

_Images = dict[str, Attachment]
"""Copies of embed images, by the URL of their original."""


def _preview_files(previews: list[LinkPreview], images: _Images) -> list[Attachment]:
    files = [file for preview in previews for file in (preview.picture, preview.video) if file]
    return [*files, *images.values()]


def _text_only(previews: list[LinkPreview]) -> list[LinkPreview]:
    embeds = (replace(preview.embed, type="link") for preview in previews)
    return [LinkPreview(embed) for embed in embeds if embed.title or embed.description]


# On a crash: docs/develop/side-effects.md lists the exception.
class LinkUnfurler:
    """Unfurls links.

    There is one per process, and `enqueue` is `Runtime.messages.preview_links`.
    """

    def __init__(self, runtime: Runtime, reader: PreviewFetcher) -> None:
        self._runtime = runtime
        self._reader = reader
        self.pending = Counter[int]()
        """Messages whose links are being read, by author."""
        self._cache = BoundedDict[str, tuple[float, asyncio.Task[LinkPreview | None]]](
            MAX_CACHED_PAGES
        )
        """Expiry time and fetch task by URL."""

    def enqueue(self, aggregate: Aggregate, message: Message) -> None:
        """Start fetching a message's missing previews and embed images in the background."""
        urls = [url for url in missing_previews(message) if not self._is_internal_url(url)]
        image_urls = [url for url in missing_images(message) if not self._is_internal_url(url)]
        if not (urls or image_urls) or self._is_full(message.writer_id):
            return
        if not self._can_embed(aggregate, message):
            return
        self.pending[message.writer_id] += 1
        work = self._unfurl(aggregate, message, urls, image_urls)
        with on_behalf_of(message.writer_id, aggregate.id):
            self._runtime.tasks.start(work, name=f"previews-{message.id}")

    async def fetch_image(self, url: str, author_id: int) -> bytes | None:
        """Return the blob hash of the image at a URL, or None. Used for webhook avatars."""
        if url_problem(url, LINK_SCHEMES) or self._is_internal_url(url) or self._is_full(author_id):
            return None
        preview = await self._get_preview(url, author_id)
        return None if preview is None or preview.picture is None else preview.picture.blob

    def _is_full(self, author_id: int) -> bool:
        has_backlog = self.pending[author_id] >= MAX_PENDING_PER_AUTHOR
        return has_backlog or self.pending.total() >= MAX_PENDING_MESSAGES

    def _is_internal_url(self, url: str) -> bool:
        """Return whether a link points into Hearth. The client renders these itself."""
        return (
            url.startswith(self._runtime.settings.origin + "/")
            or _DISCORD_APP_URL.match(url) is not None
        )

    def _can_embed(self, aggregate: Aggregate, message: Message) -> bool:
        snapshot = aggregate.snapshot
        if snapshot is None:
            return False
        author = snapshot.members.get(message.writer_id)
        channel = snapshot.channel(message.channel_id)
        if channel is None:
            return False
        setting = snapshot.channels[channel.parent_id or 0] if channel.is_thread else channel
        if not setting.link_previews:
            return False
        if author is None:
            return message.by_webhook
        return bool(
            resolve_permissions(snapshot, author, channel, self._runtime.wall_ms()) & P.EMBED_LINKS
        )

    async def _unfurl(
        self, aggregate: Aggregate, message: Message, urls: list[str], image_urls: list[str]
    ) -> None:
        try:
            reads = (self._get_preview(url, message.writer_id) for url in (*urls, *image_urls))
            found = [
                preview and self._with_new_file_ids(preview)
                for preview in await asyncio.gather(*reads)
            ]
            previews = [preview for preview in found[: len(urls)] if preview is not None]
            images = {
                url: preview.picture
                for url, preview in zip(image_urls, found[len(urls) :], strict=True)
                if preview and preview.picture and preview.embed.type == "image"
            }
            if not await self._fits_storage_quota(
                aggregate, message, _preview_files(previews, images)
            ):
                previews, images = _text_only(previews), {}
            if previews or images:
                await self._attach_previews(message, previews, images)
        finally:
            self.pending -= Counter([message.writer_id])

    async def _fits_storage_quota(
        self, aggregate: Aggregate, message: Message, files: list[Attachment]
    ) -> bool:
        """Return whether files fit into the storage quotas, which they count against."""
        guild = aggregate.snapshot and aggregate.snapshot.guild
        try:
            if size := sum(file.size for file in files):
                await require_storage_quota(
                    self._runtime, guild and guild.id, message.author_id, size
                )
        except ApiError:
            return False
        return True

    async def _attach_previews(
        self, message: Message, previews: list[LinkPreview], images: _Images
    ) -> None:
        """Add previews and images to a message, unless it has changed or gone meanwhile."""
        runtime, files = self._runtime, _preview_files(previews, images)
        try:
            if files:
                rows = attachment_rows(None, message.channel_id, message.author_id, files)
                await runtime.write(rows)
            used_ids = {
                file.id
                for file in (await self._update_message(message, previews, images)).attachments
            }
        except (ApiError, EntryNotFoundError) as error:
            logger.debug("previews not attached message=%d reason=%s", message.id, error)
            used_ids = set[int]()
        await delete_files(runtime, [file for file in files if file.id not in used_ids])

    async def _update_message(
        self, message: Message, previews: list[LinkPreview], images: _Images
    ) -> Message:
        """Update a message without marking it as edited, and return the result."""
        runtime, params = self._runtime, {"channel_id": message.channel_id}
        aggregate = await runtime.load_aggregate(await ChannelScope.locate(runtime, SYSTEM, params))
        runtime.require_led(aggregate)
        scope = ChannelScope(runtime, aggregate, SYSTEM, params)
        scope.authorize()
        before = await load_message(scope, message.id)
        await load_message_users(runtime, [before, get_referenced_message(scope, before)])
        # Reload in case of a concurrent edit. Do not await between here and the append.
        before = require_message(scope, message.id)
        after = add_image_copies(with_previews(before, previews), images)
        if after != before:
            entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
            await runtime.append(
                aggregate, entry, MessageUpdate(after, get_referenced_message(scope, after))
            )
        return after

    def _with_new_file_ids(self, preview: LinkPreview) -> LinkPreview:
        """Return a preview whose image and video are new files. Each message has its own."""
        image, video = (
            file and replace(file, id=self._runtime.make_id())
            for file in (preview.picture, preview.video)
        )
        return LinkPreview(preview.embed, image, video)

    async def _get_preview(self, link: str, author_id: int) -> LinkPreview | None:
        """Return a link's preview, from the cache if possible."""
        try:
            url = urldefrag(link).url  # Links that differ only by fragment share a request.
        except ValueError:
            return None  # The text only looks like a link.
        if await names_local_object(self._runtime, url):
            return None  # Discord must not learn an invite code or a signature.
        if (direct := self._runtime.settings.direct_gifs) and direct.is_gif(url):
            return LinkPreview(direct.embed(link))
        preview = await self._fetch_cached(url, author_id)
        return preview and replace(preview, embed=replace(preview.embed, url=link))

    async def _fetch_cached(self, url: str, author_id: int) -> LinkPreview | None:
        now = self._runtime.clock.now()
        expires_at, task = self._cache.get(url, (0.0, None))
        if task is None or now >= expires_at:
            if not await self._has_quota(url, author_id, now):
                return None
            # Another message may have started the request in the meantime.
            expires_at, task = self._cache.get(url, (0.0, None))
        if task is None or now >= expires_at:
            task = self._runtime.tasks.start(self._fetch(url, author_id), name="preview")
            self._cache[url] = now + CACHE_TTL_S, task
        return await asyncio.shield(task)

    async def _has_quota(self, url: str, author_id: int, now: float) -> bool:
        scale = max(1.0, self._runtime.settings.scale)
        try:
            host = urlsplit(url).hostname
        except ValueError:
            return False  # The text only looks like a link.
        try:
            await charge_recent_bytes(self._runtime, author_id, 0)
        except (ApiError, StorageError):
            return False
        use, pages = self._runtime.counters.use, self._runtime.counters.previews
        return not (
            await use(pages, author_id, int(HOURLY_FETCHES_PER_USER * scale), now)
            or await use(pages, host, int(HOURLY_FETCHES_PER_HOST * scale), now)
        )

    async def _fetch(self, url: str, author_id: int) -> LinkPreview | None:
        """Read a page; return None if it has nothing to show."""
        preview = await self._reader.fetch(url)
        if preview is not None:
            size = sum(file.size for file in _preview_files([preview], {}))
            with suppress(StorageError):
                await charge_recent_bytes(self._runtime, author_id, size, is_stored=True)
        self._runtime.jobs.completed["preview"] += 1
        if preview is None and url in self._cache:
            self._cache[url] = self._runtime.clock.now() + FAILURE_TTL_S, self._cache[url][1]
        return preview
