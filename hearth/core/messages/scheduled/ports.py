"""Queries for scheduled messages, as part of `MetadataStore`."""

from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.scheduled.models import ScheduledLogin, ScheduledMessage


class ScheduledMessageStore(Protocol):
    """Messages that the server sends later."""

    async def scheduled_messages(self, user_id: int) -> list[ScheduledMessage]:
        """Return a user's scheduled messages by time."""
        ...

    async def due_messages(
        self, wall_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[ScheduledMessage]:
        """Return up to `limit` messages to send at this time, by time; none with an error."""
        ...

    async def unpushed_send_failures(self, partitions: PartitionFilter = None) -> set[int]:
        """Return the users with undelivered failure notifications."""
        ...

    async def scheduled_logins(self, user_id: int) -> list[ScheduledLogin]:
        """Return the sessions that wrote a user's scheduled messages, where they are known."""
        ...
