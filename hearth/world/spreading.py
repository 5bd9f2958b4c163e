"""The presences that are on their way from users to guilds, in the owner (decision 0124)."""

from hearth.core.models.presence import MOST_TOGETHER, PresenceChange
from hearth.edge.batches import Batches
from hearth.edge.tasks import Tasks


class Spreading:
    """The queue of all changes, and the changes that wait for a guild that is not in memory."""

    def __init__(self, tasks: Tasks) -> None:
        self.queue = Batches[PresenceChange](tasks, "presences", MOST_TOGETHER, in_turn=True)
        self.waiting: dict[int, list[PresenceChange]] = {}
        """The changes for each guild that must be loaded first, in order."""
        self.loads = Batches[int](tasks, "presences", MOST_TOGETHER, in_turn=True)
        """These guilds. They load a few at a time, because a bot can have thousands."""
