"""Rooms in a cluster: the owner hears the nodes that carry voice, and moves rooms between them."""

from msgspec.structs import replace

from hearth.actions.voice.calls import Rung, end_ringing_later
from hearth.actions.voice.seats import InHome
from hearth.core.commits import Noun
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.voice import VoiceStateUpdate
from hearth.core.models.voice import KeptVoice, VoiceState
from hearth.core.operations import Principal, operation
from hearth.core.voice import may_stay
from hearth.core.voice_nodes import VoiceNode, VoiceNodes
from hearth.world.scopes import Params, Scope
from hearth.world.voicing import admit, change
from hearth.world.world import World


class AsNode(Scope):
    """A call by a node of the cluster. It has no home."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return 0

    def admit(self) -> None:
        if self.who.kind != "system":
            raise Refused(UNAUTHORIZED)


def _nodes(here: Scope) -> VoiceNodes:
    if here.world.voice_nodes is None:
        raise Refused(UNAUTHORIZED)
    return here.world.voice_nodes


@operation(name="hear_voice_node")
async def hear_voice_node(here: AsNode, body: VoiceNode) -> bool:
    """Note the heartbeat of a node with voice. Return whether another node can take its rooms."""
    nodes = _nodes(here)
    nodes.hear(body)
    return any(each.id != body.id for each in nodes.working())


@operation(name="find_voice_node")
async def find_voice_node(here: AsNode) -> VoiceNode | None:
    """Return the node that carries the voice connection `session_id` of the home `home_id`."""
    home = here.world.homes.get(int(here.params["home_id"]))
    for state in home.snapshot.voice_states.values() if home and home.snapshot else ():
        if state.session_id == here.params["session_id"]:
            return _nodes(here).node(state.node)
    return None


@operation(name="place_rooms", commits=True)
async def place_rooms(here: InHome) -> None:
    """Move the rooms of a home to the nodes where they belong. Their people get new tokens."""
    rooms: dict[int, list[VoiceState]] = {}
    for state in here.snapshot.voice_states.values():
        rooms.setdefault(state.channel_id, []).append(state)
    for channel_id, states in rooms.items():
        node = _nodes(here).place(here.snapshot, channel_id)
        if moving := [each for each in states if each.node != node]:
            _move(here, moving, node)


def _move(here: InHome, states: list[VoiceState], node: str) -> None:
    world, home = here.world, here.home
    if shown := [(each, replace(each, self_stream=False)) for each in states if each.self_stream]:
        change(world, home, shown)
    moved = [replace(each, node=node, self_stream=False) for each in states]
    world.publish(home, moved, tell=[told for each in moved for told in admit(world, home, each)])


@operation(name="adopt_voice", commits=True)
async def adopt_voice(here: InHome, body: KeptVoice) -> None:
    """Continue the voice states of the owner before this one.

    In a cluster, their people stay connected. On one machine, the rooms have ended with that owner,
    so people get new tokens.
    """
    world, snapshot, nodes = here.world, here.snapshot, here.world.voice_nodes
    states = [each for each in body.states if may_stay(snapshot, each, world.wall_ms())]
    if nodes is None:
        absent = [each for each in states if each.user_id not in snapshot.voice_states]
        states = [replace(each, self_stream=False) for each in absent]
    else:
        states = [*filter(nodes.adopts, states)]
    if not states:
        return
    new = {each.channel_id for each in states}
    save: list[Noun] = [*states]
    for kept, known in (
        (body.channels, snapshot.voice_channels),
        (body.stages, snapshot.stages),
        (body.calls, snapshot.calls),
    ):
        save += [each for each in kept if each.channel_id in new and each.channel_id not in known]
    for call in body.calls:
        end_ringing_later(world, here.home.key, Rung(call.message_id, [*call.ringing]))
    # Sessions that began with this owner know none of these people yet.
    here.tell([VoiceStateUpdate(each, each.channel_id) for each in states], save=save)
    if nodes is None:
        here.tell([told for each in states for told in admit(world, here.home, each)])
