"""Finds the messages that a pin or a hold exempts from retention rules."""

import asyncio
from collections.abc import Collection

from msgspec import Struct

from hearth.core.guilds.channels import Channel
from hearth.core.imports.models import ImportStatus
from hearth.core.messages.erasure.models import MessageCopy
from hearth.core.moderation.retention.models import GRACE_MS
from hearth.core.threads.models import PINNED
from hearth.runtime.runtime import Runtime

_UNFINISHED = {
    ImportStatus.RUNNING,
    ImportStatus.PAUSED,
    ImportStatus.STOPPED,
    ImportStatus.FOLLOWING,
}


class Exemptions(Struct):
    """Message IDs. Pins count only under `keep_pins`, and holds under every rule."""

    pinned: set[int] = set()
    held: set[int] = set()


async def import_deadlines(runtime: Runtime) -> dict[int, int]:
    """Return, by guild, when the grace period of imported history ends at the earliest."""
    clock, runs = runtime.expiry_clock, await runtime.metadata.list_import_runs()
    deadlines = await runtime.metadata.hold_deadlines("guild", {run.guild_id or 0 for run in runs})
    for run in runs:
        until_ms = (run.fetched_at_ms or run.started_at_ms or 0) + run.worked_ms + GRACE_MS
        if run.state in _UNFINISHED:
            until_ms = clock.deadline_ms(GRACE_MS)
        if run.guild_id:
            deadlines[run.guild_id] = max(until_ms, deadlines.get(run.guild_id, 0))
    return {id: until_ms for id, until_ms in deadlines.items() if until_ms > clock.now_ms()}


async def is_importing(runtime: Runtime, guild_id: int) -> bool:
    """Return whether an import can still add to a guild's history, or change it."""
    runs = await runtime.metadata.list_import_runs()
    return any(run.guild_id == guild_id and run.state in _UNFINISHED for run in runs)


async def find_paused(runtime: Runtime, channels: Collection[Channel]) -> set[int]:
    """Return the channels that are on hold or newly imported, also through a guild or a parent."""
    filter_held, now_ms = runtime.metadata.filter_held, runtime.expiry_clock.now_ms()
    parent_ids = {each.id: (each.is_thread and each.parent_id) or each.id for each in channels}
    held = await filter_held("channel", {*parent_ids, *parent_ids.values()}, now_ms)
    guild_ids = await filter_held("guild", {each.guild_id or 0 for each in channels}, now_ms)
    guild_ids.update(await import_deadlines(runtime))
    return {
        each.id
        for each in channels
        if each.id in held or parent_ids[each.id] in held or each.guild_id in guild_ids
    }


async def load_exemptions(
    runtime: Runtime, channel: Channel, ids: Collection[int], wall_ms: int
) -> Exemptions:
    """Return the exempt messages among `ids`.

    A copy loses its content with its original, so it passes its own exemption on to that.
    """
    aggregate_id = channel.guild_id or channel.id
    copies = await _find_copies(runtime, aggregate_id, ids)
    locations = dict.fromkeys(ids, channel.id) | {copy.id: copy.channel_id for copy in copies}
    channel_ids = {channel.id, *locations.values()}
    threads = await runtime.metadata.threads(aggregate_id, channel_ids) if copies else []
    posts = {thread.channel.id for thread in threads if thread.channel.flags & PINNED}
    pinned: set[int] = set()
    for channel_id in channel_ids:
        pinned.update(id for _, id in await runtime.log.pins(channel_id))
    # Holds are read last, because unpinning writes its hold first.
    filter_held = runtime.metadata.filter_held
    held_posts, held_pins, held = await asyncio.gather(
        filter_held("pinned_post", channel_ids, wall_ms),
        filter_held("pin", locations, wall_ms),
        filter_held("message", locations, wall_ms),
    )
    posts |= held_posts
    pinned |= held_pins
    pinned |= {id for id, channel_id in locations.items() if channel_id in posts}
    held_channels = await filter_held("channel", channel_ids, wall_ms) if copies else ()
    for copy in sorted(copies, key=lambda copy: copy.id, reverse=True):
        # An undo can bring back a pinned copy that a moderator deleted.
        retained = await runtime.metadata.list_retained_copies(copy.id)
        if copy.id in pinned or any(row.pinned_at_ms for row in retained):
            pinned.add(copy.source_id)
        if copy.id in held or copy.channel_id in held_channels:
            held.add(copy.source_id)
    return Exemptions(pinned, held)


async def _find_copies(
    runtime: Runtime, aggregate_id: int, ids: Collection[int]
) -> set[MessageCopy]:
    """Follow chains of copies within one guild or DM. Outsiders must not override its rules."""
    found: set[MessageCopy] = set()
    while ids:
        copies = [
            copy
            for copy in await runtime.metadata.copies_of(ids)
            if copy not in found and await runtime.aggregate_id_of(copy.channel_id) == aggregate_id
        ]
        found.update(copies)
        ids = [copy.id for copy in copies]
    return found
