"""Decides which channels, messages and words an anonymous reader may see."""

import re
from collections.abc import Container, Mapping

from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.messages.embeds import decode_embeds, embedded_files
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, MessageFlag
from hearth.core.permissions import P
from hearth.core.text.message_parts import visible_files

ARCHIVE_FIELDS = ("published", "publish_apps", "archive_invite")
"""The fields of `Channel` that need `PUBLISH_PERMISSIONS`."""

PUBLISH_PERMISSIONS = P.MANAGE_GUILD | P.MANAGE_CHANNELS

_PUBLISHABLE_TYPES = FORUM_TYPES | {ChannelType.GUILD_ANNOUNCEMENT}
_ADULT_GUILD_LEVELS = (1, 3)
_HIDDEN_FLAGS = MessageFlag.IS_CROSSPOST | MessageFlag.HAS_SNAPSHOT | MessageFlag.LOADING
_MESSAGE_COMMAND = 3
_FILE_QUERY = re.compile(r"(/attachments/\d+/\d+/[^\s/?#]+)\?[\w=&;%.+-]*[A-Za-z0-9&]", re.ASCII)
_MENTION = re.compile(r"<(@[!&]?|#)([0-9]{1,20})>")


def can_publish(snapshot: Snapshot, channel: Channel) -> bool:
    """Return whether a channel's type, permissions and age restriction allow publishing."""
    return (
        channel.type in _PUBLISHABLE_TYPES
        and not channel.nsfw
        and snapshot.required_guild.nsfw_level not in _ADULT_GUILD_LEVELS
        and is_open_to_everyone(snapshot, channel.id, P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY)
    )


def public_channel(snapshot: Snapshot, channel: Channel | None) -> Channel | None:
    """Return a channel, or a thread's parent, if it is public once the operator allows that."""
    if channel and channel.is_thread and channel.type != ChannelType.PRIVATE_THREAD:
        channel = snapshot.channels.get(channel.parent_id or 0)
    return channel if channel and channel.published and can_publish(snapshot, channel) else None


def has_consent(channel: Channel, choice: str | None, *, in_public: bool) -> bool:
    """Return whether an author's choice covers a text that was or wasn't written in public."""
    if choice == "app":  # It may relay people who never saw the notice, so a manager decides.
        return in_public and channel.publish_apps
    return choice == "all" or (choice == "new" and in_public)


def contributor_ids(message: Message) -> tuple[int, ...]:
    """Return everyone who must agree. A response can repeat its command's user and target."""
    return message.author_id, *(message.interaction.user_ids if message.interaction else ())


def is_public_message(channel: Channel, message: Message, choices: Mapping[int, str]) -> bool:
    """Return whether a message of a public channel is shown. Copies of other messages never are."""
    return (
        message.type in USER_MESSAGE_TYPES
        and message.forward is None
        and not message.flags & _HIDDEN_FLAGS
        and not (message.interaction and message.interaction.root.command_type == _MESSAGE_COMMAND)
        and all(
            has_consent(channel, choices.get(id), in_public=bool(message.public))
            for id in contributor_ids(message)
        )
    )


def own_text(message: Message) -> str:
    """Return what the author wrote, as Markdown. Link previews are other people's words."""
    parts: list[object] = [message.text, *(f":{sticker.name}:" for sticker in message.stickers)]
    if poll := message.poll:
        parts += [poll.question, *(f"- {answer.text}" for answer in poll.answers)]
    if message.embeds and _shows_embeds(message):
        for embed in decode_embeds(message.embeds):
            if embed.type == "rich":
                fields = (f"**{field.name}**\n{field.value}" for field in embed.fields or ())
                parts += [embed.title and f"**{embed.title}**", embed.description]
                parts += [*fields, embed.url]
    return "\n".join(str(part) for part in parts if part)


def own_files(message: Message) -> list[Attachment]:
    """Return the author's files, except those of hidden embeds."""
    hidden = () if _shows_embeds(message) else embedded_files(message.embeds, message.attachments)
    return [file for file in visible_files(message) if file not in hidden]


def _shows_embeds(message: Message) -> bool:
    # Imported link previews can be rich embeds too, and imports are never written in public.
    return bool(message.public) and not message.flags & MessageFlag.SUPPRESS_EMBEDS


def mentioned_ids(text: str) -> set[int]:
    """Return the users, roles and channels in a text, including those that got no ping."""
    return {int(id) for _, id in _MENTION.findall(text)}


def redact(text: str, named: Container[int] = ()) -> str:
    """Remove the IDs of other mentions than `named`, and the signatures that unlock files."""
    text = _FILE_QUERY.sub(r"\1", text)
    return _MENTION.sub(
        lambda match: match[0] if int(match[2]) in named else f"<{match[1]}0>", text
    )
