"""Keeps the positions of user topics in SQL, for when a leader dies along with the broker."""

from collections.abc import Mapping, Sequence

from hearth.core.outbox import StreamPosition
from hearth.core.ports.broker import Broker, Position
from hearth.net.cluster.bus.publisher import Publisher
from hearth.net.cluster.bus.records import user_topic
from hearth.runtime.runtime import Runtime


async def confirm_published(
    runtime: Runtime, publisher: Publisher, broker: Broker, user_ids: Sequence[int]
) -> list[StreamPosition]:
    """Wait until the broker has all records, and return the ends of these users' topics."""
    await publisher.flush()
    ends = await broker.positions([*map(user_topic, user_ids)]) if user_ids else []
    now_ms = runtime.wall_ms()
    return [
        StreamPosition(user_id=id, generation=end.generation, last_offset=end.offset, at_ms=now_ms)
        for id, end in zip(user_ids, ends, strict=True)
        if end.offset
    ]


async def find_users_behind(runtime: Runtime, read: Mapping[int, Position]) -> set[int]:
    """Return the users whose lost topics had a stored change after what this worker has `read`."""
    return {
        row.user_id
        for row in await runtime.metadata.stream_positions(read.keys())
        if row.generation == read[row.user_id].generation
        and row.last_offset > read[row.user_id].offset
    }
