"""Writes the texts of notifications. Everything that people wrote stays plain text."""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime, tzinfo
from itertools import islice
from typing import Final, Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.languages.texts import Notices, Texts, counted
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import decode_embeds
from hearth.core.models.messages import Message, MessageFlag
from hearth.core.models.users import User
from hearth.core.ports.ways import Notice
from hearth.core.text.markdown import Token, outside_spoilers, parse
from hearth.core.text.shortcodes import with_emoji
from hearth.core.text.unicode import ellipsize, single_line

MOST_TEXT: Final = 240
"""Maximum characters of a message in a notification."""

MOST_NAME: Final = 60
"""Maximum characters of a name in a title."""

BURST_TAG: Final = "burst"
"""The tag of the notification that stands for many channels."""

Kind = Literal["message", "mention", "dm", "call"]

KINDS: Final[dict[str, Kind]] = {
    "call": "call",
    "dm": "dm",
    "mention": "mention",
    "reply": "mention",
    "role_mention": "mention",
    "everyone_mention": "mention",
    "keyword": "mention",
    "all_messages": "message",
}
"""The kind of notification for each reason of `core.notifying`."""


class Place(Struct, frozen=True, gc=False, kw_only=True):
    """Where a message was written. In a private channel, the guild is 0 and has no name."""

    guild_id: int
    channel_id: int
    guild: str = ""
    channel: str = ""

    @property
    def title(self) -> str:
        """The name of the place: `#general · Den`, or the name of a group; nothing for a DM."""
        if not self.guild_id:
            return _short(self.channel)
        return f"#{_short(self.channel)} · {_short(self.guild)}"


class Told(Struct, frozen=True, gc=False, kw_only=True):
    """The newest message of a notification as plain text, with its author."""

    message_id: int
    at_ms: int
    author: str
    text: str
    icon: str = ""


def tag_of(channel_id: int) -> str:
    """Return the tag of the notification for a channel's messages."""
    return f"c{channel_id}"


def channel_notice(
    place: Place,
    told: Told,
    kind: Kind,
    count: int,
    texts: Texts,
    *,
    text: bool,
    silent: bool,
    badge: int,
) -> Notice:
    """Return the one notification of a channel. `count` are its messages that nobody has read.

    Without `text`, the notification names nobody and no place.
    """
    words = texts.notices
    title, icon = words.hidden[kind], ""
    body = counted(words.messages, count) if count > 1 else ""
    if text:
        title, icon, body = place.title or _short(told.author), told.icon, told.text
        if count > 1:
            body = words.and_more.format(text=body, count=count - 1)
        if place.title:
            body = f"{_short(told.author)}: {body}"
    return Notice(
        tag=tag_of(place.channel_id),
        title=title,
        body=body,
        path=_path(place, told.message_id),
        kind=kind,
        at_ms=told.at_ms,
        badge=badge,
        silent=silent,
        icon=icon,
        guild_id=place.guild_id,
        channel_id=place.channel_id,
        message_id=told.message_id,
        language=texts.language,
    )


def burst_notice(
    place: Place,
    told: Told,
    kind: Kind,
    messages: int,
    guilds: int,
    texts: Texts,
    *,
    text: bool,
    silent: bool,
    badge: int,
) -> Notice:
    """Return the notification for many channels at once, with the newest message as its body."""
    one = channel_notice(place, told, kind, messages, texts, text=text, silent=silent, badge=badge)
    words, author = texts.notices, _short(told.author)
    body = words.burst_body.format(name=author, place=place.title, text=told.text) if text else ""
    title = counted(words.burst, guilds, messages=messages)
    return replace(one, tag=BURST_TAG, title=title, body=body, icon="")


def call_notice(
    place: Place, caller: str, icon: str, at_ms: int, texts: Texts, *, text: bool
) -> Notice:
    """Return the notification of a call that rings."""
    words = texts.notices
    title = words.call.format(name=_short(caller)) if text else words.hidden["call"]
    return Notice(
        tag=call_tag(place.channel_id),
        title=title,
        body=place.title if text else "",
        path=f"/channels/@me/{place.channel_id}",
        kind="call",
        at_ms=at_ms,
        icon=icon if text else "",
        channel_id=place.channel_id,
        language=texts.language,
    )


def call_tag(channel_id: int) -> str:
    """Return the tag of the notification for a ringing call."""
    return f"call{channel_id}"


def read_notice(tag: str, at_ms: int, badge: int, texts: Texts) -> Notice:
    """Return what takes away the notification with this tag."""
    return Notice(
        tag=tag, title=texts.notices.hidden["read"], body="", path="/", kind="read", at_ms=at_ms,
        badge=badge, silent=True, language=texts.language,
    )  # fmt: skip


def _path(place: Place, message_id: int) -> str:
    return f"/channels/{place.guild_id or '@me'}/{place.channel_id}/{message_id}"


def icon_of(user: User) -> str:
    """Return the path of a user's picture, or nothing."""
    return f"/cdn/avatars/{user.id}/{user.avatar}.png?size=128" if user.avatar else ""


# Plain text

_PREFIXES: Final = {"user": "@", "role": "@", "channel": "#"}


def plain_text(
    message: Message, name: Callable[[str, int], str], words: Notices, time_zone: tzinfo = UTC
) -> str:
    """Return a message as one line of plain text; spoilers stay hidden.

    `name` gets "user", "role" or "channel" and an ID, and returns the name.
    """
    fixed = {"spoiler": words.spoiler, "break": " ", "target": "", "language": ""}

    def plain(token: Token) -> str:
        kind, text = token
        if kind in _PREFIXES:
            return _PREFIXES[kind] + name(kind, int(text))
        if kind == "time":
            return _time(text, words, time_zone)
        if kind == "bullet" and text[0] in "-*":
            return "• "
        return with_emoji(text) if kind == "text" else fixed.get(kind, text)

    def line(source: str) -> str:
        tokens = islice(outside_spoilers(parse(source)), 2 * MOST_TEXT)
        return single_line("".join(map(plain, tokens)))

    text = " · ".join(filter(None, map(line, (message.text, _headline(message)))))
    return ellipsize(text, MOST_TEXT) or _without_text(message, words)


def _time(written: str, words: Notices, time_zone: tzinfo) -> str:
    """Return a timestamp in the reader's time zone. A relative one would go stale in an inbox."""
    seconds, _, style = written.partition(":")
    formats = {"t": words.time, "d": words.day}
    try:
        moment = datetime.fromtimestamp(int(seconds), time_zone)
    except (OverflowError, OSError, ValueError):
        return words.unknown
    return moment.strftime(formats.get(style.lower(), f"{words.day}, {words.time}"))


def _headline(message: Message) -> str:
    """Return a question, or the first text of an embed. Most webhooks send little else."""
    if message.poll is not None:
        return message.poll.question
    if message.embeds is None or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return ""
    for embed in decode_embeds(message.embeds):
        # A link preview could give away a spoiler.
        if embed.type == "rich" or not message.text:
            fields = (": ".join(filter(None, (f.name, f.value))) for f in embed.fields or ())
            author, footer = embed.author and embed.author.name, embed.footer and embed.footer.text
            for text in (embed.title, embed.description, *fields, author, footer):
                if text:
                    return text
    return ""


def _without_text(message: Message, words: Notices) -> str:
    if message.flags & MessageFlag.IS_VOICE_MESSAGE:
        return words.voice_message
    if message.attachments:
        return _files(message.attachments, words)
    if message.stickers:
        return words.sticker.format(name=_short(message.stickers[0].name))
    return words.hidden["message"]


def _files(files: Sequence[Attachment], words: Notices) -> str:
    kinds = {(file.content_type or "").partition("/")[0] for file in files}
    if kinds == {"image"}:
        return counted(words.pictures, len(files))
    if kinds == {"video"} and len(files) == 1:
        return words.video
    return words.file.format(name=_short(files[0].title or files[0].filename))


def _short(name: str) -> str:
    """Return a name as one line of limited length."""
    return ellipsize(single_line(name), MOST_NAME)
