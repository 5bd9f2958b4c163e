"""Guests' visits in SQL."""

from hearth.core.voice.guests import GuestVisit
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

GUEST_VISITS = Table(GuestVisit, "guest_visits", ["user_id"])

_IS_BANNED = (
    "EXISTS (SELECT 1 FROM bans b"
    " WHERE b.guild_id = guest_visits.guild_id AND b.user_id = guest_visits.user_id)"
)


class GuestQueries(BaseQueries):
    """Queries for guests."""

    async def get_guest_visit(self, user_id: int) -> GuestVisit | None:
        """Return a user's visit."""
        return await self._one(GUEST_VISITS, "user_id = ?", user_id)

    async def find_guest_visit(self, knock_id: str) -> GuestVisit | None:
        """Return the visit that a knock has led to."""
        return await self._one(GUEST_VISITS, "knock_id = ?", knock_id)

    async def list_guest_visits(self) -> list[GuestVisit]:
        """Return all visits, even to deleted guilds, except those that a ban keeps."""
        return await self._few(GUEST_VISITS, f"WHERE NOT {_IS_BANNED}")

    async def is_address_banned(self, guild_id: int, address: bytes) -> bool:
        """Return whether a user whom a guild has banned has knocked or logged in from there."""
        statement = (
            "SELECT 1 FROM bans b WHERE guild_id = ? AND ("
            "EXISTS (SELECT 1 FROM guest_visits v WHERE v.user_id = b.user_id AND v.address = ?)"
            " OR EXISTS (SELECT 1 FROM tokens t WHERE t.user_id = b.user_id AND t.address = ?)"
            ") LIMIT 1"
        )
        return await self._value(statement, guild_id, address, address) is not None
