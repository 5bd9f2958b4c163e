"""Reports the presences of this process's sessions to the leader in batches."""

import asyncio

from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.users.presence import MAX_PRESENCE_BATCH, SessionPresence, SessionPresences
from hearth.net.gateway.session import Session
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.util.batches import Batcher


class _PendingPresence(Struct, frozen=True, gc=False):
    """An announcement that was not sent yet."""

    session: Session
    gone: bool
    quiet: bool
    was_seen: bool

    def current(self) -> SessionPresence:
        """Return the latest presence. An older one could overwrite the client's update."""
        session = self.session
        put = None if self.gone else session.presence
        return SessionPresence(
            session.user_id, session.id, session.client, put, self.quiet, self.was_seen
        )


class PresenceAnnouncer:
    """Sends presence updates in order."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._batches = Batcher[_PendingPresence](runtime.tasks, "presences", MAX_PRESENCE_BATCH)

    def announce(
        self, session: Session, *, gone: bool = False, quiet: bool = False
    ) -> asyncio.Task[None]:
        """Publish a session's presence, or that it is `gone`. `quiet` suppresses the events.

        Other sessions share the returned task, so never cancel it.
        """
        was_seen = gone and session.present and session.may_appear_online
        return self._batches.add(_PendingPresence(session, gone, quiet, was_seen), self._send)

    async def _send(self, pending: list[_PendingPresence]) -> None:
        body = SessionPresences([update.current() for update in pending])
        try:
            await dispatch(self._runtime, OPERATIONS["set_session_presences"], SYSTEM, {}, body)
        except ApiError:  # Older leaders don't support batches.
            await asyncio.gather(*map(self._send_one, pending))

    async def _send_one(self, pending: _PendingPresence) -> None:
        presence = pending.current()
        params: dict[str, int | str] = {
            "user_id": presence.user_id,
            "session_id": presence.session_id,
        }
        params |= (
            {"client": presence.client, "quiet": 1}
            if presence.quiet
            else {"client": presence.client}
        )
        await dispatch(
            self._runtime, OPERATIONS["set_session_presence"], SYSTEM, params, presence.put
        )
