"""The storage quotas of people and guilds."""

import sys

from hearth.core.errors import rate_limited
from hearth.core.ports.preconditions import StorageQuota
from hearth.runtime.disk_space import max_recent_bytes, max_user_bytes
from hearth.runtime.runtime import Runtime

GUILD_RESERVATION_MS = 3_600_000
"""How long an upload takes guild quota from other members. No moderator can see or delete it."""

HOUR_S = 3600

RECENT_HOURS = 8
"""Covers the time that a deleted file stays: `BLOB_GRACE_S`, and the wait for the hourly job."""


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


async def charge_recent_bytes(
    runtime: Runtime, sender_id: int, size: int, *, is_stored: bool = False
) -> None:
    """Count a file before it is stored, or raise 429. One that `is_stored` already always counts.

    Deleted and refused files leave the allowance at once, but not the disk. So this limits what a
    person has uploaded lately, whatever became of it.
    """
    max_bytes = await max_recent_bytes(runtime.settings)
    if not max_bytes:
        return
    person_id = await runtime.metadata.find_person(sender_id)
    counters, now = runtime.counters.uploads, runtime.clock.now()
    hour = int(runtime.clock.wall() // HOUR_S)
    counts = [counters.get((person_id, hour - age), now) for age in range(1, RECENT_HOURS)]
    earlier_bytes = sum(count.amount for count in counts if count is not None)
    limit = sys.maxsize if is_stored else max_bytes - earlier_bytes
    if counters.use((person_id, hour), size, limit, now, RECENT_HOURS * HOUR_S):
        raise rate_limited(round(HOUR_S - runtime.clock.wall() % HOUR_S, 3))
