"""Limits the permission overwrites of all channels of a guild together."""

from collections.abc import Iterable

from hearth.core.errors import MAX_OVERWRITES, ApiError
from hearth.core.guilds.channels import MAX_GUILD_OVERWRITES, Channel
from hearth.core.voice.voice_rooms import derive_voice_rooms
from hearth.runtime.change import Change
from hearth.runtime.runtime import Runtime

RESTORATION_FACTOR = 2
"""Undo can exceed the limit, but not without end, or an owner could delete, refill and undo."""


def require_room_for_overwrites(
    before: Iterable[Channel], after: Iterable[Channel], *, is_restoration: bool = False
) -> None:
    """Raise 30060 if a guild's overwrites grow past the limit. One above it keeps what it has."""
    limit = MAX_GUILD_OVERWRITES * (RESTORATION_FACTOR if is_restoration else 1)
    count = _count(after)
    if count > limit and count > _count(before):
        text = f"Maximum number of permission overwrites per guild reached ({limit})"
        raise ApiError(MAX_OVERWRITES, {"message": text})


async def limit_overwrites(runtime: Runtime, change: Change) -> None:
    """Apply the limit to a call that saves a guild's channels.

    Changes to members and roles always pass, although a locked voice room can grow with them.
    """
    call = change.call
    if call is None or call.before.guild is None:
        return
    saved = [each for each in change.save if type(each) is Channel and not each.is_thread]
    if saved:
        rooms = derive_voice_rooms(call.before, change.save, change.removed)
        after = {**call.before.channels, **{channel.id: channel for channel in (*saved, *rooms)}}
        require_room_for_overwrites(
            before=call.before.channels.values(),
            after=after.values(),
            is_restoration=call.is_restoration,
        )


def _count(channels: Iterable[Channel]) -> int:
    return sum(len(channel.overwrites) for channel in channels)
