"""SQL storage for webhooks."""

from collections.abc import Sequence

from hearth.core.messages.announcements import Crosspost
from hearth.core.webhooks.models import Webhook, WebhookUse
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

WEBHOOKS = Table(Webhook, "webhooks", ids=["id"])
WEBHOOK_USES = Table(
    WebhookUse,
    "webhook_uses",
    ["webhook_id"],
    parents=[("webhooks", "webhook_id")],
    monotonic="used_at_ms",
)
CROSSPOSTS = Table(
    Crosspost,
    "crossposts",
    ["message_id", "webhook_id"],
    parents=[("channels", "source_channel_id"), ("channels", "channel_id")],
)

_BATCH_SIZE = 500
"""Maximum number of IDs in one statement."""


class WebhookQueries(BaseQueries):
    """Queries for webhooks."""

    async def get_webhook_guild_id(self, webhook_id: int) -> int | None:
        """Return the ID of a webhook's guild, or None for an unknown webhook."""
        return await self._value("SELECT guild_id FROM webhooks WHERE id = ?", webhook_id)

    async def list_webhooks_by_user(self, user_id: int) -> list[Webhook]:
        """Return the webhooks that a user has created, oldest first, even in deleted channels."""
        return await self._few(WEBHOOKS, "WHERE user_id = ? ORDER BY id", user_id)

    async def get_webhook_uses(self, guild_id: int) -> dict[int, int]:
        """Return the last use time for each of a guild's webhooks that has been used."""
        clause = "WHERE webhook_id IN (SELECT id FROM webhooks WHERE guild_id = ?)"
        uses = await self._few(WEBHOOK_USES, clause, guild_id)
        return {use.webhook_id: use.used_at_ms for use in uses}

    async def list_followers(self, channel_id: int) -> list[Webhook]:
        """Return the webhooks that follow an announcement channel, oldest first."""
        return await self._few(WEBHOOKS, "WHERE source_channel_id = ? ORDER BY id", channel_id)

    async def list_crossposts(self, message_ids: Sequence[int]) -> list[Crosspost]:
        """Return the copies of those messages that were published. The IDs are ascending."""
        crossposts: list[Crosspost] = []
        for start in range(0, len(message_ids), _BATCH_SIZE):
            batch = message_ids[start : start + _BATCH_SIZE]
            clause = f"WHERE message_id IN ({', '.join('?' * len(batch))}) ORDER BY 1, 2"
            crossposts += await self._few(CROSSPOSTS, clause, *batch)
        return crossposts
