"""Converts pages of foreign messages, and copies their files, stickers and webhooks' pictures."""

import asyncio
import re
from collections.abc import Mapping, Sequence
from itertools import count
from urllib.parse import unquote

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports.converting import Authors, Converter, asset_of, future_id
from hearth.actions.imports.relinking import relink
from hearth.actions.messages.assets import picture_type
from hearth.actions.messages.attachments import rows_of_message
from hearth.actions.messages.voice_messages import is_waveform
from hearth.core.commits import Noun
from hearth.core.components.forms import MOST_COMPONENTS
from hearth.core.erasure import as_copy
from hearth.core.file_names import address_name, clean_title, title_of
from hearth.core.imports.contents import pictures_in
from hearth.core.imports.fitting import storable, valid_id
from hearth.core.imports.foreign import ForeignAttachment, ForeignMessage, ForeignSticker
from hearth.core.imports.messages import (
    LONGEST,
    NO_PARTS,
    Parts,
    Recorder,
    by_webhook,
    is_known,
    is_spoiler,
    other_id,
    people_in,
    unfolded,
)
from hearth.core.imports.structure import LOTTIE
from hearth.core.markdown_writer import escape
from hearth.core.media import content_of
from hearth.core.models.assets import Asset
from hearth.core.models.attachments import MOST_FILES, Attachment, Upload
from hearth.core.models.channels import TEXT_CHANNELS, Channel, ChannelType
from hearth.core.models.embeds import ATTACHMENT, MAX_EMBEDS
from hearth.core.models.forwards import Forward
from hearth.core.models.guilds import Snapshot
from hearth.core.models.messages import Message, MessageType, Via
from hearth.core.models.polls import OpenPoll
from hearth.core.models.stickers import StickerItem
from hearth.core.ports.imports import SourceFailed
from hearth.core.ports.message_log import Entry

MOST_SHOWN = 50
"""Maximum files that the embeds and components of one message show."""

MOST_STICKERS = 3
"""Maximum stickers of a message."""

_TEXT_LENGTH = 1024
"""Maximum characters in the name or the description of a file."""


class Page(Struct):
    """Converted messages. Store `rows` first, then the messages, then their `marks` and pins."""

    messages: list[Message] = []
    marks: list[Entry] = []
    rows: list[Noun] = []


async def messages(
    converter: Converter, channel: Channel, page: Sequence[ForeignMessage], authors: Authors
) -> Page:
    """Convert a page of a channel or thread. The same page gives the same result again."""
    world, losses = converter.world, converter.losses
    told, forwards = _usable(converter, channel, page)
    named = [each.author for each in told if not by_webhook(each)]
    for each in told:
        if (
            each.mentions
            or each.reactions
            or each.voters
            or each.interaction
            or "<@" in each.content
        ):
            named += people_in(each)
    await world.calls.share()
    people, out = await authors(named)
    await world.calls.share()
    snapshot = (await world.home(converter.guild_id)).snapshot
    if snapshot is None:
        raise SourceFailed("community_deleted")
    recorder = Recorder(
        channel=channel,
        people=people,
        out=out,
        roles=snapshot.roles,
        threads=await _starters(converter, channel, told),
        pins=len(await world.log.pins(channel.id)) if any(each.pinned for each in told) else 0,
        wall_ms=world.wall_ms(),
        losses=losses,
    )
    made, copier = Page(marks=recorder.marks), _Copier(converter, snapshot, channel)
    kept = [each for each in told if each.author.id not in out or by_webhook(each)]
    losses.add("author_stays_out", count=len(told) - len(kept))
    parts = await copier.parts([each for each in kept if not _is_plain(each)], forwards)
    for each in kept:
        await world.calls.share()
        each = await relink(converter, channel, each, parts)
        if (record := recorder.record(each, parts.get(each.id, NO_PARTS))) is not None:
            made.messages.append(record)
            if record.attachments or record.poll or record.reference:
                made.rows += _rows(record)
    made.rows += copier.assets.values()
    if made.messages and made.messages[0].type == MessageType.THREAD_STARTER_MESSAGE:
        # This message opens the thread, and is not counted.
        counts = await world.directory.thread_counts([channel.id])
        made.rows += [replace(c, starter_id=made.messages[0].id) for c in counts if not c.last_id]
    return made


def _usable(
    converter: Converter, channel: Channel, page: Sequence[ForeignMessage]
) -> tuple[list[ForeignMessage], dict[int, Forward | None]]:
    """Return the messages that can be stored, and the facts of the forwards among them."""
    losses, told, forwards = (
        converter.losses,
        dict[int, ForeignMessage](),
        dict[int, Forward | None](),
    )
    for each in page:
        if valid_id(each.id) is None:
            losses.add("id_invalid", channel.name)
        elif channel.type not in TEXT_CHANNELS:
            losses.add("message_invalid", channel.name)
        elif each.id in told:
            losses.add("id_repeated", channel.name)
        elif not is_known(each):
            losses.add("message_type_unknown", channel.name)
        elif each.message_snapshots:
            told[each.id], forwards[each.id] = unfolded(each, losses)
        else:
            told[each.id] = each
    return list(told.values()), forwards


async def _starters(
    converter: Converter, channel: Channel, told: Sequence[ForeignMessage]
) -> set[int]:
    """Return the messages that started a public thread of this channel. It has their ID."""
    if channel.is_thread:
        return set()
    found = await converter.world.directory.threads(converter.guild_id, [each.id for each in told])
    return {
        thread.id
        for thread in (each.channel for each in found)
        if thread.parent_id == channel.id and thread.type != ChannelType.PRIVATE_THREAD
    }


def _is_plain(told: ForeignMessage) -> bool:
    more = told.attachments or told.embeds or told.components or told.sticker_items
    more = more or told.emojis or told.application_id
    return not (more or told.webhook_id or told.message_snapshots or len(told.content) > LONGEST)


def _rows(message: Message) -> list[Noun]:
    id, channel_id, poll = message.id, message.channel_id, message.poll
    rows: list[Noun] = [*rows_of_message(id, channel_id, message.author_id, message.attachments)]
    if poll is not None and poll.counts is None:
        rows.append(OpenPoll(message_id=id, channel_id=channel_id, ends_at_ms=poll.ends_at_ms))
    rows += filter(None, [as_copy(message)])
    return rows


class _Copier:
    """Copies what the messages of one page refer to, under IDs that belong to nothing else."""

    def __init__(self, converter: Converter, snapshot: Snapshot, channel: Channel) -> None:
        self._converter, self._losses = converter, converter.losses
        self._snapshot, self._channel = snapshot, channel
        self._file_ids: set[int] = set()
        self._webhook_ids: dict[int, int] = {}
        self._avatars: dict[tuple[int, str | None], str | None] = {}
        self.assets: dict[str, Asset] = {}

    async def parts(
        self, page: Sequence[ForeignMessage], forwards: Mapping[int, Forward | None]
    ) -> dict[int, Parts]:
        """Return the parts of messages by their IDs, after their files are stored."""

        async def copy(told: ForeignMessage) -> Parts:
            async with self._converter.copying:
                return await self._parts(told, forwards.get(told.id))

        tasks = {each.id: asyncio.create_task(copy(each)) for each in page}
        try:
            return {id: await task for id, task in tasks.items()}
        finally:
            for task in tasks.values():
                task.cancel()
            await asyncio.gather(*tasks.values(), return_exceptions=True)

    async def _parts(self, told: ForeignMessage, forward: Forward | None) -> Parts:
        files = await self._files(told)
        parts = Parts(await self._via(told) if by_webhook(told) else None, forward, files)
        if len(told.content) > LONGEST:
            self._losses.add("message_cut", self._channel.name)
            whole = storable(told.content).encode()
            if upload := await self._converter.file("message.txt", whole, None):
                files["whole text"] = await self._attachment(told, 0, upload)
        for each in told.sticker_items[:MOST_STICKERS]:
            name = self._losses.name(each.name, 30, "sticker")
            if (own := self._snapshot.stickers.get(each.id)) is not None:
                parts.stickers += (StickerItem(id=own.id, name=name, format_type=own.format_type),)
            elif upload := await self._sticker(each, name):
                files[f"sticker {each.id}"] = await self._attachment(told, 0, upload)
            else:
                self._losses.add("sticker_as_name", name)
                parts.names += (f"[{escape(name)}]",)
        if parts.via is None and told.application_id and told.application_id != told.author.id:
            application_id = await self._webhook_id(told.application_id)
            parts.via = Via(application_id, application_id)
        await self._emojis(told)
        return parts

    async def _emojis(self, told: ForeignMessage) -> None:
        """Copy the pictures of emojis that the community lacks: deleted and foreign ones."""
        converter, world = self._converter, self._converter.world
        for emoji in told.emojis[:MOST_SHOWN]:
            path, id = f"emojis/{emoji.id}", emoji.id or 0
            if (
                id in converter.own_emoji_ids
                or path in self.assets
                or not 0 < id < future_id(world)
            ):
                continue
            if await world.directory.asset(path) is None and (
                picture := await converter.picture(emoji.url, emoji.name or "")
            ):
                asset = asset_of(path, picture, guild_id=converter.guild_id)
                self.assets[path] = replace(asset, hash=None)

    # Files

    async def _files(self, told: ForeignMessage) -> dict[str, Attachment]:
        """Return the attachments and the pictures of a message, by their addresses."""
        pictures = pictures_in([*told.embeds[:MAX_EMBEDS], *told.components[:MOST_COMPONENTS]])
        shown = {url for url, _ in pictures}
        files: dict[str, Attachment] = {}
        listed = 0
        for place, each in enumerate(told.attachments):
            names = [f"{ATTACHMENT}{each.id}", f"{ATTACHMENT}{each.filename}", each.url or ""]
            listed += shown.isdisjoint(names)
            if listed > MOST_FILES or place >= MOST_FILES + MOST_SHOWN:
                self._losses.add("too_many_files", each.filename)
            elif upload := await self._upload(each):
                made = await self._attachment(told, each.id, upload)
                made = self._described(made, each)
                for name in (f"file {place}", *names):
                    files.setdefault(name, made)
        for url, source_url in [each for each in pictures if each[1]][:MOST_SHOWN]:
            if url not in files and source_url not in files:
                name = unquote(re.split(r"[/\\]", (url or source_url).partition("?")[0])[-1])
                if upload := await self._converter.file(_file_name(name), source_url, None):
                    files[source_url] = await self._attachment(told, 0, upload)
        return files

    async def _upload(self, told: ForeignAttachment) -> Upload | None:
        name = _file_name(told.filename)
        if not told.url:
            self._losses.add("file_not_in_source", name)
        elif told.size > self._converter.world.settings.media.file_bytes:
            self._losses.add("file_too_large", name)
        else:
            return await self._converter.file(name, told.url, told.content_type)
        return None

    async def _sticker(self, told: ForeignSticker, name: str) -> Upload | None:
        """Return the picture of a sticker that the guild lacks, to attach it as a file."""
        picture = (
            None if told.format_type == LOTTIE else await self._converter.picture(told.url, name)
        )
        if picture is None:
            return None
        blob, content = picture
        size = await self._converter.world.blobs.size(blob) or 0
        filename = f"{name}.{picture_type(content)}"
        return Upload(part="", filename=filename, blob=blob, size=size, **content_of(content))

    async def _attachment(self, message: ForeignMessage, wanted: int, upload: Upload) -> Attachment:
        filename = address_name(upload.filename)
        return Attachment(
            id=await self._file_id(message.id, wanted),
            filename=filename,
            title=title_of(upload.filename, filename),
            size=upload.size,
            blob=upload.blob,
            **content_of(upload),
        )

    async def _file_id(self, message_id: int, wanted: int) -> int:
        """Return `wanted`, or another ID if it is not free. An earlier try may have used it."""
        world, place = self._converter.world, (self._channel.id, message_id)
        id, attempts = wanted if 0 < wanted < future_id(world) else 0, count()
        while True:
            if id and id not in self._file_ids and self._converter.reserve(id, place):
                rows = await world.directory.files_by_id([id])
                if all((row.channel_id, row.message_id) == place for row in rows):
                    self._file_ids.add(id)
                    return id
            id = other_id(min(message_id, future_id(world) - 1), self._channel.id, next(attempts))

    def _described(self, made: Attachment, told: ForeignAttachment) -> Attachment:
        made = replace(
            made,
            title=clean_title(storable((told.title or "")[:_TEXT_LENGTH])) or made.title,
            description=self._losses.text(told.description, _TEXT_LENGTH, made.filename),
        )
        if is_spoiler(told):
            bare = made.filename.removeprefix("SPOILER_")
            made = replace(made, filename=address_name(bare, spoiler=True))
        seconds, is_sound = told.duration_secs or 0, (made.content_type or "").startswith("audio/")
        if is_sound and 0 < seconds < 1 << 31 and is_waveform(told.waveform):
            return replace(made, duration_ms=round(seconds * 1000), waveform=told.waveform)
        return made

    # Webhooks

    async def _via(self, told: ForeignMessage) -> Via:
        """Return the webhook as the author of a message, with this message's name and picture."""
        id, author = await self._webhook_id(told.webhook_id or 0), told.author
        name = self._losses.name(author.username or author.global_name, 80, "Webhook")
        if (id, author.avatar_url) not in self._avatars:
            self._avatars[id, author.avatar_url] = await self._avatar(id, author.avatar_url, name)
        return Via(id, name=name, avatar=self._avatars[id, author.avatar_url])

    async def _webhook_id(self, wanted: int) -> int:
        """Return `wanted`, or another ID if a user or anything outside the guild has it."""
        if wanted not in self._webhook_ids:
            world, guild_id = self._converter.world, self._converter.guild_id
            id, attempts = wanted, count()
            while not 0 < id < future_id(world) or await world.directory.ids_outside(
                guild_id, [id]
            ):
                id = other_id(guild_id, wanted, next(attempts))
            self._webhook_ids[wanted] = id
        return self._webhook_ids[wanted]

    async def _avatar(self, webhook_id: int, url: str | None, name: str) -> str | None:
        picture = await self._converter.picture(url, name)
        if picture is None:
            return None
        asset = asset_of("", picture, guild_id=self._converter.guild_id)
        path = f"avatars/{webhook_id}/{asset.hash}"
        if await self._converter.world.directory.asset(path) is None:
            self.assets[path] = replace(asset, path=path)
        return asset.hash


def _file_name(name: str) -> str:
    return storable(name[-_TEXT_LENGTH:]) or "file"
