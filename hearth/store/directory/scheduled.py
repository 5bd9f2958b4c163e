"""Scheduled messages in SQL."""

from hearth.core.models.scheduled import ScheduledLogin, ScheduledMessage
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

SCHEDULED_MESSAGES = Table(ScheduledMessage, "scheduled_messages", ids=["id"])
SCHEDULED_LOGINS = Table(ScheduledLogin, "scheduled_logins", ["scheduled_id"])


class ScheduledQueries(Queries):
    """Reads of scheduled messages."""

    async def scheduled_messages(self, user_id: int) -> list[ScheduledMessage]:
        rest = "WHERE user_id = ? ORDER BY due_at_ms, id"
        return await self._many(SCHEDULED_MESSAGES, rest, user_id)

    async def due_messages(self, wall_ms: int, limit: int) -> list[ScheduledMessage]:
        rest = "WHERE error_code IS NULL AND due_at_ms <= ? ORDER BY due_at_ms, id LIMIT ?"
        return await self._few(SCHEDULED_MESSAGES, rest, wall_ms, limit)

    async def unpushed_refusals(self) -> set[int]:
        return {*await self._ids("user_id", "FROM scheduled_messages WHERE pushed = 0")}

    async def scheduled_logins(self, user_id: int) -> list[ScheduledLogin]:
        rest = "WHERE scheduled_id IN (SELECT id FROM scheduled_messages WHERE user_id = ?)"
        return await self._few(SCHEDULED_LOGINS, rest, user_id)
