"""Emojis in SQL, and the images that earlier versions stored here."""

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.expressions.emojis import Emoji, EmojiImage
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries, in_partitions
from hearth.store.metadata.tables import Table

EMOJIS = Table(Emoji, "emojis", ids=["id"])
EMOJI_IMAGES = Table(EmojiImage, "emoji_images", ["emoji_id"])


class EmojiQueries(BaseQueries):
    """Queries for emojis."""

    async def emoji(self, emoji_id: int) -> Emoji | None:
        """Return an emoji of any guild."""
        return await self._one(EMOJIS, f"id = ? AND {IN_LIVE_GUILD}", emoji_id)

    async def emoji_image(self, emoji_id: int) -> EmojiImage | None:
        """Return an emoji image that an earlier version stored in SQL."""
        return await self._one(EMOJI_IMAGES, "emoji_id = ?", emoji_id)

    async def guilds_with_unavailable_expressions(
        self, partitions: PartitionFilter = None
    ) -> list[int]:
        """Return the guilds that have an unavailable emoji or sticker."""
        where = f"WHERE available = 0 AND {in_partitions('guild_id', partitions)} GROUP BY guild_id"
        emojis = await self._ids("guild_id", f"FROM emojis {where}")
        stickers = await self._ids("guild_id", f"FROM stickers {where}")
        return sorted({*emojis, *stickers})

    async def emoji_images(self, limit: int) -> list[EmojiImage]:
        """Return up to `limit` images that an earlier version stored here, by emoji ID."""
        return await self._few(EMOJI_IMAGES, "ORDER BY emoji_id LIMIT ?", limit)
