"""Changes of voice states. Every change goes through this module, under the lock of the home."""

import secrets
from asyncio import Future
from collections.abc import Iterable, Sequence
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.errors import Refused
from hearth.core.events.base import Event
from hearth.core.events.messages import MessageCreate, MessageUpdate
from hearth.core.events.voice import (
    CallDelete,
    CallUpdate,
    StageInstanceDelete,
    VoiceChannelStartTimeUpdate,
    VoiceChannelStatusUpdate,
    VoiceServerUpdate,
    VoiceStateUpdate,
)
from hearth.core.models.guilds import Snapshot
from hearth.core.models.messages import CallRecord, Message, MessageType
from hearth.core.models.voice import Call, StageInstance, VoiceChannel, VoiceState
from hearth.core.permissions import is_read_only
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import BadRecord, decode, encode
from hearth.core.voice import Ticket, settled
from hearth.core.voice_nodes import node_of
from hearth.world.home import Home
from hearth.world.world import World

IDENTIFY_S = 60.0
"""How long a voice token can be used to identify, in seconds."""

StateChange = tuple[VoiceState | None, VoiceState | None]
"""A user's voice state before and after. One of them may be None."""


def change(
    world: World, home: Home, changes: Sequence[StateChange], tell: Iterable[Event] = ()
) -> None:
    """Apply changes of voice states, with their events and their effects on channels."""
    snapshot = home.snapshot
    assert snapshot is not None
    states = dict(snapshot.voice_states)
    save: list[Noun] = []
    delete: list[Noun] = []
    told: list[Event] = []
    touched: dict[int, None] = {}
    for before, after in changes:
        if before is not None:
            touched[before.channel_id] = None
        if after is not None:
            touched[after.channel_id] = None
            states[after.user_id] = after
            save.append(after)
            told.append(VoiceStateUpdate(after, None if before is None else before.channel_id))
        elif before is not None:
            states.pop(before.user_id, None)
            home.tickets.pop(before.user_id, None)
            delete.append(before)
            told.append(VoiceStateUpdate(before, before.channel_id, gone=True))
    occupied = {state.channel_id for state in states.values()}
    for channel_id in touched:
        if snapshot.guild is None:
            _call(world, home, channel_id, changes, channel_id in occupied, save, delete, told)
        else:
            _channel(world, home, channel_id, channel_id in occupied, save, delete, told)
    world.publish(home, save, delete, [*told, *tell])
    _say(world, home, changes, delete)


def _channel(
    world: World,
    home: Home,
    channel_id: int,
    occupied: bool,
    save: list[Noun],
    delete: list[Noun],
    told: list[Event],
) -> None:
    """Start the status of a voice channel with its first person, and end it with the last."""
    snapshot = home.snapshot
    assert snapshot is not None
    known = snapshot.voice_channels.get(channel_id)
    if occupied:
        if known is None or known.started_s is None:
            started_s = world.wall_ms() // 1000
            status = None if known is None else known.status
            save.append(VoiceChannel(channel_id=channel_id, started_s=started_s, status=status))
            told.append(VoiceChannelStartTimeUpdate(channel_id, started_s))
        return
    if known is not None:
        delete.append(known)
        told.append(VoiceChannelStartTimeUpdate(channel_id, None))
        if known.status is not None:
            told.append(VoiceChannelStatusUpdate(channel_id, None))
    stage = snapshot.stages.get(channel_id)
    if stage is not None:
        delete.append(stage)
        told.append(StageInstanceDelete(stage))


def _say(world: World, home: Home, changes: Sequence[StateChange], deleted: Sequence[Noun]) -> None:
    """Announce new speakers and the end of a stage in its chat."""
    snapshot = home.snapshot
    assert snapshot is not None
    for before, after in changes:
        if after is not None:
            live = after.channel_id in snapshot.stages
            if live and before is not None and not _speaks(before) and _speaks(after):
                _write(world, home, after.channel_id, after.user_id, MessageType.STAGE_SPEAKER)
    for stage in deleted:
        if isinstance(stage, StageInstance) and stage.channel_id in snapshot.channels:
            last = next(
                before.user_id
                for before, _ in reversed(changes)
                if before is not None and before.channel_id == stage.channel_id
            )
            if last in snapshot.members:
                _write(world, home, stage.channel_id, last, MessageType.STAGE_END, stage.topic)


def _speaks(state: VoiceState) -> bool:
    """Return whether somebody on a stage is a speaker, not only invited."""
    return not state.suppress and state.request_to_speak_ms is None


def _write(
    world: World, home: Home, channel_id: int, user_id: int, kind: MessageType, content: str = ""
) -> None:
    """Write a system message without waiting for it."""
    message = Message(
        id=world.make_id(), channel_id=channel_id, author_id=user_id, type=kind, content=content
    )
    entry = Entry(Kind.CREATE, channel_id, message.id, encode(message))
    with suppress(Refused):
        world.post(home, entry, MessageCreate(message)).add_done_callback(_forget)


def _call(
    world: World,
    home: Home,
    channel_id: int,
    changes: Sequence[StateChange],
    occupied: bool,
    save: list[Noun],
    delete: list[Noun],
    told: list[Event],
) -> None:
    """Stop ringing people who joined a call, and end the call when the last person leaves."""
    snapshot = home.snapshot
    assert snapshot is not None
    call = snapshot.calls.get(channel_id)
    if call is None:
        return
    if not occupied:
        delete.append(call)
        told.append(CallDelete(call))
        _finish(world, home, call)
        return
    came = [after.user_id for before, after in changes if before is None and after is not None]
    ringing = tuple(user_id for user_id in call.ringing if user_id not in came)
    joined = tuple(dict.fromkeys((*call.joined, *came)))
    if (ringing, joined) != (call.ringing, call.joined):
        after = replace(call, ringing=ringing, joined=joined)
        save.append(after)
        if ringing != call.ringing:
            told.append(CallUpdate(after))


def _finish(world: World, home: Home, call: Call) -> None:
    """Write into the message of a call that it ended, and who took part."""
    record = world.log.get(call.channel_id, call.message_id)
    if record is None:
        return
    with suppress(BadRecord, Refused):
        ended = CallRecord(participants=call.joined, ended_at_ms=world.wall_ms())
        message = replace(decode(record), call=ended)
        entry = Entry(Kind.UPDATE, message.channel_id, message.id, encode(message))
        # The message may be deleted meanwhile. Then nothing is left to do.
        world.post(home, entry, MessageUpdate(message)).add_done_callback(_forget)


def _forget(done: Future[None]) -> None:
    if not done.cancelled():
        done.exception()


def settle(world: World, home: Home) -> None:
    """Disconnect people who may not be in voice any more, and correct the flags of the others.

    The gate calls this after each change of a home. Never add an `await` here.
    """
    snapshot = home.snapshot
    if snapshot is None or not snapshot.voice_states:
        return
    wall_ms = world.wall_ms()
    moved: list[StateChange] = []
    for state in snapshot.voice_states.values():
        silenced = _has_read_only_owner(world, snapshot, state.user_id)
        after = None if silenced else settled(snapshot, state, wall_ms)
        if after is not state:
            moved.append((state, after))
    if moved:
        change(world, home, moved)


def _has_read_only_owner(world: World, snapshot: Snapshot, bot_id: int) -> bool:
    """Return whether a bot shares its owner's timeout or hold. IDENTIFY caches its application."""
    application = world.applications.get(bot_id)
    owner = application and snapshot.members.get(application.owner_id)
    if owner is None or snapshot.is_vouched_for(bot_id, owner.user_id):
        return False
    return is_read_only(snapshot, owner, world.wall_ms())


def node_for(world: World, home: Home, channel_id: int) -> str:
    """Return the node for somebody who enters a channel. Only a cluster has nodes."""
    if world.voice_nodes is None or home.snapshot is None:
        return ""
    return node_of(home.snapshot, channel_id) or world.voice_nodes.place(home.snapshot, channel_id)


def admit(world: World, home: Home, state: VoiceState) -> list[Event]:
    """Return a new voice token, as an event for its session. A room without a node has none yet."""
    if world.voice_nodes is not None and not state.node:
        return []
    snapshot = home.snapshot
    assert snapshot is not None
    token = secrets.token_urlsafe(24)
    home.tickets[state.user_id] = Ticket(
        token, state.session_id, state.channel_id, world.clock.now() + IDENTIFY_S
    )
    private = snapshot.guild is None
    told = VoiceServerUpdate(
        state.user_id,
        state.session,
        token,
        state.endpoint,
        guild_id=None if private else home.key,
        channel=home.key if private else None,
    )
    return [told]
