"""Webhook data outside of snapshots: guild IDs, last-used times and recent avatars."""

import logging
from collections.abc import Awaitable, Callable

from hearth.core.caches import BoundedDict
from hearth.core.ports.errors import StorageError
from hearth.core.webhooks.models import WebhookUse
from hearth.runtime.metadata import MetadataStore
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

STORE_INTERVAL_MS = 60_000
"""Minimum interval between writes of a webhook's last use."""

MAX_ENTRIES = 100_000

MAX_CACHED_AVATARS = 2000


class WebhookCache:
    """Per-process webhook caches."""

    def __init__(self, metadata: MetadataStore, tasks: BackgroundTasks) -> None:
        self._metadata = metadata
        self._tasks = tasks
        self.guilds = BoundedDict[int, int](MAX_ENTRIES)
        """The guild of each webhook that was called. A webhook never moves to another guild."""
        self._used_ms = BoundedDict[int, int](MAX_ENTRIES)
        self._stored_ms = BoundedDict[int, int](MAX_ENTRIES)
        self.avatars = BoundedDict[tuple[int, str], tuple[float, str]](MAX_CACHED_AVATARS)
        """Image hashes and their expiry, by webhook and `avatar_url`."""
        self.download: Callable[[str, int], Awaitable[bytes | None]] | None = None
        """Store the image at a URL for a webhook and return its blob, if the operator allows."""

    async def guild_of(self, webhook_id: int) -> int | None:
        """Return the ID of a webhook's guild, or None for an unknown webhook."""
        guild_id = self.guilds.get(webhook_id)
        if guild_id is None:
            guild_id = await self._metadata.get_webhook_guild_id(webhook_id)
            if guild_id is not None:
                self.guilds[webhook_id] = guild_id
        return guild_id

    def record_use(self, webhook_id: int, wall_ms: int) -> None:
        """Record a webhook's use without waiting for the write."""
        self._used_ms[webhook_id] = wall_ms
        if wall_ms - self._stored_ms.get(webhook_id, 0) >= STORE_INTERVAL_MS:
            self._stored_ms[webhook_id] = wall_ms
            use = WebhookUse(webhook_id=webhook_id, used_at_ms=wall_ms)
            self._tasks.start(self._store(use), name="webhook-use")

    async def _store(self, use: WebhookUse) -> None:
        try:
            await self._metadata.commit([use], [])
        except StorageError:
            logger.debug("could not record webhook use webhook=%d", use.webhook_id)

    async def last_uses(self, guild_id: int, webhook_ids: list[int]) -> dict[int, int]:
        """Return when each of a guild's webhooks was last used, omitting unused ones."""
        stored = await self._metadata.get_webhook_uses(guild_id)
        return {
            id: used_ms
            for id in webhook_ids
            if (used_ms := max(stored.get(id, 0), self._used_ms.get(id, 0)))
        }
