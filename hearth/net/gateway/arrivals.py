"""Watches sessions that are about to join, so that their READY is up to date.

Reading everything that READY shows takes several steps of the event loop. Commits in between are
noted here, and the reading starts again if READY would be wrong.
"""

from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager

from hearth.core.models.presence import Presence
from hearth.net.gateway.session import Session


class Arrival:
    """A session that is about to join, and what happened to its user meanwhile."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.joined: set[int] = set()
        """Guilds that the user joined."""
        self.private: Sequence[int] = ()
        """Private channels whose copies the session needs."""
        self.moved = False
        """Whether something changed that READY shows about the user."""
        self.presences: dict[int, Presence | None] = {}
        """Presences of friends that changed."""
        self.revoked = False
        """Whether the session's token was revoked."""


class Arrivals:
    """All sessions of this process that are about to join, by user."""

    def __init__(self) -> None:
        self._of_user: dict[int, dict[Arrival, None]] = {}

    @contextmanager
    def watch(self, session: Session) -> Generator[Arrival]:
        """Note changes in the block. Join the session before the block ends, without an await."""
        arrival = Arrival(session)
        arrivals = self._of_user.setdefault(session.user_id, {})
        arrivals[arrival] = None
        try:
            yield arrival
        finally:
            del arrivals[arrival]
            if not arrivals:
                del self._of_user[session.user_id]

    def of(self, user_id: int) -> Collection[Arrival]:
        """Return the arrivals of a user."""
        return self._of_user.get(user_id, ())

    def __bool__(self) -> bool:
        return bool(self._of_user)

    def __contains__(self, user_id: int) -> bool:
        return user_id in self._of_user
