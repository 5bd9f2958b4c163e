"""Answers who is online, active or has a session, without I/O."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from hearth.core.users.models import User
from hearth.core.users.presence import ClientPresence, Presence, SessionPresence, merge_presences
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.state.activity import ActivityTracker


class PresenceDirectory:
    """The sessions of all users.

    Outside a cluster, only the leader knows them. In a cluster, every process has a
    `GossipDirectory` instead, which lags behind other nodes by about a second.
    """

    is_gossiped = False
    """Whether presence travels by gossip instead of commits."""

    def __init__(
        self,
        aggregates: Mapping[int, Aggregate],
        users: Mapping[int, User],
        activity: ActivityTracker,
    ) -> None:
        self._aggregates, self._users, self._activity = aggregates, users, activity
        self.is_complete = True
        """False while a node catches up. A missing session then proves nothing."""
        self.session_ended: list[Callable[[int, str], None]] = []
        """Called with the user and ID of each session that is gone from all nodes. Cluster only."""

    def sessions(self, user_id: int) -> Sequence[ClientPresence]:
        """Return a user's sessions, including invisible ones and those that just disconnected."""
        aggregate = self._aggregates.get(user_id)
        return () if aggregate is None else aggregate.presences

    def get(self, user_id: int) -> Presence | None:
        """Return a user's presence as others see it."""
        return merge_presences(user_id, self.sessions(user_id))

    def has_session(self, user_id: int, session_id: str) -> bool:
        """Return whether a session exists in any process."""
        return any(session.session_id == session_id for session in self.sessions(user_id))

    def may_be_connected(self, user_id: int) -> bool:
        """Return False only if a user certainly has no session. Ask the user's leader."""
        return not self.is_complete or bool(self.sessions(user_id))

    def was_just_here(self, user_id: int) -> bool:
        """Return whether a user has a session or, in a cluster, had one within the last minutes."""
        return bool(self.sessions(user_id))

    async def load_activity(self, user_ids: Iterable[int]) -> None:
        """Make `active_at` include what these users did in other leaders."""

    def active_at(self, user_id: int) -> float | None:
        """Return when a connected user last did something, in monotonic seconds."""
        if user_id in self._activity.disconnected_at:
            return None
        return self._activity.active_at.get(user_id)

    def remaining_grace_s(self, user_id: int) -> float:
        """Return how long to wait for a user who has just disconnected, and may be reloading."""
        return self._activity.remaining_grace_s(user_id)

    def user_ids(self) -> Iterator[int]:
        """Yield every user with a session. The caller may await between users."""
        return iter([key for key, aggregate in self._aggregates.items() if aggregate.presences])

    def count_people(self) -> int:
        """Return the number of users with a session, excluding bots."""
        return sum(user is None or not user.bot for user in map(self._users.get, self.user_ids()))

    def report(self, session: SessionPresence, *, connected: bool = True) -> None:
        """Gossip the state of one of this process's sessions. Requires `is_gossiped`."""
        raise NotImplementedError
