"""Closes the gap that a leader leaves when it fails between storing a change and publishing it.

Each partition has a checkpoint in the broker. A new leader fences the old one, reads the journal
from the checkpoint on, and publishes the rows that the streams lack. An in-memory broker dies with
its leader, so there the workers keep the checkpoints, and ask for what they have missed.
"""

import asyncio
import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Mapping, Sequence, Set
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from functools import partial
from typing import TypeVar

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.partitions import PartitionGrant, partition_of
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.ports.broker import RETENTION_S, Broker
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.broadcast import changed_user_ids
from hearth.net.cluster.bus.leader_bus import ClusterBus
from hearth.net.cluster.bus.publisher import bus_unavailable
from hearth.net.cluster.bus.records import (
    BROADCAST,
    Interrupted,
    Progress,
    Replayed,
    TakenOver,
    aggregate_topic,
    read_entry,
)
from hearth.net.cluster.bus.replay import annotate, find_missed, read_changes, rebuild_events
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime

T = TypeVar("T")

logger = logging.getLogger(__name__)

GROUP = "published"

SAVE_INTERVAL_S = 1.0

SAVE_TIMEOUT_S = 10.0
"""How long a commit waits for its checkpoint before it is rejected."""

CHECKPOINT_TTL_S, REFRESH_INTERVAL_S = 86_400.0, 3600.0

RETRY_DELAY_S = 0.25

PROGRESS_ROWS = 500
"""With Valkey: how often a journal's row is broadcast. A quiet guild's topic never tells it."""


class Checkpoint(Struct, array_like=True):
    """The point from which a partition's next leader looks for unpublished changes."""

    row: int
    """The journal is published at least up to this row."""
    committing: list[int]
    """Aggregates that may have an unpublished SQL transaction."""
    user_ids: list[int] | None = None
    """Users of any partition whose profile or tokens may have an unpublished change."""


class BusRecovery:
    """Keeps a leader's checkpoints. `is_durable` says whether the broker outlives the leader."""

    def __init__(
        self, runtime: Runtime, bus: ClusterBus, broker: Broker, *, is_durable: bool
    ) -> None:
        self._runtime, self._bus, self._broker = runtime, bus, broker
        self._is_durable = is_durable
        self._inherited_rows: dict[int, int] = {}
        """The last row that earlier leaders wrote, by partition."""
        self._announced_rows: dict[int, int] = {}
        self._inherited: dict[int, Checkpoint] = {}
        """Checkpoints that must not advance until their `_unpublished` records are out."""
        self._unpublished: dict[int, list[Replayed | Interrupted]] = {}
        self._lost_at: dict[int, float] = {}
        """When partitions were found to be unrecoverable."""
        self._published: dict[int, Checkpoint] = {}
        """Each partition's checkpoint without this leader's guards. It is always safe to store."""
        self._committing: list[int] = []
        self._changing_users: list[int] = []
        self._ended_guards: list[tuple[list[int], Collection[int]]] = []
        """The IDs that leave those two lists, once all records so far are published."""
        self._stored_committing: set[int] = set()
        """The aggregates that the stored checkpoints are known to name."""
        self._changed: set[int] = set()
        """The partitions whose checkpoints can advance."""
        self._unsaved: set[int] = set()
        self._advancing, self._saving = asyncio.Lock(), asyncio.Lock()
        self._wake = asyncio.Event()
        bus.on_row = self._changed.add
        runtime.on_loaded = self._on_loaded
        if is_durable:
            runtime.commit_guard, runtime.account_guard = self._guard_commit, self._guard_accounts
        partitions = runtime.partitions
        partitions.acquiring.insert(0, self._acquire)
        partitions.acquired.append(self._on_acquired)
        partitions.releasing.append(lambda released: runtime.tasks.wait("bus-replay"))
        partitions.released.append(self._on_released)

    # Checkpoints

    async def run(self) -> None:
        """Save the checkpoints that have changed, until canceled."""
        refreshed_at = time.monotonic()

        async def save() -> None:
            nonlocal refreshed_at
            if time.monotonic() - refreshed_at > REFRESH_INTERVAL_S:
                refreshed_at = time.monotonic()
                self.save_all_soon()
            await self.flush()

        await supervise(
            "bus-checkpoints", save, SAVE_INTERVAL_S, delay_s=SAVE_INTERVAL_S, wakeup=self._wake
        )

    def save_all_soon(self) -> None:
        """Rewrite all checkpoints, because the broker may have lost them."""
        self._changed.update(self._bus.rows)
        self._stored_committing.clear()

    async def flush(self) -> None:
        """Wait until the broker has all records and checkpoints."""
        await self._bus.publisher.flush()
        await _retry(self._advance)

    async def _advance(self) -> None:
        """Move the changed checkpoints past everything that has been published."""
        async with self._advancing:
            rows, ended_count = self._bus.rows, len(self._ended_guards)
            checkpoints = {
                partition: self._inherited.get(partition) or Checkpoint(rows[partition], [])
                for partition in self._changed & rows.keys()
            }
            self._changed.clear()
            try:
                await self._bus.publisher.flush()
                self._published |= {p: each for p, each in checkpoints.items() if p in rows}
                self._remove_guards(ended_count)
                if self._is_durable:
                    await self._save(checkpoints.keys())
                await self._announce({p: each.row for p, each in checkpoints.items() if each.row})
            except BaseException:
                self._changed.update(checkpoints)
                raise

    def _remove_guards(self, count: int) -> None:
        for pending, ids in self._ended_guards[:count]:
            for id in ids:
                pending.remove(id)
        del self._ended_guards[:count]
        self._stored_committing.intersection_update(self._committing)

    async def _save(self, partitions: Collection[int]) -> None:
        """Store checkpoints. Callers that wait for the same write share the next one."""
        self._unsaved.update(partitions)
        async with self._saving:
            if self._unsaved.isdisjoint(partitions):
                return
            checkpoints = {p: self._checkpoint(p) for p in self._unsaved if p in self._published}
            self._unsaved.clear()
            values = [
                CacheEntry(_name(partition), msgspec.msgpack.encode(checkpoint), CHECKPOINT_TTL_S)
                for partition, checkpoint in checkpoints.items()
            ]
            try:
                await self._broker.put(GROUP, values)
            except BaseException:
                self._unsaved.update(checkpoints)
                raise
            stored = {id for checkpoint in checkpoints.values() for id in checkpoint.committing}
            self._stored_committing |= stored.intersection(self._committing)

    async def _announce(self, rows: dict[int, int]) -> None:
        if self._is_durable:
            announced = self._announced_rows
            rows = {p: row for p, row in rows.items() if row >= announced.get(p, 0) + PROGRESS_ROWS}
            announced |= rows
        if rows:
            self._bus.digests.flush_all(rows)  # Paused replicas must have these rows too.
            await self._bus.publisher.flush()
            self._bus.publisher.add(BROADCAST, Progress(0, rows))

    def _checkpoint(self, partition: int) -> Checkpoint:
        base = self._published[partition]
        committing = {each for each in self._committing if partition_of(each) == partition}
        return Checkpoint(base.row, [*committing.union(base.committing)], [*self._changing_users])

    def _guard_commit(self, aggregate_id: int) -> AbstractAsyncContextManager[None]:
        """Keep an aggregate in its checkpoint from before a transaction until it is published."""
        return self._guard(partition_of(aggregate_id), self._committing, [aggregate_id])

    def _guard_accounts(self, commit: Commit) -> AbstractAsyncContextManager[None]:
        """Do the same for a commit's users. Any checkpoint will do, because all are taken over."""
        user_ids, led = changed_user_ids(commit), self._published
        if not user_ids or not led:
            return nullcontext()
        own = partition_of(commit.aggregate_id)
        return self._guard(own if own in led else min(led), self._changing_users, user_ids)

    @asynccontextmanager
    async def _guard(
        self, partition: int, pending: list[int], ids: Collection[int]
    ) -> AsyncGenerator[None]:
        if not self._bus.publisher.is_available:
            raise bus_unavailable()
        # While an aggregate's previous commit is being published, its checkpoint still names it.
        is_stored = pending is self._committing and self._stored_committing.issuperset(ids)
        pending.extend(ids)
        try:
            try:
                if not is_stored:
                    async with asyncio.timeout(SAVE_TIMEOUT_S):
                        await self._save([partition])
            except (TimeoutError, StorageUnavailableError):
                raise bus_unavailable() from None
            yield
        finally:
            self._ended_guards.append((pending, ids))
            self._changed.add(partition)
            self._wake.set()

    # Takeover

    async def _acquire(self, grants: Sequence[PartitionGrant]) -> None:
        log, bus = self._runtime.log, self._bus
        epochs = {grant.partition: grant.epoch for grant in grants}
        rows = {each: log.last_row(partition=log.journal_of(each)) for each in epochs}
        self._inherited_rows |= rows
        await _retry(partial(self._broker.fence, epochs))
        failed = {grant.partition: grant.epoch for grant in grants if not grant.is_clean}
        if failed and self._is_durable:
            saved = await _retry(partial(self._broker.get, GROUP, [*map(_name, failed)]))
            attempts = (partial(self._recover, *each) for each in zip(failed, saved, strict=True))
            recovered = await asyncio.gather(*map(_retry, attempts))
            lost = [each for each, is_ok in zip(failed, recovered, strict=True) if not is_ok]
            self._lost_at |= dict.fromkeys(lost, time.monotonic())
            bus.publisher.add(BROADCAST, TakenOver(0, failed, lost, _changing_users(saved)))
            logger.info(
                "bus recovered partitions=%d unrecoverable=%d aggregates=%d",
                len(failed),
                len(lost),
                len(self._unpublished),
            )
        bus.epochs |= epochs
        bus.rows |= rows
        self._changed.update(epochs)
        await self.flush()

    async def _recover(self, partition: int, saved: bytes | None) -> bool:
        """Find a partition's unpublished changes. Return False if they are unknown."""
        if saved is None:
            return False
        checkpoint = msgspec.msgpack.decode(saved, type=Checkpoint)
        last = self._inherited_rows[partition]
        changes = await read_changes(self._runtime, partition, checkpoint.row, last)
        if changes is None:
            return False
        found: dict[int, list[Replayed | Interrupted]] = {
            aggregate_id: [Interrupted(0)] for aggregate_id in checkpoint.committing
        }
        for aggregate_id, rows in changes.items():
            topic = aggregate_topic(aggregate_id)
            [position] = await self._broker.positions([topic])
            tail = await read_entry(self._broker, topic, position)
            published = 0 if tail is None else tail.row
            if records := await rebuild_events(self._runtime.log, aggregate_id, rows, published):
                found.setdefault(aggregate_id, []).extend(records)
        if found:
            self._unpublished |= found
            self._inherited[partition] = checkpoint
        return True

    def _on_acquired(self, partitions: Set[int]) -> None:
        for partition in self._inherited.keys() & partitions:
            self._runtime.tasks.start(self._replay(partition), name="bus-replay")

    async def _replay(self, partition: int) -> None:
        """Load the aggregates with unpublished records, which follow their fingerprints."""
        for aggregate_id in [each for each in self._unpublished if partition_of(each) == partition]:
            await _retry(partial(self._runtime.load_aggregate, aggregate_id))
            self._unpublished.pop(aggregate_id, None)  # It may have been deleted.
        del self._inherited[partition]
        self._changed.add(partition)

    def _on_loaded(self, aggregate: Aggregate) -> None:
        bus, records = self._bus, self._unpublished.pop(aggregate.id, [])
        bus.publish_loaded(aggregate)
        lost_at = self._lost_at.get(partition_of(aggregate.id))
        if lost_at is not None and time.monotonic() - lost_at < RETENTION_S:
            records.append(Interrupted(0))
        for record in records:
            whole = (
                annotate(self._runtime, aggregate, record)
                if isinstance(record, Replayed)
                else record
            )
            bus.add(aggregate.id, replace(whole, sequence=bus.next_sequence(aggregate.id)))

    def _on_released(self, partitions: Set[int]) -> None:
        bus = self._bus
        for table in bus.epochs, bus.rows, self._published, self._inherited_rows, self._lost_at:
            for partition in partitions:
                table.pop(partition, None)
        if self._changing_users:
            self.save_all_soon()

    async def find_missed(self, rows: Mapping[int, int]) -> dict[int, list[Replayed]]:
        """Return what earlier leaders stored after a worker's last row of each aggregate."""
        return await find_missed(self._runtime, rows, self._inherited_rows)


def _changing_users(checkpoints: Sequence[bytes | None]) -> set[int] | None:
    """Return the users in a failed leader's checkpoints, or None if some are unknown."""
    user_ids: set[int] = set()
    for saved in checkpoints:
        found = None if saved is None else msgspec.msgpack.decode(saved, type=Checkpoint).user_ids
        if found is None:
            return None
        user_ids.update(found)
    return user_ids


def _name(partition: int) -> bytes:
    return b"%d" % partition


async def _retry(work: Callable[[], Awaitable[T]]) -> T:
    """Repeat `work` until the stores respond."""
    while True:
        try:
            return await work()
        except (ApiError, StorageUnavailableError):
            await asyncio.sleep(RETRY_DELAY_S)
