"""Answered interactions and ephemeral messages in SQL."""

from hearth.core.models.interactions import EphemeralMessage, Interaction
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

_FOLLOWS = [("applications", "application_id"), ("channels", "channel_id"), ("users", "user_id")]

INTERACTIONS = Table(
    Interaction, "interactions", ids=["id"], json=["record", "modal"], follows=_FOLLOWS
)
EPHEMERAL_MESSAGES = Table(EphemeralMessage, "ephemeral_messages", ids=["id"], follows=_FOLLOWS)

_OLDEST = "WHERE id < ? ORDER BY id LIMIT ?"


class InteractionQueries(Queries):
    """Reads of interactions and ephemeral messages."""

    async def interaction(self, id: int) -> Interaction | None:
        return await self._one(INTERACTIONS, "id = ?", id)

    async def ephemeral_message(self, id: int) -> EphemeralMessage | None:
        return await self._one(EPHEMERAL_MESSAGES, "id = ?", id)

    async def interactions_before(self, id: int, limit: int) -> list[Interaction]:
        return await self._few(INTERACTIONS, _OLDEST, id, limit)

    async def ephemeral_messages_before(self, id: int, limit: int) -> list[EphemeralMessage]:
        return await self._few(EPHEMERAL_MESSAGES, _OLDEST, id, limit)
