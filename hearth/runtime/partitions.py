"""Tracks the partitions that this process leads, and tells features when they change."""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Sequence, Set
from contextlib import asynccontextmanager

from hearth.core.cluster.partitions import (
    COORDINATOR_PARTITION,
    PARTITIONS,
    PartitionGrant,
    partition_of,
)
from hearth.core.errors import SHUTTING_DOWN, ApiError


class NotLeaderError(ApiError):
    """This process tried to change an aggregate that it does not lead.

    Work that outlasts a handover ends this way. At any other time it is a bug.
    """

    def __init__(self, aggregate_id: int) -> None:
        super().__init__(SHUTTING_DOWN, {"retry_after": 1}, {"Retry-After": "1"})
        self.args = (f"this process does not lead aggregate {aggregate_id}",)


class LedPartitions:
    """The partitions of one process. Outside a cluster, the leader has all of them for life.

    A partition is acquired in this order: its journal opens, `acquiring` hooks run, it enters
    `epochs`, and `acquired` hooks run. It is released in this order: it enters `draining`, running
    calls finish, `releasing` hooks run, it leaves `epochs`, pending writes are stored and
    published, its aggregates are evicted, and `released` hooks run.
    """

    def __init__(self, partitions: Iterable[int] = ()) -> None:
        self.epochs = dict.fromkeys(partitions, 0)
        """The epoch of each partition that this process may change."""
        self.draining: set[int] = set()
        """Partitions that accept no more calls from other processes."""
        self.calls = [0] * PARTITIONS
        """How many calls are running, by partition."""
        self.writes = [0] * PARTITIONS
        """How many commits and log entries are unfinished, by partition."""
        self.lock_holders: dict[asyncio.Timeout, int] = {}
        """The partition of each call that holds an aggregate's lock, by the call's deadline."""
        self.rejected_writes = 0
        """How often `NotLeaderError` was raised."""
        self.acquiring: list[Callable[[Sequence[PartitionGrant]], Awaitable[None]]] = []
        """Hooks that recover from the previous leader, before anything is served."""
        self.acquired: list[Callable[[Set[int]], None]] = []
        """Hooks that wake jobs and timers."""
        self.releasing: list[Callable[[Set[int]], Awaitable[None]]] = []
        """Hooks that stop jobs and flush buffers. They may still write."""
        self.released: list[Callable[[Set[int]], None]] = []
        """Hooks that drop cached state."""
        self.coordinating = asyncio.Event()
        """Set once this process is the coordinator, which it remains until it exits."""
        if COORDINATOR_PARTITION in self.epochs:
            self.coordinating.set()

    @property
    def has_all(self) -> bool:
        """Whether no other process leads anything."""
        return len(self.epochs) == PARTITIONS

    def leads(self, aggregate_id: int) -> bool:
        """Return whether this process may change an aggregate."""
        return partition_of(aggregate_id) in self.epochs

    def reject(self, aggregate_id: int) -> NotLeaderError:
        """Count a change that this process may not make, and return its error."""
        self.rejected_writes += 1
        return NotLeaderError(aggregate_id)

    @asynccontextmanager
    async def holding_lock(self, aggregate_id: int) -> AsyncGenerator[None]:
        """Make a handover wait for the block, or interrupt it with `NotLeaderError`.

        Otherwise the next leader would grant the same lock.
        """
        deadline = asyncio.timeout(None)
        self.lock_holders[deadline] = partition_of(aggregate_id)
        try:
            async with deadline:
                yield
        except TimeoutError:
            if deadline.expired():
                raise self.reject(aggregate_id) from None
            raise
        finally:
            del self.lock_holders[deadline]

    async def acquire(self, grants: Sequence[PartitionGrant]) -> None:
        """Start leading partitions whose journals are open."""
        for recover in self.acquiring:
            await recover(grants)
        epochs = {grant.partition: grant.epoch for grant in grants}
        self.epochs |= epochs
        if COORDINATOR_PARTITION in epochs:
            self.coordinating.set()
        for notify in self.acquired:
            notify(epochs.keys())
