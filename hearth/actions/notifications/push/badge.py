"""Counts the number on the app's icon, which must equal what an open client shows."""

import asyncio
import logging

from msgspec.structs import replace

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.users.mention_counts import count_mentions
from hearth.core.errors import ApiError
from hearth.core.notifications.push.ports import Notification
from hearth.core.ports.errors import StorageError
from hearth.core.threads.access import can_read_channel
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

COUNT_TIMEOUT_S = 2.0
"""Shorter than a failover, because each count blocks one of the outbox's slots."""


async def with_badge(runtime: Runtime, user_id: int, notification: Notification) -> Notification:
    """Set a notification's badge. If counting fails, it keeps its sender's estimate."""
    try:
        if notification.kind != "message":  # Those come in bulk, and change no count.
            await catch_up(runtime)
        if runtime.read_states.has_unwritten(user_id):
            await runtime.read_states.flush()
        async with asyncio.timeout(COUNT_TIMEOUT_S):
            return replace(notification, badge=await _count_unread(runtime, user_id))
    except (ApiError, StorageError, TimeoutError):
        pass
    except Exception:
        logger.exception("badge not counted user=%d", user_id)
    return notification


async def _count_unread(runtime: Runtime, user_id: int) -> int:
    """Return the unread DMs, and the unread mentions in readable channels and joined threads."""
    guild_ids, private_ids = await runtime.metadata.aggregate_ids(user_id)
    found = await _find_mentioning_aggregates(runtime, user_id, guild_ids, private_ids)
    if not found:
        return 0
    guilds = [await runtime.load_aggregate(i, members=[user_id]) for i in guild_ids if i in found]
    data = await runtime.metadata.ready_data(user_id)
    dm_ids = {dm.channel.id for dm in data.private}
    counts = await count_mentions(runtime, user_id, data.personal, guilds, dm_ids)
    return sum(
        count
        for channel_id, count in counts.items()
        if channel_id in dm_ids or any(_has_badge(guild, user_id, channel_id) for guild in guilds)
    )


async def _find_mentioning_aggregates(
    runtime: Runtime, user_id: int, guild_ids: list[int], dm_ids: list[int]
) -> set[int | None]:
    """Return the guilds and DMs with unread mentions, muted or not. Only those need loading."""
    targets = {user_id, *guild_ids, *dm_ids}
    for guild_id in guild_ids:
        snapshot = await runtime.load_membership(guild_id, [user_id])
        if snapshot is not None and user_id in snapshot.members:
            targets.update(snapshot.members[user_id].roles)
    channel_ids = await runtime.metadata.mention_counts(user_id, targets)
    return {await runtime.aggregate_id_of(channel_id) for channel_id in channel_ids}


def _has_badge(guild: Aggregate, user_id: int, channel_id: int) -> bool:
    snapshot = guild.snapshot
    return (
        snapshot is not None
        and can_read_channel(snapshot, user_id, channel_id)
        and (channel_id in snapshot.channels or snapshot.has_joined(user_id, channel_id))
    )
