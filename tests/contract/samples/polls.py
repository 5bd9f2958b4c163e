"""Test data of polls, published messages and sounds, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.messages.announcements import Crosspost
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.voice.soundboard import Sound
from hearth.store.metadata import SqlMetadataStore

GUILD, CATEGORY, CHANNEL, ANN = 1000, 1001, 1002, 100

open_poll = OpenPoll(
    message_id=501, channel_id=CHANNEL, ends_at_ms=1 << 41, original_ends_at_ms=1 << 42
)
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


async def stored_polls(directory: SqlMetadataStore) -> list[Struct]:
    """Return the records of `POLLS` that still exist."""
    snapshot = await directory.guild(GUILD)
    sounds = snapshot.sounds.values() if snapshot else ()
    return [*await directory.open_polls(10), *await directory.list_crossposts([500, 501]), *sounds]
