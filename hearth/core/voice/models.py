"""Voice states, stages and calls (Discord reference, "Voice", "Stage instance").

They exist only in the memory of their aggregate, and end with the connections that they describe.
"""

from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.members import Member, MemberObject, member_object
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.models import User

# Stored in memory


class VoiceState(Struct, frozen=True, gc=False, kw_only=True):
    """A user's voice state. There is at most one per guild or DM (`home_id`).

    `session_id` is the public ID of the voice connection. `session` is the gateway session that
    joined, and `endpoint` is where its client connects. Users moved in by a moderator are `let_in`
    and don't need CONNECT. Server mute and deafen are stored on the member. `self_stream` is
    whether the media server receives a screen share.
    """

    home_id: int
    user_id: int
    channel_id: int
    session_id: str
    session: str
    endpoint: str
    joined_at_ms: int
    self_mute: bool = False
    self_deaf: bool = False
    self_video: bool = False
    suppress: bool = False
    request_to_speak_ms: int | None = None
    let_in: bool = False
    self_stream: bool = False
    node: str = ""
    """In a cluster, the ID of the node that hosts the room, once assigned."""


class VoiceChannel(Struct, frozen=True, gc=False, kw_only=True):
    """An occupied voice channel: its start time in epoch seconds, and its status text."""

    channel_id: int
    started_s: int | None = None
    status: str | None = None


class StageInstance(Struct, frozen=True, gc=False, kw_only=True):
    """A live stage."""

    id: int
    guild_id: int
    channel_id: int
    topic: str
    privacy_level: int = 2
    """With 1, users outside of a listed guild can find the stage."""
    event_id: int | None = None


class Call(Struct, frozen=True, gc=False, kw_only=True):
    """A call in a DM: its message, the users who are called, and those who joined."""

    channel_id: int
    message_id: int
    ringing: tuple[int, ...] = ()
    joined: tuple[int, ...] = ()


class SavedVoiceStates(Struct, kw_only=True):
    """The voice states of one aggregate, as they are saved for a restart."""

    home_id: int
    states: list[VoiceState]
    channels: list[VoiceChannel] = []
    stages: list[StageInstance] = []
    calls: list[Call] = []


# Responses


class VoiceStateObject(Struct, gc=False, kw_only=True):
    """A voice state. `guild_id` and `member` are absent in GUILD_CREATE."""

    channel_id: str | None
    user_id: str
    session_id: str
    deaf: bool
    mute: bool
    self_deaf: bool
    self_mute: bool
    self_stream: bool
    self_video: bool
    suppress: bool
    request_to_speak_timestamp: str | None
    guild_id: str | UnsetType | None = UNSET
    member: MemberObject | UnsetType = UNSET


def voice_state_object(
    state: VoiceState, member: Member | None, *, gone: bool = False
) -> VoiceStateObject:
    """Return a voice state for clients. Its channel is null if the user is `gone`."""
    return VoiceStateObject(
        channel_id=None if gone else str(state.channel_id),
        user_id=str(state.user_id),
        session_id=state.session_id,
        deaf=member is not None and member.deaf,
        mute=member is not None and member.mute,
        self_deaf=state.self_deaf,
        self_mute=state.self_mute,
        self_stream=state.self_stream,
        self_video=state.self_video,
        suppress=state.suppress,
        request_to_speak_timestamp=None
        if state.request_to_speak_ms is None
        else timestamp(state.request_to_speak_ms),
    )


def full_voice_state_object(
    state: VoiceState, guild_id: int | None, member: Member | None, user: User, *, gone: bool
) -> VoiceStateObject:
    """Return a voice state with its guild and member. Both are null in a DM."""
    result = voice_state_object(state, None if guild_id is None else member, gone=gone)
    result.guild_id = None if guild_id is None else str(guild_id)
    if guild_id is not None and member is not None:
        result.member = member_object(member, user)
    return result


class StageInstanceObject(Struct, gc=False, kw_only=True):
    """A live stage."""

    id: str
    guild_id: str
    channel_id: str
    topic: str
    privacy_level: int
    discoverable_disabled: bool
    guild_scheduled_event_id: str | None


def stage_object(stage: StageInstance) -> StageInstanceObject:
    """Return a live stage for clients."""
    return StageInstanceObject(
        id=str(stage.id),
        guild_id=str(stage.guild_id),
        channel_id=str(stage.channel_id),
        topic=stage.topic,
        privacy_level=stage.privacy_level,
        discoverable_disabled=stage.privacy_level != 1,
        guild_scheduled_event_id=None if stage.event_id is None else str(stage.event_id),
    )


class VoiceRegionObject(Struct, gc=False, kw_only=True):
    """A voice region."""

    id: str
    name: str
    optimal: bool = True
    deprecated: bool = False
    custom: bool = False


class Ringable(Struct, gc=False, kw_only=True):
    """Whether the caller may ring others in a DM."""

    ringable: bool


# Requests


class UpdateVoiceState(Struct, kw_only=True):
    """Opcode 4 (topic "Gateway events", "Update voice state"). Without a guild it joins a call."""

    guild_id: Snowflake | None = None
    channel_id: Snowflake | None = None
    self_mute: bool = False
    self_deaf: bool = False
    self_video: bool = False
    rejoin_session_id: str | None = None
    """A Hearth extension: the voice session that the client has lost, and wants to continue."""


RejoinRefusal = Literal["moderator", "elsewhere", "ended", "full", "permission"]


class SelfVoicePatch(Struct, kw_only=True):
    """Body of update_self_voice_state."""

    channel_id: Snowflake | None = None
    suppress: bool | None = None
    request_to_speak_timestamp: str | UnsetType | None = UNSET


class VoicePatch(Struct, kw_only=True):
    """Body of update_voice_state."""

    channel_id: Snowflake | None = None
    suppress: bool | None = None


class VoiceStatusPut(Struct, kw_only=True):
    """Body of update_voice_channel_status."""

    status: Annotated[str, Meta(max_length=500)] | None = None


Topic = Annotated[str, Meta(min_length=1, max_length=120)]
PrivacyLevel = Literal[1, 2]


class StageCreate(Struct, kw_only=True):
    """Body of create_stage_instance."""

    topic: Topic
    channel_id: Snowflake
    privacy_level: PrivacyLevel | None = None
    guild_scheduled_event_id: Snowflake | None = None
    send_start_notification: bool | None = None


class StagePatch(Struct, kw_only=True):
    """Body of update_stage_instance."""

    topic: Topic | UnsetType = UNSET
    privacy_level: PrivacyLevel | UnsetType = UNSET


class CallPatch(Struct, kw_only=True):
    """Body of update_call. There is only one region, so nothing changes."""

    region: str | None = None


class Ring(Struct, kw_only=True):
    """Body of ring_call and stop_ringing. Without recipients, these are everyone or the caller."""

    recipients: Annotated[list[Snowflake], Meta(max_length=10)] | None = None
