"""SQL storage for the notices about moderators' actions."""

from collections import Counter
from collections.abc import Iterable

from hearth.core.moderation.notices import MESSAGE_KINDS, ModerationNotice
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

MODERATION_NOTICES = Table(
    ModerationNotice, "moderation_notices", ids=["id"], parents=[("users", "user_id")]
)


class ModerationNoticeQueries(BaseQueries):
    """Queries for moderation notices."""

    async def list_notices(self, user_id: int, limit: int) -> list[ModerationNotice]:
        """Return a user's newest notices: `limit` about messages, and as many others."""
        notices: list[ModerationNotice] = []
        for condition in ("kind IN (?, ?, ?)", "kind NOT IN (?, ?, ?)"):
            clause = f"WHERE user_id = ? AND {condition} ORDER BY id DESC LIMIT ?"
            notices += await self._few(MODERATION_NOTICES, clause, user_id, *MESSAGE_KINDS, limit)
        return notices

    async def list_ban_notices(self, guild_id: int, user_id: int) -> list[ModerationNotice]:
        """Return the notices that told a user of a ban from a guild."""
        clause = "WHERE user_id = ? AND guild_id = ? AND kind = 'ban'"
        return await self._few(MODERATION_NOTICES, clause, user_id, guild_id)

    async def has_seen_bot_deletion(self, guild_id: int, user_id: int) -> bool:
        """Return whether a user has read that a bot deletes their messages in a guild."""
        clause = (
            "WHERE user_id = ? AND guild_id = ? AND kind = 'messages_deleted' AND actor = 'bot'"
            " AND seen = 1 ORDER BY id DESC LIMIT 1"
        )
        return bool(await self._few(MODERATION_NOTICES, clause, user_id, guild_id))

    async def list_often_restored(
        self, guild_id: int, user_ids: Iterable[int], times: int
    ) -> set[int]:
        """Return those of the users whom a guild has taken back in at least so many `times`."""
        requested = list(user_ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, ids = connection.in_condition("user_id", requested)
            # The plus keeps SQLite from walking through all notices of the guild.
            source = (
                f"FROM moderation_notices WHERE {condition} AND +guild_id = ?"
                " AND kind = 'membership_restored'"
            )
            counts = Counter(
                row[0] for row in connection.bulk(["user_id"], source, [ids, guild_id])
            )
            return {user_id for user_id, count in counts.items() if count >= times}

        return await self._database.read(read)

    async def list_expired_notices(self, before_id: int, limit: int) -> list[ModerationNotice]:
        """Return up to `limit` notices with IDs below `before_id`. A ban's lasts as long as it."""
        clause = "WHERE id < ? AND kind <> 'ban' LIMIT ?"
        return await self._few(MODERATION_NOTICES, clause, before_id, limit)
