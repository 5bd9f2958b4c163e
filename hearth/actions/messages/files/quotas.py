"""The storage quotas of people and guilds."""

from hearth.core.ports.preconditions import StorageQuota
from hearth.runtime.disk_space import max_user_bytes
from hearth.runtime.runtime import Runtime

GUILD_RESERVATION_MS = 3_600_000
"""How long an upload takes guild quota from other members. No moderator can see or delete it."""


async def require_storage_quota(
    runtime: Runtime, guild_id: int | None, user_id: int, size: int
) -> list[StorageQuota]:
    """Reject files that exceed the guild's or the user's storage quota.

    Return the preconditions with which their write stays within it, despite parallel requests.
    """
    quotas = await storage_quotas(runtime, guild_id, user_id, size)
    for quota in quotas:
        await runtime.metadata.check_quota(quota)
    return quotas


async def storage_quotas(
    runtime: Runtime, guild_id: int | None, user_id: int, size: int
) -> list[StorageQuota]:
    """Return the precondition for storing `size` more bytes, or none if there is no limit."""
    limits = runtime.settings.media
    quota = StorageQuota(
        user_id=user_id,
        guild_id=guild_id,
        added_bytes=size,
        max_user_bytes=await max_user_bytes(runtime.settings),
        max_guild_bytes=0 if guild_id is None else limits.guild_bytes,
        reserved_since_ms=runtime.wall_ms() - GUILD_RESERVATION_MS,
    )
    return [quota] if quota.max_user_bytes or quota.max_guild_bytes else []
