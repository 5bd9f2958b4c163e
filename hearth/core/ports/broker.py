"""Interface of the broker, which carries a cluster's events and holds its short-lived state.

The broker may lose data at any time, but never silently. Each topic has a stream with consecutive
offsets, and a *generation* that changes whenever an acknowledged entry may have been lost.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, Protocol

from hearth.core.ports.cache import CacheEntry

RETENTION_S = 300.0
"""How long an entry stays readable, unless `RETENTION_BYTES` of newer entries follow it."""

RETENTION_BYTES = 32 << 20

POSITION_TTL_S = 3600.0
"""How long a topic keeps its generation after the last `publish` or `positions`."""


class Topic(NamedTuple):
    """The name of a stream. It belongs to the partition of `id`, and `kind` is a short word."""

    kind: str
    id: int


class Position(NamedTuple):
    """A place in a stream. The first entry of a generation has offset 1."""

    generation: int
    """A random positive number below 2**52. Offsets of different generations are unrelated."""
    offset: int


class Publication(NamedTuple):
    """An entry to append."""

    topic: Topic
    epoch: int
    """The producer's epoch of the topic's partition, or 0 to bypass the fence."""
    data: bytes


class Increment(NamedTuple):
    """An addition to a counter, which expires `ttl_s` seconds after it was created."""

    name: bytes
    amount: int
    ttl_s: float


OnEntry = Callable[[Topic, Position, bytes], None]


class Subscription(Protocol):
    """Receives new entries of some topics, in order within each topic."""

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        """Subscribe, and return the current positions. Idempotent.

        Every later entry is delivered, or `on_reset` is called. Entries may arrive before this
        returns, including ones up to the returned position.
        """
        ...

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        """Stop delivering the entries of these topics."""
        ...

    async def ping(self) -> None:
        """Call `on_reset` if a server was flushed, replaced or lost. Costs one request per shard.

        It doesn't notice the eviction of a single topic. The topic's next entry or position does.
        """
        ...

    async def close(self) -> None:
        """Unsubscribe from everything. Idempotent."""
        ...


class Broker(Protocol):
    """Streams and expiring values. Safe for concurrent use.

    Every coroutine here and in `Subscription`, except `close`, can raise `StorageUnavailableError`.
    A write that raises may have taken effect, in whole or in part.
    """

    async def publish(
        self, producer: int, sequence: int, entries: Sequence[Publication]
    ) -> list[Position | None]:
        """Append and deliver entries. Return their positions, or None for a fenced entry.

        `producer` is a random number. A producer has one batch in flight, and numbers its batches
        upward from 1. Repeating a batch unchanged appends nothing twice, and returns positions at
        or after the original ones. An entry is fenced if its partition has seen a greater epoch.
        """
        ...

    async def fence(self, epochs: Mapping[int, int]) -> None:
        """Set the epochs of newly acquired partitions. They may be lower, as after a restore."""
        ...

    async def positions(self, topics: Sequence[Topic]) -> list[Position]:
        """Return the position of each topic's last entry, and renew `POSITION_TTL_S`."""
        ...

    async def read(self, topic: Topic, after: Position, limit: int = 256) -> list[bytes] | None:
        """Return up to `limit` entries that directly follow a position. Only the end is empty.

        Return None if the generation has changed, or the next entry is no longer retained.
        """
        ...

    def subscription(
        self, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> Subscription:
        """Return an empty subscription. The callbacks must not raise.

        `on_reset` names topics that may have missed entries, and are no longer subscribed.
        Subscribe to them again, and `read` the difference.
        """
        ...

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        """Return values, or None for missing ones."""
        ...

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        """Store, replace or delete values."""
        ...

    async def compare_and_set(self, group: str, expected: bytes | None, new: CacheEntry) -> bool:
        """Atomically `put` a value if the current one is `expected`. Return whether it was."""
        ...

    async def increment(self, group: str, increments: Sequence[Increment]) -> list[int]:
        """Add to counters, and return their totals. Their group must hold no other values."""
        ...

    async def close(self) -> None:
        """Close the connections. Idempotent."""
        ...
