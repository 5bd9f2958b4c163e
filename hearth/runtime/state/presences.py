"""The presences that are on their way from users to guilds, in the owner (decision 0124)."""

from hearth.core.users.presence import MAX_PRESENCE_BATCH, PresenceChange
from hearth.util.batches import Batcher
from hearth.util.tasks import BackgroundTasks


class PresenceFanout:
    """The queue of all changes, and the changes that wait for a guild that is not in memory."""

    def __init__(self, tasks: BackgroundTasks) -> None:
        self.queue = Batcher[PresenceChange](
            tasks, "presences", MAX_PRESENCE_BATCH, sequential=True
        )
        self.waiting: dict[int, list[PresenceChange]] = {}
        """The changes for each guild that must be loaded first, in order."""
        self.loads = Batcher[int](tasks, "presences", MAX_PRESENCE_BATCH, sequential=True)
        """These guilds. They load a few at a time, because a bot can have thousands."""
