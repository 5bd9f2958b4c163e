"""Test data of polls, published messages and sounds, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.models.announcements import Crosspost
from hearth.core.models.polls import OpenPoll
from hearth.core.models.sounds import Sound
from hearth.core.ports.directory import Directory

GUILD, CATEGORY, CHANNEL, ANN = 1000, 1001, 1002, 100

open_poll = OpenPoll(message_id=501, channel_id=CHANNEL, ends_at_ms=1 << 41)
crosspost = Crosspost(
    message_id=501,
    webhook_id=971,
    source_channel_id=CATEGORY,
    channel_id=CHANNEL,
    after_id=502,
    copy_id=503,
)
sound = Sound(
    id=945, guild_id=GUILD, name="Tröte", volume_ppm=5, emoji_id=7, emoji_name="📯", user_id=ANN
)

POLLS: list[Struct] = [open_poll, crosspost, sound]
CHANGED_POLLS: list[Struct] = [
    replace(open_poll, ends_at_ms=5),
    replace(crosspost, copy_id=None),
    replace(sound, emoji_id=None),
]


async def stored_polls(directory: Directory) -> list[Struct]:
    """Return the records of `POLLS` that still exist."""
    snapshot = await directory.guild(GUILD)
    sounds = snapshot.sounds.values() if snapshot else ()
    return [*await directory.open_polls(10), *await directory.crossposts([500, 501]), *sounds]
