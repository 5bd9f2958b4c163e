"""Decides which parts of a guild are shown to users who are not in it."""

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import resolve_permissions


def is_open_to_everyone(snapshot: Snapshot, channel_id: int | None, needs: int) -> bool:
    """Return whether a member without roles has `needs` in a channel. None means the guild."""
    if channel_id is None:
        return True
    channel = snapshot.channels.get(channel_id)
    roleless = Member(guild_id=snapshot.required_guild.id, user_id=0, joined_at_ms=0)
    return (
        channel is not None and resolve_permissions(snapshot, roleless, channel, 0) & needs == needs
    )
