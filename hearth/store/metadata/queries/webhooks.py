"""SQL storage for webhooks and their feeds."""

from collections.abc import Sequence

from hearth.core.batches import batched
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.announcements import Crosspost
from hearth.core.webhooks.feeds.models import Feed
from hearth.core.webhooks.models import Webhook, WebhookUse
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries, in_partitions
from hearth.store.metadata.queries.channels import is_hidden_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

WEBHOOKS = Table(Webhook, "webhooks", ids=["id"])
WEBHOOK_USES = Table(
    WebhookUse,
    "webhook_uses",
    ["webhook_id"],
    parents=[("webhooks", "webhook_id")],
    monotonic="used_at_ms",
)
FEEDS = Table(Feed, "feeds", parents=[("webhooks", "id")])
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
        clause = f"WHERE user_id = ? AND {IN_LIVE_GUILD} ORDER BY id"
        return await self._few(WEBHOOKS, clause, user_id)

    async def get_webhook_uses(self, guild_id: int) -> dict[int, int]:
        """Return the last use time for each of a guild's webhooks that has been used."""
        clause = "WHERE webhook_id IN (SELECT id FROM webhooks WHERE guild_id = ?)"
        uses = await self._few(WEBHOOK_USES, clause, guild_id)
        return {use.webhook_id: use.used_at_ms for use in uses}

    async def list_followers(self, channel_id: int) -> list[Webhook]:
        """Return the webhooks that follow an announcement channel, oldest first."""
        clause = f"WHERE source_channel_id = ? AND {IN_LIVE_GUILD} ORDER BY id"
        return await self._few(WEBHOOKS, clause, channel_id)

    async def get_feed(self, feed_id: int) -> Feed | None:
        """Return a feed, even that of a deleted channel."""
        return await self._one(FEEDS, "id = ?", feed_id)

    async def list_feeds(self, guild_id: int) -> list[Feed]:
        """Return a guild's feeds, oldest first, even those of deleted channels."""
        clause = "WHERE id IN (SELECT id FROM webhooks WHERE guild_id = ?) ORDER BY id"
        return await self._few(FEEDS, clause, guild_id)

    async def list_channel_feeds(self, channel_id: int) -> list[Feed]:
        """Return a channel's feeds, oldest first."""
        clause = "WHERE id IN (SELECT id FROM webhooks WHERE channel_id = ?) ORDER BY id"
        return await self._few(FEEDS, clause, channel_id)

    async def due_feeds(
        self, wall_ms: int, latest_ms: int, limit: int, partitions: PartitionFilter = None
    ) -> list[Feed]:
        """Return up to `limit` feeds that are due, or whose time is later than `latest_ms`."""
        led = in_partitions("guild_id", partitions)
        is_hidden = is_hidden_sql("(SELECT channel_id FROM webhooks w WHERE w.id = feeds.id)")
        rest = f"AND {led} AND NOT {is_hidden} ORDER BY due_at_ms LIMIT ?"
        due = await self._few(FEEDS, f"WHERE due_at_ms <= ? {rest}", wall_ms, limit)
        return due + await self._few(
            FEEDS, f"WHERE due_at_ms > ? {rest}", latest_ms, limit - len(due)
        )

    async def postpone_feeds(self, feed_ids: Sequence[int], due_at_ms: int) -> None:
        """Set when feeds are due, and leave the results of concurrent checks alone."""

        def write(connection: SqlConnection) -> None:
            condition, ids = connection.in_condition("id", feed_ids)
            statement = f"UPDATE feeds SET due_at_ms = ? WHERE {condition}"  # noqa: S608
            connection.execute(statement, (due_at_ms, ids))

        await self._database.write(write)

    async def list_crossposts(self, message_ids: Sequence[int]) -> list[Crosspost]:
        """Return the copies of those messages that were published. The IDs are ascending."""
        crossposts: list[Crosspost] = []
        for batch in batched(message_ids, _BATCH_SIZE):
            clause = f"WHERE message_id IN ({', '.join('?' * len(batch))}) ORDER BY 1, 2"
            crossposts += await self._few(CROSSPOSTS, clause, *batch)
        return crossposts
