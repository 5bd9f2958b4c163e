"""Turns the exporter's messages into Discord's forms."""

import re
from typing import Any

import msgspec

from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignChannel,
    ForeignEmoji,
    ForeignInteraction,
    ForeignMessage,
    ForeignReaction,
    ForeignReference,
    ForeignSticker,
    ForeignUser,
)
from hearth.core.models.messages import MessageFlag
from hearth.store.imports.dce import forms
from hearth.store.imports.dce.forms import MESSAGE_TYPES, color_of, id_of, number_of
from hearth.store.imports.dce.index import Index, Part
from hearth.store.imports.dce.markup import emoji_names, restored, shared_names
from hearth.store.imports.dce.media import Media, is_address
from hearth.store.imports.dce.structure import CATEGORY, FORUM, MEDIA, THREADS, VOICE, user_of
from hearth.store.imports.file_source import Tally

_DEFAULT, _RENAMED, _THREAD_CREATED, _REPLY = 0, 4, 18, 19
_WITH_SENTENCE = frozenset({1, 2, 3, 4, 5, 6, 7, 18})
"""Types whose content is the exporter's English sentence, such as "Pinned a message."."""
_FORWARD, _HAS_SNAPSHOT = 1, 1 << 14

_ROLE = re.compile(r"<@&([0-9]{1,19})>")
_GIF_SITE = re.compile(r"https?://(?:\w+\.)?(?:tenor|giphy|klipy|gfycat)\.com/")
_VIDEO_FILE = re.compile(r"(?i)\.(?:mp4|webm|mov)(?:$|\?)")
_SIGNS = re.compile(r"[@#:]")


class Messages:
    """Converts the messages of one community."""

    def __init__(self, index: Index, media: Media, channels: list[ForeignChannel]) -> None:
        self._index, self._media = index, media
        self._channels = {each.id: each for each in channels}
        self.users = {id: user_of(*each, media) for id, each in index.authors.items()}
        """Each author with their newest name and picture."""
        self._names = shared_names(
            {id: role.name for id, role in index.roles.items()},
            {each.id: each.name for each in channels if each.type not in (CATEGORY, *THREADS)},
            {each.id for each in channels if each.type in VOICE},
        )
        self._emojis = emoji_names(emoji for emoji, _ in index.emojis.values())
        self._plain = sum(part.plainness for part in index.parts) >= 0
        """Whether names have replaced IDs in files that do not show it. That is the default."""

    def convert(self, said: forms.Message, part: Part, tally: Tally) -> ForeignMessage | None:
        """Return a message, or None if nothing of it can come over."""
        folder, type = part.entry.folder, number_of(said.type, MESSAGE_TYPES)
        message = ForeignMessage(
            id=said.id,
            author=self._user(said.author, folder),
            type=type,
            content=self._text(said.content, said, part, tally),
            edited_timestamp=said.timestamp_edited,
            pinned=said.is_pinned,
        )
        if said.author.is_bot and self._index.is_webhook(said.author):
            message.webhook_id = said.author.id
            message.author = user_of(said.author, folder, self._media)
        if said.mentions:
            message.mentions = [self._user(each, folder) for each in said.mentions]
        if "<@&" in message.content:
            message.mention_roles = [*filter(None, map(id_of, _ROLE.findall(message.content)))]
        if said.attachments:
            message.attachments = [self._file(each, part, tally) for each in said.attachments]
        if said.stickers:
            message.sticker_items = [self._sticker(each, folder) for each in said.stickers]
        if said.reactions:
            message.reactions = [self._reaction(each, folder) for each in said.reactions]
        if said.embeds:
            message.embeds = self._embeds(said, said, part, tally)
        if said.reference or said.forwarded_message:
            self._refer(message, said, part, tally)
        if said.interaction and said.interaction.user:
            user = self._user(said.interaction.user, folder)
            message.interaction = ForeignInteraction(
                id=said.interaction.id, name=said.interaction.name, user=user
            )
        if type in _WITH_SENTENCE:
            message.content = self._without_sentence(message, said.content or "")
        if type in (_DEFAULT, _REPLY) and _is_empty(message):
            tally.add("dce_messages_empty", part.head.channel.name)
            return message if said.id in self._channels else None  # A thread keeps its start.
        return message

    def thread_opener(self, start: forms.Message, part: Part) -> ForeignMessage:
        """Return the message that shows, within a thread, the message that it started from."""
        author = self._user(start.author, part.entry.folder)
        return ForeignMessage(
            id=start.id + 1,
            author=author,
            type=MESSAGE_TYPES["ThreadStarterMessage"],
            webhook_id=author.id if self._index.is_webhook(start.author) else None,
            synthetic=True,
        )

    def started_from_message(self, thread_id: int) -> bool:
        """Return whether a message with a thread's ID belongs to the thread's channel."""
        if thread_id in self._index.private_authors:
            return False
        parent = self._channels.get(self._channels[thread_id].parent_id or 0)
        return parent is not None and parent.type not in (FORUM, MEDIA, CATEGORY)

    def _user(self, user: forms.User, folder: str) -> ForeignUser:
        return self.users.get(user.id) or user_of(user, folder, self._media)

    def _path(self, url: str | None, folder: str) -> str | None:
        entry = self._media.find(url, folder)
        return entry.name if entry else None

    def _text(
        self,
        text: str | None,
        said: forms.Message,
        part: Part,
        tally: Tally,
        emojis: tuple[forms.Emoji, ...] = (),
    ) -> str:
        plain = part.plainness > 0 if part.plainness else self._plain
        if not (text and plain and _SIGNS.search(text)):
            return text or ""
        emojis = emojis or said.inline_emojis
        known = emoji_names(emojis) if emojis else self._emojis
        text, left = restored(text, said.mentions, self._names, known)
        tally.add("dce_mentions_plain", count=left)
        return text

    def _without_sentence(self, message: ForeignMessage, sentence: str) -> str:
        """Return the content that Discord gives a system message: a name, or nothing."""
        if message.type == _RENAMED:
            return sentence.partition(": ")[2]
        if message.type != _THREAD_CREATED:
            return ""
        reference = message.message_reference
        thread = self._channels.get((reference and reference.channel_id) or message.id)
        return thread.name if thread else ""

    def _file(self, file: forms.Attachment, part: Part, tally: Tally) -> ForeignAttachment:
        entry = self._media.find(file.url, part.entry.folder)
        if entry is None:
            reason = "dce_files_not_saved" if is_address(file.url or "") else "file_not_in_export"
            tally.add(reason, part.head.channel.name)
            return ForeignAttachment(id=file.id, filename=file.file_name, size=file.file_size_bytes)
        filename = file.file_name or entry.filename
        return ForeignAttachment(id=file.id, filename=filename, size=entry.size, url=entry.name)

    def _sticker(self, sticker: forms.Sticker, folder: str) -> ForeignSticker:
        return ForeignSticker(
            id=sticker.id,
            name=sticker.name,
            format_type=number_of(sticker.format, forms.STICKER_FORMATS, 1),
            url=self._path(sticker.source_url, folder),
        )

    def _reaction(self, reaction: forms.Reaction, folder: str) -> ForeignReaction:
        emoji = reaction.emoji
        return ForeignReaction(
            emoji=ForeignEmoji(id=id_of(emoji.id), name=emoji.name, animated=emoji.is_animated),
            count=max(reaction.count, len(reaction.users)),
            users=[self._user(each, folder) for each in reaction.users],
        )

    def _refer(
        self, message: ForeignMessage, said: forms.Message, part: Part, tally: Tally
    ) -> None:
        """Add the reference of a message, and the message that it forwards."""
        reference, forwarded = said.reference or forms.Reference(), said.forwarded_message
        forwards = bool(forwarded) or reference.type in ("Forward", _FORWARD)
        message.message_reference = ForeignReference(
            type=_FORWARD if forwards else 0,
            message_id=id_of(reference.message_id),
            channel_id=id_of(reference.channel_id),
            guild_id=id_of(reference.guild_id),
        )
        if message.type == _DEFAULT and not forwards and reference.message_id:
            # Older exports give replies no type, and none has the flags of published messages.
            if id_of(reference.channel_id) in (None, part.head.channel.id):
                message.type = _REPLY
            elif said.author.is_bot:
                message.flags |= MessageFlag.IS_CROSSPOST
        if forwarded:
            files = [self._file(each, part, tally) for each in forwarded.attachments]
            stickers = [self._sticker(each, part.entry.folder) for each in forwarded.stickers]
            snapshot = {
                "type": _DEFAULT,
                "content": self._text(forwarded.content, said, part, tally),
                "timestamp": forwarded.timestamp,
                "edited_timestamp": forwarded.timestamp_edited,
                "attachments": msgspec.to_builtins(files),
                "sticker_items": msgspec.to_builtins(stickers),
                "embeds": self._embeds(forwarded, said, part, tally),
            }
            message.flags |= _HAS_SNAPSHOT
            message.message_snapshots = [{"message": snapshot}]

    def _embeds(
        self, content: forms.Content, said: forms.Message, part: Part, tally: Tally
    ) -> list[dict[str, Any]]:
        folder = part.entry.folder
        embeds: list[dict[str, Any]] = []
        for each in content.embeds:
            images = each.images or ((each.image,) if each.image else ())
            texts = [each.description, *(field.value for field in each.fields)]
            texts = [self._text(text, said, part, tally, each.inline_emojis) for text in texts]
            fields = zip(each.fields, texts[1:], strict=True)
            embed = _filled(
                type=_embed_type(each, content.content or ""),
                title=each.title,
                url=each.url,
                timestamp=each.timestamp,
                description=texts[0],
                color=color_of(each.color),
                author=self._caption(each.author, folder),
                footer=self._caption(each.footer, folder),
                thumbnail=self._picture(each.thumbnail, folder),
                video=self._picture(each.video, folder),
                image=self._picture(images[0], folder) if images else None,
                fields=[
                    {"name": field.name or "", "value": value, "inline": field.is_inline}
                    for field, value in fields
                ],
            )
            # Discord sends a gallery as several embeds with one address.
            gallery = (_filled(url=each.url, image=self._picture(p, folder)) for p in images[1:])
            embeds += filter(None, (embed, *gallery))
        return embeds

    def _picture(self, picture: forms.Picture | None, folder: str) -> dict[str, Any] | None:
        if picture is None:
            return None
        return _filled(
            url=_address(picture.canonical_url, picture.url),
            file_url=self._path(picture.url, folder),
            width=picture.width,
            height=picture.height,
        )

    def _caption(self, caption: forms.Caption | None, folder: str) -> dict[str, Any] | None:
        if caption is None:
            return None
        return _filled(
            name=caption.name,
            text=caption.text,
            url=caption.url,
            icon_url=_address(caption.icon_canonical_url, caption.icon_url),
            icon_file_url=self._path(caption.icon_url, folder),
        )


def _embed_type(embed: forms.Embed, text: str) -> str | None:
    """Return the type of a link's preview, which the export leaves out; None for a rich embed."""
    if not embed.url or embed.fields or embed.footer or embed.image or embed.images:
        return None
    if not (embed.title or embed.description or embed.author):
        if not embed.video:
            return "image"
        return "video" if _VIDEO_FILE.search(embed.url) else "gifv"
    if embed.video:
        return "gifv" if _GIF_SITE.match(embed.url) else "video"
    if embed.url.partition("?")[0].rstrip("/") not in text:
        return None
    picture = embed.thumbnail or forms.Picture()
    return "article" if (picture.width or 0) > max(picture.height or 0, 399) else "link"


def _is_empty(message: ForeignMessage) -> bool:
    parts = message.attachments, message.embeds, message.sticker_items, message.message_snapshots
    return not (message.content or any(parts))


def _address(*urls: str | None) -> str | None:
    """Return the first URL that is not a path on the exporter's machine."""
    return next((url for url in urls if url and is_address(url)), None)


def _filled(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}
