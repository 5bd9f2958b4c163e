"""Permissions to stay in a voice channel, speak, listen and stream.

See Discord's "Permissions", "Voice resource" and "Stage instance".
"""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, resolve_permissions
from hearth.core.voice.models import VoiceState

VOICE_CHANNEL_TYPES = frozenset({ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE})
"""Channel types of guilds that have voice."""

CALL_CHANNEL_TYPES = frozenset({ChannelType.DM, ChannelType.GROUP_DM})

STAGE_MODERATOR = P.MANAGE_CHANNELS | P.MUTE_MEMBERS | P.MOVE_MEMBERS


class VoiceTicket(Struct):
    """A token that lets a user connect to voice. After it was `used`, it can only resume."""

    token: str
    session_id: str
    channel_id: int
    expires_at: float
    used: bool = False
    unsolicited: bool = False
    """Whether the token went to a new session, which may know nothing of the call."""


def is_full(snapshot: Snapshot, channel: Channel, user_id: int) -> bool:
    """Return whether a channel is at its user limit, not counting this user."""
    states = snapshot.voice_states.values()
    occupants = sum(s.channel_id == channel.id and s.user_id != user_id for s in states)
    return bool(channel.user_limit) and occupants >= (channel.user_limit or 0)


def is_let_in(channel: Channel, state: VoiceState) -> bool:
    """Return whether a moderator's move stands in for CONNECT. Behind a lock, only for guests."""
    room = channel.temporary
    if room is not None and room.locked:
        return state.let_in and state.user_id in (room.creator_id, *room.guest_ids)
    return state.let_in


def can_stay(snapshot: Snapshot, state: VoiceState, wall_ms: int) -> bool:
    """Return whether a user may stay in their channel.

    Users whom a moderator moved there do not need CONNECT. A timeout or hold ends every stay.
    """
    member = snapshot.members.get(state.user_id)
    channel = snapshot.channels.get(state.channel_id)
    if member is None or channel is None or snapshot.is_stranded(state.user_id):
        return False
    if snapshot.guild is None:
        return state.user_id in snapshot.recipients
    permissions = resolve_permissions(snapshot, member, channel, wall_ms)
    if member.is_read_only(wall_ms) and not permissions & P.ADMINISTRATOR:
        return False
    needs = P.VIEW_CHANNEL if is_let_in(channel, state) else P.VIEW_CHANNEL | P.CONNECT
    return permissions & needs == needs


def is_suppressed(snapshot: Snapshot, state: VoiceState, wall_ms: int) -> bool:
    """Return whether the channel keeps a user from speaking.

    The reason is a missing SPEAK permission or the AFK channel. On a stage, its moderators decide.
    """
    guild, channel = snapshot.guild, snapshot.channels.get(state.channel_id)
    member = snapshot.members.get(state.user_id)
    if guild is None or channel is None or member is None:
        return False
    if channel.type == ChannelType.GUILD_STAGE_VOICE:
        return state.suppress
    if channel.id == guild.afk_channel_id:
        return True
    return not resolve_permissions(snapshot, member, channel, wall_ms) & P.SPEAK


def reconcile_state(snapshot: Snapshot, state: VoiceState, wall_ms: int) -> VoiceState | None:
    """Return a voice state as the rules allow it now, or None if the user must leave."""
    if not can_stay(snapshot, state, wall_ms):
        return None
    allows_video = can_stream(snapshot, state, wall_ms)
    video, stream = state.self_video and allows_video, state.self_stream and allows_video
    suppress = is_suppressed(snapshot, state, wall_ms)
    if (video, stream, suppress) == (state.self_video, state.self_stream, state.suppress):
        return state
    return replace(state, self_video=video, self_stream=stream, suppress=suppress)


def can_stream(snapshot: Snapshot, state: VoiceState, wall_ms: int) -> bool:
    """Return whether a user may share a camera or a screen."""
    member = snapshot.members.get(state.user_id)
    channel = snapshot.channels.get(state.channel_id)
    if member is None or channel is None:
        return False
    return bool(resolve_permissions(snapshot, member, channel, wall_ms) & P.STREAM)


def media_permissions(
    snapshot: Snapshot, state: VoiceState, wall_ms: int
) -> tuple[bool, bool, bool, bool, bool]:
    """Return the permissions of a user, in the order of `hearth.core.voice.ports.MediaPermissions`.

    Users who may not stay may do nothing. A user invited to speak on a stage is not heard before
    they accept.
    """
    member = snapshot.members.get(state.user_id)
    channel = snapshot.channels.get(state.channel_id)
    if member is None or channel is None or not can_stay(snapshot, state, wall_ms):
        return False, False, False, False, False
    if snapshot.guild is None:
        return not state.self_mute, not state.self_deaf, True, False, True
    permissions = resolve_permissions(snapshot, member, channel, wall_ms)
    stage = channel.type == ChannelType.GUILD_STAGE_VOICE
    silent = is_suppressed(snapshot, state, wall_ms) or (
        stage and state.request_to_speak_ms is not None
    )
    allows_video = bool(permissions & P.STREAM) and not (stage and silent)
    return (
        not (silent or member.mute or state.self_mute),
        not (member.deaf or state.self_deaf),
        allows_video,
        bool(permissions & P.PRIORITY_SPEAKER),
        allows_video and not (silent or member.mute),
    )
