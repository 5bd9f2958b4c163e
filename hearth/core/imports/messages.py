"""Turns foreign messages into records, and their reactions, votes and pins into log entries."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from hashlib import blake2b

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.emoji import spelled
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.imports.contents import (
    Files,
    pictures_in,
    stored_components,
    stored_embeds,
    stored_poll,
    texts_in,
)
from hearth.core.imports.fitting import Losses, moment, object_in, storable, valid_id, within
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignMessage,
    ForeignReference,
    ForeignUser,
)
from hearth.core.imports.structure import emoji_name
from hearth.core.markdown_writer import escape
from hearth.core.mentions import MOST_USERS
from hearth.core.models.attachments import IS_SPOILER
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.forwards import Forward
from hearth.core.models.interaction_metadata import (
    MESSAGE_COMMAND,
    SLASH_COMMAND,
    USER_COMMAND,
    InteractionRecord,
    InteractionType,
)
from hearth.core.models.messages import (
    CONTENT_FLAGS,
    FORWARD,
    HAS_THREAD,
    WRITTEN,
    CallRecord,
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
    Via,
)
from hearth.core.models.pins import MOST_PINS
from hearth.core.models.polls import vote_mark
from hearth.core.models.reactions import MOST_REACTIONS, ReactionEmoji
from hearth.core.models.stickers import StickerItem
from hearth.core.ports.message_log import Entry, Kind

LONGEST = 4000
"""Maximum characters of an imported text. Discord's subscribers write as many."""

_M = MessageType
_TYPES = {
    **{int(each): int(each) for each in _M if each != _M.AUTO_MODERATION_ACTION},
    **dict.fromkeys((9, 10, 11), int(_M.GUILD_BOOST)),
}
"""The stored type for each foreign one. Alerts of automod would offer actions on nothing."""

_COMMANDS = (_M.CHAT_INPUT_COMMAND, _M.CONTEXT_MENU_COMMAND)
_PUBLISHED = MessageFlag.CROSSPOSTED | MessageFlag.IS_CROSSPOST | MessageFlag.SOURCE_MESSAGE_DELETED
_KEPT_FLAGS = int(CONTENT_FLAGS | _PUBLISHED | MessageFlag.SUPPRESS_NOTIFICATIONS)
_V2, _VOICE = int(MessageFlag.IS_COMPONENTS_V2), int(MessageFlag.IS_VOICE_MESSAGE)
_MENTION = re.compile(r"<@!?([0-9]{1,19})>")
_EMOJI = re.compile(r"<(a?):(\w{1,32}):([0-9]{1,19})>")
_BELOW_TIME = (1 << 22) - 1


def other_id(near: int, *seed: object) -> int:
    """Return an ID of the same millisecond as `near`. The same seed gives the same ID."""
    digest = blake2b(repr((near, seed)).encode(), digest_size=4).digest()
    return near & ~_BELOW_TIME | int.from_bytes(digest) & _BELOW_TIME | 1


def by_webhook(message: ForeignMessage) -> bool:
    """Return whether the author is a webhook. Answers to interactions are their bot's own."""
    return (
        message.webhook_id not in (None, 0, message.application_id)
        and message.interaction is None
        and message.type not in _COMMANDS
    )


def is_known(message: ForeignMessage) -> bool:
    """Return whether Hearth has the type of a message."""
    return message.type in _TYPES


def unfolded(message: ForeignMessage, losses: Losses) -> tuple[ForeignMessage, Forward | None]:
    """Return a forward with the content of its snapshot, as records have it."""
    told = object_in(message.message_snapshots[0].get("message"))
    try:
        inner = msgspec.convert(told | {"id": 0, "author": {"id": 0}}, ForeignMessage, strict=False)
    except (msgspec.ValidationError, UnicodeError):
        losses.add("message_invalid")
        return message, None
    forward = Forward(
        type=inner.type if inner.type in WRITTEN else 0,
        created_at_ms=moment(told.get("timestamp")) or created_ms(message.id),
        edited_at_ms=moment(inner.edited_timestamp),
    )
    parts = ("content", "mentions", "mention_roles", "attachments", "sticker_items", "embeds")
    content = {name: getattr(inner, name) for name in (*parts, "components")}
    flags = message.flags & ~CONTENT_FLAGS | inner.flags & CONTENT_FLAGS
    return replace(message, type=0, flags=flags, poll=None, **content), forward


def count_files(message: ForeignMessage) -> int:
    """Return the number of attachments and pictures that the source offers for a message."""
    if message.message_snapshots:
        message, _ = unfolded(message, Losses())
    if not (message.attachments or message.embeds or message.components):
        return 0
    urls = [file.url for file in message.attachments if file.url]
    pictures = {url for _, url in pictures_in([*message.embeds, *message.components]) if url}
    return len(urls) + len(pictures.difference(urls))


def is_spoiler(file: ForeignAttachment) -> bool:
    """Return whether a file is covered, by its flag or by its name."""
    return bool(file.flags & IS_SPOILER) or file.filename.startswith("SPOILER_")


def emojis_in(text: str) -> list[ForeignEmoji]:
    """Return the different custom emojis in a text."""
    found = dict.fromkeys(_EMOJI.findall(text))
    return [ForeignEmoji(id=int(id), name=name, animated=bool(a)) for a, name, id in found]


def people_in(message: ForeignMessage) -> Iterator[ForeignUser]:
    """Yield everybody whom a message names, beside its author."""
    yield from message.mentions[:MOST_USERS]
    if "<@" in message.content:
        named = _MENTION.findall(message.content, 0, LONGEST)
        yield from (ForeignUser(id=int(id)) for id in named if int(id) <= MAX_ID)
    for reaction in message.reactions:
        yield from reaction.users
    for voters in message.voters.values():
        yield from voters
    if message.interaction is not None:
        yield from filter(None, (message.interaction.user, message.interaction.target_user))


class Parts(Struct, gc=False):
    """The parts of a message that needed the stores. `names` stand in for lost stickers."""

    via: Via | None = None
    forward: Forward | None = None
    files: Files = {}
    stickers: tuple[StickerItem, ...] = ()
    names: tuple[str, ...] = ()


NO_PARTS = Parts()


class Recorder(Struct, kw_only=True):
    """Builds the records of one page of a channel, and collects their `marks`.

    `people` has local IDs by foreign ID, and those in `out` leave no reactions and votes. `threads`
    are the messages that started a public thread. `pins` counts the pins of the channel.
    """

    channel: Channel
    people: Mapping[int, int]
    out: Collection[int]
    roles: Collection[int]
    threads: Collection[int]
    pins: int
    wall_ms: int
    losses: Losses
    marks: list[Entry] = []

    def record(self, told: ForeignMessage, parts: Parts) -> Message | None:
        """Return the record of a message of a known type, or None if nothing is left of it."""
        content, via = told.content, parts.via
        author_id = via.webhook_id if via and via.name else self.people[told.author.id]
        if via is None and told.application_id:  # A bot has the ID of its application.
            via = Via(author_id, author_id)
        made = Message(
            id=told.id,
            channel_id=self.channel.id,
            author_id=author_id,
            type=_TYPES[told.type],
            content=self._text(content),
            flags=told.flags & _KEPT_FLAGS | (HAS_THREAD if told.id in self.threads else 0),
            edited_at_ms=self._edited_ms(told) if told.edited_timestamp else None,
            tts=told.tts,
            mention_everyone=told.mention_everyone,
            mentions=self._mentions(told) if told.mentions else (),
            mention_roles=self._roles(told) if told.mention_roles else (),
            via=via,
        )
        if told.type or told.message_reference or told.interaction:
            made = self._typed(made, told)
        if parts is not NO_PARTS or told.flags or told.embeds or told.components or told.poll:
            made = self._filled(made, told, parts)
        if not made.content and made.type in WRITTEN and not _shows_more(made):
            made = replace(made, content=self._text(self._placeholder(told)))
            if not made.content:
                self.losses.add("message_empty", self.channel.name)
                return None
        if told.parts_left_out:
            self.losses.add("message_parts_left_out", self.channel.name)
        if told.reactions:
            self._react(told)
        if told.pinned:
            self._pin(told)
        return made

    def _placeholder(self, told: ForeignMessage) -> str:
        """Return the text of a message whose content is lost. A thread always keeps its start."""
        names = [
            ("||[{}]||" if is_spoiler(file) else "[{}]").format(
                escape(file.filename[:200] or "file")
            )
            for file in told.attachments
        ]
        starts_thread = told.id in self.threads or told.id == self.channel.id
        return "\n".join(names) or ("[…]" if starts_thread else "")

    def _text(self, text: str) -> str:
        """Return a text that can be stored, and whose mentions have the local IDs."""
        text = storable(text[:LONGEST])
        return _MENTION.sub(self._mention, text) if "<@" in text else text

    def _mention(self, found: re.Match[str]) -> str:
        local = self.people.get(int(found[1]), 0)
        return found[0] if local == int(found[1]) else f"<@{local}>"

    def _edited_ms(self, told: ForeignMessage) -> int | None:
        at_ms = moment(told.edited_timestamp)
        return None if at_ms is None else within(at_ms, created_ms(told.id), self.wall_ms)

    def _mentions(self, told: ForeignMessage) -> tuple[int, ...]:
        return tuple(dict.fromkeys(self.people[each.id] for each in told.mentions[:MOST_USERS]))

    def _roles(self, told: ForeignMessage) -> tuple[int, ...]:
        return tuple(id for id in dict.fromkeys(told.mention_roles) if id in self.roles)

    def _typed(self, made: Message, told: ForeignMessage) -> Message:
        """Add what belongs to the type. No reference shows a message of another channel."""
        channel, kind, asked = self.channel, made.type, told.interaction
        points = told.message_reference or ForeignReference()
        if asked is not None and kind in WRITTEN and valid_id(asked.id):
            record = InteractionRecord(
                id=asked.id,
                type=InteractionType.COMMAND,
                user_id=self.people[asked.user.id],
                guild_id=channel.guild_id,
                name=self.losses.name(asked.name, 100, "command"),
                command_type=SLASH_COMMAND,
            )
            if kind != _M.CONTEXT_MENU_COMMAND:
                return replace(made, type=int(_M.CHAT_INPUT_COMMAND), interaction=record)
            target = asked.target_user
            record = replace(
                record,
                command_type=USER_COMMAND if target else MESSAGE_COMMAND,
                target_id=self.people[target.id] if target else valid_id(asked.target_message_id),
            )
            return replace(made, interaction=record)
        if kind == _M.DEFAULT and made.flags & MessageFlag.IS_CROSSPOST:
            return replace(made, reference=_pointer(replace(points, type=0)))
        if kind == _M.CALL:
            call = CallRecord(participants=(made.author_id,), ended_at_ms=created_ms(made.id))
            return replace(made, content="", call=call)
        if kind == _M.THREAD_STARTER_MESSAGE:
            public = channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD
            starter = MessageReference(channel.parent_id or 0, channel.id, channel.guild_id)
            return replace(made, reference=starter if public else None)
        if kind in (_M.THREAD_CREATED, _M.CHANNEL_FOLLOW_ADD):
            return replace(made, reference=_pointer(replace(points, type=0, message_id=None)))
        if kind in (_M.REPLY, _M.CHANNEL_PINNED_MESSAGE, _M.POLL_RESULT):
            if (id := valid_id(points.message_id)) and points.channel_id in (None, channel.id):
                return replace(made, reference=MessageReference(channel.id, id, channel.guild_id))
            if kind == _M.REPLY:
                self.losses.add("reply_elsewhere", channel.name)
        return replace(made, type=0) if kind in WRITTEN else made

    def _filled(self, made: Message, told: ForeignMessage, parts: Parts) -> Message:
        """Add files, stickers, embeds, components, the poll and the facts of a forward."""
        files, flags, losses = parts.files, made.flags, self.losses
        attachments = tuple({each.id: each for each in files.values()}.values())
        content, components = "\n".join(filter(None, (made.content, *parts.names))), None
        if told.components:
            version_2 = bool(flags & _V2) and not content
            components = stored_components(told.components, files, losses, version_2=version_2)
        if components is None or content:
            content = content or self._text(texts_in(told.components))
            flags &= ~_V2
        if not (len(attachments) == 1 and attachments[0].waveform):
            flags &= ~_VOICE
        made = replace(
            made,
            content=content,
            flags=flags,
            attachments=attachments,
            stickers=parts.stickers,
            components=components,
            embeds=stored_embeds(told.embeds, files, losses) if told.embeds else None,
        )
        if parts.forward is not None:
            return _forwarding(made, parts.forward, told.message_reference)
        return self._with_poll(made, told) if told.poll else made

    def _with_poll(self, made: Message, told: ForeignMessage) -> Message:
        found = stored_poll(told.poll or {}, told.voters, self.wall_ms, self.losses)
        if found is None:
            return made
        poll, counts = found
        voted: set[int] = set()
        for place, (id, count) in enumerate(counts.items(), 1):
            voters = self._present(told.voters.get(id, ()))
            voters = [each for each in voters if poll.multiselect or each not in voted]
            voted.update(voters)
            self._mark(told, vote_mark(place), b"", voters)
            if poll.counts is None:
                self.losses.add("votes_without_voter", self.channel.name, count - len(voters))
        return replace(
            made, poll=replace(poll, ends_at_ms=max(poll.ends_at_ms, created_ms(made.id)))
        )

    def _present(self, users: Sequence[ForeignUser]) -> list[int]:
        return list(dict.fromkeys(self.people[u.id] for u in users if u.id not in self.out))

    def _mark(self, told: ForeignMessage, name: bytes, label: bytes, users: Sequence[int]) -> None:
        channel_id, at_ms = self.channel.id, created_ms(told.id)
        self.marks += [
            Entry(Kind.MARK, channel_id, told.id, name=name, label=label, user_id=id, at_ms=at_ms)
            for id in users
        ]

    def _react(self, told: ForeignMessage) -> None:
        used: set[bytes] = set()
        for each in told.reactions:
            id, users = valid_id(each.emoji.id), self._present(each.users)
            name = emoji_name(each.emoji.name) if id else spelled(each.emoji.name or "")
            emoji = ReactionEmoji(id, name or "", each.emoji.animated)
            count = within(each.count, len(users), 1 << 31)
            if name is None or emoji.mark in used or len(used) >= MOST_REACTIONS:
                self.losses.add("reaction_unfit", self.channel.name, count)
                continue
            self.losses.add("reactions_without_user", self.channel.name, count - len(users))
            if users:
                used.add(emoji.mark)
                self._mark(told, emoji.mark, emoji.label, users)

    def _pin(self, told: ForeignMessage) -> None:
        if self.pins >= MOST_PINS:
            self.losses.add("too_many_pins", self.channel.name)
            return
        self.pins += 1
        at_ms = within(moment(told.pinned_at) or 0, created_ms(told.id), self.wall_ms)
        self.marks.append(
            Entry(Kind.PIN, self.channel.id, told.id, at_ms=at_ms, most=MOST_PINS, backdated=True)
        )


def _shows_more(made: Message) -> bool:
    return bool(made.attachments or made.embeds or made.stickers or made.components or made.poll)


def _pointer(points: ForeignReference) -> MessageReference | None:
    """Return a reference that readers get without the message that it names."""
    channel_id, message_id = valid_id(points.channel_id), valid_id(points.message_id) or 0
    if channel_id is None:
        return None
    return MessageReference(channel_id, message_id, valid_id(points.guild_id), points.type)


def _forwarding(made: Message, forward: Forward, points: ForeignReference | None) -> Message:
    pointer = points and _pointer(replace(points, type=FORWARD))
    return replace(
        made,
        flags=made.flags | int(MessageFlag.HAS_SNAPSHOT),
        reference=pointer or MessageReference(made.channel_id, made.id, None, FORWARD),
        forward=replace(forward, mentions=made.mentions, mention_roles=made.mention_roles),
        mentions=(),
        mention_roles=(),
    )
