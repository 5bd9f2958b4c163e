"""Deletions and transfers of guilds in SQL."""

from hearth.core.guilds.models import Guild
from hearth.core.guilds.ownership import OwnerAction
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.guilds import GUILDS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

OWNER_ACTIONS = Table(OwnerAction, "owner_actions", ids=["id"])


class OwnershipQueries(BaseQueries):
    """Queries for what owners can undo."""

    async def list_owner_actions(self, guild_id: int | None = None) -> list[OwnerAction]:
        """Return the actions of one guild or of all, oldest first."""
        if guild_id is None:
            return await self._many(OWNER_ACTIONS, "ORDER BY id")
        return await self._few(OWNER_ACTIONS, "WHERE guild_id = ? ORDER BY id", guild_id)

    async def list_actions_by_owner(self, user_id: int) -> list[OwnerAction]:
        """Return a user's actions, oldest first."""
        return await self._few(OWNER_ACTIONS, "WHERE user_id = ? ORDER BY id", user_id)

    async def get_guild_row(self, guild_id: int) -> Guild | None:
        """Return a guild's settings, even if it is deleted."""
        return await self._one(GUILDS, "id = ?", guild_id)

    async def undelete_guild(self, guild_id: int) -> None:
        """Make a deleted guild visible again, unless its erasure has begun."""

        def write(connection: SqlConnection) -> None:
            where = "guild_id = ? AND is_deletion = 1"
            OWNER_ACTIONS.lock(connection, where, [guild_id])
            if (deletion := OWNER_ACTIONS.one(connection, where, [guild_id])) is not None:
                OWNER_ACTIONS.delete(connection, [deletion])
                connection.execute("DELETE FROM deleted_guilds WHERE guild_id = ?", (guild_id,))

        await self._database.write(write)
