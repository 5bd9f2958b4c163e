"""Stores the lived-in server in running leaders, whichever stores they have."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence

from hearth.actions.users.auth.passwords import hash_password
from hearth.core.messages.log import LogEntry
from hearth.runtime.runtime import Runtime
from perf.support.year_dataset import CHUNK, finish_consumers
from tests.support.harness import PASSWORD
from tests.support.lived_in.content import Content
from tests.support.lived_in.model import SEED, LivedIn, Shape


async def fill(leaders: Sequence[Runtime], shape: Shape, seed: int = SEED) -> LivedIn:
    """Add the lived-in server as of the leaders' clock, and leave no background work pending."""
    now_ms = int(leaders[0].clock.wall() * 1000)
    content = Content(shape, now_ms, await hash_password(PASSWORD), seed)
    await leaders[0].metadata.commit(content.rows, [])
    for start in range(0, len(content.entries), CHUNK):
        by_aggregate = defaultdict[int, list[LogEntry]](list)
        for entry in content.entries[start : start + CHUNK]:
            by_aggregate[entry.aggregate_id].append(entry)
        stored: list[asyncio.Future[None]] = []
        for aggregate_id, entries in by_aggregate.items():
            leader = next(leader for leader in leaders if leader.leads(aggregate_id))
            aggregate = await leader.load_aggregate(aggregate_id)
            await leader.log.load_heads({entry.channel_id for entry in entries})
            await leader.log.preload(aggregate_id, {(item.channel_id, item.id) for item in entries})
            stored += [leader.append(aggregate, entry) for entry in entries]
        await asyncio.gather(*stored)
    for leader in leaders:
        await finish_consumers(leader)
    return content.manifest
