"""Deletes single messages of channels that SQL lacks, which no scope can reach."""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime


async def find_orphan_aggregate(runtime: Runtime, channel_id: int) -> int:
    """Return the aggregate that the log has for a channel. Without one, it counts as a DM."""
    lookup = runtime.log.lookup
    return (await lookup.aggregate_id_of(channel_id) if lookup else None) or channel_id


async def delete_orphans(
    runtime: Runtime, aggregate_id: int, channel_id: int, ids: Iterable[int]
) -> None:
    """Delete messages of a led aggregate without events, because nobody can see them."""
    aggregate = Aggregate(runtime, aggregate_id)

    async def delete(id: int) -> None:
        with suppress(EntryNotFoundError):
            await runtime.append(aggregate, LogEntry(EntryKind.DELETE, channel_id, id))

    await asyncio.gather(*map(delete, ids))
