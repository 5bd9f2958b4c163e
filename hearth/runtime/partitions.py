"""Tracks the partitions that this process leads, and tells features when they change."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence, Set

from hearth.core.cluster.partitions import (
    COORDINATOR_PARTITION,
    PARTITIONS,
    PartitionGrant,
    partition_of,
)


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
