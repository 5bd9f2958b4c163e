"""The broker in memory, which the coordinator hosts in a cluster without Valkey."""

import secrets
from collections import OrderedDict, deque
from collections.abc import Callable, Mapping, Sequence
from itertools import islice

from msgspec import Struct

from hearth.core.caches import BoundedDict
from hearth.core.cluster.partitions import partition_of
from hearth.core.ports.broker import (
    POSITION_TTL_S,
    RETENTION_S,
    Increment,
    OnEntry,
    Position,
    Publication,
    Topic,
)
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.clock import Clock

MAX_BYTES = 64 << 20
"""The budget for all entries, and again for all values. The oldest are evicted first."""

MAX_DUMPED_BYTES = 8 << 20
"""The budget for the entries in a dump, which a handover has to wait for."""

_OVERHEAD_BYTES = 200
"""The approximate memory of an empty entry or value."""

_MAX_PRODUCERS = 10_000


class BrokerDump(Struct):
    """The content of a broker. Expiries are in Unix time."""

    positions: list[tuple[Topic, Position, float]]
    entries: list[tuple[Topic, int, bytes, float]]
    values: list[tuple[str, bytes, bytes, float]]
    sequences: dict[int, int]


class _Stream:
    __slots__ = ("entries", "expires", "position")

    def __init__(self) -> None:
        self.position = Position(secrets.randbits(51) + 1, 0)
        self.entries: dict[int, bytes] = {}
        self.expires = 0.0


class MemoryBroker:
    """Implements the `Broker` port. Entries are delivered before `publish` returns."""

    def __init__(self, clock: Clock, max_bytes: int = MAX_BYTES) -> None:
        self._clock = clock
        self._max_bytes = max_bytes
        self._streams: OrderedDict[Topic, _Stream] = OrderedDict()
        self._retained: deque[tuple[float, _Stream, int]] = deque()
        """The expiry, stream and offset of each entry, oldest first."""
        self._entry_bytes = 0
        self._epochs: dict[int, int] = {}
        self._sequences = BoundedDict[int, int](_MAX_PRODUCERS)
        self._values: OrderedDict[tuple[str, bytes], tuple[bytes, float]] = OrderedDict()
        self._value_bytes = 0
        self.subscribers: dict[Topic, set[MemorySubscription]] = {}

    async def publish(
        self, producer: int, sequence: int, entries: Sequence[Publication]
    ) -> list[Position | None]:
        last = self._sequences.get(producer, 0)
        self._sequences[producer] = max(last, sequence)
        now = self._expire()
        positions: list[Position | None] = []
        for topic, epoch, data in entries:
            if epoch:
                partition = partition_of(topic.id)
                if epoch < self._epochs.get(partition, 0):
                    positions.append(None)
                    continue
                self._epochs[partition] = epoch
            stream = self._touch(topic, now)
            if sequence > last:
                generation, offset = stream.position
                stream.position = Position(generation, offset + 1)
                self._retain(stream, offset + 1, data, now + RETENTION_S)
                for subscriber in tuple(self.subscribers.get(topic, ())):
                    subscriber.on_entry(topic, stream.position, data)
            positions.append(stream.position)
        return positions

    async def fence(self, epochs: Mapping[int, int]) -> None:
        self._epochs |= epochs

    async def positions(self, topics: Sequence[Topic]) -> list[Position]:
        now = self._expire()
        return [self._touch(topic, now).position for topic in topics]

    async def read(self, topic: Topic, after: Position, limit: int = 256) -> list[bytes] | None:
        stream = self._touch(topic, self._expire())
        generation, last = stream.position
        if generation != after.generation:
            return None
        if after.offset != last and after.offset + 1 not in stream.entries:
            return None
        return [stream.entries[n] for n in islice(range(after.offset + 1, last + 1), limit)]

    def subscription(
        self, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> "MemorySubscription":
        return MemorySubscription(self, on_entry, on_reset)

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        return [self._get(group, name) for name in names]

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        for entry in values:
            self._put(group, entry)

    async def compare_and_set(self, group: str, expected: bytes | None, new: CacheEntry) -> bool:
        if self._get(group, new.name) != expected:
            return False
        self._put(group, new)
        return True

    async def increment(self, group: str, increments: Sequence[Increment]) -> list[int]:
        totals: list[int] = []
        for name, amount, ttl_s in increments:
            old = self._get(group, name)
            left_s = ttl_s if old is None else self._values[group, name][1] - self._clock.now()
            totals.append(int(old or 0) + amount)
            self._put(group, CacheEntry(name, b"%d" % totals[-1], left_s))
        return totals

    async def close(self) -> None:
        pass

    def dump(self) -> BrokerDump:
        """Return the values and the newest entries, for a successor to `load`. Call this last."""
        self._max_bytes = min(self._max_bytes, MAX_DUMPED_BYTES)
        offset_s = self._clock.wall() - self._expire()
        topics = {stream: topic for topic, stream in self._streams.items()}
        return BrokerDump(
            [(topic, each.position, each.expires + offset_s) for each, topic in topics.items()],
            [(topics[each], n, each.entries[n], at + offset_s) for at, each, n in self._retained],
            [(*key, value, at + offset_s) for key, (value, at) in self._values.items()],
            self._sequences,
        )

    def load(self, dump: BrokerDump) -> None:
        """Replace the content."""
        self.clear()
        now, wall = self._clock.now(), self._clock.wall()
        for topic, position, expires in dump.positions:
            stream = self._touch(topic, now)
            stream.position, stream.expires = position, now + expires - wall
        for topic, offset, data, expires in dump.entries:
            self._retain(self._streams[topic], offset, data, now + expires - wall)
        for group, name, value, expires in dump.values:
            self._put(group, CacheEntry(name, value, expires - wall))
        self._sequences |= dump.sequences

    def clear(self) -> None:
        """Lose everything, as a restarted server does."""
        for table in self._streams, self._retained, self._epochs, self._sequences, self._values:
            table.clear()
        self._entry_bytes = self._value_bytes = 0
        for subscriber in {each for group in self.subscribers.values() for each in group}:
            subscriber.reset()

    def _retain(self, stream: _Stream, offset: int, data: bytes, expires: float) -> None:
        stream.entries[offset] = data
        self._retained.append((expires, stream, offset))
        self._entry_bytes += len(data) + _OVERHEAD_BYTES

    def _touch(self, topic: Topic, now: float) -> _Stream:
        stream = self._streams[topic] = self._streams.pop(topic, None) or _Stream()
        stream.expires = now + POSITION_TTL_S
        return stream

    def _expire(self) -> float:
        """Drop old entries and idle streams, and return the time."""
        now, retained, streams = self._clock.now(), self._retained, self._streams
        while retained and (retained[0][0] <= now or self._entry_bytes > self._max_bytes):
            _, stream, offset = retained.popleft()
            self._entry_bytes -= len(stream.entries.pop(offset)) + _OVERHEAD_BYTES
        while streams and next(iter(streams.values())).expires <= now:
            streams.popitem(last=False)
        return now

    def _get(self, group: str, name: bytes) -> bytes | None:
        found = self._values.get((group, name))
        return found[0] if found is not None and self._clock.now() < found[1] else None

    def _put(self, group: str, entry: CacheEntry) -> None:
        now, values = self._clock.now(), self._values
        if (old := values.pop((group, entry.name), None)) is not None:
            self._value_bytes -= len(old[0]) + _OVERHEAD_BYTES
        if entry.ttl_s > 0:
            values[group, entry.name] = entry.value, now + entry.ttl_s
            self._value_bytes += len(entry.value) + _OVERHEAD_BYTES
        while values and (
            self._value_bytes > self._max_bytes or next(iter(values.values()))[1] <= now
        ):
            _, (value, _) = values.popitem(last=False)
            self._value_bytes -= len(value) + _OVERHEAD_BYTES


class MemorySubscription:
    """Implements the `Subscription` port."""

    def __init__(
        self, broker: MemoryBroker, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> None:
        self.on_entry = on_entry
        self._on_reset = on_reset
        self._broker = broker
        self._topics: set[Topic] = set()

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        self._topics.update(topics)
        for topic in topics:
            self._broker.subscribers.setdefault(topic, set()).add(self)
        return await self._broker.positions(topics)

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        subscribers = self._broker.subscribers
        for topic in self._topics.intersection(topics):
            self._topics.remove(topic)
            subscribers[topic].remove(self)
            if not subscribers[topic]:
                del subscribers[topic]

    async def ping(self) -> None:
        pass

    async def close(self) -> None:
        self.unsubscribe(list(self._topics))

    def reset(self) -> None:
        """Drop all topics, as a lost connection does."""
        topics = list(self._topics)
        self.unsubscribe(topics)
        self._on_reset(topics)
