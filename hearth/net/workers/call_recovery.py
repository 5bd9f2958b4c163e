"""Moves a bot's voice calls to its new session after a worker crash.

Libraries log in again automatically, but don't rejoin their voice channels.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hearth.actions.voice.participants import pass_voice
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import ADOPTION_WINDOW_S
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch


class BotCallRecovery:
    """Watches the bots of `gateway`. `find` returns nothing for a session that no worker has."""

    def __init__(self, gateway: Gateway, find: Callable[[str], Awaitable[bytes]]) -> None:
        self._gateway, self._runtime, self._find = gateway, gateway.runtime, find
        self._candidates: dict[str, dict[int, Session]] = {}
        """For each session that may be lost: the aggregates of its calls, each with its
        successor.
        """
        self._new: set[Session] = set()
        """Sessions that have just started. An older one belongs to another instance of the bot."""
        gateway.on_bot_session = self._on_bot_session
        gateway.runtime.receivers.append(self._receive)

    def _on_bot_session(self, session: Session) -> None:
        self._new.add(session)
        asyncio.get_running_loop().call_later(ADOPTION_WINDOW_S, self._new.discard, session)
        for aggregate in map(self._runtime.aggregates.get, session.guilds):
            state = (
                aggregate
                and aggregate.snapshot
                and aggregate.snapshot.voice_states.get(session.user_id)
            )
            if state:
                self._check_state(state, session)

    def _receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Check changed voice states too: a new leader may learn of a call after the login."""
        for entity in commit.save if self._new else ():
            if isinstance(entity, VoiceState):
                for session in self._gateway.hub.by_user.get(entity.user_id, ()):
                    if session in self._new and session.cohort(entity.home_id) is not None:
                        self._check_state(entity, session)

    def _check_state(self, state: VoiceState, successor: Session) -> None:
        if state.session in self._gateway.sessions or successor.id not in self._gateway.by_session:
            return
        if state.session not in self._candidates:
            self._runtime.tasks.start(self._claim(state.session), name="lost-calls")
        self._candidates.setdefault(state.session, {})[state.home_id] = successor

    async def _claim(self, session_id: str) -> None:
        """Transfer a session's calls unless it still exists: a bot can run twice with one token."""
        exists = True
        try:
            with suppress(ApiError):
                exists = bool(await self._find(session_id))
        finally:
            successors = self._candidates.pop(session_id)
        if exists or session_id in self._gateway.sessions:
            return
        for aggregate_id, session in successors.items():
            # A session that has lost its connection has no address for voice.
            if endpoint := self._gateway.voice_endpoint(session):
                params: dict[str, int | str] = {"home_id": aggregate_id, "user_id": session.user_id}
                params |= {"session": session_id, "successor": session.id, "endpoint": endpoint}
                with suppress(ApiError):
                    await dispatch(self._runtime, pass_voice, SYSTEM, params)
