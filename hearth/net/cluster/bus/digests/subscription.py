"""A subscription that receives the digests of paused topics in place of their entries."""

import time
from collections.abc import Callable, Sequence
from math import inf

from hearth.core.ports.broker import Broker, OnEntry, Position, Topic
from hearth.net.cluster.bus.records import DIGEST, aggregate_topic, digest_topic

SILENCE_S = 60.0
"""After this long without a digest, a paused topic is checked for a lost one."""


class PausableSubscription:
    """Implements the `Subscription` port. Positions and resets are always those of real topics."""

    def __init__(
        self, broker: Broker, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> None:
        self._broker, self._on_reset = broker, on_reset
        self._inner = broker.subscription(on_entry, self._reset)
        self.paused: dict[Topic, float] = {}
        """When each was last heard from. A change takes effect at the topic's next `subscribe`."""
        self._replaced: set[Topic] = set()

    def is_digesting(self, topic: Topic) -> bool:
        """Return whether a topic lags on purpose, and its digests are arriving."""
        return time.monotonic() - self.paused.get(topic, -inf) < SILENCE_S

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        digests = {topic: digest_topic(topic.id) for topic in topics if topic in self.paused}
        self._leave_digests([topic for topic in topics if topic not in digests])
        if not digests:
            return await self._inner.subscribe(topics)
        if newly_paused := digests.keys() - self._replaced:
            self._inner.unsubscribe([*newly_paused])
        try:
            await self._inner.subscribe([digests.get(topic, topic) for topic in topics])
        finally:
            self._replaced.update(digests)
        return await self._broker.positions(topics)

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        for topic in topics:
            self.paused.pop(topic, None)
        self._leave_digests(topics)
        self._inner.unsubscribe(topics)

    async def ping(self) -> None:
        await self._inner.ping()

    async def close(self) -> None:
        await self._inner.close()

    def _leave_digests(self, topics: Sequence[Topic]) -> None:
        if replaced := self._replaced.intersection(topics):
            self._replaced -= replaced
            self._inner.unsubscribe([digest_topic(topic.id) for topic in replaced])

    def _reset(self, topics: Sequence[Topic]) -> None:
        self._on_reset([aggregate_topic(t.id) if t.kind == DIGEST else t for t in topics])
