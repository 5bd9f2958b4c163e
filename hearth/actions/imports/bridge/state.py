"""A bridged channel's stored state, which changes together with what its members see."""

from typing import Any

from msgspec.structs import replace

from hearth.actions.imports.job import locked_guild
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.channels import Channel, ChannelBridge
from hearth.core.guilds.events import AuditLogEntryCreate, ChannelUpdate
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge.models import LIVE, STARTING, BridgedChannel
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime


async def save_state(
    runtime: Runtime, aggregate: Aggregate, row: BridgedChannel, *audit: AuditEntry
) -> None:
    """Store a channel's state. The caller holds the guild's lock."""
    snapshot = aggregate.snapshot
    channel = snapshot and snapshot.channels.get(row.id)
    changed: list[Channel] = []
    if snapshot is not None and channel is not None:
        bridge = None
        if row.state == LIVE:
            bridge = channel.bridge
            if bridge is None or bridge.since_id == MAX_ID:  # Format 0073 marked pauses so.
                bridge = ChannelBridge("", runtime.make_id())
        elif row.state == STARTING or (row.awaits_resume and not row.has_stale_queue):
            bridge = channel.bridge  # New messages wait as in an outage.
        if bridge is not None:
            since_id = max(bridge.since_id, row.withheld_id)
            bridge = replace(bridge, since_id=since_id, agreement=row.agreement)
        if bridge != channel.bridge:
            changed.append(replace(channel, bridge=bridge))
    events = [*map(ChannelUpdate, changed), *map(AuditLogEntryCreate, audit)]
    await runtime.commit(aggregate, save=[*changed, *audit], events=events, store_only=[row])


async def update_state(runtime: Runtime, row: BridgedChannel, **fields: Any) -> BridgedChannel:
    """Change some fields. A change of state is dropped if another one came first."""
    async with locked_guild(runtime, row.guild_id) as aggregate:
        current = await runtime.metadata.get_bridged_channel(row.id) or row
        if "state" not in fields or current.state == row.state:
            current = replace(current, **fields)
            await save_state(runtime, aggregate, current)
    return current


async def count_undeleted(runtime: Runtime, row: BridgedChannel) -> int:
    """Count the copies whose removal has failed, or waits because the data may be outdated."""
    metadata = runtime.metadata
    ids = {pair.id for pair in await metadata.list_undeleted_pairs(row.id)}
    if row.is_outdated:
        ids.update(pair.id for pair in await metadata.list_orphaned_pairs(row.id))
        for change in await metadata.list_bridge_changes(row.id, "removals", MAX_ID):
            pair = await metadata.get_bridge_pair(row.id, change.message_id)
            if pair and pair.outbound and not pair.removed:
                ids.add(pair.id)
    return len(ids)
