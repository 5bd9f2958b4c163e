"""Calls in DMs and group DMs: start, join and ring (discord-userdoccers, "Channels")."""

import asyncio
from contextlib import suppress
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.dms import other_recipient_ids
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.voice.participants import SystemAggregateScope
from hearth.actions.voice.rejoin import find_previous_state
from hearth.actions.voice.states import join_channel
from hearth.core.errors import USERS_ONLY, WRONG_CHANNEL_TYPE, ApiError
from hearth.core.messages.dms.events import DmChannelCreate
from hearth.core.messages.dms.models import dm_pair_key
from hearth.core.messages.models import CallRecord, MessageType
from hearth.core.operations import SYSTEM, operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import Snowflake
from hearth.core.voice.events import CallCreate, CallUpdate
from hearth.core.voice.models import Call, CallPatch, Ring, Ringable, UpdateVoiceState
from hearth.core.voice.permissions import CALL_CHANNEL_TYPES
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.dm_gate import dm_error
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope
from hearth.runtime.voice import apply_voice_changes


class CallConnect(Struct, kw_only=True):
    """Opcode 13: the user opened a DM."""

    channel_id: Snowflake


RING_TIMEOUT_S = 30.0
"""How long users are called before ringing stops."""


class RingingUsers(Struct):
    """The users being rung, and the call's message."""

    message_id: int
    user_ids: list[int]


def _require_dm(scope: ChannelScope) -> None:
    """Raise `ApiError` unless the channel is a DM and the caller is not a bot."""
    if scope.channel.type not in CALL_CHANNEL_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)


@operation(rate=Rate(60, per=60), lock="call")
async def request_call_state(scope: ChannelScope, body: UpdateVoiceState) -> None:
    """Join a DM call, or update your own voice state in it (opcode 4 without a guild).

    The first user to join starts the call. You can only call users that you can message.
    """
    _require_dm(scope)
    before = scope.snapshot.voice_states.get(scope.caller.user_id)
    previous = find_previous_state(scope, body.rejoin_session_id)
    if scope.channel.id not in scope.snapshot.calls:
        await _start_call(scope)
    join_channel(scope, before, scope.channel.id, body, previous)


async def _start_call(scope: ChannelScope) -> None:
    """Post the call's system message, and reopen the DM for every recipient."""
    scope.runtime.require_log_space()
    closed = [recipient for recipient in scope.snapshot.recipients.values() if not recipient.open]
    if closed:
        events = [
            DmChannelCreate(
                scope.channel, recipient.user_id, other_recipient_ids(scope, recipient.user_id)
            )
            for recipient in closed
        ]
        await scope.commit(
            save=[replace(recipient, open=True) for recipient in closed], events=events
        )
    record = CallRecord(participants=(scope.caller.user_id,))
    message_id = await write_system_message(scope, MessageType.CALL, call=record)
    dm_call = Call(channel_id=scope.channel.id, message_id=message_id)
    scope.publish([CallCreate(dm_call)], save=[dm_call])


@operation(op=13, rate=Rate(60, per=60))
async def request_call_connect(scope: ChannelScope, body: CallConnect) -> Any:
    """Return a DM's active call in the format of CALL_CREATE, if there is one."""
    _require_dm(scope)
    dm_call = scope.snapshot.calls.get(scope.channel.id)
    return None if dm_call is None else CallCreate(dm_call).data(scope.aggregate)


@operation("GET", "/channels/{channel_id}/call", extension=True)
async def get_call(scope: ChannelScope) -> Ringable:
    """Return whether you may ring others in a DM."""
    _require_dm(scope)
    return Ringable(ringable=await dm_error(scope, scope.caller.user_id, "ring_call") is None)


@operation("PATCH", "/channels/{channel_id}/call", extension=True)
async def update_call(scope: ChannelScope, body: CallPatch) -> None:
    """Request another voice region. This has no effect, because the server places calls."""
    _require_dm(scope)


@operation(
    "POST", "/channels/{channel_id}/call/ring", rate=Rate(10, per=10), lock="call", extension=True
)
async def ring_call(scope: ChannelScope, body: Ring) -> None:
    """Ring some or all recipients who have not joined. Does nothing without an active call."""
    _require_dm(scope)
    dm_call = scope.snapshot.calls.get(scope.channel.id)
    if dm_call is None:
        return
    user_ids = other_recipient_ids(scope, scope.caller.user_id)
    if body.recipients is not None:
        user_ids = tuple(i for i in user_ids if i in body.recipients)
    participants = scope.snapshot.voice_states
    ringing = [
        i
        for i in await scope.runtime.relationships.not_blocking(scope.caller.user_id, user_ids)
        if i not in participants
    ]
    _set_ringing(scope, dm_call, {*dm_call.ringing, *ringing})
    end_ringing_later(scope.runtime, scope.aggregate.id, RingingUsers(dm_call.message_id, ringing))


def end_ringing_later(runtime: Runtime, aggregate_id: int, ringing: RingingUsers) -> None:
    """Stop ringing these users after `RING_TIMEOUT_S`."""
    asyncio.get_running_loop().call_later(
        RING_TIMEOUT_S, _on_ring_timeout, runtime, aggregate_id, ringing
    )


# On a crash: only state in memory is lost.
def _on_ring_timeout(runtime: Runtime, aggregate_id: int, ringing: RingingUsers) -> None:
    async def end() -> None:
        with suppress(ApiError):  # The channel may have been deleted.
            await dispatch(runtime, end_ringing, SYSTEM, {"home_id": aggregate_id}, ringing)

    runtime.tasks.start(end(), name="end-ringing")


@operation(lock="call")
async def end_ringing(scope: SystemAggregateScope, body: RingingUsers) -> None:
    """Stop ringing users who did not pick up in time."""
    dm_call = scope.snapshot.calls.get(scope.aggregate.id)
    if dm_call is not None and dm_call.message_id == body.message_id:
        _set_ringing(scope, dm_call, {*dm_call.ringing} - {*body.user_ids})


@operation("POST", "/channels/{channel_id}/call/stop-ringing", lock="call", extension=True)
async def stop_ringing(scope: ChannelScope, body: Ring) -> None:
    """Stop ringing the named users. Without recipients, you decline the call yourself."""
    _require_dm(scope)
    dm_call = scope.snapshot.calls.get(scope.channel.id)
    if dm_call is not None:
        _set_ringing(
            scope, dm_call, {*dm_call.ringing} - {*(body.recipients or [scope.caller.user_id])}
        )


# On a crash: an outbox entry repeats the step.
async def end_dm_call(runtime: Runtime, user_id: int, blocked_id: int) -> None:
    """End the call in the DM of two users, if there is one."""
    if channel_id := await runtime.metadata.dm_by_pair(dm_pair_key(user_id, blocked_id)):
        await dispatch(runtime, end_call, SYSTEM, {"home_id": channel_id})


@operation(lock="call")
async def end_call(scope: SystemAggregateScope) -> None:
    """Disconnect everyone from the call of a DM, which also stops its ringing."""
    scope.runtime.voice.end_unadopted(scope.aggregate.id, lambda state: True)
    if states := scope.snapshot.voice_states:
        apply_voice_changes(
            scope.runtime, scope.aggregate, [(state, None) for state in states.values()]
        )


def _set_ringing(
    scope: ChannelScope | SystemAggregateScope, dm_call: Call, ringing: set[int]
) -> None:
    after = replace(dm_call, ringing=tuple(sorted(ringing)))
    if after != dm_call:
        # Users who stop their own ringing have declined.
        missed = {*dm_call.ringing} - ringing - {scope.caller.user_id}
        scope.publish([CallUpdate(after, tuple(sorted(missed)))], save=[after])
