"""Tracks sessions that are logging in, so that their READY is never stale.

Loading READY's data takes several event loop iterations. Commits in between are recorded here, and
the data is reloaded if they affect it.
"""

from collections.abc import Collection, Generator, Sequence
from contextlib import contextmanager

from hearth.net.gateway.session import Session


class PendingSession:
    """A session that is about to join, and what happened to its user meanwhile."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self.joined_guilds: set[int] = set()
        """Guilds that the user joined."""
        self.dm_ids: Sequence[int] = ()
        """DMs whose replicas the session needs."""
        self.is_stale = False
        """Whether the user's READY data has changed."""
        self.has_gap = False
        """Whether changes may have gone unrecorded, so that the session must not join."""
        self.revoked = False
        """Whether the session's token was revoked."""


class PendingSessionRegistry:
    """All sessions of this process that are about to join, by user."""

    def __init__(self) -> None:
        self._by_user: dict[int, dict[PendingSession, None]] = {}

    @contextmanager
    def watch(self, session: Session) -> Generator[PendingSession]:
        """Record changes in the block. Join the session before the block ends, without an await."""
        pending = PendingSession(session)
        pending_sessions = self._by_user.setdefault(session.user_id, {})
        pending_sessions[pending] = None
        try:
            yield pending
        finally:
            del pending_sessions[pending]
            if not pending_sessions:
                del self._by_user[session.user_id]

    def for_user(self, user_id: int) -> Collection[PendingSession]:
        """Return a user's pending sessions."""
        return self._by_user.get(user_id, ())

    def __bool__(self) -> bool:
        return bool(self._by_user)

    def __contains__(self, user_id: int) -> bool:
        return user_id in self._by_user
