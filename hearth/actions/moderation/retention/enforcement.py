"""The jobs that advance the rules' clocks and delete expired content.

A sweep stores no progress: whatever a crash or handover leaves is still expired at the next one.
"""

import logging
import time
from contextlib import AbstractAsyncContextManager, nullcontext

from msgspec import Struct

from hearth.actions.messages.bulk_delete import PAGE_SIZE, delete_with_undo
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.copy_sync import replace_message
from hearth.actions.messages.lost import record_missed_sweeps
from hearth.actions.messages.orphans import delete_orphans, find_orphan_aggregate
from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.retention.exemptions import find_paused
from hearth.actions.moderation.retention.pages import expire_page_versions
from hearth.actions.moderation.retention.review import review_waiting_rules
from hearth.actions.moderation.retention.scan import ChannelExpiry, iter_channel_pages
from hearth.actions.threads.purge import ThreadSweep, remove_thread
from hearth.core.batches import batched
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.ids import first_id
from hearth.core.messages.log import ORPHAN_MARKER
from hearth.core.messages.models import Message
from hearth.core.moderation.retention.files import without_files
from hearth.core.moderation.retention.models import (
    MIN_WALL_MS,
    SERVER,
    RetentionRule,
    compute_cutoffs,
    rule_targets,
)
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.future_ids import TOLERANCE_MS
from hearth.runtime.maintenance import unknown_channels
from hearth.runtime.moderation.retention import load_channel_rules
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

logger = logging.getLogger(__name__)

CLOCK_INTERVAL_S = 300.0


class ExpiryBatch(Struct):
    """Messages to check against the current rules."""

    message_ids: list[int] = []


async def advance_clocks(runtime: Runtime) -> None:
    """Advance the expiry clock, and credit each rule with the uptime since it was last seen."""
    clock, wall_ms = runtime.expiry_clock, runtime.wall_ms()
    await clock.sync()
    if wall_ms < MIN_WALL_MS or runtime.ids.last > first_id(wall_ms + TOLERANCE_MS):
        # New messages would get the time of the last stored ID, and could expire at once.
        runtime.ids.advance(first_id(clock.reached_ms()))
    if runtime.partitions.coordinating.is_set():
        await clock.save()
    await review_waiting_rules(runtime)
    rules = await runtime.metadata.led_retention_rules(runtime.jobs.partitions)
    seen_at, now = runtime.messages.retention_seen_at, runtime.clock.now()
    rules = [
        rule.advance(int((now - seen_at.get(rule, now)) * 1000), runtime.wall_ms(), clock.now_ms())
        for rule in rules
    ]
    for batch in batched(rules, PAGE_SIZE):
        await runtime.metadata.save_retention_clocks(batch)
    runtime.messages.retention_seen_at = dict.fromkeys(rules, now)


async def delete_expired(runtime: Runtime) -> None:
    """Enforce all rules in this leader's partitions."""
    if not await runtime.stamps.may_destroy_messages():
        return
    if runtime.log.needs_repair():  # The missing pins and replies may protect something.
        return
    led = await runtime.metadata.led_retention_rules(runtime.jobs.partitions)
    server = await runtime.metadata.retention_rules([SERVER])
    exempt = {rule.target_id for rule in led if rule.enforced.exempt}
    for rule in {rule.target_id: rule for rule in (*server, *led)}.values():
        if not (rule.enforced.message_days or rule.enforced.file_days):
            continue
        async for page in iter_channel_pages(
            runtime,
            rule.guild_id,
            rule.channel_id,
            runtime.jobs.partitions,
            include_dms=rule.limits.include_dms,
        ):
            for channel in page:
                if rule.target_id != channel.guild_id or not exempt & rule_targets(channel):
                    await _enforce_in_channel(runtime, rule, channel)
    for id in await unknown_channels(runtime, [*await runtime.metadata.markers(ORPHAN_MARKER)]):
        await _sweep_orphan(runtime, id)
    await expire_page_versions(runtime)
    for rule in led:
        await _trim_audit_log(runtime, rule)
    if runtime.partitions.coordinating.is_set():
        await runtime.metadata.delete_retention_holds(runtime.expiry_clock.now_ms())


# On a crash: a job repeats the step.
async def _enforce_in_channel(runtime: Runtime, rule: RetentionRule, channel: Channel) -> None:
    expiry = ChannelExpiry(channel, [rule], runtime.wall_ms(), runtime.expiry_clock.now_ms())
    try:
        await _sweep_channel(runtime, expiry)
    except ApiError as exc:  # On a full disk, deletions in other channels can free space.
        logger.warning("retention delayed channel=%d code=%d", channel.id, exc.error.code)


async def _sweep_channel(runtime: Runtime, expiry: ChannelExpiry) -> None:
    params = {"channel_id": expiry.channel.id}
    async for messages in expiry.iter_batches(runtime):
        batch = ExpiryBatch([message.id for message in messages])
        await dispatch(runtime, expire_messages, SYSTEM, params, batch)
    await _expire_lost_messages(runtime, expiry.channel)
    if await expiry.is_expired_thread(runtime):
        await dispatch(runtime, expire_thread, SYSTEM, params)


async def _expire_lost_messages(runtime: Runtime, channel: Channel) -> None:
    if not runtime.log.gaps(channel.id):
        return
    # A marker can't exempt a message that is on hold, so it waits until no hold is left.
    aggregate_id, now_ms = channel.guild_id or channel.id, runtime.expiry_clock.now_ms()
    if await runtime.metadata.next_retention_deadline(aggregate_id, now_ms) is None:
        await record_missed_sweeps(runtime, (await _current_expiry(runtime, channel)).as_sweeps())


async def _sweep_orphan(runtime: Runtime, channel_id: int) -> None:
    """Apply the server's and the guild's rules to a channel that SQL lacks."""
    aggregate_id = await find_orphan_aggregate(runtime, channel_id)
    if not runtime.jobs.covers(aggregate_id):
        return
    guild_id = None if aggregate_id == channel_id else aggregate_id
    channel = Channel(id=channel_id, guild_id=guild_id, type=ChannelType.GUILD_TEXT, name="")
    async for messages in (await _current_expiry(runtime, channel)).iter_batches(runtime):
        expiry = await _current_expiry(runtime, channel)
        await expiry.load_exemptions(runtime, messages)
        expired = [*filter(expiry.is_expired, messages)]
        async with _expiring(runtime, aggregate_id, expired):
            await delete_orphans(runtime, aggregate_id, channel_id, (item.id for item in expired))
    await _expire_lost_messages(runtime, channel)


def _expiring(
    runtime: Runtime, aggregate_id: int, messages: list[Message]
) -> AbstractAsyncContextManager[None]:
    lookup = runtime.log.lookup
    return lookup.expiring(aggregate_id, messages) if lookup and messages else nullcontext()


async def _trim_audit_log(runtime: Runtime, rule: RetentionRule) -> None:
    while rule.limits.audit_log_days:
        started = time.monotonic()
        current = await runtime.metadata.retention_rules([rule.target_id])
        before = compute_cutoffs(current, runtime.wall_ms()).audit_log
        if not await runtime.metadata.delete_old_audit_entries(rule.guild_id, before, PAGE_SIZE):
            return
        await throttle_since(started)


@operation()
async def expire_messages(scope: ChannelScope, body: ExpiryBatch) -> None:
    """Erase those messages and files of a batch that are still expired."""
    runtime, channel_id = scope.runtime, scope.channel.id
    expiry = await _load_expiry(scope)
    records = await runtime.log.fetch([(channel_id, id) for id in body.message_ids])
    messages = decode_messages(records)
    async with _expiring(runtime, scope.aggregate.id, messages):
        await expiry.load_exemptions(runtime, messages)
        expired = [*filter(expiry.is_expired, messages)]
        deleted = await delete_with_undo(scope, channel_id, expired, lambda _: None)
    for message in messages:
        if message.id not in deleted and message.attachments:
            await expiry.load_exemptions(runtime, [message])
            if files := expiry.expired_files(message):
                after = without_files(message, files)
                await replace_message(runtime, scope.aggregate, message, after)


@operation(lock="call")
async def expire_thread(scope: ChannelScope) -> None:
    """Erase an archived thread whose messages have all expired."""
    expiry = await _load_expiry(scope)
    if await expiry.is_expired_thread(scope.runtime):
        await remove_thread(scope, scope.channel.id, ThreadSweep(scope.channel.owner_id or 0))


async def _load_expiry(scope: ChannelScope) -> ChannelExpiry:
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    return await _current_expiry(scope.runtime, scope.channel)


async def _current_expiry(runtime: Runtime, channel: Channel) -> ChannelExpiry:
    """Read the rules again, so that an edit stops a running sweep."""
    is_paused = bool(await find_paused(runtime, [channel]))
    rules = [] if is_paused else await load_channel_rules(runtime, channel)
    return ChannelExpiry(channel, rules, runtime.wall_ms(), runtime.expiry_clock.now_ms())
