"""Scheduled messages in SQL."""

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.scheduled.models import ScheduledLogin, ScheduledMessage
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.tables import Table

SCHEDULED_MESSAGES = Table(ScheduledMessage, "scheduled_messages", ids=["id"])
SCHEDULED_LOGINS = Table(ScheduledLogin, "scheduled_logins", ["scheduled_id"])


class ScheduledMessageQueries(BaseQueries):
    """Queries for scheduled messages."""

    async def scheduled_messages(self, user_id: int) -> list[ScheduledMessage]:
        """Return a user's scheduled messages by time."""
        clause = "WHERE user_id = ? ORDER BY due_at_ms, id"
        return await self._few(SCHEDULED_MESSAGES, clause, user_id)

    async def due_messages(
        self, wall_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[ScheduledMessage]:
        """Return up to `limit` messages to send at this time, by time; none with an error."""
        led = in_partitions("user_id", partitions)
        clause = (
            f"WHERE {led} AND error_code IS NULL AND due_at_ms <= ? ORDER BY due_at_ms, id LIMIT ?"
        )
        return await self._few(SCHEDULED_MESSAGES, clause, wall_ms, limit)

    async def unpushed_send_failures(self, partitions: PartitionFilter = None) -> set[int]:
        """Return the users with undelivered failure notifications."""
        led = in_partitions("user_id", partitions)
        return {*await self._ids("user_id", f"FROM scheduled_messages WHERE {led} AND pushed = 0")}

    async def scheduled_logins(self, user_id: int) -> list[ScheduledLogin]:
        """Return the sessions that wrote a user's scheduled messages, where they are known."""
        clause = "WHERE scheduled_id IN (SELECT id FROM scheduled_messages WHERE user_id = ?)"
        return await self._few(SCHEDULED_LOGINS, clause, user_id)
