"""Queries for saved messages, as part of `MetadataStore`."""

from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.saved.models import SavedMessage


class SavedMessageStore(Protocol):
    """Messages that users saved, and their reminders."""

    async def saved_messages(self, user_id: int) -> list[SavedMessage]:
        """Return a user's saved messages, the last saved first."""
        ...

    async def due_reminders(
        self, wall_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[SavedMessage]:
        """Return up to `limit` due reminders that have not fired yet, earliest first."""
        ...

    async def unpushed_reminders(self, partitions: PartitionFilter = None) -> set[int]:
        """Return the users with reminders that have not reached their devices yet."""
        ...
