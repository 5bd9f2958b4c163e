"""Voice state changes. All of them go through this module, under the aggregate's lock."""

import secrets
from asyncio import Future
from collections.abc import Iterable, Sequence
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import MessageCreate, MessageUpdate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import CallRecord, Message, MessageType
from hearth.core.messages.record import CorruptRecordError, decode_record, encode_record
from hearth.core.permissions import is_read_only
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.voice.departures import Departure
from hearth.core.voice.events import (
    CallDelete,
    CallUpdate,
    StageInstanceDelete,
    VoiceChannelStartTimeUpdate,
    VoiceChannelStatusUpdate,
    VoiceServerUpdate,
    VoiceStateUpdate,
)
from hearth.core.voice.models import Call, StageInstance, VoiceChannel, VoiceState
from hearth.core.voice.permissions import VoiceTicket, can_stay, reconcile_state
from hearth.core.voice.placement import room_node_id
from hearth.core.voice.tokens import sign_token
from hearth.core.voice.voice_rooms import EMPTY_GRACE_S, RECONNECT_GRACE_S
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

TOKEN_TTL_S = 60.0
"""How long a voice token can be used to identify, in seconds."""

VoiceStateChange = tuple[VoiceState | None, VoiceState | None]
"""A user's voice state before and after. One of them may be None."""


def apply_voice_changes(
    runtime: Runtime,
    aggregate: Aggregate,
    changes: Sequence[VoiceStateChange],
    events: Iterable[Event] = (),
    *,
    by_moderator: bool = False,
    is_lost: bool = False,
) -> None:
    """Apply voice state changes, with their events and their effects on channels.

    `is_lost` means that those who leave didn't ask to, so their clients may try to rejoin.
    """
    snapshot = aggregate.snapshot
    assert snapshot is not None
    for change in changes:
        _remember(runtime, snapshot, change, by_moderator=by_moderator, is_lost=is_lost)
        _keep_voice_room(runtime, aggregate, change, is_lost=is_lost)
    states = dict(snapshot.voice_states)
    save: list[Entity] = []
    delete: list[Entity] = []
    pending_events: list[Event] = []
    touched: dict[int, None] = {}
    for before, after in changes:
        if before is not None:
            touched[before.channel_id] = None
        if after is not None:
            touched[after.channel_id] = None
            states[after.user_id] = after
            save.append(after)
            pending_events.append(
                VoiceStateUpdate(after, None if before is None else before.channel_id)
            )
        elif before is not None:
            states.pop(before.user_id, None)
            aggregate.tickets.pop(before.user_id, None)
            delete.append(before)
            pending_events.append(
                VoiceStateUpdate(before, before.channel_id, gone=True, by_moderator=by_moderator)
            )
    occupied = {state.channel_id for state in states.values()}
    for channel_id in touched:
        if snapshot.guild is None:
            _update_call(
                runtime,
                aggregate,
                channel_id,
                changes,
                channel_id in occupied,
                save,
                delete,
                pending_events,
            )
        else:
            _update_channel(
                runtime, aggregate, channel_id, channel_id in occupied, save, delete, pending_events
            )
    runtime.publish(aggregate, save, delete, [*pending_events, *events])
    _announce_stage_changes(runtime, aggregate, changes, delete)


def _remember(
    runtime: Runtime,
    snapshot: Snapshot,
    change: VoiceStateChange,
    *,
    by_moderator: bool,
    is_lost: bool,
) -> None:
    """Record the start or the involuntary end of a voice session."""
    before, after = change
    if before is not None and after is not None and before.session_id == after.session_id:
        return
    if before is not None and (by_moderator or is_lost or after is not None):
        departure = Departure(
            state=before,
            left_at=runtime.clock.now(),
            by_moderator=by_moderator,
            occasion_id=occasion_of(snapshot, before.channel_id),
        )
        runtime.voice.departures.record_departure(departure)
    if after is not None:
        runtime.voice.departures.record_join(after)


def _keep_voice_room(
    runtime: Runtime, aggregate: Aggregate, change: VoiceStateChange, *, is_lost: bool
) -> None:
    """Give a user who leaves a voice room time to return."""
    before, after = change
    if before is None or (after is not None and after.channel_id == before.channel_id):
        return
    channel = aggregate.snapshot and aggregate.snapshot.channels.get(before.channel_id)
    if channel is None or channel.temporary is None or aggregate.user(before.user_id).bot:
        return
    now = runtime.clock.now()
    promised = aggregate.kept_until.get(channel.id, now + RECONNECT_GRACE_S)
    grace_s = RECONNECT_GRACE_S if is_lost else EMPTY_GRACE_S
    aggregate.kept_until[channel.id] = max(promised, now + grace_s)


def occasion_of(snapshot: Snapshot, channel_id: int) -> int | None:
    """Return the ID of a channel's live stage, or of the message of its DM call."""
    if stage := snapshot.stages.get(channel_id):
        return stage.id
    call = snapshot.calls.get(channel_id)
    return None if call is None else call.message_id


def _update_channel(
    runtime: Runtime,
    aggregate: Aggregate,
    channel_id: int,
    occupied: bool,
    save: list[Entity],
    delete: list[Entity],
    events: list[Event],
) -> None:
    """Start the status of a voice channel with its first user, and end it with the last."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    current = snapshot.voice_channels.get(channel_id)
    if occupied:
        if current is None or current.started_s is None:
            started_s = runtime.wall_ms() // 1000
            status = None if current is None else current.status
            save.append(VoiceChannel(channel_id=channel_id, started_s=started_s, status=status))
            events.append(VoiceChannelStartTimeUpdate(channel_id, started_s))
        return
    if current is not None:
        delete.append(current)
        events.append(VoiceChannelStartTimeUpdate(channel_id, None))
        if current.status is not None:
            events.append(VoiceChannelStatusUpdate(channel_id, None))
    stage = snapshot.stages.get(channel_id)
    if stage is not None and not _awaits_return(runtime, aggregate, stage):
        delete.append(stage)
        events.append(StageInstanceDelete(stage))


def _awaits_return(runtime: Runtime, aggregate: Aggregate, stage: StageInstance) -> bool:
    assert aggregate.snapshot is not None
    if stage.channel_id not in aggregate.snapshot.channels:
        return False
    return runtime.voice.departures.keeps_stage_open(stage.id, runtime.clock.now())


def close_stage_if_abandoned(
    runtime: Runtime, aggregate: Aggregate, stage: StageInstance, last_user_id: int
) -> None:
    """Close a stage that is empty, unless it still waits for a user whose connection was lost."""
    assert aggregate.snapshot is not None
    states = aggregate.snapshot.voice_states.values()
    is_occupied = any(state.channel_id == stage.channel_id for state in states)
    if is_occupied or _awaits_return(runtime, aggregate, stage):
        return
    runtime.publish(aggregate, delete=[stage], events=[StageInstanceDelete(stage)])
    _announce_stage_end(runtime, aggregate, stage, last_user_id)


def _announce_stage_changes(
    runtime: Runtime,
    aggregate: Aggregate,
    changes: Sequence[VoiceStateChange],
    deleted: Sequence[Entity],
) -> None:
    """Announce new speakers and the end of a stage in its chat."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    for before, after in changes:
        if after is not None:
            live = after.channel_id in snapshot.stages
            if live and before is not None and not _is_speaker(before) and _is_speaker(after):
                _write_system_message(
                    runtime, aggregate, after.channel_id, after.user_id, MessageType.STAGE_SPEAKER
                )
    for stage in deleted:
        if isinstance(stage, StageInstance):
            last = next(
                before.user_id
                for before, _ in reversed(changes)
                if before is not None and before.channel_id == stage.channel_id
            )
            _announce_stage_end(runtime, aggregate, stage, last)


def _announce_stage_end(
    runtime: Runtime, aggregate: Aggregate, stage: StageInstance, user_id: int
) -> None:
    snapshot = aggregate.snapshot
    assert snapshot is not None
    if stage.channel_id in snapshot.channels and user_id in snapshot.members:
        _write_system_message(
            runtime, aggregate, stage.channel_id, user_id, MessageType.STAGE_END, stage.topic
        )


def _is_speaker(state: VoiceState) -> bool:
    """Return whether a user on a stage is a speaker, not only invited."""
    return not state.suppress and state.request_to_speak_ms is None


def _write_system_message(
    runtime: Runtime,
    aggregate: Aggregate,
    channel_id: int,
    user_id: int,
    kind: MessageType,
    content: str = "",
) -> None:
    """Write a system message without waiting for it."""
    message = Message(
        id=runtime.make_id(), channel_id=channel_id, author_id=user_id, type=kind, content=content
    )
    entry = LogEntry(EntryKind.CREATE, channel_id, message.id, encode_record(message))
    with suppress(ApiError):
        runtime.append(aggregate, entry, MessageCreate(message)).add_done_callback(_ignore_result)


def _update_call(
    runtime: Runtime,
    aggregate: Aggregate,
    channel_id: int,
    changes: Sequence[VoiceStateChange],
    occupied: bool,
    save: list[Entity],
    delete: list[Entity],
    events: list[Event],
) -> None:
    """Stop ringing users who joined a call, and end the call when the last user leaves."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    call = snapshot.calls.get(channel_id)
    if call is None:
        return
    if not occupied:
        delete.append(call)
        events.append(CallDelete(call))
        runtime.tasks.start(_record_call_end(runtime, aggregate, call), name="call-end")
        return
    new_users = [after.user_id for before, after in changes if before is None and after is not None]
    ringing = tuple(user_id for user_id in call.ringing if user_id not in new_users)
    joined = tuple(dict.fromkeys((*call.joined, *new_users)))
    if (ringing, joined) != (call.ringing, call.joined):
        after = replace(call, ringing=ringing, joined=joined)
        save.append(after)
        if ringing != call.ringing:
            events.append(CallUpdate(after))


async def _record_call_end(runtime: Runtime, aggregate: Aggregate, call: Call) -> None:
    """Update a call's message with its end time and participants."""
    await runtime.log.preload(aggregate.id, [(call.channel_id, call.message_id)])
    record = runtime.log.get(call.channel_id, call.message_id)
    if record is None:
        return
    with suppress(CorruptRecordError, ApiError):
        ended = CallRecord(participants=call.joined, ended_at_ms=runtime.wall_ms())
        message = replace(decode_record(record), call=ended)
        entry = LogEntry(EntryKind.UPDATE, message.channel_id, message.id, encode_record(message))
        # The message may have been deleted, in which case there is nothing to do.
        runtime.append(aggregate, entry, MessageUpdate(message)).add_done_callback(_ignore_result)


def _ignore_result(done: Future[None]) -> None:
    if not done.cancelled():
        done.exception()


def reconcile_voice_states(runtime: Runtime, aggregate: Aggregate) -> None:
    """Disconnect users who have lost voice access, and correct the others' flags.

    The dispatcher calls this after every change to an aggregate. It must stay synchronous.
    """
    snapshot = aggregate.snapshot
    if snapshot is None:
        return
    wall_ms = runtime.wall_ms()
    runtime.voice.departures.revoke_grants(
        aggregate.id, lambda state: can_stay(snapshot, state, wall_ms), runtime.clock.now()
    )
    changes: list[VoiceStateChange] = []
    for state in snapshot.voice_states.values():
        silenced = _has_read_only_owner(runtime, snapshot, state.user_id)
        after = None if silenced else reconcile_state(snapshot, state, wall_ms)
        if after is not state:
            changes.append((state, after))
        if after is None:
            # A client that is cut off must stay out even if its access returns before it does.
            _remember(runtime, snapshot, (state, None), by_moderator=True, is_lost=False)
    if changes:
        apply_voice_changes(runtime, aggregate, changes)


async def load_voice_bots(runtime: Runtime, snapshot: Snapshot) -> None:
    """Cache the applications of the bots in calls, which `reconcile_voice_states` cannot await."""
    for user_id in [*snapshot.voice_states]:
        user = runtime.cached_user(user_id)
        if user is not None and user.bot and runtime.applications.get(user_id) is None:
            try:
                await runtime.applications.find(user_id)
            except DatabaseUnavailableError:
                return  # Calls must keep working, and no sanction can be stored now.


def _has_read_only_owner(runtime: Runtime, snapshot: Snapshot, bot_id: int) -> bool:
    """Return whether a bot shares its owner's timeout or hold. See `load_voice_bots`."""
    application = runtime.applications.get(bot_id)
    owner = application and snapshot.members.get(application.owner_id)
    if owner is None or snapshot.has_independent_sponsor(bot_id, owner.user_id):
        return False
    return is_read_only(snapshot, owner, runtime.wall_ms())


def node_for(runtime: Runtime, aggregate: Aggregate, channel_id: int, nearby: str | None) -> str:
    """Return the node for a user in the region `nearby`. Only a cluster has nodes."""
    if runtime.voice.nodes is None or aggregate.snapshot is None:
        return ""
    return room_node_id(aggregate.snapshot, channel_id) or runtime.voice.nodes.place_room(
        aggregate.snapshot, channel_id, nearby
    )


def issue_voice_token(runtime: Runtime, aggregate: Aggregate, state: VoiceState) -> list[Event]:
    """Return a new voice token, as an event for its session. A room without a node has none yet."""
    if runtime.voice.nodes is not None and not state.node:
        return []
    snapshot = aggregate.snapshot
    assert snapshot is not None
    token = secrets.token_urlsafe(24)
    if runtime.voice.nodes is not None:
        epoch, expires_s = runtime.require_led(aggregate), int(runtime.clock.wall() + TOKEN_TTL_S)
        token = sign_token(runtime.settings.key, state, token[:8], epoch, expires_s)
    aggregate.tickets[state.user_id] = VoiceTicket(
        token, state.session_id, state.channel_id, runtime.clock.now() + TOKEN_TTL_S
    )
    is_dm = snapshot.guild is None
    event = VoiceServerUpdate(
        state.user_id,
        state.session,
        token,
        state.endpoint,
        guild_id=None if is_dm else aggregate.id,
        channel=aggregate.id if is_dm else None,
    )
    return [event]
