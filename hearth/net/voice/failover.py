"""Sends a new leader the voice states that survive only in a worker's replicas."""

import asyncio
from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.voice.participants import collect_voice_states
from hearth.actions.voice.placement import adopt_voice
from hearth.core.voice.models import VoiceState
from hearth.net.gateway.connection import Gateway
from hearth.net.voice.dispatch import call_as_system


async def resubmit_voice_states(
    gateway: Gateway, node: str | None = None, aggregate_ids: Iterable[int] | None = None
) -> None:
    """Submit the voice states of this worker's sessions and of the rooms on `node`."""
    active = gateway.hub.voice.active_calls()

    def is_local(state: VoiceState) -> bool:
        return state.node == node or (state.session, state.home_id) in active

    local = [
        replace(saved, states=states)
        for saved in collect_voice_states(gateway.runtime, aggregate_ids)
        if (states := [*filter(is_local, saved.states)])
    ]
    await asyncio.gather(
        *(
            call_as_system(gateway.runtime, adopt_voice, saved, home_id=saved.home_id)
            for saved in local
        )
    )
