"""Adds link previews and copies of embed images to stored messages, in the background.

The server reads each page once, and readers get everything from the server. A preview that fails or
is lost in a crash is not made up for: the link still works.
"""

import asyncio
import logging
import re
from urllib.parse import urldefrag, urlsplit

from msgspec.structs import replace

from hearth.actions.messages.attachments import delete_files, require_room, rows_of_message
from hearth.actions.messages.page_reader import PageReader
from hearth.actions.messages.reading import load_named, message_of, referenced_by
from hearth.core.embed_images import add_image_copies, missing_images
from hearth.core.errors import Refused
from hearth.core.events.messages import MessageUpdate
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import WEB, url_problem
from hearth.core.models.messages import Message
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P, resolve
from hearth.core.ports.helpers import NoHelper
from hearth.core.ports.message_log import Entry, Kind, Missing
from hearth.core.previews import Preview, missing_previews, with_previews
from hearth.core.record import encode
from hearth.world.home import Home
from hearth.world.scopes import InChannel
from hearth.world.world import World

logger = logging.getLogger(__name__)

MOST_WAITING = 100
"""Maximum messages that wait for previews, for each node that reads. Further ones get none."""

KEEP_S, FAILED_S = 1800.0, 120.0
"""Time for which the preview of a page is used again, and for which a failed page is left alone."""

MOST_KEPT = 1000
"""Maximum pages whose previews are remembered."""

PAGES_OF_PERSON, PAGES_OF_HOST = 120, 600
"""Maximum pages that are read in an hour for one author, and from one host."""

_DISCORD = re.compile(r"https://(\w+\.)?discord(app)?\.com/channels/")

_Images = dict[str, Attachment]
"""Copies of embed images, by the URL of their original."""


def _files_of(previews: list[Preview], images: _Images) -> list[Attachment]:
    files = [file for preview in previews for file in (preview.picture, preview.video) if file]
    return [*files, *images.values()]


def _text_only(previews: list[Preview]) -> list[Preview]:
    embeds = (replace(preview.embed, type="link") for preview in previews)
    return [Preview(embed) for embed in embeds if embed.title or embed.description]


class LinkPreviews:
    """Reads the pages behind links. One for each process; `add` is `World.preview_links`."""

    def __init__(self, world: World, reader: PageReader) -> None:
        self._world = world
        self._reader = reader
        self.waiting = 0
        """Messages whose links are being read."""
        self._known: dict[str, tuple[float, asyncio.Task[Preview | None]]] = {}
        """Pages by their URL, each with the time at which it is read again."""

    def add(self, home: Home, message: Message) -> None:
        """Start to read the links and embed images that a message lacks. Returns at once."""
        urls = [url for url in missing_previews(message) if not self._is_here(url)]
        image_urls = [url for url in missing_images(message) if not self._is_here(url)]
        if not (urls or image_urls) or self._is_full() or not self._may_embed(home, message):
            return
        self.waiting += 1
        work = self._add(home, message, urls, image_urls)
        self._world.tasks.start(work, name=f"previews-{message.id}")

    async def picture(self, url: str, author_id: int) -> bytes | None:
        """Return the blob of the picture at a URL, or None. This is `Webhooks.download`."""
        if url_problem(url, WEB) or self._is_here(url) or self._is_full():
            return None
        preview = await self._preview(url, author_id)
        return None if preview is None or preview.picture is None else preview.picture.blob

    def _is_full(self) -> bool:
        return self.waiting >= MOST_WAITING * self._world.helpers.node_count()

    def _is_here(self, url: str) -> bool:
        """Return whether a link leads to a place in Hearth. The client shows these as cards."""
        return url.startswith(self._world.settings.origin + "/") or _DISCORD.match(url) is not None

    def _may_embed(self, home: Home, message: Message) -> bool:
        snapshot = home.snapshot
        if snapshot is None:
            return False
        author = snapshot.members.get(message.author_id)
        channel = snapshot.channel(message.channel_id)
        if channel is None:
            return False
        setting = snapshot.channels[channel.parent_id or 0] if channel.is_thread else channel
        if not setting.link_previews:
            return False
        if author is None:
            return message.by_webhook
        return bool(resolve(snapshot, author, channel, self._world.wall_ms()) & P.EMBED_LINKS)

    async def _add(
        self, home: Home, message: Message, urls: list[str], image_urls: list[str]
    ) -> None:
        try:
            reads = (self._preview(url, message.author_id) for url in (*urls, *image_urls))
            found = [
                preview and self._with_file(preview) for preview in await asyncio.gather(*reads)
            ]
            previews = [preview for preview in found[: len(urls)] if preview is not None]
            images = {
                url: preview.picture
                for url, preview in zip(image_urls, found[len(urls) :], strict=True)
                if preview and preview.picture and preview.embed.type == "image"
            }
            if not await self._has_room(home, message, _files_of(previews, images)):
                previews, images = _text_only(previews), {}
            if previews or images:
                await self._show(message, previews, images)
        finally:
            self.waiting -= 1

    async def _has_room(self, home: Home, message: Message, files: list[Attachment]) -> bool:
        """Return whether files fit into the storage quotas, which they count against."""
        guild = home.snapshot and home.snapshot.guild
        try:
            if size := sum(file.size for file in files):
                await require_room(self._world, guild and guild.id, message.author_id, size)
        except Refused:
            return False
        return True

    async def _show(self, message: Message, previews: list[Preview], images: _Images) -> None:
        """Add previews and images to a message, unless it has changed or gone meanwhile."""
        world, files = self._world, _files_of(previews, images)
        try:
            if files:
                rows = rows_of_message(None, message.channel_id, message.author_id, files)
                await world.write(rows)
            kept = {file.id for file in (await self._edit(message, previews, images)).attachments}
        except (Refused, Missing) as gone:
            logger.debug("previews not shown message=%d reason=%s", message.id, gone)
            kept = set[int]()
        await delete_files(world, [file for file in files if file.id not in kept])

    async def _edit(self, message: Message, previews: list[Preview], images: _Images) -> Message:
        """Edit a message as the server, without a mark for readers; return it as it is now."""
        world, params = self._world, {"channel_id": message.channel_id}
        home = await world.home(await InChannel.place(world, SYSTEM, params))
        here = InChannel(world, home, SYSTEM, params)
        here.admit()
        before = message_of(here, message.id)
        await load_named(world, [before, referenced_by(here, before)])
        # Read the message again, because of other edits. Nothing awaits from here to `post`.
        before = message_of(here, message.id)
        after = add_image_copies(with_previews(before, previews), images)
        if after != before:
            entry = Entry(Kind.UPDATE, after.channel_id, after.id, encode(after))
            await world.post(home, entry, MessageUpdate(after, referenced_by(here, after)))
        return after

    def _with_file(self, preview: Preview) -> Preview:
        """Return a preview whose picture and video are new files. Each message has its own."""
        picture, video = (
            file and replace(file, id=self._world.make_id())
            for file in (preview.picture, preview.video)
        )
        return Preview(preview.embed, picture, video)

    async def _preview(self, link: str, author_id: int) -> Preview | None:
        """Return the preview of a link, from memory if its page was read a short time ago."""
        try:
            url = urldefrag(link).url  # Links to places in one page share its request.
        except ValueError:
            return None  # The text only looks like a link.
        preview = await self._page(url, author_id)
        return preview and replace(preview, embed=replace(preview.embed, url=link))

    async def _page(self, url: str, author_id: int) -> Preview | None:
        now = self._world.clock.now()
        again, task = self._known.get(url, (0.0, None))
        if task is None or now >= again:
            if not self._has_quota(url, author_id, now):
                return None
            task = self._world.tasks.start(self._read(url), name="preview")
            self._known.pop(url, None)
            self._known[url] = now + KEEP_S, task
            if len(self._known) > MOST_KEPT:
                del self._known[next(iter(self._known))]
        return await asyncio.shield(task)

    def _has_quota(self, url: str, author_id: int, now: float) -> bool:
        scale = max(1.0, self._world.settings.scale)
        try:
            host = urlsplit(url).hostname
        except ValueError:
            return False  # The text only looks like a link.
        pages = self._world.counters.previews
        return not (
            pages.use(author_id, 1, int(PAGES_OF_PERSON * scale), now)
            or pages.use(host, 1, int(PAGES_OF_HOST * scale), now)
        )

    async def _read(self, url: str) -> Preview | None:
        """Read a page; return None if it has nothing to show."""
        try:
            preview = await self._world.helpers.preview(url)
        except NoHelper:
            preview = await self._reader.read(url)
        if preview is None and url in self._known:
            self._known[url] = self._world.clock.now() + FAILED_S, self._known[url][1]
        return preview
