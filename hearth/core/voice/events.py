"""Gateway events for voice states, stages, calls and the soundboard."""

from typing import Any

from hearth.core.events.base import (
    USERS_ONLY_INTENT,
    Event,
    EventContext,
    Intent,
    event,
    guild_id_field,
)
from hearth.core.voice.models import (
    Call,
    StageInstance,
    VoiceState,
    full_voice_state_object,
    stage_object,
    voice_state_object,
)
from hearth.core.voice.soundboard import Sound, sound_object

DEFAULT_REGION = "hearth"
"""The region of a single machine, and of nodes that configure none."""


@event("VOICE_STATE_UPDATE", intent=Intent.GUILD_VOICE_STATES, to="channel", guests=True)
class VoiceStateUpdate(Event):
    """A user joined or left a voice channel, moved, or changed a voice state."""

    state: VoiceState
    before: int | None = None
    """The channel that the user left, or None."""
    gone: bool = False
    """Whether the user is in no channel now. `state` is then the old one."""
    by_moderator: bool = False
    """Whether a moderator disconnected the user. Only their own client is told."""

    @property
    def channel_id(self) -> int:
        return self.state.channel_id

    @property
    def user_id(self) -> int:
        return self.state.user_id

    def data(self, context: EventContext) -> Any:
        return self._render(context, gone=self.gone)

    def leave_data(self, context: EventContext) -> Any:
        """Return `d` for sessions that see only the channel that the user left."""
        return self._render(context, gone=True)

    def _render(self, context: EventContext, *, gone: bool) -> Any:
        snapshot, user_id = context.snapshot, self.state.user_id
        assert snapshot is not None
        guild_id = None if snapshot.guild is None else snapshot.guild.id
        member = snapshot.members.get(user_id)
        return full_voice_state_object(
            self.state, guild_id, member, context.user(user_id), gone=gone
        )


@event("VOICE_SERVER_UPDATE", to="user", guests=True)
class VoiceServerUpdate(Event):
    """The endpoint and token for a session's voice connection."""

    user: int
    session: str
    token: str
    endpoint: str
    guild_id: int | None = None
    channel: int | None = None

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        d: dict[str, Any] = {
            "token": self.token,
            "guild_id": None if self.guild_id is None else str(self.guild_id),
            "endpoint": self.endpoint or None,
        }
        if self.channel is not None:
            d["channel_id"] = str(self.channel)
        return d


@event("VOICE_CHANNEL_STATUS_UPDATE", intent=Intent.GUILDS, to="channel")
class VoiceChannelStatusUpdate(Event):
    """A voice channel's status text changed."""

    channel: int
    status: str | None

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {"id": str(self.channel), **guild_id_field(context), "status": self.status}


@event("VOICE_CHANNEL_START_TIME_UPDATE", intent=Intent.GUILDS, to="channel")
class VoiceChannelStartTimeUpdate(Event):
    """The first user joined a voice channel, or the last one left it."""

    channel: int
    started_s: int | None

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {
            "id": str(self.channel),
            **guild_id_field(context),
            "voice_start_time": self.started_s,
        }


# Stages


@event("STAGE_INSTANCE_CREATE", intent=Intent.GUILDS, to="channel")
class StageInstanceCreate(Event):
    """A stage started."""

    stage: StageInstance

    @property
    def channel_id(self) -> int:
        return self.stage.channel_id

    def data(self, context: EventContext) -> Any:
        return stage_object(self.stage)


@event("STAGE_INSTANCE_UPDATE", intent=Intent.GUILDS, to="channel")
class StageInstanceUpdate(StageInstanceCreate):
    """A stage's topic changed."""


@event("STAGE_INSTANCE_DELETE", intent=Intent.GUILDS, to="channel")
class StageInstanceDelete(StageInstanceCreate):
    """A stage ended."""


# Calls


class _CallEvent(Event):
    call: Call

    @property
    def channel_id(self) -> int:
        return self.call.channel_id


@event("CALL_UPDATE", intent=USERS_ONLY_INTENT, to="channel")
class CallUpdate(_CallEvent):
    """The users that a call rings changed. Hearth adds `missed`: those who never reacted."""

    missed: tuple[int, ...] = ()
    """The users whose ringing just ended before they answered or declined. A Hearth extension."""

    def data(self, context: EventContext) -> Any:
        return {
            "channel_id": str(self.call.channel_id),
            "message_id": str(self.call.message_id),
            "region": DEFAULT_REGION,
            "ringing": [str(user_id) for user_id in self.call.ringing],
            **({"missed": [str(user_id) for user_id in self.missed]} if self.missed else {}),
        }


@event("CALL_CREATE", intent=USERS_ONLY_INTENT, to="channel")
class CallCreate(CallUpdate):
    """A call started."""

    def data(self, context: EventContext) -> Any:
        snapshot = context.snapshot
        assert snapshot is not None
        states = [voice_state_object(state, None) for state in snapshot.voice_states.values()]
        return {**super().data(context), "voice_states": states}


@event("CALL_DELETE", intent=USERS_ONLY_INTENT, to="channel")
class CallDelete(_CallEvent):
    """A call ended."""

    def data(self, context: EventContext) -> Any:
        return {"channel_id": str(self.call.channel_id)}


# Soundboard


@event("GUILD_SOUNDBOARD_SOUND_CREATE", intent=Intent.GUILD_EXPRESSIONS)
class SoundCreated(Event):
    """A sound was added to the guild's soundboard."""

    sound: Sound

    def data(self, context: EventContext) -> Any:
        return sound_object(self.sound)


@event("GUILD_SOUNDBOARD_SOUND_UPDATE", intent=Intent.GUILD_EXPRESSIONS)
class SoundUpdated(SoundCreated):
    """A sound's name, volume or emoji changed."""


@event("GUILD_SOUNDBOARD_SOUND_DELETE", intent=Intent.GUILD_EXPRESSIONS)
class SoundDeleted(SoundCreated):
    """A sound was deleted."""

    def data(self, context: EventContext) -> Any:
        return {"sound_id": str(self.sound.id), **guild_id_field(context)}


@event("VOICE_CHANNEL_EFFECT_SEND", intent=Intent.GUILD_VOICE_STATES, to="channel")
class SoundPlayed(Event):
    """A user played a sound. The clients that are in the voice channel play its file."""

    channel: int
    user: int
    sound: Sound

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        sound = sound_object(self.sound)
        emoji = {"id": sound.emoji_id, "name": sound.emoji_name}
        return {
            "channel_id": str(self.channel),
            "user_id": str(self.user),
            "sound_id": sound.sound_id,
            "sound_volume": sound.volume,
            "emoji": emoji if sound.emoji_id or sound.emoji_name else None,
            **guild_id_field(context),
        }
