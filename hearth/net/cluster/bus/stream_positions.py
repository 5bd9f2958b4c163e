"""Keeps the positions of user topics in SQL, for when a leader dies along with the broker."""

import time
from collections.abc import Mapping, Sequence

from hearth.core.outbox import StreamPosition
from hearth.core.ports.broker import Broker
from hearth.net.cluster.bus.publisher import Publisher
from hearth.net.cluster.bus.records import user_topic
from hearth.net.cluster.bus.subscriber import Gap
from hearth.runtime.runtime import Runtime

MAX_CLOCK_SKEW_S = 30.0
"""Nodes whose clocks differ by more reject each other's gossip."""


async def confirm_published(
    runtime: Runtime, publisher: Publisher, broker: Broker, user_ids: Sequence[int]
) -> list[StreamPosition]:
    """Wait until the broker has all records, and return the ends of these users' topics."""
    await publisher.flush()
    topics = {*map(user_topic, user_ids)}
    ends = publisher.sent.ends(topics)  # The broker may have lost these entries already.
    if others := [*topics.difference(topic for topic, _ in ends)]:
        for topic, end in zip(others, await broker.positions(others), strict=True):
            ends[topic, end.generation] = end.offset
    now_ms = runtime.wall_ms()
    return [
        StreamPosition(user_id=topic.id, generation=generation, last_offset=offset, at_ms=now_ms)
        for (topic, generation), offset in sorted(ends.items())  # The order prevents deadlocks.
        if offset
    ]


async def find_users_behind(runtime: Runtime, gaps: Mapping[int, Gap]) -> set[int]:
    """Return the users who have a stored change in the gap of their topic."""

    def is_missed(row: StreamPosition, gap: Gap) -> bool:
        if row.generation == gap.after.generation:
            return row.last_offset > gap.after.offset
        # A whole generation can come and go within the gap.
        age_s = (runtime.wall_ms() - row.at_ms) / 1000
        is_recent = age_s < time.monotonic() - gap.since + MAX_CLOCK_SKEW_S
        return is_recent and row.generation not in (gap.generation, *gap.repaired)

    rows = await runtime.metadata.stream_positions(gaps.keys())
    return {row.user_id for row in rows if is_missed(row, gaps[row.user_id])}
