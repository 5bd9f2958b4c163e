"""In a worker: pauses the topics of guilds that nobody here looks at, and applies their digests.

A paused replica only lags. A digest lets it skip entries that no session needs, and in any doubt
it reads them from the stream, so a lost or late digest never costs an event.
"""

import time
from collections import Counter
from collections.abc import Iterable, Set
from contextlib import suppress

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Position, Topic
from hearth.net.cluster.bus.records import (
    Digest,
    Entry,
    HeadsChanged,
    aggregate_topic,
    decode_entry,
)
from hearth.net.cluster.bus.replicas import Replica, ReplicaFeed
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.gateway.hub import Hub


class DigestReader:
    """Implements `GuildFeed` for `hub`."""

    def __init__(
        self, hub: Hub, subscriber: Subscriber, replicas: ReplicaFeed, discovery: Discovery
    ) -> None:
        self._hub, self._subscriber, self._replicas = hub, subscriber, replicas
        self._discovery, self._paused = discovery, subscriber.paused
        self._waking = Counter[Topic]()
        hub.feed = self
        subscriber.on_digest = self._on_digest
        replicas.on_digested_entry = self._on_full_entry

    def wake(self, guild_ids: Iterable[int]) -> None:
        if paused := [i for i in guild_ids if aggregate_topic(i) in self._paused]:
            self._hub.runtime.tasks.start(self.catch_up(paused), name="follow")

    async def catch_up(self, guild_ids: Iterable[int]) -> None:
        topics = [*map(aggregate_topic, guild_ids)]
        if lagging := [t for t in topics if self._paused.pop(t, None) or t in self._waking]:
            self._subscriber.sync_soon(lagging)
            self._waking.update(topics)
            try:
                with suppress(ApiError):  # The subscriber keeps trying.
                    await self._subscriber.sync(lagging)
            finally:
                self._waking -= Counter(topics)

    def on_leader_change(self, partitions: Set[int]) -> None:
        """Stop waiting for digests that are lost."""
        self.wake(replica.id for replica in self._replicas.in_partitions(partitions))

    def _on_full_entry(self, replica: Replica, entry: Entry) -> None:
        topic, guild = aggregate_topic(replica.id), self._hub.guilds.get(replica.id)
        if topic in self._paused:
            if any(type(record) is HeadsChanged for record in entry.records):
                replica.seen_message_id = replica.newest_message_id
        elif (
            (guild is None or self._hub.focus.is_in_background(guild))
            and topic not in self._waking
            and replica.epoch >= self._discovery.view.partitions.epochs[partition_of(replica.id)]
        ):
            replica.seen_message_id = replica.newest_message_id
            self._paused[topic] = time.monotonic()
            self._subscriber.sync_soon([topic])

    def _on_digest(self, guild_id: int, data: bytes) -> None:
        topic, entry = aggregate_topic(guild_id), decode_entry(data)
        if topic in self._paused:
            self._paused[topic] = time.monotonic()
            if entry is None or not all(
                isinstance(record, Digest) and self._apply(topic, record)
                for record in entry.records
            ):
                self._subscriber.sync_soon([topic])

    def _apply(self, topic: Topic, digest: Digest) -> bool:
        """Move a replica past a digest's entries. Return False if it has to read them."""
        replica, at = self._replicas.followed.get(topic.id), self._subscriber.position(topic)
        if replica is None or replica.held is not None or at is None:
            return False
        if at.generation != digest.after.generation or at < digest.after:
            return False
        if at < digest.last:
            guild, focus = self._hub.guilds.get(replica.id), self._hub.focus
            if guild is not None:
                is_edit_needed = 0 < digest.oldest_edited_id <= replica.seen_message_id
                if is_edit_needed or not focus.skip(
                    guild, digest.channels, digest.user_ids, digest.role_ids
                ):
                    return False
            heads = HeadsChanged(digest.sequence, [*digest.heads.values()])
            self._subscriber.advance(topic, digest.last, Entry(digest.row, [heads]))
        if digest.next_entry and at <= digest.last:
            position = Position(at.generation, digest.last.offset + 1)
            self._subscriber.advance(topic, position, decode_entry(digest.next_entry))
        return True
