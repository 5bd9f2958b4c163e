"""Looks up the retention rules of a channel, and puts content on hold."""

import logging
from collections.abc import Collection

from hearth.core.guilds.channels import Channel
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    SERVER,
    HoldKind,
    RetentionRule,
    channel_target,
)
from hearth.core.ports.errors import StorageFullError
from hearth.core.threads.models import PINNED
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


async def load_channel_rules(runtime: Runtime, channel: Channel) -> list[RetentionRule]:
    """Return the rules that cover a channel. A thread has its parent's."""
    own_id = channel_target((channel.is_thread and channel.parent_id) or channel.id)
    rules = await runtime.metadata.retention_rules({SERVER, channel.guild_id or SERVER, own_id})
    return [rule for rule in rules if channel.guild_id or rule.limits.include_dms]


async def is_kept_by_pin(runtime: Runtime, post: Channel) -> bool:
    """Return whether unpinning a forum post would expose it to a current or pending rule."""
    return bool(post.flags & PINNED) and any(
        limits.keep_pins and (limits.message_days or limits.file_days)
        for rule in await load_channel_rules(runtime, post)
        for limits in (rule.enforced, rule.limits)
    )


async def postpone_expiry(
    runtime: Runtime, aggregate_id: int, kind: HoldKind, ids: Collection[int]
) -> None:
    """Put content on hold for a day, before exposing it to a rule.

    Without a rule no hold is needed, because a new one has its own grace period.
    """
    try:
        if ids and await runtime.metadata.has_retention_rules(aggregate_id):
            await runtime.metadata.save_retention_holds(kind, ids, runtime.wall_ms() + GRACE_MS)
    except StorageFullError as error:
        if kind != "pin":  # Only unpinning a message works without the database.
            raise error.to_api_error() from error
        logger.warning("retention hold skipped aggregate=%d reason=%s", aggregate_id, error)
