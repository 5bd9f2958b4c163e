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
    """Finds moved messages, and updates the rows that point to them."""

    async def get_message_locations(self, ids: Collection[int]) -> dict[int, MessageLocation]:
        """Return the stored locations of these messages, by ID."""

        def read(connection: SqlConnection) -> list[MessageLocation]:
            inside, values = connection.in_condition("id", ids)
            return MESSAGE_LOCATIONS.many(connection, f"WHERE {inside}", [values])

        return {row.id: row for row in await self._database.read(read)} if ids else {}

    async def move_saved_messages(self, ids: Collection[int], channel_id: int) -> None:
        """Point all users' bookmarks and reminders of these messages at a channel."""

        def update(connection: SqlConnection) -> None:
            inside, values = connection.in_condition("message_id", ids)
            sql = f"UPDATE saved_messages SET channel_id = ? WHERE {inside}"  # noqa: S608
            connection.execute(sql, [channel_id, values])

        await self._database.write(update)
