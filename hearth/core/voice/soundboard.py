"""Sounds of the soundboard (Discord reference, "Soundboard resource")."""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.serialization import Snowflake
from hearth.core.users.models import User, UserObject, user_json

MAX_SOUND_BYTES = 512 << 10

MAX_SOUND_DURATION_MS = 5200

SOUND_TYPES = frozenset({"audio/mpeg", "audio/ogg", "audio/wav"})
"""The types that a sound's file may have."""

FULL_VOLUME = 1_000_000
"""The stored form of the volume 1."""


class Sound(Struct, frozen=True, gc=False, kw_only=True):
    """A sound of a guild, or with `guild_id` 0 a default sound. `user_id` created it."""

    id: int
    guild_id: int
    name: str
    volume_ppm: int = FULL_VOLUME
    emoji_id: int | None = None
    emoji_name: str | None = None
    user_id: int | None = None

    @property
    def volume(self) -> float:
        """Return the volume from 0 to 1."""
        return self.volume_ppm / FULL_VOLUME

    @property
    def path(self) -> str:
        """The file's URL path under /cdn."""
        return f"soundboard-sounds/{self.id}"


class SoundObject(Struct, gc=False, kw_only=True):
    """A sound. `user` is its creator, for users who manage sounds."""

    sound_id: str
    name: str
    volume: float
    emoji_id: str | None
    emoji_name: str | None
    available: bool = True
    guild_id: str | UnsetType = UNSET
    user: UserObject | UnsetType = UNSET


class SoundsObject(Struct, gc=False):
    """The sounds of a guild."""

    items: list[SoundObject]


def sound_object(sound: Sound, user: User | None = None) -> SoundObject:
    """Return a sound as it is shown, with its creator `user` if the reader may see them."""
    return SoundObject(
        sound_id=str(sound.id),
        name=sound.name,
        volume=sound.volume,
        emoji_id=None if sound.emoji_id is None else str(sound.emoji_id),
        emoji_name=sound.emoji_name,
        guild_id=str(sound.guild_id) if sound.guild_id else UNSET,
        user=UNSET if user is None else user_json(user),
    )


# Requests

SoundName = Annotated[str, name_limits(2, 32)]


class SoundFields(Struct, kw_only=True):
    """Fields that new and changed sounds share."""

    volume: Annotated[float, Meta(ge=0, le=1)] | UnsetType | None = UNSET
    emoji_id: Snowflake | UnsetType | None = UNSET
    emoji_name: Annotated[str, Meta(min_length=1, max_length=32)] | UnsetType | None = UNSET


class SoundCreate(SoundFields, kw_only=True):
    """Body of create_guild_soundboard_sound. `sound` is a data URI."""

    name: SoundName
    sound: str


class SoundPatch(SoundFields, kw_only=True):
    """Body of update_guild_soundboard_sound."""

    name: SoundName | UnsetType = UNSET


class SoundSend(Struct, kw_only=True):
    """Body of send_soundboard_sound. A sound of another guild needs `source_guild_id`."""

    sound_id: Snowflake
    source_guild_id: Snowflake | None = None
