"""Formats notifications. User content is always rendered as plain text."""

from collections.abc import Callable, Sequence
from datetime import UTC, datetime, tzinfo
from itertools import islice
from typing import Final, Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.i18n.texts import NotificationTexts, Translations, pluralize
from hearth.core.messages.embeds import decode_embeds
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag, MessageType
from hearth.core.notifications.push.ports import Notification
from hearth.core.text.markdown import MarkdownToken, outside_spoilers, parse
from hearth.core.text.message_parts import display_text
from hearth.core.text.shortcodes import replace_shortcodes
from hearth.core.text.unicode import ellipsize, single_line
from hearth.core.users.models import User

MAX_BODY_LENGTH: Final = 240
"""Maximum length of a message in a notification."""

MAX_NAME_LENGTH: Final = 60
"""Maximum length of a name in a title."""

BURST_TAG: Final = "burst"
"""The tag for a notification that combines many channels."""

NotificationKind = Literal["message", "mention", "dm", "call"]

KIND_BY_RULE: Final[dict[str, NotificationKind]] = {
    "call": "call",
    "dm": "dm",
    "mention": "mention",
    "reply": "mention",
    "role_mention": "mention",
    "everyone_mention": "mention",
    "keyword": "mention",
    "all_messages": "message",
}
"""The notification kind for each rule that `decide` can return."""


class ChannelLocation(Struct, frozen=True, gc=False, kw_only=True):
    """Where a message was posted. For DMs, the guild ID is 0 and the guild name is empty."""

    guild_id: int
    channel_id: int
    guild: str = ""
    channel: str = ""

    @property
    def title(self) -> str:
        """The display name: `#general · Guild`, a group DM's name, or "" for a DM."""
        if not self.guild_id:
            return _shorten_name(self.channel)
        return f"#{_shorten_name(self.channel)} · {_shorten_name(self.guild)}"


class MessageExcerpt(Struct, frozen=True, gc=False, kw_only=True):
    """The newest message of a notification as plain text, with its author."""

    message_id: int
    at_ms: int
    author: str
    text: str
    icon: str = ""
    is_encrypted: bool = False


def channel_tag(channel_id: int) -> str:
    """Return the tag of the notification for a channel's messages."""
    return f"c{channel_id}"


def build_channel_notification(
    location: ChannelLocation,
    summary: MessageExcerpt,
    kind: NotificationKind,
    count: int,
    texts: Translations,
    *,
    text: bool,
    silent: bool,
    badge: int,
) -> Notification:
    """Build a channel's notification. `count` is the number of unread messages.

    Without `text`, it reveals no users or channels.
    """
    strings = texts.notifications
    title, icon = strings.hidden[kind], ""
    body = pluralize(strings.messages, count) if count > 1 else ""
    if text:
        title, icon, body = (
            location.title or _shorten_name(summary.author),
            summary.icon,
            summary.text,
        )
        if count > 1:
            body = strings.and_more.format(text=body, count=count - 1)
        if location.title:
            body = f"{_shorten_name(summary.author)}: {body}"
    return Notification(
        tag=channel_tag(location.channel_id),
        title=title,
        body=body,
        path=_message_path(location, summary.message_id),
        kind=kind,
        at_ms=summary.at_ms,
        badge=badge,
        silent=silent,
        icon=icon,
        guild_id=location.guild_id,
        channel_id=location.channel_id,
        message_id=summary.message_id,
        placeholder=summary.text if text and summary.is_encrypted else "",
        language=texts.language,
    )


def build_burst_notification(
    location: ChannelLocation,
    summary: MessageExcerpt,
    kind: NotificationKind,
    messages: int,
    guilds: int,
    texts: Translations,
    *,
    text: bool,
    silent: bool,
    badge: int,
) -> Notification:
    """Return the notification for many channels at once, with the newest message as its body."""
    base = build_channel_notification(
        location, summary, kind, messages, texts, text=text, silent=silent, badge=badge
    )
    strings, author = texts.notifications, _shorten_name(summary.author)
    body = (
        strings.burst_body.format(name=author, place=location.title, text=summary.text)
        if text
        else ""
    )
    title = pluralize(strings.burst, guilds, messages=pluralize(strings.messages, messages))
    return replace(base, tag=BURST_TAG, title=title, body=body, icon="", placeholder="")


def build_call_notification(
    location: ChannelLocation,
    caller: str,
    icon: str,
    at_ms: int,
    texts: Translations,
    *,
    text: bool,
    missed_id: int = 0,
) -> Notification:
    """Build the notification for an incoming call, or for a missed one with this message ID."""
    strings = texts.notifications
    template = strings.missed_call if missed_id else strings.call
    hidden = strings.hidden["missed_call" if missed_id else "call"]
    title = template.format(name=_shorten_name(caller)) if text else hidden
    path = f"/channels/@me/{location.channel_id}"
    return Notification(
        tag=call_tag(location.channel_id),
        title=title,
        body=location.title if text else "",
        path=f"{path}/{missed_id}" if missed_id else path,
        kind="dm" if missed_id else "call",
        is_missed_call=bool(missed_id),
        at_ms=at_ms,
        icon=icon if text else "",
        channel_id=location.channel_id,
        language=texts.language,
    )


def call_tag(channel_id: int) -> str:
    """Return the tag of the notification for a ringing or missed call."""
    return f"call{channel_id}"


def build_dismissal(tag: str, at_ms: int, badge: int, texts: Translations) -> Notification:
    """Build the push that dismisses the notification with this tag."""
    return Notification(
        tag=tag,
        title=texts.notifications.hidden["read"],
        body="",
        path="/",
        kind="read",
        at_ms=at_ms,
        badge=badge,
        silent=True,
        language=texts.language,
    )


def _message_path(location: ChannelLocation, message_id: int) -> str:
    return f"/channels/{location.guild_id or '@me'}/{location.channel_id}/{message_id}"


def notification_icon(user: User) -> str:
    """Return the path of a user's avatar, or ""."""
    return f"/cdn/avatars/{user.id}/{user.avatar}.png?size=128" if user.avatar else ""


# Plain text

_PREFIXES: Final = {"user": "@", "role": "@", "channel": "#"}
_FIXED: Final = {"break": " ", "target": "", "language": ""}


def render_plain_text(
    message: Message,
    name: Callable[[str, int], str],
    strings: NotificationTexts,
    time_zone: tzinfo = UTC,
) -> str:
    """Return a message as one line of plain text; spoilers stay hidden.

    `name` gets "user", "role" or "channel" and an ID, and returns the name.
    """

    if message.ciphertext is not None:
        return strings.encrypted_message
    if message.type == MessageType.ENCRYPTION_REQUESTED:
        return strings.encryption_request

    def line(source: str) -> str:
        tokens = islice(outside_spoilers(parse(source)), 2 * MAX_BODY_LENGTH)
        return single_line(
            "".join(spell_token(token, name, strings, time_zone) for token in tokens)
        )

    text = " · ".join(filter(None, map(line, (display_text(message), _headline(message)))))
    return ellipsize(text, MAX_BODY_LENGTH) or _describe_media(message, strings)


def spell_token(
    token: MarkdownToken,
    name: Callable[[str, int], str],
    strings: NotificationTexts,
    time_zone: tzinfo,
) -> str:
    """Return a token as plain words. `name` is that of `render_plain_text`."""
    kind, text = token
    if kind == "text":
        return replace_shortcodes(text)
    if kind in _PREFIXES:
        return _PREFIXES[kind] + name(kind, int(text))
    if kind == "time":
        return format_timestamp(text, strings, time_zone)
    if kind == "bullet" and text[0] in "-*":
        return "• "
    return strings.spoiler if kind == "spoiler" else _FIXED.get(kind, text)


def format_timestamp(source: str, strings: NotificationTexts, time_zone: tzinfo) -> str:
    """Return a timestamp in the reader's time zone. A relative one would go stale in an inbox."""
    seconds, _, style = source.partition(":")
    formats = {"t": strings.time, "d": strings.day}
    try:
        moment = datetime.fromtimestamp(int(seconds), time_zone)
    except (OverflowError, OSError, ValueError):
        return strings.unknown
    return moment.strftime(formats.get(style.lower(), f"{strings.day}, {strings.time}"))


def _headline(message: Message) -> str:
    """Return a poll's question or an embed's first text. Most webhooks send little else."""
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


def _describe_media(message: Message, strings: NotificationTexts) -> str:
    if message.flags & MessageFlag.IS_VOICE_MESSAGE:
        return strings.voice_message
    if message.attachments:
        return _describe_files(message.attachments, strings)
    if message.stickers:
        return strings.sticker.format(name=_shorten_name(message.stickers[0].name))
    return strings.hidden["message"]


def _describe_files(files: Sequence[Attachment], strings: NotificationTexts) -> str:
    kinds = {(file.content_type or "").partition("/")[0] for file in files}
    if kinds == {"image"}:
        return pluralize(strings.images, len(files))
    if kinds == {"video"} and len(files) == 1:
        return strings.video
    return strings.file.format(name=_shorten_name(files[0].title or files[0].filename))


def _shorten_name(name: str) -> str:
    """Return a name as one line of limited length."""
    return ellipsize(single_line(name), MAX_NAME_LENGTH)
