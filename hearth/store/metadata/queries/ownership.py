"""Deletions and transfers of guilds in SQL."""

from hearth.core.guilds.invites import Invite
from hearth.core.guilds.models import Guild
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.oauth.integrations import Integration
from hearth.core.webhooks.models import Webhook
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.queries.guilds import GUILDS
from hearth.store.metadata.queries.invites import INVITES
from hearth.store.metadata.queries.oauth import INTEGRATIONS
from hearth.store.metadata.queries.webhooks import WEBHOOKS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

OWNER_ACTIONS = Table(OwnerAction, "owner_actions", ids=["id"])

_IS_HIDDEN = f"NOT {IN_LIVE_GUILD}"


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

    async def list_hidden_invites(self, user_id: int) -> list[Invite]:
        """Return the invites that a user has created in guilds that are deleted now."""
        return await self._many(INVITES, f"WHERE inviter_id = ? AND {_IS_HIDDEN}", user_id)

    async def list_hidden_webhooks_by_user(self, user_id: int) -> list[Webhook]:
        """Return the webhooks that a user has created in guilds that are deleted now."""
        return await self._few(WEBHOOKS, f"WHERE user_id = ? AND {_IS_HIDDEN}", user_id)

    async def list_hidden_integrations(self, application_id: int) -> list[Integration]:
        """Return an application's integrations in deleted guilds."""
        clause = f"WHERE application_id = ? AND {_IS_HIDDEN}"
        return await self._few(INTEGRATIONS, clause, application_id)

    async def delete_hidden_access(
        self, guild_id: int, *, invite: str, webhook_id: int, bot_id: int
    ) -> None:
        """Delete an invite, a webhook or a bot in a deleted guild. A bot's own go with it."""
        rows = (
            ("invites", "code", invite),
            ("webhooks", "id", webhook_id),
            ("invites", "inviter_id", bot_id),
            ("webhooks", "user_id", bot_id),
            ("integrations", "bot_id", bot_id),
            ("members", "user_id", bot_id),
        )

        def write(connection: SqlConnection) -> None:
            for table, column, value in rows:
                if value:
                    where = f"guild_id = ? AND {column} = ? AND {_IS_HIDDEN}"
                    connection.execute(f"DELETE FROM {table} WHERE {where}", (guild_id, value))  # noqa: S608

        await self._database.write(write)
