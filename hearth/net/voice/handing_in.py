"""Gives a new owner the voice states that only the copies of a worker still have."""

import asyncio

from msgspec.structs import replace

from hearth.actions.voice.seats import keep_voice
from hearth.core.models.voice import VoiceState
from hearth.net.gateway.connection import Gateway
from hearth.net.voice.asking import ask


async def hand_in(gateway: Gateway, node: str | None = None) -> None:
    """Hand in the voice states of this worker's sessions, and those in the rooms of `node`."""
    staying = gateway.hub.voices.staying()

    def is_ours(state: VoiceState) -> bool:
        return state.node == node or (state.session, state.home_id) in staying

    ours = [
        replace(kept, states=states)
        for kept in keep_voice(gateway.world)
        if (states := [*filter(is_ours, kept.states)])
    ]
    await asyncio.gather(
        *(ask(gateway.world, "adopt_voice", kept, home_id=kept.home_id) for kept in ours)
    )
