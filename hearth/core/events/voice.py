"""Events of voice: voice states, connection data, stages and calls (Discord, "Gateway events")."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, Event, Intent, event, of_guild
from hearth.core.models.voice import (
    Call,
    StageInstance,
    VoiceState,
    stage_object,
    voice_state_object,
    whole_voice_state,
)
from hearth.core.wire_names import wire_name


@event("VOICE_STATE_UPDATE", intent=Intent.GUILD_VOICE_STATES, to="channel")
@wire_name("VoiceStateUpdate")
class VoiceStateUpdate(Event):
    """A user joined or left a voice channel, moved, or changed a voice state."""

    state: VoiceState
    before: int | None = None
    """The channel that the user left, or None."""
    gone: bool = False
    """Whether the user is in no channel now. `state` is then the old one."""

    @property
    def channel_id(self) -> int:
        return self.state.channel_id

    @property
    def user_id(self) -> int:
        return self.state.user_id

    def data(self, at: Context) -> Any:
        return self._shown(at, gone=self.gone)

    def left(self, at: Context) -> Any:
        """Return `d` for sessions that see only the channel that the user left."""
        return self._shown(at, gone=True)

    def _shown(self, at: Context, *, gone: bool) -> Any:
        snapshot, user_id = at.snapshot, self.state.user_id
        assert snapshot is not None
        guild_id = None if snapshot.guild is None else snapshot.guild.id
        member = snapshot.members.get(user_id)
        return whole_voice_state(self.state, guild_id, member, at.user(user_id), gone=gone)


@event("VOICE_SERVER_UPDATE", to="user")
@wire_name("VoiceServerUpdate")
class VoiceServerUpdate(Event):
    """The address and token for the voice connection of the session that asked for it."""

    user: int
    session: str
    token: str
    endpoint: str
    guild_id: int | None = None
    channel: int | None = None

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, at: Context) -> Any:
        d: dict[str, Any] = {
            "token": self.token,
            "guild_id": None if self.guild_id is None else str(self.guild_id),
            "endpoint": self.endpoint or None,
        }
        if self.channel is not None:
            d["channel_id"] = str(self.channel)
        return d


@event("VOICE_CHANNEL_STATUS_UPDATE", intent=Intent.GUILDS, to="channel")
@wire_name("VoiceChannelStatusUpdate")
class VoiceChannelStatusUpdate(Event):
    """A voice channel's status text changed."""

    channel: int
    status: str | None

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        return {"id": str(self.channel), **of_guild(at), "status": self.status}


@event("VOICE_CHANNEL_START_TIME_UPDATE", intent=Intent.GUILDS, to="channel")
@wire_name("VoiceChannelStartTimeUpdate")
class VoiceChannelStartTimeUpdate(Event):
    """The first user joined a voice channel, or the last one left it."""

    channel: int
    started_s: int | None

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        return {"id": str(self.channel), **of_guild(at), "voice_start_time": self.started_s}


# Stages


@event("STAGE_INSTANCE_CREATE", intent=Intent.GUILDS, to="channel")
@wire_name("StageInstanceCreate")
class StageInstanceCreate(Event):
    """A stage started."""

    stage: StageInstance

    @property
    def channel_id(self) -> int:
        return self.stage.channel_id

    def data(self, at: Context) -> Any:
        return stage_object(self.stage)


@event("STAGE_INSTANCE_UPDATE", intent=Intent.GUILDS, to="channel")
@wire_name("StageInstanceUpdate")
class StageInstanceUpdate(StageInstanceCreate):
    """A stage's topic changed."""


@event("STAGE_INSTANCE_DELETE", intent=Intent.GUILDS, to="channel")
@wire_name("StageInstanceDelete")
class StageInstanceDelete(StageInstanceCreate):
    """A stage ended."""


# Calls


class _CallEvent(Event):
    call: Call

    @property
    def channel_id(self) -> int:
        return self.call.channel_id


@event("CALL_UPDATE", intent=PEOPLE, to="channel")
@wire_name("CallUpdate")
class CallUpdate(_CallEvent):
    """The list of users that a call rings changed."""

    def data(self, at: Context) -> Any:
        return {
            "channel_id": str(self.call.channel_id),
            "message_id": str(self.call.message_id),
            "region": REGION,
            "ringing": [str(user_id) for user_id in self.call.ringing],
        }


@event("CALL_CREATE", intent=PEOPLE, to="channel")
@wire_name("CallCreate")
class CallCreate(CallUpdate):
    """A call started."""

    def data(self, at: Context) -> Any:
        snapshot = at.snapshot
        assert snapshot is not None
        states = [voice_state_object(each, None) for each in snapshot.voice_states.values()]
        return {**super().data(at), "voice_states": states}


@event("CALL_DELETE", intent=PEOPLE, to="channel")
@wire_name("CallDelete")
class CallDelete(_CallEvent):
    """A call ended."""

    def data(self, at: Context) -> Any:
        return {"channel_id": str(self.call.channel_id)}


REGION = "hearth"
"""The voice region of one machine, and of nodes that name none."""
