"""Events of the soundboard (Discord topic, "Gateway events")."""

from typing import Any

from hearth.core.events.base import Context, Event, Intent, event, of_guild
from hearth.core.models.sounds import Sound, sound_object
from hearth.core.wire_names import wire_name


@event("GUILD_SOUNDBOARD_SOUND_CREATE", intent=Intent.GUILD_EXPRESSIONS)
@wire_name("SoundCreated")
class SoundCreated(Event):
    """A sound was added to the guild's soundboard."""

    sound: Sound

    def data(self, at: Context) -> Any:
        return sound_object(self.sound)


@event("GUILD_SOUNDBOARD_SOUND_UPDATE", intent=Intent.GUILD_EXPRESSIONS)
@wire_name("SoundUpdated")
class SoundUpdated(SoundCreated):
    """A sound's name, volume or emoji changed."""


@event("GUILD_SOUNDBOARD_SOUND_DELETE", intent=Intent.GUILD_EXPRESSIONS)
@wire_name("SoundDeleted")
class SoundDeleted(SoundCreated):
    """A sound was deleted."""

    def data(self, at: Context) -> Any:
        return {"sound_id": str(self.sound.id), **of_guild(at)}


@event("VOICE_CHANNEL_EFFECT_SEND", intent=Intent.GUILD_VOICE_STATES, to="channel")
@wire_name("SoundPlayed")
class SoundPlayed(Event):
    """A user played a sound. The clients that are in the voice channel play its file."""

    channel: int
    user: int
    sound: Sound

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        sound = sound_object(self.sound)
        emoji = {"id": sound.emoji_id, "name": sound.emoji_name}
        return {
            "channel_id": str(self.channel),
            "user_id": str(self.user),
            "sound_id": sound.sound_id,
            "sound_volume": sound.volume,
            "emoji": emoji if sound.emoji_id or sound.emoji_name else None,
            **of_guild(at),
        }
