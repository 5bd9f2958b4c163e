"""Finds the names that notifications show: of people, channels and communities."""

from collections.abc import Callable
from datetime import UTC

from hearth.core.ids import created_ms
from hearth.core.languages.texts import Texts
from hearth.core.models.messages import Message, author_of
from hearth.core.models.notifying import zone
from hearth.core.notices import Place, Told, icon_of, plain_text
from hearth.world.home import Home


def place_of(home: Home, channel_id: int) -> Place | None:
    """Return where a channel is, or None if it is gone."""
    snapshot = home.snapshot
    channel = None if snapshot is None else snapshot.channel(channel_id)
    if snapshot is None or channel is None:
        return None
    guild = snapshot.guild
    if guild is not None:
        return Place(
            guild_id=guild.id, channel_id=channel_id, guild=guild.name, channel=channel.name or ""
        )
    name = channel.name or ""
    if not name and len(snapshot.recipients) > 2:
        name = ", ".join(name_in(home, user_id) for user_id in sorted(snapshot.recipients))
    return Place(guild_id=0, channel_id=channel_id, channel=name)


def name_in(home: Home, user_id: int) -> str:
    """Return the name that a person has in this place."""
    snapshot = home.snapshot
    member = None if snapshot is None else snapshot.members.get(user_id)
    user = home.user(user_id)
    return (member and member.nick) or user.global_name or user.imported_name or user.username


def told_of(
    home: Home, message: Message, sees: Callable[[int], bool], texts: Texts, time_zone: str = "UTC"
) -> Told:
    """Return a message as notifications show it. Its author must be loaded.

    Channels that it names stay unknown unless the reader `sees` them.
    """
    snapshot, words = home.snapshot, texts.notices

    def name(kind: str, id: int) -> str:
        if kind == "user":
            return name_in(home, id)
        if snapshot is None or (kind == "channel" and not sees(id)):
            return words.unknown
        found = snapshot.roles.get(id) if kind == "role" else snapshot.channel(id)
        return (found and found.name) or words.unknown

    author = author_of(message, home.user(message.author_id))
    return Told(
        message_id=message.id,
        at_ms=created_ms(message.id),
        author=author.username if message.by_webhook else name_in(home, author.id),
        text=plain_text(message, name, words, zone(time_zone) or UTC),
        icon=icon_of(author),
    )
