"""Tracks user activity, to distinguish active users from idle clients."""

from collections.abc import Callable

from hearth.core.ports.clock import Clock

RECONNECT_GRACE_S = 5.0
"""A disconnected user counts as away after this long. A page reload takes less."""

MAX_UNCONFIRMED_USE_S = 45.0
"""How long after its last confirmation a client can be in use: just over a heartbeat interval."""

WRITE_METHODS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
"""HTTP methods that indicate user activity."""


class ActivityTracker:
    """Each user's last activity in monotonic seconds, and callbacks for dropped clients."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.active_at: dict[int, float] = {}
        self.visitors: set[int] = set()
        """Users seen since the last `flush_last_seen`."""
        self.day = 0
        """The last day on which everyone with a connection was added to `visitors`."""
        self.hooks: list[Callable[[int, float], None]] = []
        """Called with the user and the last-seen time of a dropped or silent client."""
        self.on_record: Callable[[int], None] | None = None
        """In a cluster, passes activity on to the user's leader."""

    def record(self, user_id: int) -> None:
        """Record activity by a user."""
        self.active_at[user_id] = self._clock.now()
        if self.on_record is not None:
            self.on_record(user_id)
        self.visitors.add(user_id)

    def on_client_lost(self, user_id: int, last_seen: float) -> None:
        """Record that a client dropped without closing, and when it was `last_seen`.

        The user may have missed everything since then. Other devices count again once they are
        used.
        """
        self.active_at.pop(user_id, None)
        self.on_client_silent(user_id, last_seen)

    def on_client_silent(self, user_id: int, last_seen: float) -> None:
        """Record that a client has confirmed nothing since `last_seen`.

        An action that may have been this client's doesn't prove that another one is in use.
        """
        if self.active_at.get(user_id, last_seen) < last_seen + MAX_UNCONFIRMED_USE_S:
            self.active_at.pop(user_id, None)
        for hook in self.hooks:
            hook(user_id, last_seen)

    def prune(self, before: float) -> None:
        """Drop users who have done nothing since `before`."""
        for user_id in [user_id for user_id, at in self.active_at.items() if at < before]:
            del self.active_at[user_id]
