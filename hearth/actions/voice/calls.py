"""Calls in DMs and group DMs: start, join and ring (discord-userdoccers, "Channels")."""

import asyncio
from contextlib import suppress
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.private import others_of
from hearth.actions.messages.reach import require_reachable
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.voice.seats import InHome
from hearth.actions.voice.voice import join
from hearth.core.errors import USERS_ONLY, WRONG_CHANNEL_TYPE, Refused
from hearth.core.events.private import PrivateChannelCreate
from hearth.core.events.voice import CallCreate, CallUpdate
from hearth.core.limits import Rate
from hearth.core.models.messages import CallRecord, MessageType
from hearth.core.models.private import pair_of
from hearth.core.models.voice import Call, CallPatch, Ring, Ringable, UpdateVoiceState
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.voice import CALLED
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import InChannel
from hearth.world.voicing import change
from hearth.world.world import World


class CallConnect(Struct, kw_only=True):
    """Opcode 13: the client of a person opened a private channel."""

    channel_id: Snowflake


RING_S = 30.0
"""How long people are called before ringing stops."""


class Rung(Struct):
    """People who are called, and the message of their call."""

    message_id: int
    user_ids: list[int]


def _private(here: InChannel) -> None:
    """Refuse the call unless a person asks in a private channel."""
    if here.channel.type not in CALLED:
        raise Refused(WRONG_CHANNEL_TYPE)
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)


@operation(name="request_call_state", rate=Rate(60, per=60), commits=True)
async def request_call_state(here: InChannel, body: UpdateVoiceState) -> None:
    """Join the call of a private channel, or change your own flags there.

    The first person starts the call. In a DM, the same rules hold as for messages. (Opcode 4
    without a guild.)
    """
    _private(here)
    before = here.snapshot.voice_states.get(here.who.user_id)
    if before is None:
        await require_reachable(here)
    if here.channel.id not in here.snapshot.calls:
        await _begin(here)
    join(here, before, here.channel.id, body)


async def _begin(here: InChannel) -> None:
    """Write the message of a new call, and show the channel in everyone's list."""
    here.world.require_log_room()
    shut = [each for each in here.snapshot.recipients.values() if not each.open]
    if shut:
        told = [
            PrivateChannelCreate(here.channel, each.user_id, others_of(here, each.user_id))
            for each in shut
        ]
        await here.commit(save=[replace(each, open=True) for each in shut], tell=told)
    record = CallRecord(participants=(here.who.user_id,))
    message_id = await write_system_message(here, MessageType.CALL, call=record)
    made = Call(channel_id=here.channel.id, message_id=message_id)
    here.tell([CallCreate(made)], save=[made])


@operation(name="request_call_connect", op=13, rate=Rate(60, per=60))
async def request_call_connect(here: InChannel, body: CallConnect) -> Any:
    """Return the call of a private channel like CALL_CREATE, if there is one."""
    _private(here)
    made = here.snapshot.calls.get(here.channel.id)
    return None if made is None else CallCreate(made).data(here.home)


@operation("GET", "/channels/{channel_id}/call")
async def get_call(here: InChannel) -> Ringable:
    """Return whether you may ring others in a private channel."""
    _private(here)
    try:
        await require_reachable(here)
    except Refused:
        return Ringable(ringable=False)
    return Ringable(ringable=True)


@operation("PATCH", "/channels/{channel_id}/call")
async def update_call(here: InChannel, body: CallPatch) -> None:
    """Ask for another voice region. Nothing changes: the server places calls by itself."""
    _private(here)


@operation("POST", "/channels/{channel_id}/call/ring", rate=Rate(10, per=10), commits=True)
async def ring_call(here: InChannel, body: Ring) -> None:
    """Ring people who are not in the call yet, or everyone. Without a call, nothing happens."""
    _private(here)
    made = here.snapshot.calls.get(here.channel.id)
    if made is None:
        return
    await require_reachable(here)
    wanted = others_of(here, here.who.user_id)
    if body.recipients is not None:
        wanted = tuple(i for i in wanted if i in body.recipients)
    inside = here.snapshot.voice_states
    rung = [
        i for i in await here.world.ties.not_blocking(here.who.user_id, wanted) if i not in inside
    ]
    _ring(here, made, {*made.ringing, *rung})
    end_ringing_later(here.world, here.home.key, Rung(made.message_id, rung))


def end_ringing_later(world: World, home_id: int, rung: Rung) -> None:
    """Stop ringing these people after `RING_S`."""
    asyncio.get_running_loop().call_later(RING_S, _rang_long, world, home_id, rung)


def _rang_long(world: World, home_id: int, rung: Rung) -> None:
    async def end() -> None:
        with suppress(Refused):  # A channel that is gone.
            await call(world, OPERATIONS["end_ringing"], SYSTEM, {"home_id": home_id}, rung)

    world.tasks.start(end(), name="end-ringing")


@operation(name="end_ringing", commits=True)
async def end_ringing(here: InHome, body: Rung) -> None:
    """Stop ringing people who did not answer in time."""
    made = here.snapshot.calls.get(here.home.key)
    if made is not None and made.message_id == body.message_id:
        _ring(here, made, {*made.ringing} - {*body.user_ids})


@operation("POST", "/channels/{channel_id}/call/stop-ringing", commits=True)
async def stop_ringing(here: InChannel, body: Ring) -> None:
    """Stop ringing the named people. Without recipients, you decline the call yourself."""
    _private(here)
    made = here.snapshot.calls.get(here.channel.id)
    if made is not None:
        _ring(here, made, {*made.ringing} - {*(body.recipients or [here.who.user_id])})


async def hang_up_on(world: World, user_id: int, blocked_id: int) -> None:
    """End the call in the DM of two users, if there is one."""
    if channel_id := await world.directory.dm_of(pair_of(user_id, blocked_id)):
        await call(world, OPERATIONS["end_call"], SYSTEM, {"home_id": channel_id})


@operation(name="end_call", commits=True)
async def end_call(here: InHome) -> None:
    """Disconnect everybody from the call of a private channel, which also stops its ringing."""
    if states := here.snapshot.voice_states:
        change(here.world, here.home, [(state, None) for state in states.values()])


def _ring(here: InChannel | InHome, made: Call, ringing: set[int]) -> None:
    after = replace(made, ringing=tuple(sorted(ringing)))
    if after != made:
        here.tell([CallUpdate(after)], save=[after])
