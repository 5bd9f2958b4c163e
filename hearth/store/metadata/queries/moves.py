"""SQL for moved messages."""

from collections.abc import Collection

from hearth.core.messages.moves import MessageLocation
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

MESSAGE_LOCATIONS = Table(
    MessageLocation, "message_locations", parents=[("channels", "channel_id")]
)


class MoveQueries(BaseQueries):
    """Finds moved messages."""

    async def get_message_locations(self, ids: Collection[int]) -> dict[int, MessageLocation]:
        """Return the stored locations of these messages, by ID."""

        def read(connection: SqlConnection) -> list[MessageLocation]:
            inside, values = connection.in_condition("id", ids)
            return MESSAGE_LOCATIONS.many(connection, f"WHERE {inside}", [values])

        return {row.id: row for row in await self._database.read(read)} if ids else {}

    async def list_message_locations(
        self, *, after: int, limit: int, guild_id: int | None
    ) -> list[MessageLocation]:
        """Return a page of the locations in a guild or on the whole server, by ID."""
        where, values = "id > ?", [after]
        if guild_id is not None:
            where += " AND (SELECT c.guild_id FROM channels c WHERE c.id = channel_id) = ?"
            values.append(guild_id)
        clause = f"WHERE {where} ORDER BY id LIMIT ?"
        return await self._few(MESSAGE_LOCATIONS, clause, *values, limit)
