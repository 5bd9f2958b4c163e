"""Characters in SQL."""

from hearth.core.messages.characters import Character
from hearth.core.messages.files.assets import Asset
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.assets import ASSETS
from hearth.store.metadata.tables import Table

CHARACTERS = Table(Character, "characters", ids=["id"])


class CharacterQueries(BaseQueries):
    """Queries for characters."""

    async def characters(self, user_id: int) -> list[Character]:
        """Return a user's characters, oldest first."""
        return await self._many(CHARACTERS, "WHERE user_id = ? ORDER BY id", user_id)

    async def character(self, user_id: int, character_id: int) -> Character | None:
        """Return a character, unless it is another user's."""
        return await self._one(CHARACTERS, "id = ? AND user_id = ?", character_id, user_id)

    async def character_avatars(self, user_id: int) -> list[Asset]:
        """Return the current and the posted avatars of a user's characters."""
        clause = "WHERE user_id = ? AND substr(path, 1, 8) = 'avatars/' AND path != ? ORDER BY path"
        return await self._few(ASSETS, clause, user_id, f"avatars/{user_id}")
