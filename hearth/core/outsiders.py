"""Decides which parts of a guild are shown to people who are not in it."""

from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.permissions import resolve


def open_to_all(snapshot: Snapshot, channel_id: int | None, needs: int) -> bool:
    """Return whether a member without roles has `needs` in a channel. None means the guild."""
    if channel_id is None:
        return True
    channel = snapshot.channels.get(channel_id)
    anybody = Member(guild_id=snapshot.the_guild.id, user_id=0, joined_at_ms=0)
    return channel is not None and resolve(snapshot, anybody, channel, 0) & needs == needs
