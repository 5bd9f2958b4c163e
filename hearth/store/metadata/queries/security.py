"""The security history and replaced email addresses in SQL."""

from collections.abc import Sequence

from hearth.core.users.auth.security import FormerAddress, SecurityEvent
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

SECURITY_EVENTS = Table(SecurityEvent, "security_events", ids=["id"])
FORMER_ADDRESSES = Table(FormerAddress, "former_addresses", ids=["id"])


class SecurityQueries(BaseQueries):
    """Queries for what has happened to accounts."""

    async def security_events(self, user_id: int, before: int, limit: int) -> list[SecurityEvent]:
        """Return a user's events with lower IDs, newest first."""
        clause = "WHERE user_id = ? AND id < ? ORDER BY id DESC LIMIT ?"
        return await self._many(SECURITY_EVENTS, clause, user_id, before, limit)

    async def security_changes(
        self, user_id: int, types: Sequence[str], after: int
    ) -> list[SecurityEvent]:
        """Return a user's newest event with a higher ID for each type, target and session."""
        newest = (
            "SELECT max(id) FROM security_events WHERE user_id = ? AND id > ?"  # noqa: S608
            f" AND type IN ({', '.join('?' * len(types))}) GROUP BY type, target_id, session_id"
        )
        clause = f"WHERE id IN ({newest}) ORDER BY id"
        return await self._many(SECURITY_EVENTS, clause, user_id, after, *types)

    async def username_changes(self, user_id: int, after: int) -> list[SecurityEvent]:
        """Return a user's changed and restored usernames with higher IDs, newest first."""
        clause = (
            "WHERE user_id = ? AND id > ? AND type IN ('username_changed', 'username_restored')"
            " ORDER BY id DESC"
        )
        return await self._many(SECURITY_EVENTS, clause, user_id, after)

    async def last_username_change(self, skeleton: str, after: int) -> SecurityEvent | None:
        """Return the newest event with a higher ID in which somebody gave up such a username."""
        clause = "WHERE skeleton = ? AND id > ? ORDER BY id DESC LIMIT 1"
        return next(iter(await self._few(SECURITY_EVENTS, clause, skeleton, after)), None)

    async def last_url_addition(self, user_id: int, bot_id: int, url: str) -> SecurityEvent | None:
        """Return the newest event in which a URL was added to a user's application."""
        clause = (
            "WHERE user_id = ? AND type = 'app_url_added' AND target_id = ? AND detail = ?"
            " ORDER BY id DESC LIMIT 1"
        )
        return next(iter(await self._many(SECURITY_EVENTS, clause, user_id, bot_id, url)), None)

    async def old_security_events(self, before: int, limit: int) -> list[SecurityEvent]:
        """Return the oldest events of all users, if their IDs are lower."""
        return await self._many(SECURITY_EVENTS, "WHERE id < ? ORDER BY id LIMIT ?", before, limit)

    async def former_address(self, link_hash: bytes) -> FormerAddress | None:
        """Return the address that a link restores, even if it has expired."""
        return await self._one(FORMER_ADDRESSES, "link_hash = ?", link_hash)

    async def former_addresses(self, user_id: int) -> list[FormerAddress]:
        """Return a user's replaced addresses, oldest first, including expired ones."""
        return await self._few(FORMER_ADDRESSES, "WHERE user_id = ? ORDER BY id", user_id)

    async def old_former_addresses(self, before: int) -> list[FormerAddress]:
        """Return the replaced addresses of all users with lower IDs."""
        return await self._few(FORMER_ADDRESSES, "WHERE id < ? ORDER BY id", before)
