"""Per-process state for notifications."""

from collections.abc import Callable, Sequence

from hearth.core.notifications.models import Decision
from hearth.core.notifications.push.ports import PushTransport
from hearth.core.notifications.push.trays import TrayTracker


class NotificationState:
    """Push transports, and access to the running notifier."""

    def __init__(self) -> None:
        self.push_transports: dict[str, PushTransport] = {}
        """Push transports, by the name that devices register with."""
        self.unsaved_decisions: Callable[[int], Sequence[Decision]] = lambda user_id: ()
        """Return a user's unflushed notification decisions."""
        self.start_sender: Callable[[], None] | None = None
        """Starts the push process ahead of its first notification. None once it was called."""
        self.trays = TrayTracker()
