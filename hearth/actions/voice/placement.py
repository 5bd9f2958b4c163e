"""Leader operations that track a cluster's voice nodes and move rooms between them."""

from msgspec.structs import replace

from hearth.actions.voice.calls import RingingUsers, end_ringing_later
from hearth.actions.voice.participants import SystemAggregateScope
from hearth.actions.voice.reconnect import replace_voice_token
from hearth.core.commits import Entity
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.events.base import Event
from hearth.core.operations import OPERATIONS, Principal, operation
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.voice.models import SavedVoiceStates, VoiceState
from hearth.core.voice.permissions import can_stay
from hearth.core.voice.placement import HeartbeatResponse, VoiceNode, VoiceNodeRegistry
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Params, Scope
from hearth.runtime.voice import apply_voice_changes, issue_voice_token


class NodeScope(Scope):
    """A call by a node of the cluster. It has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return 0

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)


def _require_registry(scope: Scope) -> VoiceNodeRegistry:
    if scope.runtime.voice.nodes is None:
        raise ApiError(UNAUTHORIZED)
    return scope.runtime.voice.nodes


@operation(runs_on="any_leader")
async def hear_voice_node(scope: NodeScope, body: VoiceNode) -> HeartbeatResponse:
    """Record a voice node's heartbeat."""
    return _require_registry(scope).record_heartbeat(body)


@operation()
async def find_voice_node(scope: SystemAggregateScope) -> VoiceNode | None:
    """Return the node that hosts the voice connection `session_id`."""
    for state in scope.snapshot.voice_states.values():
        if state.session_id == scope.params["session_id"]:
            return _require_registry(scope).node(state.node)
    return None


@operation(lock="call")
async def place_rooms(scope: SystemAggregateScope) -> None:
    """Move the rooms of an aggregate to the nodes where they belong.

    Their users get new tokens.
    """
    rooms: dict[int, list[VoiceState]] = {}
    for state in scope.snapshot.voice_states.values():
        rooms.setdefault(state.channel_id, []).append(state)
    for channel_id, states in rooms.items():
        node = _require_registry(scope).place_room(scope.snapshot, channel_id)
        if moving := [entry for entry in states if entry.node != node]:
            _move_to_node(scope, moving, node)


def _move_to_node(scope: SystemAggregateScope, states: list[VoiceState], node: str) -> None:
    runtime, aggregate = scope.runtime, scope.aggregate
    if streaming := [
        (entry, replace(entry, self_stream=False)) for entry in states if entry.self_stream
    ]:
        apply_voice_changes(runtime, aggregate, streaming)
    moved = [replace(entry, node=node, self_stream=False) for entry in states]
    live = {each.id for each in _require_registry(scope).live_nodes()}
    tokens: list[Event] = []
    for before, after in zip(states, moved, strict=True):
        # A node that stops may take a bot's gateway session with it, so that token can't wait.
        issue = replace_voice_token if before.node in live else issue_voice_token
        tokens += issue(runtime, aggregate, after)
    runtime.publish(aggregate, moved, events=tokens)


@operation(lock="call")
async def adopt_voice(scope: SystemAggregateScope, body: SavedVoiceStates) -> None:
    """Adopt the previous leader's voice states.

    In a cluster, participants stay connected. On a single machine, the rooms died with that leader,
    so participants get new tokens.
    """
    runtime, snapshot, nodes = scope.runtime, scope.snapshot, scope.runtime.voice.nodes
    states = [entry for entry in body.states if can_stay(snapshot, entry, runtime.wall_ms())]
    if nodes is None:
        absent = [entry for entry in states if entry.user_id not in snapshot.voice_states]
        states = [replace(entry, self_stream=False) for entry in absent]
    else:
        states = [each for each in states if nodes.can_adopt(each) and not nodes.has_ended(each)]
        # Replicas still have the others, and would offer them to the next leader.
        staying = {each.user_id for each in states}
        if gone := [e for e in body.states if nodes.can_adopt(e) and e.user_id not in staying]:
            events = [VoiceStateUpdate(each, each.channel_id, gone=True) for each in gone]
            runtime.publish(scope.aggregate, delete=gone, events=events)
    if not states:
        return
    new = {entry.channel_id for entry in states}
    save: list[Entity] = [*states]
    for saved, known in (
        (body.channels, snapshot.voice_channels),
        (body.stages, snapshot.stages),
        (body.calls, snapshot.calls),
    ):
        save += [
            entry for entry in saved if entry.channel_id in new and entry.channel_id not in known
        ]
    for call in body.calls:
        end_ringing_later(
            runtime, scope.aggregate.id, RingingUsers(call.message_id, [*call.ringing])
        )
    # Sessions that began with this leader know none of these users yet.
    scope.publish([VoiceStateUpdate(entry, entry.channel_id) for entry in states], save=save)
    if nodes is None:
        scope.publish(
            [
                event
                for entry in states
                for event in issue_voice_token(runtime, scope.aggregate, entry)
            ]
        )
    else:
        for state in states:
            await _run_deferred(scope, state)


async def _run_deferred(scope: SystemAggregateScope, state: VoiceState) -> None:
    """Run the calls that awaited a voice state. The caller's lock keeps newer calls behind them."""
    for call in _require_registry(scope).pop_deferred(state):
        deferred = SystemAggregateScope(scope.runtime, scope.aggregate, scope.caller, call.params)
        deferred.authorize()
        await OPERATIONS[call.operation].handler(deferred)
