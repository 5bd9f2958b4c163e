"""Creates, changes and deletes voice rooms, which the API calls temporary channels."""

from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.settings_cleanup import start_settings_cleanup
from hearth.core.errors import (
    MAX_OVERWRITES,
    MAX_VOICE_ROOMS,
    UNAUTHORIZED,
    WRONG_CHANNEL_TYPE,
    ApiError,
    missing_permissions,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import (
    MAX_CHANNELS_PER_CATEGORY,
    MAX_GUILD_CHANNELS,
    Channel,
    ChannelObject,
    Temporary,
    channel_object,
)
from hearth.core.guilds.members import Member
from hearth.core.i18n.negotiation import get_translations
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import SYSTEM, operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.voice.voice_rooms import (
    RECONNECT_GRACE_S,
    VoiceRoomPatch,
    new_voice_room,
)
from hearth.core.webhooks.models import webhooks_in_channel
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import purge_channels
from hearth.runtime.moderation.undo import record_action
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope

MAX_TEMPORARY_PER_GUILD = 50

POLL_INTERVAL_S = 5.0
"""How often a leader looks for empty voice rooms, as long as it has any."""

_CREATION_RATE = Rate(3, per=60)
_RENAME_RATE = Rate(5, per=300)


# Creating


def find_or_plan_channel(scope: GuildScope, lobby: Channel, member: Member) -> Channel:
    """Return a member's channel of a lobby, or a new one for `save_planned_channel`."""
    channels = scope.snapshot.channels.values()
    states = {channel.id: channel.temporary for channel in channels if channel.temporary}
    for id, state in states.items():
        if (state.lobby_id, state.creator_id) == (lobby.id, member.user_id):
            return scope.snapshot.channels[id]
    siblings = sum(channel.parent_id == lobby.parent_id for channel in channels)
    if (
        len(states) >= MAX_TEMPORARY_PER_GUILD
        or len(channels) >= MAX_GUILD_CHANNELS
        or (lobby.parent_id is not None and siblings >= MAX_CHANNELS_PER_CATEGORY)
    ):
        raise ApiError(MAX_VOICE_ROOMS)
    user = scope.aggregate.user(member.user_id)
    pattern = get_translations(scope.guild.preferred_locale).voice_room
    name = pattern.format(name=member.nick or user.global_name or user.username)
    return new_voice_room(scope.snapshot, lobby, scope.runtime.make_id(), name, user.id)


async def save_planned_channel(scope: GuildScope, channel: Channel) -> None:
    """Store a channel if it is new. It gets no audit entry, or those would bury all others."""
    if channel.id in scope.snapshot.channels:
        return
    await scope.commit(save=[channel])
    scope.aggregate.kept_until[channel.id] = scope.runtime.clock.now()
    assert scope.aggregate.snapshot is not None
    scope.snapshot = scope.aggregate.snapshot


async def open_own_channel(scope: GuildScope, lobby: Channel, member: Member) -> Channel:
    """Return the channel for a caller who joins a lobby. Errors name a `join_refusal`."""
    try:
        channel = find_or_plan_channel(scope, lobby, member)
        # The category can be stricter than the lobby.
        for each in (lobby, channel):
            bits = resolve_permissions(scope.snapshot, member, each, scope.runtime.wall_ms())
            if not bits & P.CONNECT:
                raise missing_permissions(P.CONNECT)
        if channel.id not in scope.snapshot.channels:
            scope.rate_limit("create_temporary_channel", _CREATION_RATE)
        await save_planned_channel(scope, channel)
    except ApiError as exc:
        reason = {403: "permission", 429: "rate"}.get(exc.error.status, "unavailable")
        if exc.error in (MAX_VOICE_ROOMS, MAX_OVERWRITES):
            reason = "rooms"
        exc.extra = {**exc.extra, "join_refusal": reason}
        raise
    return channel


# Changing


@operation(
    "PATCH",
    "/channels/{channel_id}/temporary",
    needs=P.CONNECT,
    lock="call",
    rate=Rate(20, per=60),
    extension=True,
)
async def update_temporary_channel(scope: ChannelScope, body: VoiceRoomPatch) -> ChannelObject:
    """Rename, limit or lock a voice room, or choose its guests.

    Everyone but its creator needs MANAGE_CHANNELS, and so does a change of `moderated_fields`.
    """
    before, state = scope.channel, scope.channel.temporary
    if state is None:
        raise ApiError(WRONG_CHANNEL_TYPE)
    is_creator = state.creator_id == scope.caller.user_id
    if not is_creator:
        scope.require(P.MANAGE_CHANNELS)
    new_state = _with_lock(scope, state, body)
    is_changed = {
        "name": body.name not in (UNSET, before.name),
        "user_limit": body.user_limit not in (UNSET, before.user_limit or 0),
        "locked": new_state != state,
    }
    if any(is_changed[field] for field in state.moderated_fields):
        scope.require(P.MANAGE_CHANNELS)
    after = replace(before, temporary=new_state)
    if body.user_limit is not UNSET:
        after = replace(after, user_limit=body.user_limit)
    if body.name is not UNSET and body.name != before.name:
        scope.rate_limit("rename_temporary_channel", _RENAME_RATE)
        await screen_texts(scope, before, body.name)
        after = replace(after, name=body.name)
    # Moderators need to know who wrote a name, and what other moderators did.
    changes = [*diff_fields(before, after, ["name"] if is_creator else ["name", "user_limit"])]
    if not is_creator:
        changes.append(FieldChange("locked", state.locked, new_state.locked))
    audit: list[AuditDraft] = []
    if any(change.is_changed for change in changes):
        audit.append(AuditDraft(AuditAction.CHANNEL_UPDATE, before.id, changes))
    aggregate = scope.aggregate
    if after != before:
        await scope.commit(save=[after], audit=audit, recorded=True)
    assert aggregate.snapshot is not None
    saved = aggregate.snapshot.channels[before.id]
    return channel_object(saved, aggregate.last_id(saved.id), aggregate.last_pin_ms(saved.id))


def _with_lock(scope: ChannelScope, state: Temporary, body: VoiceRoomPatch) -> Temporary:
    is_locked = state.locked if body.locked is UNSET else body.locked
    if not is_locked:
        return replace(state, locked=False, guest_ids=())
    guest_ids = [*state.guest_ids]
    if body.guest_ids is not UNSET:
        guest_ids = [scope.get_member(id).user_id for id in body.guest_ids]
    if body.locked is True:  # Also if it is locked already, or a retry would disconnect them.
        callers = scope.snapshot.voice_states.values()
        guest_ids += [each.user_id for each in callers if each.channel_id == scope.channel.id]
    unique_ids = dict.fromkeys(id for id in guest_ids if id != state.creator_id)
    if not state.locked or not unique_ids.keys() >= {*state.guest_ids}:
        state = replace(state, reportable_until_id=scope.aggregate.last_id(scope.channel.id) or 0)
    return replace(state, locked=True, guest_ids=tuple(unique_ids))


async def add_guest(scope: GuildScope, channel_id: int, user_id: int) -> None:
    """Make a guest of a user whom a moderator moves into a channel, if it is locked."""
    channel = (scope.aggregate.snapshot or scope.snapshot).channels[channel_id]
    state = channel.temporary
    if state and state.locked and user_id not in (state.creator_id, *state.guest_ids):
        state = replace(state, guest_ids=(*state.guest_ids, user_id))
        await scope.commit(save=[replace(channel, temporary=state)])


# Deleting


# On a crash: a job repeats the step.
async def delete_abandoned_channels(runtime: Runtime) -> float | None:
    """Delete the voice rooms that are due. Return when to look again, if any exist."""
    guild_ids = await runtime.metadata.guilds_with_voice_rooms(runtime.jobs.partitions)
    for guild_id in guild_ids:
        with suppress(ApiError):  # The guild is gone or has moved, or the disk is full.
            aggregate, params = await runtime.load_aggregate(guild_id), {"guild_id": guild_id}
            while _find_abandoned(runtime, aggregate) and runtime.jobs.covers(guild_id):
                if not await dispatch(runtime, delete_abandoned_channel, SYSTEM, params):
                    break
    return POLL_INTERVAL_S if guild_ids else None


def _find_abandoned(runtime: Runtime, aggregate: Aggregate) -> Channel | None:
    """Return a voice room that has waited long enough. A bot doesn't keep it open."""
    snapshot, now = aggregate.snapshot, runtime.clock.now()
    if snapshot is None:
        return None
    channels = {id: channel for id, channel in snapshot.channels.items() if channel.temporary}
    kept_until = aggregate.kept_until
    for id in kept_until.keys() - channels.keys():
        del kept_until[id]
    for id in channels:
        # This leader is new to the channel, so its callers may be on their way back.
        kept_until.setdefault(id, now + RECONNECT_GRACE_S)
    for state in snapshot.voice_states.values():
        if not aggregate.user(state.user_id).bot:
            channels.pop(state.channel_id, None)
    return next((channel for id, channel in channels.items() if kept_until[id] <= now), None)


@operation(lock="call")
async def delete_abandoned_channel(scope: GuildScope) -> bool:
    """Delete one abandoned voice room; return whether there was one."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    channel = _find_abandoned(scope.runtime, scope.aggregate)
    if channel is None:
        return False
    webhooks = webhooks_in_channel(scope.snapshot.webhooks.values(), channel.id)
    if await _has_chat(scope, channel.id):
        action = ModeratorAction(
            id=scope.runtime.make_id(),
            guild_id=scope.guild.id,
            user_id=None,
            action_type=AuditAction.CHANNEL_DELETE,
            target_id=channel.id,
        )
        rows = await record_action(scope.runtime, action, [(channel, None)])
        await scope.commit(hide=[channel, *webhooks], store_only=rows)
        return True
    await scope.commit(delete=[*webhooks, channel])
    purge_channels(scope.runtime, [channel.id])
    start_settings_cleanup(scope.runtime, channel.id)
    return True


async def _has_chat(scope: GuildScope, channel_id: int) -> bool:
    """Return whether a channel has messages, or an undo or a repair can bring some back."""
    runtime = scope.runtime
    if await runtime.log.page(channel_id, 1) or runtime.log.gaps(channel_id):
        return True
    return await runtime.metadata.has_retained_replies(channel_id, owner_id=-1)
