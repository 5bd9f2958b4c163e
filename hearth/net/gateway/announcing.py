"""Tells the owner which sessions of this process are present, many of them in one call."""

import asyncio

from msgspec import Struct

from hearth.core.errors import Refused
from hearth.core.models.presence import MOST_TOGETHER, SessionPresence, SessionPresences
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.edge.batches import Batches
from hearth.net.gateway.session import Session
from hearth.world.gate import call
from hearth.world.world import World


class _Due(Struct, frozen=True, gc=False):
    """An announcement that was not sent yet."""

    session: Session
    gone: bool
    quiet: bool
    was_seen: bool

    def now(self) -> SessionPresence:
        """Return it with the newest presence. An older one could undo a command of the client."""
        session = self.session
        put = None if self.gone else session.presence
        return SessionPresence(
            session.user_id, session.id, session.client, put, self.quiet, self.was_seen
        )


class Announcer:
    """The announcements of one process. They take effect in their order."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._batches = Batches[_Due](world.tasks, "presences", MOST_TOGETHER)

    def announce(
        self, session: Session, *, gone: bool = False, quiet: bool = False
    ) -> asyncio.Task[None]:
        """Show a session's presence to others, or that it is `gone`. `quiet` tells no client.

        Other sessions share the returned task, so never cancel it.
        """
        was_seen = gone and session.present and session.may_be_seen
        return self._batches.add(_Due(session, gone, quiet, was_seen), self._send)

    async def _send(self, due: list[_Due]) -> None:
        body = SessionPresences([each.now() for each in due])
        try:
            await call(self._world, OPERATIONS["set_session_presences"], SYSTEM, {}, body)
        except Refused:  # An owner of an earlier version takes one at a time.
            await asyncio.gather(*map(self._send_one, due))

    async def _send_one(self, due: _Due) -> None:
        one = due.now()
        params: dict[str, int | str] = {"user_id": one.user_id, "session_id": one.session_id}
        params |= {"client": one.client, "quiet": 1} if one.quiet else {"client": one.client}
        await call(self._world, OPERATIONS["set_session_presence"], SYSTEM, params, one.put)
