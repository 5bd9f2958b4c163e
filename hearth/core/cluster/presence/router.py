"""A relay without its sockets: routes between the node's processes and the homes of their topics.

A partition's home is the living relay with the highest hash for it, so a node that comes or goes
moves only its own share. Homes hand nothing over: the processes send their part again.
"""

import struct
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import lru_cache
from hashlib import shake_128
from typing import Generic

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.nodes import RandomSource
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.presence import home
from hearth.core.cluster.presence.gossip import Link, PresenceGossip, PresenceMessage
from hearth.core.cluster.presence.records import (
    Delivery,
    Departure,
    RelayNotice,
    Request,
    Row,
    Withdrawal,
    topic_partition,
)

MAX_MESSAGES_PER_S = 1000
"""Limits the writes to all peers together, so batches get longer as the cluster grows."""

MIN_FLUSH_INTERVAL_S = 0.005


class RelayBatch(Struct, array_like=True):
    """One relay's items for another, each with the process that it is from or for."""

    requests: list[tuple[int, Request | Departure]] = []
    deliveries: list[tuple[int, Delivery]] = []


_encode = msgspec.msgpack.Encoder().encode
_decode_batch = msgspec.msgpack.Decoder(RelayBatch).decode


@lru_cache(maxsize=1)
def assign_homes(nodes: frozenset[int]) -> list[int]:
    """Return the home of each partition."""
    ordered, scores = sorted(nodes), struct.Struct(f">{PARTITIONS}I")
    rows = [scores.unpack(shake_128(node.to_bytes(8)).digest(scores.size)) for node in ordered]
    return [ordered[column.index(max(column))] for column in zip(*rows, strict=True)]


class PresenceRouter(Generic[Link]):
    """Call `flush` soon after anything else, at most once per `flush_interval_s`."""

    def __init__(
        self, node: int, random: RandomSource, transmit: Callable[[Link, PresenceMessage], None]
    ) -> None:
        self._node = node
        self.gossip = PresenceGossip(node, random, transmit, self._on_batch, self._on_reset)
        self.home = home.TopicHome(self._send_delivery)
        self.home.own(range(PARTITIONS))
        self._homes, self._assigned = [node] * PARTITIONS, 0
        self._outbox = defaultdict[int, RelayBatch](RelayBatch)
        self._notices: dict[int, RelayNotice] = {}
        """The next notice for each attached process."""
        self._status = self._sent_status = 0, 0

    @property
    def flush_interval_s(self) -> float:
        """The batching window."""
        return max(MIN_FLUSH_INTERVAL_S, len(self.gossip.live) / MAX_MESSAGES_PER_S)

    def attach(self, process: int) -> None:
        """Start serving a local process."""
        self._notices[process] = RelayNotice(resend={*range(PARTITIONS)})

    def detach(self, process: int, silent_s: float = 0.0) -> None:
        """Stop serving a process. Its rows expire unless it returns."""
        del self._notices[process]
        for node in (self._node, *self.gossip.live):
            self._send_request(node, process, Departure(home.GRACE_S - silent_s))

    def submit(self, process: int, requests: Sequence[Request]) -> None:
        """Pass an attached process's requests to their homes."""
        homes = self._homes
        for request in requests:
            if not isinstance(request, Row | Withdrawal):
                self._send_request(homes[topic_partition(request.topic)], process, request)
                continue
            shares: dict[int, list[int]] = {}
            for topic in request.topics:
                shares.setdefault(homes[topic % PARTITIONS], []).append(topic)
            for node, topics in shares.items():
                self._send_request(node, process, replace(request, topics=topics))

    def tick(self, elapsed_s: float, wall: float, links: Sequence[Link]) -> None:
        """Run a round of gossip, and expire rows."""
        if elapsed_s > home.GRACE_S:
            # Rows from before a freeze would revive users whom the other homes have expired.
            self.home = home.TopicHome(self._send_delivery)
            self.home.tick(self.gossip.uptime_s)
            self.home.own(self._partitions_of(self._node))
            self._on_reset(self._node, 0.0)
            self.gossip.reset_streams()
        people, peers = self.home.count_people(), self.gossip.live.values()
        self.gossip.tick(elapsed_s, wall, links, people)
        self.home.tick(self.gossip.uptime_s)
        skew_s = max((peer.skew_s for peer in peers), default=0)
        self._status = people + sum(peer.people for peer in peers), skew_s

    def flush(self) -> dict[int, RelayNotice]:
        """Send the pending batches, and return the notices for local processes."""
        if self._assigned != self.gossip.changes:
            self._assigned = self.gossip.changes
            self._reassign()
        for node, batch in self._outbox.items():
            if node in self.gossip.live:
                self.gossip.send(node, _encode(batch))
        self._outbox.clear()
        is_news, self._sent_status = self._status != self._sent_status, self._status
        due = {i: n for i, n in self._notices.items() if n.deliveries or n.resend or is_news}
        for process, notice in due.items():
            notice.people, notice.skew_s = self._status
            self._notices[process] = RelayNotice()
        return due

    def _reassign(self) -> None:
        before, self._homes = self._homes, assign_homes(frozenset([self._node, *self.gossip.live]))
        moved: dict[int, list[int]] = {}
        for partition, (old, new) in enumerate(zip(before, self._homes, strict=True)):
            if old != new:
                moved.setdefault(old, []).append(partition)
        self.home.own(self._partitions_of(self._node))
        for old, partitions in moved.items():
            for process, notice in self._notices.items():
                self._send_request(old, process, Departure(home.GRACE_S, frozenset(partitions)))
                notice.resend.update(partitions)

    def _partitions_of(self, node: int) -> list[int]:
        return [partition for partition, other in enumerate(self._homes) if other == node]

    def _on_reset(self, node: int, silent_s: float) -> None:
        self._outbox.pop(node, None)
        self.home.drop_node(node, home.GRACE_S - silent_s)
        partitions = self._partitions_of(node)
        for notice in self._notices.values():
            notice.resend.update(partitions)

    def _send_request(self, node: int, process: int, request: Request | Departure) -> None:
        if node == self._node:
            self.home.handle(node, process, request)
        else:
            self._outbox[node].requests.append((process, request))

    def _send_delivery(self, node: int, process: int, delivery: Delivery) -> None:
        if node == self._node:
            self._deliver(node, process, delivery)
        else:
            self._outbox[node].deliveries.append((process, delivery))

    def _on_batch(self, node: int, data: bytes) -> None:
        batch = _decode_batch(data)
        for process, request in batch.requests:
            self.home.handle(node, process, request)
        for process, delivery in batch.deliveries:
            self._deliver(node, process, delivery)

    def _deliver(self, node: int, process: int, delivery: Delivery) -> None:
        """Queue a delivery, unless it is from a former home, which would never correct it."""
        if (notice := self._notices.get(process)) is None:
            return
        if isinstance(delivery, Row | Withdrawal):
            if topics := [i for i in delivery.topics if self._homes[i % PARTITIONS] == node]:
                notice.deliveries.append(replace(delivery, topics=topics))
        elif self._homes[topic_partition(delivery.topic)] == node:
            notice.deliveries.append(delivery)
