"""Invites in SQL."""

from hearth.core.guilds.invites import Invite
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.channels import is_hidden_sql
from hearth.store.metadata.tables import Table

INVITES = Table(Invite, "invites", ["code"])


class InviteQueries(BaseQueries):
    """Queries for invites."""

    async def invite(self, code: str) -> Invite | None:
        """Return the invite with exactly this code, even if it has expired."""
        return await self._one(
            INVITES, f"code = ? AND NOT {is_hidden_sql('invites.channel_id')}", code
        )

    async def guild_invites(self, guild_id: int) -> list[Invite]:
        """Return a guild's invites, expired ones included, oldest first."""
        return await self._many(
            INVITES, "WHERE guild_id = ? ORDER BY created_at_ms, code", guild_id
        )

    async def guilds_with_role_invites(self, after: int) -> list[int]:
        """Return the guilds above an ID that have an invite that gives roles, ascending."""
        source = "FROM invites WHERE guild_id > ? AND role_ids <> '[]'"
        return sorted({*await self._ids("guild_id", source, after)})
