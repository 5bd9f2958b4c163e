"""Looks up and cancels retention rules, and puts content on hold."""

import logging
from collections.abc import Collection

from hearth.core.commits import Entity
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.channels import Channel
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    SERVER,
    HoldKind,
    RetentionRule,
    channel_target,
    diff_limits,
    rule_targets,
    select_rules,
)
from hearth.core.ports.errors import StorageError
from hearth.core.serialization import encode
from hearth.core.threads.models import PINNED
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


async def load_channel_rules(runtime: Runtime, channel: Channel) -> list[RetentionRule]:
    """Return the rules that cover a channel. A thread has its parent's."""
    return select_rules(await runtime.metadata.retention_rules(rule_targets(channel)), channel)


async def load_rule(
    runtime: Runtime, guild_id: int | None = None, channel_id: int | None = None
) -> RetentionRule:
    """Return a target's own rule, or a new one that keeps everything."""
    target_id = channel_target(channel_id) if channel_id else guild_id or SERVER
    if stored := await runtime.metadata.retention_rules([target_id]):
        return stored[0]
    return RetentionRule(
        target_id=target_id, guild_id=guild_id, channel_id=channel_id, clock_ms=runtime.wall_ms()
    )


def audit_action(rule: RetentionRule) -> AuditAction:
    """Return the type of the audit entry for an edit of a rule."""
    return AuditAction.CHANNEL_UPDATE if rule.channel_id else AuditAction.GUILD_UPDATE


async def cancel_waiting_rules(
    runtime: Runtime, guild_id: int, author_ids: Collection[int]
) -> list[Entity]:
    """Return the rows that drop these members' waiting limits, including audit entries."""
    rows: list[Entity] = []
    for rule in await runtime.metadata.guild_retention_rules(guild_id) if author_ids else ():
        if rule.guild_id and rule.is_waiting and rule.author_id in author_ids:
            after = rule.with_limits(rule.enforced.normalized(), runtime.make_id())
            entry = AuditEntry(
                id=after.revision,
                guild_id=guild_id,
                user_id=None,
                action_type=audit_action(rule),
                target_id=rule.channel_id or guild_id,
                channel_id=rule.channel_id,
                changes=encode([item.to_json() for item in diff_limits(rule.limits, after.limits)]),
                reason="The rule's author was demoted, removed or disabled before it started.",
            )
            rows += [after, entry]
    return rows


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
            until_ms = runtime.expiry_clock.deadline_ms(GRACE_MS)
            await runtime.metadata.save_retention_holds(kind, ids, until_ms, aggregate_id)
    except StorageError as error:
        if kind != "pin":  # Only unpinning a message works without the database.
            raise error.to_api_error() from error
        logger.warning("retention hold skipped aggregate=%d reason=%s", aggregate_id, error)
