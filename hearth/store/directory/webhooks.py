"""Webhooks in SQL."""

from collections.abc import Sequence

from hearth.core.models.announcements import Crosspost
from hearth.core.models.webhooks import Webhook, WebhookUse
from hearth.store.directory.channels import hidden
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

WEBHOOKS = Table(Webhook, "webhooks", ids=["id"])
WEBHOOK_USES = Table(
    WebhookUse,
    "webhook_uses",
    ["webhook_id"],
    follows=[("webhooks", "webhook_id")],
    grows="used_at_ms",
)
CROSSPOSTS = Table(
    Crosspost,
    "crossposts",
    ["message_id", "webhook_id"],
    follows=[("channels", "source_channel_id"), ("channels", "channel_id")],
)

_AT_ONCE = 500
"""Maximum IDs in one statement."""


class WebhookQueries(Queries):
    """Reads of webhooks."""

    async def guild_of_webhook(self, webhook_id: int) -> int | None:
        return await self._value("SELECT guild_id FROM webhooks WHERE id = ?", webhook_id)

    async def webhooks_by(self, user_id: int) -> list[Webhook]:
        rest = f"WHERE user_id = ? AND NOT {hidden('webhooks.channel_id')} ORDER BY id"
        return await self._few(WEBHOOKS, rest, user_id)

    async def webhook_uses(self, guild_id: int) -> dict[int, int]:
        rest = "WHERE webhook_id IN (SELECT id FROM webhooks WHERE guild_id = ?)"
        uses = await self._few(WEBHOOK_USES, rest, guild_id)
        return {each.webhook_id: each.used_at_ms for each in uses}

    async def followers(self, channel_id: int) -> list[Webhook]:
        return await self._few(WEBHOOKS, "WHERE source_channel_id = ? ORDER BY id", channel_id)

    async def crossposts(self, message_ids: Sequence[int]) -> list[Crosspost]:
        found: list[Crosspost] = []
        for start in range(0, len(message_ids), _AT_ONCE):
            some = message_ids[start : start + _AT_ONCE]
            rest = f"WHERE message_id IN ({', '.join('?' * len(some))}) ORDER BY 1, 2"
            found += await self._few(CROSSPOSTS, rest, *some)
        return found
