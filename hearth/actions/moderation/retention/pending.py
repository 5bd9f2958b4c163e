"""Finds the content that only a grace period still protects.

Warnings are derived from the waiting rules, holds and imports, so no action can forget to raise or
clear one.
"""

import time
from collections.abc import Iterable

from hearth.actions.moderation.retention.exemptions import find_paused, import_deadlines
from hearth.actions.moderation.retention.scan import (
    PREVIEW_TIMEOUT_S,
    ChannelExpiry,
    count_channel,
    iter_channel_pages,
)
from hearth.core.ids import MAX_ID
from hearth.core.moderation.retention.forms import RetentionPreview
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    RetentionRule,
    compute_cutoffs,
    select_rules,
)
from hearth.runtime.runtime import Runtime


async def find_wait_ms(runtime: Runtime, guild_id: int) -> int | None:
    """Return the time until the next grace period in a guild ends, if one is running."""
    clock, rules = runtime.expiry_clock, await runtime.metadata.guild_retention_rules(guild_id)
    if all(rule.limits.is_off for rule in rules):
        return None
    deadlines = (
        await runtime.metadata.next_retention_deadline(guild_id, clock.now_ms()),
        (await import_deadlines(runtime)).get(guild_id),
    )
    wall_ms = runtime.wall_ms()
    waits = [rule.starts_at_ms(wall_ms) - wall_ms for rule in rules if rule.is_waiting]
    return min([*waits, *map(clock.wait_ms, filter(None, deadlines))], default=None)


async def count_pending(runtime: Runtime, guild_ids: Iterable[int | None]) -> RetentionPreview:
    """Count what goes when all grace periods end, beyond what expires anyway.

    A guild ID of None stands for the whole server.
    """
    metadata, deadline = runtime.metadata, time.monotonic() + PREVIEW_TIMEOUT_S
    counts, now_ms = RetentionPreview(), runtime.expiry_clock.now_ms()
    at_ms = runtime.expiry_clock.latest_ms() + GRACE_MS
    for guild_id in guild_ids:
        rules = await (
            metadata.guild_retention_rules(guild_id)
            if guild_id
            else metadata.led_retention_rules(None)
        )
        if not rules:
            continue
        current = [rule.projected(rule.enforced, at_ms) for rule in rules]
        final = [rule.projected(rule.limits, at_ms) for rule in rules]
        counts.audit_log_entries += await _count_entries(runtime, guild_id, final, at_ms)
        counts.audit_log_entries -= await _count_entries(runtime, guild_id, current, at_ms)
        async for page in iter_channel_pages(runtime, guild_id):
            paused_ids = await find_paused(runtime, page)
            for channel in page:
                if covering := select_rules(final, channel):
                    active = [] if channel.id in paused_ids else select_rules(current, channel)
                    expiry = ChannelExpiry(channel, covering, at_ms, MAX_ID)
                    baseline = ChannelExpiry(channel, active, at_ms, now_ms)
                    await count_channel(runtime, counts, deadline, expiry, baseline)
                if counts.partial:
                    return counts
    return counts


async def _count_entries(
    runtime: Runtime, guild_id: int | None, rules: Iterable[RetentionRule], at_ms: int
) -> int:
    covering = [rule for rule in rules if rule.guild_id in (None, guild_id)]
    before = compute_cutoffs(covering, at_ms).audit_log
    return await runtime.metadata.count_old_audit_entries(guild_id, before)
