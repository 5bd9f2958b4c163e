"""When people last did something, which tells a reader from an open but idle client."""

from collections.abc import Callable

from hearth.core.ports.clock import Clock

RECONNECT_GRACE_S = 5.0
"""Time after which a person without any connection counts as away. Reloading a page takes less."""

DISCONNECT_TTL_S = 60.0
"""Time for which a closed connection is remembered. Its client can still be shown as online."""

WRITE_METHODS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
"""Methods of HTTP requests that clients send when a person does something."""


class ActivityTracker:
    """The last deed of each person, in monotonic seconds, and news of clients that vanished."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.active_at: dict[int, float] = {}
        self.disconnected_at: dict[int, float] = {}
        """When the last connection of a person closed, until there is a new one."""
        self.visitors: set[int] = set()
        """Users who were here since `flush_last_seen` last saved them."""
        self.day = 0
        """The last day on which everybody with a connection was added to `visitors`."""
        self.hooks: list[Callable[[int, float], None]] = []
        """Called with a person and the last sign of life of a client that vanished."""

    def record(self, user_id: int) -> None:
        """Remember that a person did something now."""
        self.active_at[user_id] = self._clock.now()
        self.visitors.add(user_id)

    def on_disconnect(self, user_id: int) -> None:
        """Note that a person has no connection any more."""
        self.disconnected_at[user_id] = self._clock.now()

    def on_connect(self, user_id: int) -> None:
        """Note that a person has a connection."""
        self.disconnected_at.pop(user_id, None)

    def remaining_grace_s(self, user_id: int) -> float:
        """Return the seconds for which a person who has just left may still come back."""
        disconnected_at = self.disconnected_at.get(user_id)
        return (
            0.0
            if disconnected_at is None
            else max(disconnected_at + RECONNECT_GRACE_S - self._clock.now(), 0.0)
        )

    def on_client_lost(self, user_id: int, last_seen: float) -> None:
        """Note that a client vanished without a goodbye; it was last `last_seen` at this time.

        The person may not have seen what came since. Other devices count again once they are used.
        """
        self.active_at.pop(user_id, None)
        for hook in self.hooks:
            hook(user_id, last_seen)

    def prune(self, before: float) -> None:
        """Drop people who have done nothing since `before`."""
        for user_id in [user_id for user_id, at in self.active_at.items() if at < before]:
            del self.active_at[user_id]
        cutoff = self._clock.now() - DISCONNECT_TTL_S
        for user_id in [user_id for user_id, at in self.disconnected_at.items() if at < cutoff]:
            del self.disconnected_at[user_id]
