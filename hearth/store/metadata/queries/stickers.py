"""Stickers in SQL."""

from hearth.core.messages.expressions.stickers import Sticker
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.tables import Table

STICKERS = Table(Sticker, "stickers", ids=["id"])


class StickerQueries(BaseQueries):
    """Queries for stickers."""

    async def sticker(self, sticker_id: int) -> Sticker | None:
        """Return a sticker of any guild."""
        return await self._one(STICKERS, f"id = ? AND {IN_LIVE_GUILD}", sticker_id)
