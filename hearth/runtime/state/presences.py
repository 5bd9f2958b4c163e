"""The leader's queue of presence changes for guilds."""

from hearth.core.users.presence import MAX_PRESENCE_BATCH, PresenceChange
from hearth.util.batches import Batcher
from hearth.util.tasks import BackgroundTasks


class PresenceFanout:
    """The queue of all changes, and the changes that wait for a guild that is not in memory."""

    def __init__(self, tasks: BackgroundTasks) -> None:
        self.queue = Batcher[PresenceChange](
            tasks, "presences", MAX_PRESENCE_BATCH, sequential=True
        )
        self.departures = Batcher[int](tasks, "presences", MAX_PRESENCE_BATCH, sequential=True)
        """In a cluster, users whose last session has ended."""
        self.waiting: dict[int, list[PresenceChange]] = {}
        """The changes for each guild that must be loaded first, in order."""
        self.loads = Batcher[int](tasks, "presences", MAX_PRESENCE_BATCH, sequential=True)
        """Guilds waiting to load. They load in small batches, because a bot can be in thousands."""
