"""Decides which channels and messages an anonymous reader may see."""

from collections.abc import Mapping

from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType
from hearth.core.guilds.models import ADULT_LEVELS, Snapshot
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, MessageFlag
from hearth.core.permissions import P

ARCHIVE_FIELDS = ("published", "publish_apps", "archive_invite")
"""The fields of `Channel` that need `PUBLISH_PERMISSIONS`."""

PUBLISH_PERMISSIONS = P.MANAGE_GUILD | P.MANAGE_CHANNELS

_PUBLISHABLE_TYPES = FORUM_TYPES | {ChannelType.GUILD_ANNOUNCEMENT}
_HIDDEN_FLAGS = MessageFlag.IS_CROSSPOST | MessageFlag.LOADING
_MESSAGE_COMMAND = 3


def can_publish(snapshot: Snapshot, channel: Channel) -> bool:
    """Return whether a channel's type, permissions and age restriction allow publishing."""
    return (
        channel.type in _PUBLISHABLE_TYPES
        and not channel.nsfw
        and snapshot.required_guild.nsfw_level not in ADULT_LEVELS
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
    invoker_ids = message.interaction.user_ids if message.interaction else ()
    return message.author_id, *invoker_ids, *message.editor_ids


def sponsor_ids(message: Message, snapshot: Snapshot) -> list[int] | None:
    """Return the creator and application behind a webhook's message, or None if they're unknown."""
    via, webhook = message.via, snapshot.webhooks.get(message.author_id)
    if via is None or (via.creator_id is None and webhook is None):
        return None
    creator_id = via.creator_id
    if webhook and creator_id is None:
        creator_id = webhook.former_user_id or webhook.user_id
    return [id for id in (creator_id, via.application_id) if id]


def is_public_message(channel: Channel, message: Message, choices: Mapping[int, str]) -> bool:
    """Return whether a message of a public channel is shown. A forward also needs its original."""
    interaction, in_public = message.interaction, bool(message.public)
    asked_in_public = in_public and not (interaction and interaction.private)
    return (
        message.type in USER_MESSAGE_TYPES
        and message.public is not False
        and not message.flags & _HIDDEN_FLAGS
        and (message.forward is not None or not message.flags & MessageFlag.HAS_SNAPSHOT)
        and not (interaction and interaction.root.command_type == _MESSAGE_COMMAND)
        and has_consent(channel, choices.get(message.author_id), in_public=in_public)
        and all(
            has_consent(channel, choices.get(id), in_public=asked_in_public)
            for id in contributor_ids(message)[1:]
        )
    )
