"""When people last did something, which tells a reader from an open but idle client."""

from collections.abc import Callable

from hearth.core.ports.clock import Clock

RETURN_S = 5.0
"""Time after which a person without any connection counts as away. Reloading a page takes less."""

LEFT_S = 60.0
"""Time for which a closed connection is remembered. Its client can still be shown as online."""

DEEDS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
"""Methods of HTTP requests that clients send when a person does something."""


class Activity:
    """The last deed of each person, in monotonic seconds, and news of clients that vanished."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.last: dict[int, float] = {}
        self.left: dict[int, float] = {}
        """When the last connection of a person closed, until there is a new one."""
        self.visitors: set[int] = set()
        """Users who were here since `write_visits` last saved them."""
        self.day = 0
        """The last day on which everybody with a connection was added to `visitors`."""
        self.hooks: list[Callable[[int, float], None]] = []
        """Called with a person and the last sign of life of a client that vanished."""

    def note(self, user_id: int) -> None:
        """Remember that a person did something now."""
        self.last[user_id] = self._clock.now()
        self.visitors.add(user_id)

    def leave(self, user_id: int) -> None:
        """Note that a person has no connection any more."""
        self.left[user_id] = self._clock.now()

    def enter(self, user_id: int) -> None:
        """Note that a person has a connection."""
        self.left.pop(user_id, None)

    def return_s(self, user_id: int) -> float:
        """Return the seconds for which a person who has just left may still come back."""
        left = self.left.get(user_id)
        return 0.0 if left is None else max(left + RETURN_S - self._clock.now(), 0.0)

    def lose(self, user_id: int, heard: float) -> None:
        """Note that a client vanished without a goodbye; it was last `heard` at this time.

        The person may not have seen what came since. Other devices count again once they are used.
        """
        self.last.pop(user_id, None)
        for hook in self.hooks:
            hook(user_id, heard)

    def forget(self, before: float) -> None:
        """Drop people who have done nothing since `before`."""
        for user_id in [user_id for user_id, at in self.last.items() if at < before]:
            del self.last[user_id]
        gone = self._clock.now() - LEFT_S
        for user_id in [user_id for user_id, at in self.left.items() if at < gone]:
            del self.left[user_id]
