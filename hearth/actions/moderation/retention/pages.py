"""Deletes the versions of shared pages that have expired, and unlists pages that are gone."""

from hearth.actions.messages.bulk_delete import PAGE_SIZE
from hearth.actions.messages.pages.index import sync_entry
from hearth.actions.moderation.retention.exemptions import find_paused
from hearth.actions.moderation.retention.scan import ChannelExpiry
from hearth.core.guilds.channels import Channel
from hearth.runtime.moderation.retention import load_channel_rules
from hearth.runtime.runtime import Runtime


# On a crash: a job repeats the step.
async def expire_page_versions(runtime: Runtime) -> None:
    """Check every page that this process leads. The journal doesn't say when an undo expires."""
    metadata, partitions, after = runtime.metadata, runtime.jobs.partitions, 0
    while channels := await metadata.list_channels_with_pages(partitions, after, PAGE_SIZE):
        paused = await find_paused(runtime, channels)
        for channel in channels:
            if channel.id not in paused:
                await _expire_in_channel(runtime, channel)
        after = channels[-1].id


# On a crash: a job repeats the step.
async def _expire_in_channel(runtime: Runtime, channel: Channel) -> None:
    metadata, after = runtime.metadata, 0
    rules = await load_channel_rules(runtime, channel)
    expiry = ChannelExpiry(channel, rules, runtime.wall_ms(), runtime.expiry_clock.now_ms())
    while entries := await metadata.list_channel_pages(channel.id, after, PAGE_SIZE):
        for entry in entries:
            await runtime.load.yield_if_due()
            message = await sync_entry(runtime, entry)
            if message is None or message.channel_id != channel.id or not expiry.cutoffs.messages:
                continue
            await expiry.load_exemptions(runtime, [message])
            versions = await metadata.list_page_versions(entry.guild_id, entry.page_id)
            if expired := [v for v in versions if expiry.is_expired_version(message, v.id)]:
                await runtime.write([], expired)
        after = entries[-1].message_id
