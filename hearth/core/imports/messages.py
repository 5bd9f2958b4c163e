"""Turns foreign messages into records, and their reactions, votes and pins into log entries."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from hashlib import blake2b

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.bots.components.forms import ComponentType
from hearth.core.bots.interactions.message_metadata import (
    MESSAGE_COMMAND,
    SLASH_COMMAND,
    USER_COMMAND,
    InteractionRecord,
    InteractionType,
)
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.ids import MAX_ID, foreign_time_ms, raw_ms
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignMessage,
    ForeignPage,
    ForeignPageVersion,
    ForeignReference,
    ForeignUser,
)
from hearth.core.imports.pages import page_users
from hearth.core.imports.restrictions import has_sensitive_media
from hearth.core.imports.rich_content import (
    FilesByUrl,
    convert_components,
    convert_embeds,
    convert_poll,
    extract_text,
    find_image_urls,
)
from hearth.core.imports.sanitize import (
    LossTracker,
    as_dict,
    as_timestamp_ms,
    clamp,
    sanitize_text,
    valid_id,
)
from hearth.core.imports.structure import sanitize_emoji_name
from hearth.core.messages.characters import PostedCharacter
from hearth.core.messages.dice import read_roll
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.files.attachments import IS_SPOILER
from hearth.core.messages.forwards import Forward
from hearth.core.messages.limits import MAX_MESSAGE_LENGTH
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.mentions import MAX_MENTIONED_USERS
from hearth.core.messages.models import (
    CONTENT_FLAGS,
    FORWARD_REFERENCE,
    HAS_THREAD,
    USER_MESSAGE_TYPES,
    CallRecord,
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
    WebhookOrigin,
)
from hearth.core.messages.pages import MAX_PAGE_ROLES, MAX_PAGE_VERSIONS, PageVersion, SharedPage
from hearth.core.messages.pins import MAX_CHANNEL_PINS
from hearth.core.messages.polls.models import VOTER_MARK, vote_mark
from hearth.core.messages.reactions import MAX_MESSAGE_REACTIONS, ReactionEmoji
from hearth.core.text.emoji import normalize_emoji
from hearth.core.text.markdown_writer import escape

_M = MessageType
_MESSAGE_TYPES = {
    **{int(each): int(each) for each in _M},
    **dict.fromkeys((9, 10, 11), int(_M.GUILD_BOOST)),
}
"""Local type by foreign type."""

_COMMANDS = (_M.CHAT_INPUT_COMMAND, _M.CONTEXT_MENU_COMMAND)
_PUBLISHED = MessageFlag.CROSSPOSTED | MessageFlag.IS_CROSSPOST | MessageFlag.SOURCE_MESSAGE_DELETED
_KEPT_FLAGS = int(CONTENT_FLAGS | _PUBLISHED | MessageFlag.SUPPRESS_NOTIFICATIONS)
_V2, _VOICE = int(MessageFlag.IS_COMPONENTS_V2), int(MessageFlag.IS_VOICE_MESSAGE)
_MENTION = re.compile(r"<@!?([0-9]{1,19})>")
_EMOJI = re.compile(r"<(a?):(\w{1,32}):([0-9]{1,19})>")
_NON_TIMESTAMP_BITS = (1 << 22) - 1


def derive_id(near: int, *seed: object) -> int:
    """Derive a deterministic ID in the same millisecond as `near`."""
    digest = blake2b(repr((near, seed)).encode(), digest_size=4).digest()
    return near & ~_NON_TIMESTAMP_BITS | int.from_bytes(digest) & _NON_TIMESTAMP_BITS | 1


def is_webhook_message(message: ForeignMessage) -> bool:
    """Return whether a webhook is the author. Interaction responses belong to their bot."""
    return (
        message.webhook_id not in (None, 0, message.application_id)
        and message.interaction is None
        and message.type not in _COMMANDS
    )


def has_supported_type(message: ForeignMessage) -> bool:
    """Return whether Hearth supports the message's type."""
    return message.type in _MESSAGE_TYPES


def unwrap_forward(
    message: ForeignMessage, losses: LossTracker
) -> tuple[ForeignMessage, Forward | None]:
    """Inline a forward's snapshot into the message, as the stored format requires."""
    foreign = as_dict(message.message_snapshots[0].get("message"))
    try:
        inner = msgspec.convert(
            foreign | {"id": 0, "author": {"id": 0}}, ForeignMessage, strict=False
        )
    except (msgspec.ValidationError, UnicodeError):
        losses.add("message_invalid")
        return message, None
    forward = Forward(
        type=inner.type if inner.type in USER_MESSAGE_TYPES else 0,
        created_at_ms=as_timestamp_ms(foreign.get("timestamp")) or raw_ms(message.id),
        edited_at_ms=as_timestamp_ms(inner.edited_timestamp),
    )
    parts = ("content", "mentions", "mention_roles", "attachments", "sticker_items", "embeds")
    content = {name: getattr(inner, name) for name in (*parts, "components")}
    flags = message.flags & ~CONTENT_FLAGS | inner.flags & CONTENT_FLAGS
    return replace(message, type=0, flags=flags, poll=None, **content), forward


def count_files(message: ForeignMessage) -> int:
    """Return the number of attachments and images that the source offers for a message."""
    if message.message_snapshots:
        message, _ = unwrap_forward(message, LossTracker())
    if not (message.attachments or message.embeds or message.components):
        return 0
    urls = [file.url for file in message.attachments if file.url]
    images = {url for _, url in find_image_urls([*message.embeds, *message.components]) if url}
    return len(urls) + len(images.difference(urls))


def attachment_key(position: int) -> str:
    """Return the key of an attachment's copy among a message's files. Names and URLs can repeat."""
    return f"file {position}"


def is_spoiler(file: ForeignAttachment) -> bool:
    """Return whether a file is marked as a spoiler, by flag or by name."""
    return bool(file.flags & IS_SPOILER) or file.filename.startswith("SPOILER_")


def missing_file_line(file: ForeignAttachment) -> str:
    """Return the Markdown that stands in for a file that wasn't copied."""
    name = escape(" ".join(sanitize_text(file.filename[:200]).split()) or "file")
    return f"||[{name}]||" if is_spoiler(file) else f"[{name}]"


def find_custom_emojis(text: str) -> list[ForeignEmoji]:
    """Return the distinct custom emojis in a text."""
    matches = dict.fromkeys(_EMOJI.findall(text))
    return [ForeignEmoji(id=int(id), name=name, animated=bool(a)) for a, name, id in matches]


def referenced_users(message: ForeignMessage) -> Iterator[ForeignUser]:
    """Yield every user that a message references, except its author."""
    yield from message.mentions[:MAX_MENTIONED_USERS]
    if "<@" in message.content:
        yield from _mentioned_users(message.content)
    for reaction in message.reactions:
        yield from reaction.users
    for voters in message.voters.values():
        yield from voters
    if message.interaction is not None:
        yield from filter(None, (message.interaction.user, message.interaction.target_user))
    if message.page is not None:
        yield from page_users(message.page)
        for version in message.page.versions[-MAX_PAGE_VERSIONS:]:
            yield from _mentioned_users(version.content)


def _mentioned_users(text: str) -> list[ForeignUser]:
    mentioned = _MENTION.findall(text, 0, MAX_MESSAGE_LENGTH)
    return [ForeignUser(id=int(id)) for id in mentioned if int(id) <= MAX_ID]


class MessageMedia(Struct, gc=False):
    """The parts of a message that required I/O. `names` replace unavailable stickers."""

    via: WebhookOrigin | None = None
    forward: Forward | None = None
    files: FilesByUrl = {}
    stickers: tuple[StickerItem, ...] = ()
    names: tuple[str, ...] = ()
    character: PostedCharacter | None = None


NO_MEDIA = MessageMedia()


class ImportedMessageBuilder(Struct, kw_only=True):
    """Builds the records for one page of a channel, and collects their `marks`.

    `user_ids` maps foreign IDs to local ones. Reactions and votes by `excluded` users are dropped.
    `threads` holds the messages that started a public thread. `pins` is the channel's pin count.
    """

    channel: Channel
    user_ids: Mapping[int, int]
    excluded: Collection[int]
    roles: Collection[int]
    threads: Collection[int]
    pins: int
    wall_ms: int
    losses: LossTracker
    max_length: int
    marks: list[LogEntry] = []
    versions: list[PageVersion] = []

    def build(self, foreign: ForeignMessage, parts: MessageMedia) -> Message | None:
        """Build the record for a supported message, or return None if it ends up empty."""
        content, via = foreign.content, parts.via
        author_id = via.webhook_id if via and via.name else self.user_ids[foreign.author.id]
        if via is None and foreign.application_id:  # A bot has the ID of its application.
            via = WebhookOrigin(author_id, author_id)
        message = Message(
            id=foreign.id,
            own_time_ms=foreign_time_ms(foreign.id),
            channel_id=self.channel.id,
            author_id=author_id,
            type=_MESSAGE_TYPES[foreign.type],
            content=self._convert_text(content),
            flags=foreign.flags & _KEPT_FLAGS | (HAS_THREAD if foreign.id in self.threads else 0),
            edited_at_ms=self._edited_ms(foreign) if foreign.edited_timestamp else None,
            tts=foreign.tts,
            mention_everyone=foreign.mention_everyone,
            mentions=self._convert_mentions(foreign) if foreign.mentions else (),
            mention_roles=self._convert_role_mentions(foreign) if foreign.mention_roles else (),
            via=via,
            character=parts.character,
        )
        if foreign.type or foreign.message_reference or foreign.interaction:
            message = self._with_type_fields(message, foreign)
        if (
            parts is not NO_MEDIA
            or foreign.flags
            or foreign.embeds
            or foreign.components
            or foreign.poll
        ):
            message = self._with_rich_content(message, foreign, parts)
            if has_sensitive_media(foreign):
                self.losses.add("sensitive_media", self.channel.name)
        if (
            not message.content
            and message.type in USER_MESSAGE_TYPES
            and not _has_rich_content(message)
        ):
            if foreign.id not in self.threads and foreign.id != self.channel.id:
                self.losses.add("message_empty", self.channel.name)
                return None
            message = replace(message, content="[…]")  # A thread needs its first message.
        if foreign.page is not None and via is None:
            message = self._with_page(message, foreign, foreign.page)
        elif foreign.roll_number and (roll := read_roll(message.content)):
            message = replace(message, roll=roll, roll_number=clamp(foreign.roll_number, 1, 2**31))
        if foreign.parts_left_out:
            self.losses.add("message_parts_left_out", self.channel.name)
        if foreign.reactions:
            self._add_reactions(foreign)
        if foreign.pinned:
            self._add_pin(foreign)
        return message

    def _with_page(self, message: Message, foreign: ForeignMessage, page: ForeignPage) -> Message:
        """Make a message a page, and collect its earlier versions. Objectors' versions stay out."""
        current = ForeignPageVersion(
            id=page.version_id, author=page.editor, content=foreign.content
        )
        versions = [
            version
            for version in (*page.versions[-MAX_PAGE_VERSIONS:], current)
            if version.author.id not in self.excluded and 0 < version.id <= MAX_ID
        ]
        editors = (*page.editors, *(version.author for version in versions))
        editor_ids = tuple({self.user_ids[editor.id]: None for editor in editors})
        rows = [
            PageVersion(
                guild_id=self.channel.guild_id or 0,
                page_id=message.id,
                id=version.id,
                author_id=self.user_ids[version.author.id],
                editor_ids=editor_ids,
                content=self._convert_text(version.content),
                public=False,
            )
            for version in versions
        ]
        newest = rows.pop() if rows else None
        self.versions += rows
        shared = SharedPage(
            id=message.id,
            role_ids=tuple(id for id in page.roles[:MAX_PAGE_ROLES] if id in self.roles),
            version_id=newest.id if newest else 0,
            editor_id=newest.author_id if newest else message.author_id,
            editor_ids=editor_ids,
            widened_id=clamp(page.widened_id, 0, newest.id if newest else 0),
        )
        return replace(message, page=shared, content=newest.content if newest else DELETED_NAME)

    def _name_missing_files(self, foreign: ForeignMessage, files: FilesByUrl) -> str:
        """Return a line for each attachment that wasn't copied, up to the length of a message."""
        lines = [
            missing_file_line(file)
            for position, file in enumerate(foreign.attachments)
            if attachment_key(position) not in files
        ]
        text = "\n".join(lines)
        # A line that is cut could lose the end of its spoiler.
        return text if len(text) <= self.max_length else text[: self.max_length].rpartition("\n")[0]

    def _convert_text(self, text: str) -> str:
        """Sanitize text, and rewrite its mentions to local IDs."""
        text = sanitize_text(text[: self.max_length])
        return _MENTION.sub(self._rewrite_mention, text) if "<@" in text else text

    def _rewrite_mention(self, found: re.Match[str]) -> str:
        local = self.user_ids.get(int(found[1]), 0)
        return found[0] if local == int(found[1]) else f"<@{local}>"

    def _edited_ms(self, foreign: ForeignMessage) -> int | None:
        at_ms = as_timestamp_ms(foreign.edited_timestamp)
        return None if at_ms is None else clamp(at_ms, raw_ms(foreign.id), self.wall_ms)

    def _convert_mentions(self, foreign: ForeignMessage) -> tuple[int, ...]:
        return tuple(
            dict.fromkeys(self.user_ids[user.id] for user in foreign.mentions[:MAX_MENTIONED_USERS])
        )

    def _convert_role_mentions(self, foreign: ForeignMessage) -> tuple[int, ...]:
        return tuple(id for id in dict.fromkeys(foreign.mention_roles) if id in self.roles)

    def _with_type_fields(self, message: Message, foreign: ForeignMessage) -> Message:
        """Add type-specific fields. References never expose a message from another channel."""
        channel, kind, interaction = self.channel, message.type, foreign.interaction
        reference = foreign.message_reference or ForeignReference()
        if interaction is not None and kind in USER_MESSAGE_TYPES and valid_id(interaction.id):
            record = InteractionRecord(
                id=interaction.id,
                type=InteractionType.COMMAND,
                user_id=self.user_ids[interaction.user.id],
                guild_id=channel.guild_id,
                name=self.losses.clean_name(interaction.name, 100, "command"),
                command_type=SLASH_COMMAND,
            )
            if kind != _M.CONTEXT_MENU_COMMAND:
                return replace(message, type=int(_M.CHAT_INPUT_COMMAND), interaction=record)
            target = interaction.target_user
            record = replace(
                record,
                command_type=USER_COMMAND if target else MESSAGE_COMMAND,
                target_id=self.user_ids[target.id]
                if target
                else valid_id(interaction.target_message_id),
            )
            return replace(message, interaction=record)
        if kind == _M.DEFAULT and message.flags & MessageFlag.IS_CROSSPOST:
            return replace(message, reference=_convert_reference(replace(reference, type=0)))
        if kind == _M.CALL:
            call = CallRecord(participants=(message.author_id,), ended_at_ms=raw_ms(message.id))
            return replace(message, content="", call=call)
        if kind == _M.THREAD_STARTER_MESSAGE:
            public = channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD
            starter = MessageReference(channel.parent_id or 0, channel.id, channel.guild_id)
            return replace(message, reference=starter if public else None)
        if kind in (_M.THREAD_CREATED, _M.CHANNEL_FOLLOW_ADD):
            return replace(
                message, reference=_convert_reference(replace(reference, type=0, message_id=None))
            )
        if kind in (_M.REPLY, _M.CHANNEL_PINNED_MESSAGE, _M.POLL_RESULT, _M.MESSAGES_MOVED):
            if (id := valid_id(reference.message_id)) and reference.channel_id in (
                None,
                channel.id,
            ):
                return replace(
                    message, reference=MessageReference(channel.id, id, channel.guild_id)
                )
            if kind == _M.REPLY:
                self.losses.add("reply_elsewhere", channel.name)
        return replace(message, type=0) if kind in USER_MESSAGE_TYPES else message

    def _with_rich_content(
        self, message: Message, foreign: ForeignMessage, parts: MessageMedia
    ) -> Message:
        """Add files, stickers, embeds, components, the poll and forward metadata."""
        files, flags, losses = parts.files, message.flags, self.losses
        attachments = tuple({file.id: file for file in files.values()}.values())
        content, components = "\n".join(filter(None, (message.content, *parts.names))), None
        missing = self._name_missing_files(foreign, files)
        if layout := foreign.components:
            version_2 = bool(flags & _V2) and not content
            if version_2 and missing:  # Such a message shows only its components.
                layout = [*layout, {"type": int(ComponentType.TEXT_DISPLAY), "content": missing}]
            components = convert_components(layout, files, losses, version_2=version_2)
        if components is None or content:
            content = content or self._convert_text(extract_text(foreign.components))
            flags &= ~_V2
        embeds = foreign.embeds
        if missing and not flags & _V2:
            named = "\n".join(filter(None, (content, missing)))
            if len(named) <= self.max_length or embeds or flags & MessageFlag.SUPPRESS_EMBEDS:
                content = named
            else:  # The next import would cut a longer text.
                embeds = [{"description": missing}]
        if not (len(attachments) == 1 and attachments[0].waveform):
            flags &= ~_VOICE
        message = replace(
            message,
            content=content,
            flags=flags,
            attachments=attachments,
            stickers=parts.stickers,
            components=components,
            embeds=convert_embeds(embeds, files, losses) if embeds else None,
        )
        if parts.forward is not None:
            return _as_forward(message, parts.forward, foreign.message_reference)
        return self._with_poll(message, foreign) if foreign.poll else message

    def _with_poll(self, message: Message, foreign: ForeignMessage) -> Message:
        converted = convert_poll(foreign.poll or {}, foreign.voters, self.wall_ms, self.losses)
        if converted is None:
            return message
        poll, counts = converted
        voted: set[int] = set()
        for position, (id, count) in enumerate(counts.items(), 1):
            voters = self._local_user_ids(foreign.voters.get(id, ()))
            voters = [voter for voter in voters if poll.multiselect or voter not in voted]
            voted.update(voters)
            self._add_marks(foreign, vote_mark(position), b"", voters)
            if poll.counts is None:
                self.losses.add("votes_without_voter", self.channel.name, count - len(voters))
        if poll.voter_count is not None:
            self._add_marks(foreign, VOTER_MARK, b"", sorted(voted))
        return replace(
            message, poll=replace(poll, ends_at_ms=max(poll.ends_at_ms, raw_ms(message.id)))
        )

    def _local_user_ids(self, users: Sequence[ForeignUser]) -> list[int]:
        return list(dict.fromkeys(self.user_ids[u.id] for u in users if u.id not in self.excluded))

    def _add_marks(
        self, foreign: ForeignMessage, name: bytes, label: bytes, users: Sequence[int]
    ) -> None:
        channel_id, at_ms = self.channel.id, raw_ms(foreign.id)
        self.marks += [
            LogEntry(
                EntryKind.MARK,
                channel_id,
                foreign.id,
                name=name,
                label=label,
                user_id=id,
                at_ms=at_ms,
            )
            for id in users
        ]

    def _add_reactions(self, foreign: ForeignMessage) -> None:
        used: set[bytes] = set()
        for reaction in foreign.reactions:
            id, users = valid_id(reaction.emoji.id), self._local_user_ids(reaction.users)
            name = (
                sanitize_emoji_name(reaction.emoji.name)
                if id
                else normalize_emoji(reaction.emoji.name or "")
            )
            emoji = ReactionEmoji(id, name or "", reaction.emoji.animated)
            count = clamp(reaction.count, len(users), 1 << 31)
            if name is None or emoji.mark in used or len(used) >= MAX_MESSAGE_REACTIONS:
                self.losses.add("reaction_unfit", self.channel.name, count)
                continue
            self.losses.add("reactions_without_user", self.channel.name, count - len(users))
            if users:
                used.add(emoji.mark)
                self._add_marks(foreign, emoji.mark, emoji.label, users)

    def _add_pin(self, foreign: ForeignMessage) -> None:
        if self.pins >= MAX_CHANNEL_PINS:
            self.losses.add("too_many_pins", self.channel.name)
            return
        self.pins += 1
        at_ms = clamp(as_timestamp_ms(foreign.pinned_at) or 0, raw_ms(foreign.id), self.wall_ms)
        self.marks.append(
            LogEntry(
                EntryKind.PIN,
                self.channel.id,
                foreign.id,
                at_ms=at_ms,
                limit=MAX_CHANNEL_PINS,
                backdated=True,
            )
        )


def _has_rich_content(message: Message) -> bool:
    return bool(
        message.attachments
        or message.embeds
        or message.stickers
        or message.components
        or message.poll
    )


def _convert_reference(reference: ForeignReference) -> MessageReference | None:
    """Return a reference that clients receive without the referenced message."""
    channel_id, message_id = valid_id(reference.channel_id), valid_id(reference.message_id) or 0
    if channel_id is None:
        return None
    return MessageReference(channel_id, message_id, valid_id(reference.guild_id), reference.type)


def _as_forward(message: Message, forward: Forward, reference: ForeignReference | None) -> Message:
    converted = reference and _convert_reference(replace(reference, type=FORWARD_REFERENCE))
    return replace(
        message,
        flags=message.flags | int(MessageFlag.HAS_SNAPSHOT),
        reference=converted
        or MessageReference(message.channel_id, message.id, None, FORWARD_REFERENCE),
        forward=replace(forward, mentions=message.mentions, mention_roles=message.mention_roles),
        mentions=(),
        mention_roles=(),
    )
