"""Invites in SQL."""

from hearth.core.models.invites import Invite
from hearth.store.directory.channels import hidden
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

INVITES = Table(Invite, "invites", ["code"])


class InviteQueries(Queries):
    """Reads of invites."""

    async def invite(self, code: str) -> Invite | None:
        return await self._one(INVITES, f"code = ? AND NOT {hidden('invites.channel_id')}", code)

    async def invites_of(self, guild_id: int) -> list[Invite]:
        return await self._many(
            INVITES, "WHERE guild_id = ? ORDER BY created_at_ms, code", guild_id
        )
