"""Cards and key files of encrypted DMs in SQL."""

from collections.abc import Iterable

from hearth.core.e2ee.keys import DmCard, DmKeyFile
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Deferred, SqlConnection

DM_CARDS = Table(DmCard, "dm_cards", ["user_id", "hash"])
DM_KEY_FILES = Table(DmKeyFile, "dm_key_files", ["user_id", "card", "name"])

_IS_CURRENT = "hash = (SELECT dm_card FROM users WHERE id = dm_cards.user_id)"


class DmKeyQueries(BaseQueries):
    """Queries for cards and key files."""

    async def dm_cards(self, user_id: int) -> list[DmCard]:
        """Return a user's cards, oldest first. A deleted account keeps them."""
        return await self._many(DM_CARDS, "WHERE user_id = ? ORDER BY published_at_ms", user_id)

    async def current_dm_cards(self, user_ids: Iterable[int]) -> dict[int, DmCard]:
        """Return the current card of each user who has one. A deleted account has none."""
        requested = list(user_ids)

        def request(connection: SqlConnection) -> Deferred[list[DmCard]]:
            condition, parameter = connection.in_condition("user_id", requested)
            clause = f"WHERE {condition} AND {_IS_CURRENT}"
            return DM_CARDS.request_few(connection, clause, (parameter,))

        return {card.user_id: card for card in await self._database.query(request)}

    async def dm_key_files(self, user_id: int) -> list[DmKeyFile]:
        """Return the key files of all of a user's cards."""
        return await self._few(DM_KEY_FILES, "WHERE user_id = ? ORDER BY card, name", user_id)

    async def dm_key_file_version(self, user_id: int, card: str, name: str) -> int:
        """Return the version of a key file, or 0 if there is none."""
        statement = "SELECT version FROM dm_key_files WHERE user_id = ? AND card = ? AND name = ?"
        return await self._value(statement, user_id, card, name) or 0
