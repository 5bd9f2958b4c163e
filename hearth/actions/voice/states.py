"""Joining and leaving voice, speaking on stages, and moving members between channels."""

import secrets

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.actions.voice.reconnect import replace_voice_token
from hearth.actions.voice.rejoin import (
    find_previous_state,
    refuse_rejoin,
    removal_receipt,
    require_not_removed,
)
from hearth.actions.voice.voice_rooms import (
    add_guest,
    find_or_plan_channel,
    open_own_channel,
    save_planned_channel,
)
from hearth.core.commits import Entity
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_IN_VOICE,
    UNKNOWN_CHANNEL,
    UNKNOWN_VOICE_STATE,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member, MemberPatch
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.serialization import parse_timestamp
from hearth.core.voice.events import VoiceChannelStatusUpdate, VoiceStateUpdate
from hearth.core.voice.models import (
    SelfVoicePatch,
    UpdateVoiceState,
    VoiceChannel,
    VoicePatch,
    VoiceState,
    VoiceStateObject,
    VoiceStatusPut,
    full_voice_state_object,
)
from hearth.core.voice.permissions import (
    VOICE_CHANNEL_TYPES,
    can_stream,
    is_full,
    is_let_in,
    is_suppressed,
)
from hearth.core.voice.voice_rooms import is_lobby
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope
from hearth.runtime.voice import apply_voice_changes, issue_voice_token, node_for

MAX_CLOCK_SKEW_MS = 60_000
"""How far behind a client's clock may be."""


# Joining and leaving


def _get_voice_channel(scope: GuildScope, channel_id: int) -> tuple[Channel, int]:
    """Return a voice channel that the caller can see, and the caller's permissions there."""
    channel = scope.snapshot.channels.get(channel_id)
    if channel is None:
        raise ApiError(UNKNOWN_CHANNEL)
    permissions = scope.permissions_in(channel)
    if not permissions & P.VIEW_CHANNEL:
        raise missing_permissions(P.VIEW_CHANNEL, MISSING_ACCESS)
    if channel.type not in VOICE_CHANNEL_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return channel, permissions


@operation(op=4, rate=Rate(60, per=60), lock="call", guests=True)
async def request_voice_state(scope: GuildScope, body: UpdateVoiceState) -> None:
    """Join a voice channel, move to another one, leave voice, or change your own flags.

    Needs VIEW_CHANNEL and CONNECT. A full channel also needs MOVE_MEMBERS. A user who joins a
    channel with `creates_rooms` enters their own voice room instead.
    """
    if scope.member is None:
        raise ApiError(MISSING_ACCESS)
    if body.channel_id is not None:
        await require_not_removed(scope, body.rejoin_session_id)
    before = scope.snapshot.voice_states.get(scope.member.user_id)
    if body.channel_id is None:
        _leave(scope, before)
        return
    previous = find_previous_state(scope, body.rejoin_session_id)
    # A moderator may have moved the user while they were cut off.
    channel_id = body.channel_id if previous is None else previous.channel_id
    channel, permissions = _get_voice_channel(scope, channel_id)
    was_let_in = previous is not None and is_let_in(channel, previous)
    enters = before is None or before.channel_id != channel.id
    if enters and previous is None and is_lobby(channel) and scope.caller.kind == "user":
        channel = await open_own_channel(scope, channel, scope.member)
    elif enters and not was_let_in:
        if not permissions & P.CONNECT:
            raise missing_permissions(P.CONNECT)
        full = is_full(scope.snapshot, channel, scope.member.user_id)
        is_creator = channel.temporary and channel.temporary.creator_id == scope.member.user_id
        if full and not permissions & P.MOVE_MEMBERS and not is_creator:
            if body.rejoin_session_id is not None:
                raise refuse_rejoin("full")
            raise missing_permissions(P.MOVE_MEMBERS)
    join_channel(scope, before, channel.id, body, previous)


def _leave(scope: GuildScope, before: VoiceState | None) -> None:
    session = scope.params["session_id"]
    if before is None:
        scope.runtime.voice.end_unadopted(scope.aggregate.id, lambda old: old.session == session)
    elif before.session == session:
        apply_voice_changes(scope.runtime, scope.aggregate, [(before, None)])


def join_channel(
    scope: GuildScope,
    before: VoiceState | None,
    channel_id: int,
    body: UpdateVoiceState,
    previous: VoiceState | None,
) -> None:
    """Put the caller into a channel, and send a token if they must connect there.

    A repeated request without a change sends a new token. So does the first request of a session
    that has inherited a call, and has not connected. A rejoin continues the `previous` state.
    """
    runtime, aggregate, session = scope.runtime, scope.aggregate, str(scope.params["session_id"])
    same_session = before is not None and before.session == session
    after = VoiceState(
        home_id=aggregate.id,
        user_id=scope.caller.user_id,
        channel_id=channel_id,
        session_id=before.session_id if before and same_session else secrets.token_hex(16),
        session=session,
        endpoint=str(scope.params.get("endpoint", "")),
        joined_at_ms=runtime.wall_ms(),
        self_mute=body.self_mute,
        self_deaf=body.self_deaf,
        self_video=body.self_video,
        node=node_for(runtime, aggregate, channel_id, str(scope.params.get("region", ""))),
    )
    stays = before is not None and same_session and before.channel_id == channel_id
    if stays:
        previous = before
    if previous is not None:
        after = replace(
            after,
            session_id=previous.session_id,
            joined_at_ms=previous.joined_at_ms,
            suppress=previous.suppress,
            request_to_speak_ms=previous.request_to_speak_ms,
            let_in=previous.let_in,
            self_stream=previous.self_stream,
            node=after.node if before is None else before.node,
        )
    after = _apply_restrictions(scope.snapshot, after, runtime.wall_ms(), enters=previous is None)
    ticket = aggregate.tickets.get(after.user_id)
    is_inherited = ticket is not None and ticket.unsolicited and not ticket.used
    if stays and after != before and not is_inherited:
        apply_voice_changes(runtime, aggregate, [(before, after)])
        return
    issue = replace_voice_token if same_session and not stays else issue_voice_token
    apply_voice_changes(runtime, aggregate, [(before, after)], issue(runtime, aggregate, after))


def _apply_restrictions(
    snapshot: Snapshot, state: VoiceState, wall_ms: int, *, enters: bool
) -> VoiceState:
    """Return a voice state with the channel's restrictions. Everyone `enters` a stage as
    a listener, and keeps their role if they only change the tab or device."""
    video = state.self_video and can_stream(snapshot, state, wall_ms)
    before = snapshot.voice_states.get(state.user_id)
    channel = snapshot.channels.get(state.channel_id)
    if channel is not None and channel.type == ChannelType.GUILD_STAGE_VOICE:
        if before is not None and before.channel_id == state.channel_id:
            state = replace(
                state, suppress=before.suppress, request_to_speak_ms=before.request_to_speak_ms
            )
        elif enters:
            state = replace(state, suppress=True)
        return replace(state, self_video=video)
    return replace(state, self_video=video, suppress=is_suppressed(snapshot, state, wall_ms))


def move_to_channel(
    runtime: Runtime, aggregate: Aggregate, state: VoiceState, channel: Channel
) -> None:
    """Move a user to another channel, where their client reconnects."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    nearby = runtime.voice.nodes and runtime.voice.nodes.region_of(state.node)
    after = replace(
        state,
        channel_id=channel.id,
        suppress=False,
        request_to_speak_ms=None,
        let_in=True,
        self_stream=False,
        node=node_for(runtime, aggregate, channel.id, nearby),
        joined_at_ms=runtime.wall_ms(),
    )
    after = _apply_restrictions(snapshot, after, runtime.wall_ms(), enters=True)
    apply_voice_changes(
        runtime, aggregate, [(state, after)], replace_voice_token(runtime, aggregate, after)
    )


# Moderation: mute, deaf and channel_id of update_guild_member


class VoiceModeration:
    """The voice part of a change to a member. `state` is their current voice state."""

    def __init__(self, scope: GuildScope, member: Member, body: MemberPatch) -> None:
        """Check the caller's permissions. Raises `ApiError`."""
        self.wants_move = body.channel_id is not UNSET
        self.values = {
            name: value
            for name, value in (("mute", body.mute), ("deaf", body.deaf))
            if isinstance(value, bool)
        }
        self.state = scope.snapshot.voice_states.get(member.user_id)
        self.target: Channel | None = None
        if not self.wants_move and not self.values:
            return
        channel = None if self.state is None else scope.snapshot.channels.get(self.state.channel_id)
        permissions = scope.permissions_in(channel)
        needs = P.MUTE_MEMBERS if "mute" in self.values else 0
        needs |= P.DEAFEN_MEMBERS if "deaf" in self.values else 0
        needs |= P.MOVE_MEMBERS if self.wants_move else 0
        if permissions & needs != needs:
            raise ApiError(MISSING_PERMISSIONS)
        if self.state is None:
            raise ApiError(NOT_IN_VOICE)
        if isinstance(body.channel_id, int):
            self.target = self._check_target(scope, member, body.channel_id)

    def _check_target(self, scope: GuildScope, member: Member, channel_id: int) -> Channel:
        """Return the channel that a member is moved to.

        The caller needs CONNECT and MOVE_MEMBERS there, and the member VIEW_CHANNEL. A user who is
        moved to a lobby gets their own channel.
        """
        channel, permissions = _get_voice_channel(scope, channel_id)
        if is_lobby(channel) and not scope.aggregate.user(member.user_id).bot:
            channel = find_or_plan_channel(scope, channel, member)
            permissions &= scope.permissions_in(channel)
        needs = P.CONNECT | P.MOVE_MEMBERS
        can_view = (
            resolve_permissions(scope.snapshot, member, channel, scope.runtime.wall_ms())
            & P.VIEW_CHANNEL
        )
        if permissions & needs != needs or not can_view:
            raise ApiError(MISSING_PERMISSIONS)
        return channel

    def events(self) -> list[Event]:
        """Return the voice events of the change."""
        if self.state is None or not self.values:
            return []
        return [VoiceStateUpdate(self.state, self.state.channel_id)]

    async def move(self, scope: GuildScope) -> None:
        """Move or disconnect the member, after all other changes."""
        state = self.state
        if not self.wants_move or state is None:
            return
        if self.target is None:
            await scope.runtime.write([removal_receipt(state, scope.runtime.wall_ms())])
            options = {"count": "1"}
            await scope.write_audit(
                AuditDraft(AuditAction.MEMBER_DISCONNECT, None, options=options)
            )
            apply_voice_changes(scope.runtime, scope.aggregate, [(state, None)], by_moderator=True)
        elif self.target.id != state.channel_id:
            await save_planned_channel(scope, self.target)
            await add_guest(scope, self.target.id, state.user_id)
            options = {"channel_id": str(self.target.id), "count": "1"}
            await scope.write_audit(AuditDraft(AuditAction.MEMBER_MOVE, None, options=options))
            move_to_channel(scope.runtime, scope.aggregate, state, self.target)


# REST operations


@operation("GET", "/guilds/{guild_id}/voice-states/@me")
async def get_self_voice_state(scope: GuildScope) -> VoiceStateObject:
    """Return your own voice state."""
    return _render_state(scope, _get_state(scope, scope.caller.user_id))


@operation("GET", "/guilds/{guild_id}/voice-states/{user_id}")
async def get_voice_state(scope: GuildScope, user_id: int) -> VoiceStateObject:
    """Return a member's voice state, if you may connect to their channel."""
    state = _get_state(scope, user_id)
    if user_id != scope.caller.user_id:
        permissions = scope.permissions_in(scope.snapshot.channels[state.channel_id])
        if not permissions & P.VIEW_CHANNEL:
            raise ApiError(UNKNOWN_VOICE_STATE)
        if not permissions & P.CONNECT:
            raise missing_permissions(P.CONNECT)
    return _render_state(scope, state)


@operation("PATCH", "/guilds/{guild_id}/voice-states/@me", lock="call")
async def update_self_voice_state(scope: GuildScope, body: SelfVoicePatch) -> None:
    """Ask to speak on a stage, join the speakers, or step down.

    Asking needs REQUEST_TO_SPEAK, and joining the speakers MUTE_MEMBERS.
    """
    state = _get_state(scope, scope.caller.user_id)
    permissions = _stage_permissions(scope, state, body.channel_id)
    after, now = state, scope.runtime.wall_ms()
    requested_at = body.request_to_speak_timestamp
    if isinstance(requested_at, str):
        at_ms = parse_timestamp(requested_at)
        if at_ms is None or at_ms < now - MAX_CLOCK_SKEW_MS:
            path = ("request_to_speak_timestamp",)
            raise invalid_form(
                (path, "DATE_TIME_TYPE_PARSE", "Must be a time that has not passed.")
            )
        if not permissions & P.REQUEST_TO_SPEAK:
            raise missing_permissions(P.REQUEST_TO_SPEAK)
        after = replace(after, request_to_speak_ms=at_ms)
    elif requested_at is None:
        after = replace(after, request_to_speak_ms=None)
    if body.suppress:
        after = replace(after, suppress=True)
    elif body.suppress is False and state.suppress:
        if not permissions & P.MUTE_MEMBERS:
            raise missing_permissions(P.MUTE_MEMBERS)
        after = replace(after, suppress=False, request_to_speak_ms=None)
    if after != state:
        apply_voice_changes(scope.runtime, scope.aggregate, [(state, after)])


@operation("PATCH", "/guilds/{guild_id}/voice-states/{user_id}", lock="call")
async def update_voice_state(scope: GuildScope, user_id: int, body: VoicePatch) -> None:
    """Invite a member to speak on a stage, or move them to the audience. Needs MUTE_MEMBERS."""
    state = _get_state(scope, user_id)
    channel = scope.snapshot.channels[state.channel_id]
    if not scope.permissions_in(channel) & P.VIEW_CHANNEL:
        raise ApiError(UNKNOWN_VOICE_STATE)
    if not _stage_permissions(scope, state, body.channel_id) & P.MUTE_MEMBERS:
        raise missing_permissions(P.MUTE_MEMBERS)
    after = state
    if body.suppress:
        after = replace(after, suppress=True, request_to_speak_ms=None)
    elif body.suppress is False and state.suppress:
        # Users accept the invitation by clearing this timestamp.
        requested_at = None if scope.aggregate.user(user_id).bot else scope.runtime.wall_ms()
        after = replace(after, suppress=False, request_to_speak_ms=requested_at)
    if after != state:
        apply_voice_changes(scope.runtime, scope.aggregate, [(state, after)])


def _get_state(scope: GuildScope, user_id: int) -> VoiceState:
    state = scope.snapshot.voice_states.get(user_id)
    if state is None or state.channel_id not in scope.snapshot.channels:
        raise ApiError(UNKNOWN_VOICE_STATE)
    return state


def _stage_permissions(scope: GuildScope, state: VoiceState, channel_id: int | None) -> int:
    """Return the caller's permissions on the stage where a user is. `channel_id` must match it."""
    channel = scope.snapshot.channels[state.channel_id]
    if channel_id not in (None, channel.id):
        raise ApiError(UNKNOWN_VOICE_STATE)
    if channel.type != ChannelType.GUILD_STAGE_VOICE:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return scope.permissions_in(channel)


def _render_state(scope: GuildScope, state: VoiceState) -> VoiceStateObject:
    member = scope.snapshot.members.get(state.user_id)
    return full_voice_state_object(
        state, scope.guild.id, member, scope.aggregate.user(state.user_id), gone=False
    )


@operation(
    "PUT",
    "/channels/{channel_id}/voice-status",
    needs=P.SET_VOICE_CHANNEL_STATUS,
    lock="call",
    rate=Rate(10, per=10),
)
async def update_voice_channel_status(scope: ChannelScope, body: VoiceStatusPut) -> None:
    """Set the status of a voice channel. Outside of it you also need MANAGE_CHANNELS.

    The status disappears when the last user leaves.
    """
    channel = scope.channel
    if channel.type != ChannelType.GUILD_VOICE:
        raise ApiError(WRONG_CHANNEL_TYPE)
    own = scope.snapshot.voice_states.get(scope.caller.user_id)
    if own is None or own.channel_id != channel.id:
        scope.require(P.MANAGE_CHANNELS)
    status = (body.status or "").strip() or None
    known = scope.snapshot.voice_channels.get(channel.id) or VoiceChannel(channel_id=channel.id)
    if known.status == status:
        return
    await screen_texts(scope, channel, status)
    options = {"channel_id": str(channel.id)}
    if status is None:
        audit = AuditDraft(AuditAction.VOICE_CHANNEL_STATUS_DELETE, channel.id, options=options)
    else:
        options["status"] = status
        audit = AuditDraft(AuditAction.VOICE_CHANNEL_STATUS_UPDATE, channel.id, options=options)
    await scope.write_audit(audit)
    save: list[Entity] = [replace(known, status=status)]
    scope.publish([VoiceChannelStatusUpdate(channel.id, status)], save=save)
