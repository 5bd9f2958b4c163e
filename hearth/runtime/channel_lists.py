"""Reads what a request's list of channels needs in batches. Each check would read its own rows."""

import asyncio
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress

from hearth.core.batches import batched
from hearth.core.errors import ApiError
from hearth.runtime.runtime import Runtime

READ_BATCH_SIZE = 250
"""Channels or archived threads per query."""


async def locate_channels(runtime: Runtime, channel_ids: Collection[int]) -> None:
    """Cache the aggregates' IDs of some channels. Lookups that start together share a query."""
    unknown = {id for id in channel_ids if runtime.cached_aggregate_id_of(id) is None}
    for batch in batched(unknown, READ_BATCH_SIZE):
        await asyncio.gather(*map(runtime.aggregate_id_of, batch), return_exceptions=True)


async def load_channels(runtime: Runtime, channel_ids: Collection[int]) -> None:
    """Locate channels, and load the DMs, guilds and archived threads that this process leads.

    Errors are left to the check of each channel, which meets them again.
    """
    await locate_channels(runtime, channel_ids)
    by_aggregate = defaultdict[int, list[int]](list)
    for channel_id in channel_ids:
        aggregate_id = runtime.cached_aggregate_id_of(channel_id)
        if aggregate_id and runtime.leads(aggregate_id):
            by_aggregate[aggregate_id].append(channel_id)
    with suppress(ApiError):
        await runtime.load_aggregates(by_aggregate)
    for aggregate_id, own_ids in by_aggregate.items():
        if len(own_ids) > 1 and runtime.leads(aggregate_id):
            with suppress(ApiError):
                aggregate = await runtime.load_aggregate(aggregate_id)
                for batch in batched(own_ids, READ_BATCH_SIZE):
                    await runtime.archived_threads.load(aggregate, *batch)
