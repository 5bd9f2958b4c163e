"""Finds the entries that a broker has lost, so that their topics can carry on.

Leaders resend them from memory. If a leader is gone too, as always when the broker was in its
memory, the stores make up for its entries.
"""

import asyncio
import heapq
import logging
import time
from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Mapping, Set
from math import inf

import msgspec
from msgspec import Struct

from hearth.core.cluster.partitions import PartitionMap, partition_of
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Broker, Position, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.publisher import Publisher, bus_unavailable
from hearth.net.cluster.bus.records import AGGREGATE, BROADCAST, Entry, decode_entry
from hearth.net.cluster.bus.sent_log import LostStream, SentEntries
from hearth.net.cluster.bus.subscriber import Gap, MissedEntries
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.cluster.router import Router
from hearth.net.workers.connection import FrameKind

logger = logging.getLogger(__name__)

REQUEST_TIMEOUT_S = 5.0

MAX_SILENCE_S = 15.0
"""How long topics wait for a leader to answer or to lose its lease. Then they report a loss."""

MAX_MAPS = 64

Recover = Callable[[Mapping[Topic, Gap]], Awaitable[Set[Topic]]]
"""Makes up for unknown entries from the stores, and returns the topics where that failed."""


class ResendRequest(Struct, array_like=True):
    """Asks a leader for lost entries. The caller has chosen the leaders by `map_version`."""

    map_version: int
    streams: list[LostStream]


async def resend(broker: Broker, publisher: Publisher, map_version: int, payload: bytes) -> bytes:
    """Answer a `ResendRequest`. Raises a 503 while more entries may go to the lost streams."""
    request = msgspec.msgpack.decode(payload, type=ResendRequest)
    # A replaced primary can still accept entries. A partition's topics share a server.
    samples = {partition_of(each.topic.id): each for each in request.streams}.values()
    positions = await broker.positions([each.topic for each in samples])
    is_shared = [each.generation for each in positions] == [each.generation for each in samples]
    if not is_shared or request.map_version < map_version:
        raise bus_unavailable()
    try:
        async with asyncio.timeout(REQUEST_TIMEOUT_S):
            await publisher.flush()
    except TimeoutError:
        raise bus_unavailable() from None
    return msgspec.msgpack.encode(publisher.sent.find(request.streams))


class StreamRepair:
    """Repairs one process's topics. `is_durable` says whether the broker outlives the leaders."""

    def __init__(
        self, router: Router, discovery: Discovery, recover: Recover, *, is_durable: bool
    ) -> None:
        self._router, self._discovery = router, discovery
        self._recover, self._is_durable = recover, is_durable
        self._maps = deque[tuple[float, PartitionMap]](maxlen=MAX_MAPS)
        """The latest maps, each with the time of its arrival."""
        self._maps.append((-inf, discovery.view.partitions))
        self._silences: dict[int, tuple[float, float]] = {}
        """When each leader first and last failed to answer."""
        discovery.hooks.append(self._on_view_changed)

    def _on_view_changed(self) -> None:
        if (current := self._discovery.view.partitions).version != self._maps[-1][1].version:
            self._maps.append((time.monotonic(), current))

    async def repair(self, gaps: Mapping[Topic, Gap]) -> dict[Topic, MissedEntries]:
        """Return the entries of the topics that can carry on. Raises `StorageUnavailableError`."""
        missed: dict[Topic, MissedEntries] = {topic: [] for topic in gaps}
        try:
            missed, incomplete = await self._collect(gaps) if self._is_durable else (missed, gaps)
            if unknown := {topic: gaps[topic] for topic in incomplete if topic in missed}:
                for topic in await self._recover(unknown):
                    del missed[topic]
        except (ApiError, TimeoutError) as error:
            raise StorageUnavailableError("A leader is not ready.", "no leader", 1) from error
        logger.info(
            "broker lost streams topics=%d repaired=%d resent_entries=%d",
            len(gaps),
            len(missed),
            sum(map(len, missed.values())),
        )
        return missed

    async def _collect(
        self, gaps: Mapping[Topic, Gap]
    ) -> tuple[dict[Topic, MissedEntries], set[Topic]]:
        """Return the resent entries, and the topics that need the stores as well."""
        by_leader, incomplete = defaultdict[int, list[Topic]](list), set[Topic]()
        answers: dict[Topic, list[SentEntries | None]] = {
            topic: [] for topic, gap in gaps.items() if gap.since >= self._maps[0][0]
        }
        for topic in answers:
            for holder_id in self._publishers(topic, gaps[topic].since):
                if holder_id in self._router.links:
                    by_leader[holder_id].append(topic)
                else:
                    incomplete.add(topic)
        version = self._discovery.view.partitions.version
        requests = (self._ask(id, version, topics, gaps) for id, topics in by_leader.items())
        results = await asyncio.gather(*requests, return_exceptions=True)
        for topics, result in zip(by_leader.values(), results, strict=True):
            if isinstance(result, BaseException):
                raise result
            for topic, sent in zip(topics, result, strict=True):
                answers[topic].append(sent)
        missed: dict[Topic, MissedEntries] = {}
        for topic, parts in answers.items():
            gap = gaps[topic]
            if (entries := _merge(gap, parts)) is None:
                continue
            if topic.kind == AGGREGATE:
                entries.sort(key=lambda each: each[1].records[0].sequence)
            elif any(position.generation != gap.after.generation for position, _ in entries):
                # Nothing orders the entries of two lost generations.
                if topic != BROADCAST:
                    continue
                incomplete.add(topic)
            missed[topic] = entries
        return missed, incomplete

    def _publishers(self, topic: Topic, since: float) -> set[int]:
        """Return the other leaders that may have published on a topic since a time."""
        holder_ids: set[int] = set()
        for arrived_at, partitions in reversed(self._maps):
            if topic.kind == AGGREGATE:
                holder_ids.add(partitions.holders[partition_of(topic.id)])
            else:
                holder_ids.update(partitions.leaders)
            if arrived_at <= since:
                break
        local = self._router.local
        return holder_ids - {0, 0 if local is None else local.holder_id}

    async def _ask(
        self, holder_id: int, map_version: int, topics: list[Topic], gaps: Mapping[Topic, Gap]
    ) -> list[SentEntries | None]:
        now = time.monotonic()
        first, last = self._silences.get(holder_id, (now, now))
        if now - last > MAX_SILENCE_S:
            first = now
        elif last - first > MAX_SILENCE_S:
            return [None] * len(topics)
        answered_by = now + REQUEST_TIMEOUT_S
        streams = [
            LostStream(topic, gap.after, gap.generation, answered_by - gap.since)
            for topic, gap in zip(topics, map(gaps.__getitem__, topics), strict=True)
        ]
        payload = msgspec.msgpack.encode(ResendRequest(map_version, streams))
        if (link := self._router.links.get(holder_id)) is None:
            raise bus_unavailable()
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_S):
                response = await self._router.request(link, FrameKind.RESEND, payload)
        except (ApiError, TimeoutError):
            self._silences[holder_id] = first, time.monotonic()
            raise
        self._silences.pop(holder_id, None)
        return msgspec.msgpack.decode(response.payload, type=list[SentEntries | None])


def _merge(gap: Gap, parts: list[SentEntries | None]) -> MissedEntries | None:
    """Return the leaders' undelivered entries in stream order, or None if some are unknown."""

    def order(sent: tuple[Position, bytes]) -> tuple[bool, int]:
        return sent[0].generation != gap.after.generation, sent[0].offset

    entries: list[tuple[Position, Entry]] = []
    for position, data in heapq.merge(*filter(None, parts), key=order):
        if (entry := decode_entry(data)) is None:
            return None
        if entry.batch > gap.batches.get(entry.producer, 0):
            entries.append((position, entry))
    return None if None in parts else entries
