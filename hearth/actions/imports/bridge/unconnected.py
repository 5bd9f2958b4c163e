"""Stops the sync of unconnected channels that fewer people can read at the source than here."""

from msgspec.structs import replace

from hearth.actions.imports.bridge.link import alert_owner
from hearth.actions.imports.job import ImportJob, locked_guild
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.bridge.audience import is_wider, local_audience, propose
from hearth.core.imports.bridge.models import OFF, STARTING, Agreement, BridgedChannel
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ImportLoss
from hearth.core.imports.progress import merge_losses, sanitize_subject

_HELD = "bridge_held"


async def list_unsynced_channels(job: ImportJob, guild: ForeignGuild) -> set[int]:
    """Return the channels that the import must skip: the bridged ones, and those on hold."""
    runtime = job.runtime
    if not await runtime.metadata.list_bridged_channels(guild.id, job.run.id):
        return await _hold_without_bridge(job, guild)
    held: dict[int, str] = {}
    new_ids: list[int] = []
    async with locked_guild(runtime, guild.id) as aggregate:
        rows = {r.id: r for r in await runtime.metadata.list_bridged_channels(guild.id, job.run.id)}
        bridged = {row.id for row in rows.values() if row.first_id}
        snapshot = aggregate.snapshot
        if snapshot is None:
            return bridged
        for remote in guild.channels:
            is_synced = remote.id in snapshot.channels and remote.id not in bridged
            if not is_synced or remote.type == ChannelType.GUILD_CATEGORY:
                continue
            row = rows.get(remote.id) or BridgedChannel(
                id=remote.id, guild_id=guild.id, import_id=job.run.id, state=OFF
            )
            narrowest = _find_narrowest(snapshot, guild, remote, row)
            if narrowest != row.agreement:
                await runtime.write([replace(row, agreement=narrowest)])
            if narrowest and not row.is_held:
                new_ids.append(row.id)
            if narrowest or row.skipped_id:
                held[row.id] = remote.name
    for id in new_ids:
        await alert_owner(runtime, guild.id, id, "bridge_attention")
    if not job.run.follow:
        await job.save(repeated=[ImportLoss(reason=_HELD, subject=n) for n in held.values()])
    return bridged.union(held)


async def _hold_without_bridge(job: ImportJob, guild: ForeignGuild) -> set[int]:
    """Return the channels on hold. Only the report lists them, as a row would start the bridge."""
    snapshot = (await job.runtime.load_aggregate(guild.id)).snapshot
    if snapshot is None:
        return set()
    held: list[ForeignChannel] = []
    for remote in guild.channels:
        await job.runtime.load.yield_if_due()  # Each comparison goes through all roles.
        if _is_wider_here(snapshot, guild, remote):
            held.append(remote)
    before = job.run.losses
    others = [loss for loss in before if loss.reason != _HELD]
    report = merge_losses(others, [ImportLoss(reason=_HELD, subject=each.name) for each in held])
    new_names = {loss.subject for loss in report if loss not in before}
    for remote in held:
        if sanitize_subject(remote.name) in new_names:
            await alert_owner(job.runtime, guild.id, remote.id, "sync_held")
    if {*report} != {*before}:
        job.run = replace(job.run, losses=report)
        await job.save()
    return {remote.id for remote in held}


def _is_wider_here(snapshot: Snapshot, guild: ForeignGuild, remote: ForeignChannel) -> bool:
    channel = snapshot.channels.get(remote.id)
    if channel is None or channel.type == ChannelType.GUILD_CATEGORY:
        return False
    if remote.permission_overwrites is None:  # The source doesn't know, so the owner has decided.
        return False
    there = propose(snapshot, channel, guild, remote)
    return is_wider(local_audience(snapshot, channel), there.remote, there.accepted)


def _find_narrowest(
    snapshot: Snapshot, guild: ForeignGuild, remote: ForeignChannel, row: BridgedChannel
) -> Agreement | None:
    """Return the audience that unread messages were written for, if Hearth's is wider."""
    channel = snapshot.channels[row.id]
    here = local_audience(snapshot, channel)
    candidates = [propose(snapshot, channel, guild, remote)]
    # Reopening a channel on Discord releases nothing. The owner decides that by connecting it.
    if row.agreement and row.state != STARTING:
        has_shrunk = not is_wider(candidates[0].remote, row.agreement.remote)
        candidates.insert(1 if has_shrunk else 0, row.agreement)
    return next((each for each in candidates if is_wider(here, each.remote, each.accepted)), None)
