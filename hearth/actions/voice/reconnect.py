"""Issues new tokens to users whose voice socket the server closes, as it does after a move."""

import asyncio
from contextlib import suppress
from math import inf

from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.voice.models import VoiceState
from hearth.core.voice.permissions import VoiceTicket
from hearth.core.voice.tokens import RECONNECT_GAP_S
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.voice import issue_voice_token


# On a crash: only state in memory is lost.
def replace_voice_token(runtime: Runtime, aggregate: Aggregate, state: VoiceState) -> list[Event]:
    """Return the event with a user's new token. A bot gets it later, after close code 4014.

    disnake's audio player crashes if a token arrives while the old socket is open.
    """
    if not aggregate.user(state.user_id).bot:
        return issue_voice_token(runtime, aggregate, state)
    # Another move, another token or a leave supersedes this expired ticket.
    placeholder = VoiceTicket("", state.session_id, state.channel_id, expires_at=-inf)
    aggregate.tickets[state.user_id] = placeholder
    params = {"home_id": aggregate.id, "user_id": state.user_id, "session_id": state.session_id}

    async def issue_later() -> None:
        # In a cluster, the node that proxies the socket delays the close code by one gap.
        await asyncio.sleep(RECONNECT_GAP_S * (2 if state.node else 1))
        if aggregate.tickets.get(state.user_id) is placeholder:
            with suppress(ApiError):  # The guild may have been deleted.
                await dispatch(runtime, OPERATIONS["readmit_voice"].handler, SYSTEM, params)

    runtime.tasks.start(issue_later(), name="voice-token")
    return []
