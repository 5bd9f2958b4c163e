"""Applies deletions to messages that disk damage has removed, so that no repair restores them."""

from collections.abc import Collection, Iterable
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.messages.events import MessageDelete
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.sweeps import MISSED_SWEEP_MARKER, MessageSweep, decode_sweep
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.maintenance import redact
from hearth.runtime.runtime import Runtime


async def delete_if_lost(runtime: Runtime, aggregate: Aggregate, channel_id: int, id: int) -> None:
    """Delete a message if it is lost. Call this where a readable one would lose its text."""
    if runtime.log.is_lost(channel_id, id):
        entry = LogEntry(EntryKind.DELETE, channel_id, id)
        with suppress(EntryNotFoundError):
            await runtime.append(aggregate, entry, MessageDelete(channel_id, id))


async def record_missed_sweeps(runtime: Runtime, sweeps: Iterable[MessageSweep]) -> None:
    """Leave the gaps to a repair. Call this afterward: only a read finds a corrupt message."""
    markers: dict[str, int] = {}
    for sweep in sweeps:
        for first, last in runtime.log.gaps(sweep.channel_id):
            if first <= sweep.newest and sweep.oldest <= last:
                missed = replace(sweep, oldest=max(first, sweep.oldest))
                # A retention rule also compares the time of the last edit with `newest`.
                newest = min(last, sweep.newest) if sweep.author_id else sweep.newest
                markers[f"{MISSED_SWEEP_MARKER}{missed.marker_id}"] = newest
    if not markers:
        return
    # A rule that is looser now must not bring back what it has deleted before.
    stored = await runtime.metadata.cursors([*markers])
    if wider := {name: id for name, id in markers.items() if id > stored.get(name, 0)}:
        await redact(runtime.metadata.set_cursors(wider))


async def cancel_missed_sweeps(runtime: Runtime, action_ids: Collection[int]) -> None:
    """Let a repair bring back the messages of undone actions."""
    undone = [each for each in await _load_sweeps(runtime) if each.action_id in action_ids]
    await redact(_delete_sweeps(runtime, undone))


async def forget_finished_sweeps(runtime: Runtime) -> None:
    """Delete the markers whose gaps a repair has filled."""
    finished: list[MessageSweep] = []
    for sweep in await _load_sweeps(runtime):
        await runtime.log.fetch([(sweep.channel_id, sweep.oldest)])  # It may be corrupt.
        gaps = runtime.log.gaps(sweep.channel_id)
        if not any(first <= sweep.newest and sweep.oldest <= last for first, last in gaps):
            finished.append(sweep)
    await _delete_sweeps(runtime, finished)


async def _load_sweeps(runtime: Runtime) -> list[MessageSweep]:
    markers = await runtime.metadata.markers(MISSED_SWEEP_MARKER)
    return [decode_sweep(id, newest) for id, newest in markers.items()]


async def _delete_sweeps(runtime: Runtime, sweeps: Iterable[MessageSweep]) -> None:
    await runtime.metadata.delete_markers(MISSED_SWEEP_MARKER, [each.marker_id for each in sweeps])
