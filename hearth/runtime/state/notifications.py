"""Per-process state for notifications."""

from collections.abc import Callable, Sequence

from msgspec import Struct

from hearth.core.notifications.models import Decision
from hearth.core.notifications.push.ports import PushTransport
from hearth.core.notifications.push.trays import TrayTracker


class ChannelBadge(Struct, frozen=True, gc=False):
    """The unread mentions or DMs of one channel that a user was notified of."""

    channel_id: int
    last_id: int
    count: int


class NotificationState:
    """Push transports, and access to the running notifier."""

    def __init__(self) -> None:
        self.push_transports: dict[str, PushTransport] = {}
        """Push transports, by the name that devices register with."""
        self.unsaved_decisions: Callable[[int], Sequence[Decision]] = lambda user_id: ()
        """Return a user's unflushed notification decisions."""
        self.trays = TrayTracker()
        self.badges: dict[int, list[ChannelBadge]] = {}
        """In a cluster, the badge counts that all leaders have reported for each led user."""
