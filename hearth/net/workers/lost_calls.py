"""Gives a bot's new session the calls of a session that was lost with its worker (decision 0129).

Libraries log in again by themselves, but they do not join their voice channels again.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hearth.core.commits import Commit
from hearth.core.errors import Refused
from hearth.core.models.voice import VoiceState
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.visibility import Views
from hearth.core.voice_nodes import ADOPT_S
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.world.gate import call
from hearth.world.home import Home


class LostCalls:
    """Watches the bots of `gateway`. `find` returns nothing for a session that no worker has."""

    def __init__(self, gateway: Gateway, find: Callable[[str], Awaitable[bytes]]) -> None:
        self._gateway, self._world, self._find = gateway, gateway.world, find
        self._sought: dict[str, dict[int, Session]] = {}
        """For each session that may be lost: the homes of its calls, each with its successor."""
        self._new: set[Session] = set()
        """Sessions that have just begun. An older one belongs to a second copy of its bot."""
        gateway.bot_entered = self._enter
        gateway.world.receivers.append(self._receive)

    def _enter(self, session: Session) -> None:
        self._new.add(session)
        asyncio.get_running_loop().call_later(ADOPT_S, self._new.discard, session)
        for home in map(self._world.homes.get, session.guilds):
            state = home and home.snapshot and home.snapshot.voice_states.get(session.user_id)
            if state:
                self._seek(state, session)

    def _receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Look at changed voice states too: a new owner can learn of a call after the log-in."""
        for noun in commit.save if self._new and not commit.is_presence else ():
            if isinstance(noun, VoiceState):
                for session in self._gateway.hub.of_user.get(noun.user_id, ()):
                    if session in self._new and session.cohort(noun.home_id) is not None:
                        self._seek(noun, session)

    def _seek(self, state: VoiceState, successor: Session) -> None:
        if state.session in self._gateway.sessions or successor.id not in self._gateway.of_session:
            return
        if state.session not in self._sought:
            self._world.tasks.start(self._claim(state.session), name="lost-calls")
        self._sought.setdefault(state.session, {})[state.home_id] = successor

    async def _claim(self, session_id: str) -> None:
        """Pass the calls of a session on, unless it exists: a bot can run twice with one token."""
        exists = True
        try:
            with suppress(Refused):
                exists = bool(await self._find(session_id))
        finally:
            successors = self._sought.pop(session_id)
        if exists or session_id in self._gateway.sessions:
            return
        for home_id, session in successors.items():
            # A session that has lost its connection has no address for voice.
            if endpoint := self._gateway.voice_endpoint(session):
                at: dict[str, int | str] = {"home_id": home_id, "user_id": session.user_id}
                at |= {"session": session_id, "successor": session.id, "endpoint": endpoint}
                with suppress(Refused):
                    await call(self._world, OPERATIONS["pass_voice"], SYSTEM, at)
