"""Converts pages of foreign messages, and copies their files, stickers and webhook avatars."""

import asyncio
import re
from collections.abc import Mapping, Sequence, Set
from itertools import count
from typing import NamedTuple
from urllib.parse import unquote

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports.converter import (
    AuthorResolver,
    ImportConverter,
    build_asset,
    min_future_id,
)
from hearth.actions.imports.link_rewriting import rewrite_links
from hearth.actions.messages.files.assets import asset_type
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.files.voice_messages import is_waveform
from hearth.actions.messages.pages.index import build_entry
from hearth.core.bots.components.forms import MAX_COMPONENTS
from hearth.core.commits import Entity
from hearth.core.guilds.channels import TEXT_CHANNELS, Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignMessage,
    ForeignSticker,
    ForeignUser,
)
from hearth.core.imports.messages import (
    NO_MEDIA,
    ImportedMessageBuilder,
    MessageMedia,
    attachment_key,
    derive_id,
    has_supported_type,
    is_spoiler,
    is_webhook_message,
    referenced_users,
    unwrap_forward,
)
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.rich_content import find_image_urls
from hearth.core.imports.sanitize import sanitize_text, valid_id
from hearth.core.imports.structure import LOTTIE
from hearth.core.messages.characters import (
    MAX_CHARACTER_NAME_LENGTH,
    PostedCharacter,
    is_reserved_name,
)
from hearth.core.messages.embeds import ATTACHMENT_SCHEME, MAX_EMBEDS
from hearth.core.messages.erasure.redaction import as_copy
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import MAX_ATTACHMENTS, Attachment, Upload
from hearth.core.messages.files.filenames import clean_title, file_title, url_filename
from hearth.core.messages.files.media_headers import media_fields
from hearth.core.messages.forwards import Forward
from hearth.core.messages.log import LogEntry
from hearth.core.messages.models import Message, MessageType, WebhookOrigin
from hearth.core.messages.moves import import_location
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.text.markdown_writer import escape

MAX_EMBEDDED_FILES = 50
"""Maximum number of files in one message's embeds and components."""

MAX_STICKERS = 3

_MAX_FILE_TEXT_LENGTH = 1024
"""Maximum length of the name or the description of a file."""


class ConvertedPage(Struct):
    """Converted messages. Store `rows` first, then the messages, then their `marks` and pins."""

    messages: list[Message] = []
    marks: list[LogEntry] = []
    rows: list[Entity] = []


class _SupportedPage(NamedTuple):
    """A channel's importable messages, and the metadata of those that are forwards."""

    channel: Channel
    messages: list[ForeignMessage]
    forwards: dict[int, Forward | None]


async def convert_page(
    converter: ImportConverter,
    channel: Channel,
    page: Sequence[ForeignMessage],
    authors: AuthorResolver,
) -> ConvertedPage:
    """Convert a page of messages. The result is deterministic, so retries are safe."""
    (converted,) = await convert_pages(converter, [(channel, page)], authors)
    return converted


async def convert_pages(
    converter: ImportConverter,
    pages: Sequence[tuple[Channel, Sequence[ForeignMessage]]],
    authors: AuthorResolver,
) -> list[ConvertedPage]:
    """Convert pages of different channels, and resolve all their users at once."""
    runtime = converter.runtime
    supported = [_filter_supported(converter, channel, page) for channel, page in pages]
    users = [user for page in supported for user in _list_users(page.messages)]
    await runtime.load.yield_if_due()
    user_ids, excluded = await authors(users)
    await runtime.load.yield_if_due()
    return [await _convert_supported(converter, page, user_ids, excluded) for page in supported]


def _list_users(messages: Sequence[ForeignMessage]) -> list[ForeignUser]:
    users = [message.author for message in messages if not is_webhook_message(message)]
    for message in messages:
        if (
            message.mentions
            or message.reactions
            or message.voters
            or message.interaction
            or message.page
            or "<@" in message.content
        ):
            users += referenced_users(message)
    return users


async def _convert_supported(
    converter: ImportConverter,
    page: _SupportedPage,
    user_ids: Mapping[int, int],
    excluded: Set[int],
) -> ConvertedPage:
    runtime, losses = converter.runtime, converter.losses
    channel, foreign, forwards = page
    snapshot = (await runtime.load_aggregate(converter.guild_id)).snapshot
    if snapshot is None:
        raise ImportSourceError("community_deleted")
    builder = ImportedMessageBuilder(
        channel=channel,
        user_ids=user_ids,
        max_length=runtime.settings.limits.import_length,
        excluded=excluded,
        roles=snapshot.roles,
        threads=await _find_thread_starters(converter, channel, foreign),
        pins=len(await runtime.log.pins(channel.id))
        if any(message.pinned for message in foreign)
        else 0,
        wall_ms=runtime.wall_ms(),
        losses=losses,
    )
    result = ConvertedPage(marks=builder.marks)
    copier = _MediaCopier(converter, snapshot, channel, user_ids)
    importable = [
        message
        for message in foreign
        if message.author.id not in excluded or is_webhook_message(message)
    ]
    losses.add("author_stays_out", count=len(foreign) - len(importable))
    parts = await copier.copy_page(
        [
            message
            for message in importable
            if not _is_plain(message, runtime.settings.limits.import_length)
        ],
        forwards,
    )
    for message in importable:
        await runtime.load.yield_if_due()
        message = await rewrite_links(converter, channel, message, parts)
        if (record := builder.build(message, parts.get(message.id, NO_MEDIA))) is not None:
            result.messages.append(record)
            if record.attachments or record.poll or record.reference or record.embeds:
                result.rows += build_rows(record)
            if message.former_channel_ids is not None:
                result.rows.append(import_location(record, message.former_channel_ids))
            if record.page is not None:
                result.rows.append(build_entry(converter.guild_id, record))
    result.rows += builder.versions
    result.rows += copier.assets.values()
    if result.messages and result.messages[0].type == MessageType.THREAD_STARTER_MESSAGE:
        # This message opens the thread, and is not counted.
        counts = await runtime.metadata.thread_counts([channel.id])
        result.rows += [
            replace(c, starter_id=result.messages[0].id) for c in counts if not c.last_id
        ]
    return result


def _filter_supported(
    converter: ImportConverter, channel: Channel, page: Sequence[ForeignMessage]
) -> _SupportedPage:
    losses, supported, forwards = (
        converter.losses,
        dict[int, ForeignMessage](),
        dict[int, Forward | None](),
    )
    for message in page:
        if valid_id(message.id) is None:
            losses.add("id_invalid", channel.name)
        elif channel.type not in TEXT_CHANNELS:
            losses.add("message_invalid", channel.name)
        elif message.id in supported:
            losses.add("id_repeated", channel.name)
        elif not has_supported_type(message):
            losses.add("message_type_unknown", channel.name)
        elif message.message_snapshots:
            supported[message.id], forwards[message.id] = unwrap_forward(message, losses)
        else:
            supported[message.id] = message
    return _SupportedPage(channel, list(supported.values()), forwards)


async def _find_thread_starters(
    converter: ImportConverter, channel: Channel, foreign: Sequence[ForeignMessage]
) -> set[int]:
    """Return the messages that started a public thread. Such a thread shares the message's ID."""
    if channel.is_thread:
        return set()
    threads = await converter.runtime.metadata.threads(
        converter.guild_id, [message.id for message in foreign]
    )
    return {
        thread.id
        for thread in (message.channel for message in threads)
        if thread.parent_id == channel.id and thread.type != ChannelType.PRIVATE_THREAD
    }


def _is_plain(foreign: ForeignMessage, max_length: int) -> bool:
    extras = foreign.attachments or foreign.embeds or foreign.components or foreign.sticker_items
    extras = extras or foreign.emojis or foreign.application_id or foreign.character
    return not (
        extras
        or foreign.webhook_id
        or foreign.message_snapshots
        or len(foreign.content) > max_length
    )


def build_rows(message: Message) -> list[Entity]:
    """Return the SQL rows that belong to a converted message."""
    id, channel_id, poll = message.id, message.channel_id, message.poll
    rows: list[Entity] = [*attachment_rows(id, channel_id, message.author_id, message.attachments)]
    if poll is not None and poll.counts is None:
        rows.append(OpenPoll(message_id=id, channel_id=channel_id, ends_at_ms=poll.ends_at_ms))
    rows += filter(None, [as_copy(message)])
    return rows


class _MediaCopier:
    """Copies the media referenced by a page of messages, avoiding ID conflicts."""

    def __init__(
        self,
        converter: ImportConverter,
        snapshot: Snapshot,
        channel: Channel,
        user_ids: Mapping[int, int],
    ) -> None:
        self._converter, self._losses = converter, converter.losses
        self._snapshot, self._channel, self._user_ids = snapshot, channel, user_ids
        self._file_ids: set[int] = set()
        self._webhook_ids: dict[int, int] = {}
        self._avatars: dict[tuple[int, str | None], str | None] = {}
        self.assets: dict[str, Asset] = {}

    async def copy_page(
        self, page: Sequence[ForeignMessage], forwards: Mapping[int, Forward | None]
    ) -> dict[int, MessageMedia]:
        """Store the messages' files, and return their media by message ID."""

        async def copy(foreign: ForeignMessage) -> MessageMedia:
            async with self._converter.copy_limit:
                return await self._copy_message(foreign, forwards.get(foreign.id))

        tasks = {message.id: asyncio.create_task(copy(message)) for message in page}
        try:
            return {id: await task for id, task in tasks.items()}
        finally:
            for task in tasks.values():
                task.cancel()
            await asyncio.gather(*tasks.values(), return_exceptions=True)

    async def _copy_message(self, foreign: ForeignMessage, forward: Forward | None) -> MessageMedia:
        files = await self._copy_files(foreign)
        parts = MessageMedia(
            await self._build_via(foreign) if is_webhook_message(foreign) else None, forward, files
        )
        if len(foreign.content) > self._converter.runtime.settings.limits.import_length:
            self._losses.add("message_cut", self._channel.name)
            full_text = sanitize_text(foreign.content).encode()
            if upload := await self._converter.copy_file("message.txt", full_text, None):
                files["whole text"] = await self._build_attachment(foreign, 0, upload)
        for sticker_item in foreign.sticker_items[:MAX_STICKERS]:
            name = self._losses.clean_name(sticker_item.name, 30, "sticker")
            if (guild_sticker := self._snapshot.stickers.get(sticker_item.id)) is not None:
                parts.stickers += (
                    StickerItem(
                        id=guild_sticker.id, name=name, format_type=guild_sticker.format_type
                    ),
                )
            elif upload := await self._copy_sticker(sticker_item, name):
                files[f"sticker {sticker_item.id}"] = await self._build_attachment(
                    foreign, 0, upload
                )
            else:
                self._losses.add("sticker_as_name", name)
                parts.names += (f"[{escape(name)}]",)
        if (
            parts.via is None
            and foreign.application_id
            and foreign.application_id != foreign.author.id
        ):
            application_id = await self._allocate_webhook_id(foreign.application_id)
            parts.via = WebhookOrigin(application_id, application_id)
        if foreign.character is not None and parts.via is None:
            author_id = self._user_ids[foreign.author.id]
            parts.character = await self._build_character(foreign.character, author_id)
        await self._copy_emojis(foreign)
        return parts

    async def _copy_emojis(self, foreign: ForeignMessage) -> None:
        """Copy images for emojis that the guild does not have: deleted and external ones."""
        converter, runtime = self._converter, self._converter.runtime
        for emoji in foreign.emojis[:MAX_EMBEDDED_FILES]:
            path, id = f"emojis/{emoji.id}", emoji.id or 0
            if (
                id in converter.own_emoji_ids
                or path in self.assets
                or not 0 < id < min_future_id(runtime)
            ):
                continue
            if await runtime.metadata.asset(path) is None and (
                image := await converter.copy_image(emoji.url, emoji.name or "")
            ):
                asset = build_asset(path, image, guild_id=converter.guild_id)
                self.assets[path] = replace(asset, hash=None)

    # Files

    async def _copy_files(self, foreign: ForeignMessage) -> dict[str, Attachment]:
        """Copy a message's attachments and images, and return them by URL."""
        images = find_image_urls(
            [*foreign.embeds[:MAX_EMBEDS], *foreign.components[:MAX_COMPONENTS]]
        )
        embedded_urls = {url for url, _ in images}
        files: dict[str, Attachment] = {}
        listed = 0
        for position, file in enumerate(foreign.attachments):
            names = [
                f"{ATTACHMENT_SCHEME}{file.id}",
                f"{ATTACHMENT_SCHEME}{file.filename}",
                file.url or "",
            ]
            listed += embedded_urls.isdisjoint(names)
            if listed > MAX_ATTACHMENTS or position >= MAX_ATTACHMENTS + MAX_EMBEDDED_FILES:
                self._losses.add("too_many_files", file.filename)
            elif upload := await self._copy_attachment(file):
                result = await self._build_attachment(foreign, file.id, upload)
                result = self._with_file_metadata(result, file)
                for name in (attachment_key(position), *names):
                    files.setdefault(name, result)
        for url, source_url in [image for image in images if image[1]][:MAX_EMBEDDED_FILES]:
            if url not in files and source_url not in files:
                name = unquote(re.split(r"[/\\]", (url or source_url).partition("?")[0])[-1])
                if upload := await self._converter.copy_file(
                    _sanitize_filename(name), source_url, None
                ):
                    files[source_url] = await self._build_attachment(foreign, 0, upload)
        return files

    async def _copy_attachment(self, foreign: ForeignAttachment) -> Upload | None:
        name = _sanitize_filename(foreign.filename)
        if not foreign.url:
            self._losses.add("file_not_in_source", name)
        elif foreign.size > self._converter.runtime.settings.media.file_bytes:
            self._losses.add("file_too_large", name)
        else:
            return await self._converter.copy_file(name, foreign.url, foreign.content_type)
        return None

    async def _copy_sticker(self, foreign: ForeignSticker, name: str) -> Upload | None:
        """Return the image of a sticker that the guild lacks, to attach it as a file."""
        image = (
            None
            if foreign.format_type == LOTTIE
            else await self._converter.copy_image(foreign.url, name)
        )
        if image is None:
            return None
        blob, content = image
        size = await self._converter.runtime.blobs.size(blob) or 0
        filename = f"{name}.{asset_type(content)}"
        return Upload(part="", filename=filename, blob=blob, size=size, **media_fields(content))

    async def _build_attachment(
        self, message: ForeignMessage, preferred_id: int, upload: Upload
    ) -> Attachment:
        filename = url_filename(upload.filename)
        return Attachment(
            id=await self._allocate_file_id(message.id, preferred_id),
            filename=filename,
            title=file_title(upload.filename, filename),
            size=upload.size,
            blob=upload.blob,
            **media_fields(upload),
        )

    async def _allocate_file_id(self, message_id: int, preferred_id: int) -> int:
        """Return `preferred_id`, or a substitute if it is taken.

        An ID that an earlier attempt used for the same message counts as free.
        """
        runtime, position = self._converter.runtime, (self._channel.id, message_id)
        id, attempts = preferred_id if 0 < preferred_id < min_future_id(runtime) else 0, count()
        while True:
            if id and id not in self._file_ids and self._converter.reserve_file_id(id, position):
                rows = await runtime.metadata.files_by_id([id])
                if all((row.channel_id, row.message_id) == position for row in rows):
                    self._file_ids.add(id)
                    return id
            id = derive_id(
                min(message_id, min_future_id(runtime) - 1), self._channel.id, next(attempts)
            )

    def _with_file_metadata(self, result: Attachment, foreign: ForeignAttachment) -> Attachment:
        result = replace(
            result,
            title=clean_title(sanitize_text((foreign.title or "")[:_MAX_FILE_TEXT_LENGTH]))
            or result.title,
            description=self._losses.clean_text(
                foreign.description, _MAX_FILE_TEXT_LENGTH, result.filename
            ),
        )
        if is_spoiler(foreign):
            bare = result.filename.removeprefix("SPOILER_")
            result = replace(result, filename=url_filename(bare, spoiler=True))
        seconds, is_sound = (
            foreign.duration_secs or 0,
            (result.content_type or "").startswith("audio/"),
        )
        if is_sound and 0 < seconds < 1 << 31 and is_waveform(foreign.waveform):
            return replace(result, duration_ms=round(seconds * 1000), waveform=foreign.waveform)
        return result

    # Webhooks

    async def _build_via(self, foreign: ForeignMessage) -> WebhookOrigin:
        """Return the webhook author of a message, with its per-message name and avatar."""
        id, author = await self._allocate_webhook_id(foreign.webhook_id or 0), foreign.author
        name = self._losses.clean_name(author.username or author.global_name, 80, "Webhook")
        return WebhookOrigin(id, name=name, avatar=await self._get_avatar(id, author, name))

    async def _build_character(
        self, foreign: ForeignUser, author_id: int
    ) -> PostedCharacter | None:
        name = self._losses.clean_name(foreign.username, MAX_CHARACTER_NAME_LENGTH, "")
        (author,) = await self._converter.runtime.metadata.users([author_id])
        if not name or is_reserved_name(name) or author.is_anonymized:
            return None
        # The original may be on this server too, and must not share its avatars with the copy.
        id = derive_id(self._converter.guild_id, foreign.id, author_id)
        character = PostedCharacter(id, name, await self._get_avatar(id, foreign, name))
        if (asset := self.assets.get(character.avatar_path)) is not None:
            self.assets[asset.path] = replace(asset, guild_id=None, user_id=author_id)
        return character

    async def _get_avatar(self, id: int, author: ForeignUser, name: str) -> str | None:
        url = author.avatar_url
        if (id, url) not in self._avatars:
            self._avatars[id, url] = await self._copy_avatar(id, url, name)
        return self._avatars[id, url]

    async def _allocate_webhook_id(self, preferred_id: int) -> int:
        """Return `preferred_id`, or another ID if a user or anything outside the guild has it."""
        if preferred_id not in self._webhook_ids:
            runtime, guild_id = self._converter.runtime, self._converter.guild_id
            id, attempts = preferred_id, count()
            while not 0 < id < min_future_id(runtime) or await runtime.metadata.ids_used_elsewhere(
                guild_id, [id]
            ):
                id = derive_id(guild_id, preferred_id, next(attempts))
            self._webhook_ids[preferred_id] = id
        return self._webhook_ids[preferred_id]

    async def _copy_avatar(self, webhook_id: int, url: str | None, name: str) -> str | None:
        image = await self._converter.copy_image(url, name)
        if image is None:
            return None
        asset = build_asset("", image, guild_id=self._converter.guild_id)
        path = f"avatars/{webhook_id}/{asset.hash}"
        if await self._converter.runtime.metadata.asset(path) is None:
            self.assets[path] = replace(asset, path=path)
        return asset.hash


def _sanitize_filename(name: str) -> str:
    return sanitize_text(name[-_MAX_FILE_TEXT_LENGTH:]) or "file"
