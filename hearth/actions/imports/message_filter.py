"""Finds the messages that an import must skip: those it already has, and those with bad IDs."""

from collections.abc import Mapping, Sequence

from hearth.actions.imports import ledger
from hearth.core.ids import raw_id
from hearth.runtime.runtime import Runtime

ALREADY_IMPORTED = ""
"""The only reason to skip a message that isn't reported as a loss."""

FROM_FUTURE, ID_TAKEN = "message_from_future", "message_id_taken"

MAX_CLOCK_SKEW_MS = 60_000
"""How far a source's clock may be ahead of ours."""

Skipped = dict[int, str]
"""The reasons to skip a channel's messages, by message ID."""


async def find_skipped(
    runtime: Runtime, ids_by_channel: Mapping[int, Sequence[int]]
) -> dict[int, Skipped]:
    """Return the messages to skip, by channel. Of two with the same ID, the first one stays."""
    future = raw_id(runtime.wall_ms() + MAX_CLOCK_SKEW_MS)
    await runtime.load.yield_if_due()
    last_ids = await runtime.metadata.get_last_imported_ids([*ids_by_channel])
    skipped: dict[int, Skipped] = {}
    new: dict[int, list[int]] = {}
    for channel_id, all_ids in ids_by_channel.items():
        reasons = skipped[channel_id] = {id: FROM_FUTURE for id in all_ids if id >= future}
        ids = [id for id in all_ids if 0 < id < future]
        if ids and min(ids) <= last_ids.get(channel_id, 0):
            imported = await ledger.load_imported_message_ids(
                runtime, channel_id, min(ids), max(ids)
            )
            reasons |= dict.fromkeys(imported.intersection(ids), ALREADY_IMPORTED)
        new[channel_id] = [id for id in ids if id not in reasons]
    # Few IDs are in use at all, and only those need a lookup for their channel.
    used = await _find_in_other_channels(runtime, [id for ids in new.values() for id in ids], 0)
    seen: set[int] = set()
    for channel_id, ids in new.items():
        taken = await _find_in_other_channels(runtime, [*used.intersection(ids)], channel_id)
        taken |= seen.intersection(ids)
        skipped[channel_id] |= dict.fromkeys(taken, ID_TAKEN)
        seen |= {*ids} - taken
    return skipped


async def _find_in_other_channels(runtime: Runtime, ids: list[int], channel_id: int) -> set[int]:
    """Return the IDs that other channels use. Some tables find a message by its ID alone."""
    if not ids:
        return set()
    await runtime.load.yield_if_due()
    taken = await runtime.metadata.find_conflicting_message_ids(ids, channel_id)
    # With a partitioned log, the search index has only the guilds that someone searched.
    if (index := runtime.log.lookup or runtime.search.index) is not None:
        await runtime.load.yield_if_due()
        taken |= await index.ids_in_other_channels(ids, channel_id)
    return taken
