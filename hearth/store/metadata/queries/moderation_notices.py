"""SQL storage for the notices about moderators' actions."""

from hearth.core.moderation.notices import MESSAGE_KINDS, ModerationNotice
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

MODERATION_NOTICES = Table(
    ModerationNotice, "moderation_notices", ids=["id"], parents=[("users", "user_id")]
)


class ModerationNoticeQueries(BaseQueries):
    """Queries for moderation notices."""

    async def list_notices(self, user_id: int, limit: int) -> list[ModerationNotice]:
        """Return a user's newest notices: `limit` about messages, and as many others."""
        notices: list[ModerationNotice] = []
        for condition in ("kind IN (?, ?)", "kind NOT IN (?, ?)"):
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

    async def list_expired_notices(self, before_id: int, limit: int) -> list[ModerationNotice]:
        """Return up to `limit` notices with IDs below `before_id`. A ban's lasts as long as it."""
        clause = "WHERE id < ? AND kind <> 'ban' LIMIT ?"
        return await self._few(MODERATION_NOTICES, clause, before_id, limit)
