"""Voice state changes that the server makes on connect, disconnect and restart."""

import asyncio
import hmac
from collections.abc import Iterable
from contextlib import suppress
from math import inf

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.voice.reconnect import replace_voice_token
from hearth.actions.voice.states import move_to_channel
from hearth.core.errors import (
    INVALID_TOKEN,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_VOICE_STATE,
    ApiError,
)
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.voice.models import SavedVoiceStates, StageInstance, VoiceState
from hearth.core.voice.permissions import VoiceTicket, can_stay
from hearth.core.voice.placement import DeferredCall
from hearth.core.voice.tokens import is_inherited
from hearth.core.voice.voice_rooms import RECONNECT_GRACE_S
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, Scope
from hearth.runtime.voice import (
    VoiceStateChange,
    apply_voice_changes,
    close_stage_if_abandoned,
    issue_voice_token,
)

STAGE_CHECK_DELAY_S = RECONNECT_GRACE_S + 1.0
"""When a stage looks whether a lost user has returned. A timer may fire a little early."""


class SystemAggregateScope(Scope):
    """A call by the server itself, in the guild or DM `home_id`."""

    __slots__ = ("snapshot",)

    has_snapshot = True
    snapshot: Snapshot

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return int(params["home_id"])

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)
        if self.aggregate.snapshot is None:
            raise ApiError(UNKNOWN_CHANNEL)
        self.snapshot = self.aggregate.snapshot


def _state_or_defer(scope: SystemAggregateScope, name: str) -> VoiceState | None:
    """Return the voice state of `user_id`, unless its room has moved off the calling `node`.

    A new leader may not have the state yet. It then repeats the operation `name` on adoption.
    """
    user_id, nodes = int(scope.params["user_id"]), scope.runtime.voice.nodes
    state = scope.snapshot.voice_states.get(user_id)
    if state is None and nodes is not None:
        nodes.defer(scope.aggregate.id, user_id, DeferredCall(name, scope.params))
    return state if state and scope.params.get("node", state.node) == state.node else None


class VoiceToken(Struct, frozen=True):
    """The credentials of a voice connection."""

    user_id: int
    session_id: str
    token: str


def _find_ticket(scope: SystemAggregateScope, state: VoiceState, token: str) -> VoiceTicket | None:
    """Return a user's ticket. Until one is used, a previous leader's token counts as one."""
    runtime, tickets = scope.runtime, scope.aggregate.tickets
    ticket, epoch = tickets.get(state.user_id), runtime.require_led(scope.aggregate)
    is_open = ticket is None or not ticket.used
    if is_open and is_inherited(runtime.settings.key, state, token, epoch, runtime.clock.wall()):
        ticket = VoiceTicket(token, state.session_id, state.channel_id, inf)
        tickets.setdefault(state.user_id, ticket)  # A newer token may be on its way to the client.
    return ticket


@operation(lock="call")
async def enter_voice(scope: SystemAggregateScope, body: VoiceToken) -> int:
    """Redeem a voice token, and return the channel ID.

    A token is single-use, expires after a minute, and works only while the user may stay in the
    channel.
    """
    state = scope.snapshot.voice_states.get(body.user_id)
    ticket = state and _find_ticket(scope, state, body.token)
    if state is None or ticket is None or state.session_id != body.session_id:
        raise ApiError(UNKNOWN_VOICE_STATE)
    matches = hmac.compare_digest(ticket.token.encode(), body.token.encode())
    if not matches or ticket.used or scope.runtime.clock.now() >= ticket.expires_at:
        raise ApiError(INVALID_TOKEN)
    issued_for = (ticket.session_id, ticket.channel_id)
    if issued_for != (state.session_id, state.channel_id):
        raise ApiError(INVALID_TOKEN)
    if not can_stay(scope.snapshot, state, scope.runtime.wall_ms()):
        raise ApiError(UNKNOWN_VOICE_STATE)
    ticket.used = True
    return state.channel_id


@operation(lock="call")
async def leave_voice(scope: SystemAggregateScope) -> None:
    """Disconnect `user_id` from voice if the named session or connection is still current.

    `session` is a gateway session, `session_id` a voice connection. Unless the user has
    `hung_up`, their client may rejoin.
    """
    params, user_id = scope.params, int(scope.params["user_id"])

    def matches(state: VoiceState) -> bool:
        return (
            state.user_id == user_id
            and state.node == params.get("node", state.node)
            and (
                state.session == params.get("session")
                or state.session_id == params.get("session_id")
            )
        )

    state = scope.snapshot.voice_states.get(user_id)
    if state is None:
        scope.runtime.voice.end_unadopted(scope.aggregate.id, matches)
    elif matches(state):
        is_lost = not params.get("hung_up")
        apply_voice_changes(scope.runtime, scope.aggregate, [(state, None)], is_lost=is_lost)
        if is_lost and (stage := scope.snapshot.stages.get(state.channel_id)):
            _check_stage_later(scope.runtime, stage, user_id)


# On a crash: only state in memory is lost.
def _check_stage_later(runtime: Runtime, stage: StageInstance, user_id: int) -> None:
    params: Params = {"home_id": stage.guild_id, "stage_id": stage.id, "user_id": user_id}

    async def check() -> None:
        with suppress(ApiError):  # The guild may have been deleted.
            await dispatch(runtime, close_abandoned_stage, SYSTEM, params)

    def start_check() -> None:
        if not runtime.tasks.is_closed:
            runtime.tasks.start(check(), name="close-stage")

    asyncio.get_running_loop().call_later(STAGE_CHECK_DELAY_S, start_check)


@operation(lock="call")
async def close_abandoned_stage(scope: SystemAggregateScope) -> None:
    """Close the stage `stage_id` if it is still empty after waiting for `user_id`."""
    for stage in [*scope.snapshot.stages.values()]:
        if stage.id == int(scope.params["stage_id"]):
            user_id = int(scope.params["user_id"])
            close_stage_if_abandoned(scope.runtime, scope.aggregate, stage, user_id)


@operation(lock="call")
async def move_to_afk(scope: SystemAggregateScope) -> None:
    """Move `user_id`, who is idle, to the guild's AFK channel."""
    guild = scope.snapshot.guild
    state = _state_or_defer(scope, "move_to_afk")
    if guild is None or state is None or guild.afk_channel_id in (None, state.channel_id):
        return
    sessions = scope.runtime.presence.sessions(state.user_id)
    if state.node and not all(session.put.afk for session in sessions):
        return  # The room's node knows only its own sessions.
    channel = scope.snapshot.channels.get(guild.afk_channel_id or 0)
    member = scope.snapshot.members.get(state.user_id)
    if channel is None or member is None:
        return
    if (
        not resolve_permissions(scope.snapshot, member, channel, scope.runtime.wall_ms())
        & P.VIEW_CHANNEL
    ):
        return
    move_to_channel(scope.runtime, scope.aggregate, state, channel)


@operation(lock="call")
async def set_streaming(scope: SystemAggregateScope) -> None:
    """Record whether `user_id` is sharing a screen on the connection `session_id`."""
    state = _state_or_defer(scope, "set_streaming")
    on = bool(scope.params["on"])
    if state is None or state.session_id != scope.params["session_id"] or state.self_stream == on:
        return
    apply_voice_changes(scope.runtime, scope.aggregate, [(state, replace(state, self_stream=on))])


@operation(lock="call")
async def readmit_voice(scope: SystemAggregateScope) -> None:
    """Let `user_id` replace the connection `session_id`, which may still be `closing`."""
    state = _state_or_defer(scope, "readmit_voice")
    if state is None or state.session_id != scope.params["session_id"]:
        return
    if state.self_stream:
        apply_voice_changes(
            scope.runtime, scope.aggregate, [(state, replace(state, self_stream=False))]
        )
    issue = replace_voice_token if scope.params.get("closing") else issue_voice_token
    scope.publish(issue(scope.runtime, scope.aggregate, state))


@operation(lock="call")
async def pass_voice(scope: SystemAggregateScope) -> None:
    """Transfer the call of `user_id` from a lost gateway `session` to its `successor`.

    A working voice connection is unaffected. Otherwise, the bot reconnects with the new token.
    """
    state = _state_or_defer(scope, "pass_voice")
    if state is None or state.session != scope.params["session"]:
        return
    session, endpoint = str(scope.params["successor"]), str(scope.params["endpoint"])
    after = replace(state, session=session, endpoint=endpoint)
    token = issue_voice_token(scope.runtime, scope.aggregate, after)
    if token:
        scope.aggregate.tickets[state.user_id].unsolicited = True
    apply_voice_changes(scope.runtime, scope.aggregate, [(state, after)], token)


class RestoreVoiceRequest(Struct):
    """The saved voice states of an aggregate, and the users whose gateway sessions were saved
    too.
    """

    kept: SavedVoiceStates
    user_ids: list[int]


@operation(lock="call")
async def restore_voice(scope: SystemAggregateScope, body: RestoreVoiceRequest) -> None:
    """Restore voice states after a restart.

    Users whose gateway session still exists stay in voice, and are told where to connect. The
    others leave.
    """
    runtime, aggregate, saved = scope.runtime, scope.aggregate, body.kept
    states = [state for state in saved.states if state.user_id not in scope.snapshot.voice_states]
    runtime.publish(aggregate, [*states, *saved.channels, *saved.stages, *saved.calls])
    snapshot = aggregate.snapshot
    assert snapshot is not None
    remaining = {
        state.user_id
        for state in states
        if state.user_id in body.user_ids and can_stay(snapshot, state, runtime.wall_ms())
    }
    departures: list[VoiceStateChange] = [
        (state, None) for state in states if state.user_id not in remaining
    ]
    if departures:
        apply_voice_changes(runtime, aggregate, departures)
    staying = [state for state in states if state.user_id in remaining]
    runtime.publish(
        aggregate,
        events=[
            event for state in staying for event in issue_voice_token(runtime, aggregate, state)
        ],
    )


def collect_voice_states(
    runtime: Runtime, aggregate_ids: Iterable[int] | None = None
) -> list[SavedVoiceStates]:
    """Return the voice states of some aggregates, or of all, for their next leader."""
    ids = runtime.aggregates if aggregate_ids is None else aggregate_ids
    return [
        SavedVoiceStates(
            home_id=aggregate.id,
            states=list(aggregate.snapshot.voice_states.values()),
            channels=list(aggregate.snapshot.voice_channels.values()),
            stages=list(aggregate.snapshot.stages.values()),
            calls=list(aggregate.snapshot.calls.values()),
        )
        for aggregate in map(runtime.aggregates.get, ids)
        if aggregate and aggregate.snapshot and aggregate.snapshot.voice_states
    ]
