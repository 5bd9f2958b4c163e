"""Reads of saved messages: a part of the `MetadataStore` port."""

from typing import Protocol

from hearth.core.messages.saved.models import SavedMessage


class SavedMessageStore(Protocol):
    """Messages that people saved, and their reminders."""

    async def saved_messages(self, user_id: int) -> list[SavedMessage]:
        """Return a person's saved messages, the last saved first."""
        ...

    async def due_reminders(self, wall_ms: int, limit: int) -> list[SavedMessage]:
        """Return up to `limit` reminders up to this time that nobody was told of, by time."""
        ...

    async def unpushed_reminders(self) -> set[int]:
        """Return the people with reminders that have not reached their devices yet."""
        ...
