"""Keeps a node's lease, replaces dead leaders, and takes and hands over partitions.

A takeover has four steps: revoke the lease, which fences SQL; fence the message log; free the
partitions; take them. Each step is idempotent and follows from the lease table, so any leader can
finish what another has begun.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Set
from contextlib import suppress

from hearth.core.cluster.assignment import partitions_to_release, partitions_to_take
from hearth.core.cluster.leases import (
    LEASE_S,
    RENEWALS_PER_LEASE,
    ExpiryDetector,
    Generation,
    Lease,
    LeaseState,
    LeaseTable,
    initial_state,
)
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PartitionGrant, PartitionMap
from hearth.core.cluster.ports import LeaseStore, PartitionHost
from hearth.core.ports.errors import StorageError
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)


class Leadership:
    """One process's side of the leases. Until it registers, it only watches.

    `responsive` returns the nodes that answer gossip. `on_lost` must end the process.
    """

    def __init__(
        self,
        store: LeaseStore,
        name: str,
        address: NodeAddress,
        generation: Generation,
        *,
        on_lost: Callable[[str], None],
        on_map: Callable[[], None] = lambda: None,
        responsive: Callable[[], Collection[NodeAddress]] = frozenset,
        is_healthy: Callable[[], bool] = lambda: True,
        lease_s: float = LEASE_S,
    ) -> None:
        self._store, self._name, self._address = store, name, address
        self._on_lost, self._on_map = on_lost, on_map
        self._responsive, self._is_healthy = responsive, is_healthy
        self._lease_s = lease_s
        self._now = asyncio.get_running_loop().time
        self.generation = generation
        self.table = LeaseTable()
        self.map = PartitionMap()
        self.state = LeaseState.STARTING
        self.serving: set[int] = set()
        """The partitions that the host has open."""
        self._id = 0
        self._host: PartitionHost | None = None
        self._opened_epochs: dict[int, int] = {}
        """The last grant of each partition. The table still shows it during a handover."""
        self._closed: set[int] = set()
        """Partitions that the host has closed, and that the database has yet to free."""
        self._detector = ExpiryDetector(lease_s)
        self._expired: list[int] = []
        self._refreshed_at = self._now()
        self._refreshed = asyncio.Event()
        self._refresh_lock = asyncio.Lock()
        self._acquire_lock, self._release_lock = asyncio.Lock(), asyncio.Lock()
        self._tasks = BackgroundTasks()

    @property
    def silent_s(self) -> float:
        """Time since the database last responded."""
        return self._now() - self._refreshed_at

    async def open(self) -> None:
        """Read the table, and keep it current. Raises `DatabaseUnavailableError`."""
        await self._refresh()
        self._tasks.start(self._repeat(self._refresh, self._sleep), name="lease")
        # Separate tasks, because a handover can wait for calls that need a dead leader's partition.
        for step in (self._evict, self._acquire, self._rebalance):
            self._tasks.start(self._repeat(step, self._refreshed.wait), name="partitions")

    async def register(self) -> Lease | None:
        """Try to become a leader. Raises `DatabaseUnavailableError`."""
        if initial_state(self.table.leases.values(), self.generation) is None:
            return None
        async with self._refresh_lock:
            lease = await self._store.register(self._name, self._address, self.generation)
            if lease is not None:
                self._id, self.state = lease.holder.id, lease.state
        return lease

    def advance(self, state: LeaseState) -> None:
        """Announce a later state with the next renewal."""
        self.state = max(self.state, state)

    def lead(self, host: PartitionHost) -> None:
        """Start taking partitions."""
        self._host = host
        self.advance(LeaseState.READY)

    async def hand_over(self) -> None:
        """Take no more partitions, and release all that can move while this process runs."""
        self.advance(LeaseState.LEAVING)
        async with self._acquire_lock, self._release_lock:
            if self.generation.has_broker:
                await self._close(self.serving - {COORDINATOR_PARTITION})
                with suppress(StorageError):
                    await self._release_closed()

    async def stop_serving(self) -> None:
        """Close the remaining partitions. They stay assigned until `resign`."""
        self.advance(LeaseState.LEAVING)
        async with self._acquire_lock, self._release_lock:
            await self._close(set(self.serving))

    async def resign(self) -> None:
        """Give up the lease, so that the others need not wait for it to expire."""
        await self._tasks.close()
        if not self._id:
            return
        with suppress(StorageError):
            await self._release_closed()
            await self._store.revoke(self._id, 0.0)
            table = await self._store.renew(self._id, LeaseState.REVOKED)
            # With a partition left, writes may be in flight, and a successor must fence them.
            if self._id not in table.assignment.holders:
                await self._store.remove(self._id)

    async def _repeat(
        self, step: Callable[[], Awaitable[None]], wait: Callable[[], Awaitable[object]]
    ) -> None:
        while True:
            await wait()
            try:
                await step()
            except StorageError:
                continue  # The stores log their own outages.
            except Exception:
                logger.exception("leadership update failed")
                return self._on_lost("the state of its partitions is unknown")

    async def _sleep(self) -> None:
        await asyncio.sleep(self._lease_s / RENEWALS_PER_LEASE)

    async def _refresh(self) -> None:
        """Renew the lease and read the table. The lock keeps snapshots in order."""
        async with self._refresh_lock:
            table = await self._store.renew(self._id, self.state)
        own, holders = table.leases.get(self._id), table.assignment.holders
        if self._id and (own is None or own.state is LeaseState.REVOKED):
            return self._on_lost("its lease was revoked")
        if any(holders[partition] != self._id for partition in self.serving):
            return self._on_lost("the database has lost the assignment of its partitions")
        self.table, self._refreshed_at = table, self._now()
        self._expired = self._detector.observe(
            self._now(), table.leases.values(), self._responsive()
        )
        if table.assignment.version != self.map.version:
            self.map = table.partition_map(self.generation)
            self._on_map()
        self._refreshed.set()
        self._refreshed.clear()
        return None

    async def _evict(self) -> None:
        for id, lease in self.table.leases.items():
            is_revoked = lease.state is LeaseState.REVOKED
            # This process has bound the address, so an earlier holder of it has exited.
            is_predecessor = lease.holder.address == self._address
            if id != self._id and not is_revoked and (is_predecessor or id in self._expired):
                is_revoked = await self._store.revoke(id, 0.0 if is_predecessor else self._lease_s)
                if is_revoked:
                    logger.warning("lease revoked node=%s holder=%d", lease.holder.name, id)
            if is_revoked and self._host is not None and self.state is LeaseState.READY:
                await self._host.fence(id)
                await self._store.remove(id)
                await self._refresh()

    async def _acquire(self) -> None:
        async with self._acquire_lock:
            if self._host is None or self.state is not LeaseState.READY:
                return
            if wanted := partitions_to_take(self.table, self._id):
                await self._store.take(self._id, wanted)
                await self._refresh()
            # Grants come from the table, because `take` can succeed without a response.
            assignment = self.table.assignment
            if assignment.holders.count(self._id) == len(self.serving):
                return
            grants = [
                PartitionGrant(partition, epoch, assignment.is_clean[partition])
                for partition in assignment.held_by(self._id)
                if (epoch := assignment.epochs[partition]) > self._opened_epochs.get(partition, 0)
                and partition not in self._closed  # Its release may still be retried.
            ]
            if grants:
                await self._call_host(self._host.open(grants))
                self._opened_epochs |= {grant.partition: grant.epoch for grant in grants}
                self.serving |= {grant.partition for grant in grants}
                logger.info("partitions acquired count=%d total=%d", len(grants), len(self.serving))

    async def _rebalance(self) -> None:
        async with self._release_lock:
            if self.state is not LeaseState.READY:
                return
            if self.table.assignment.holders.count(self._id) == len(self.serving):
                surplus = partitions_to_release(self.table, self._id, self._lease_s)
                if surplus and self._is_healthy():
                    await self._close(set(surplus))
            await self._release_closed()

    async def _close(self, partitions: Set[int]) -> None:
        if partitions:
            assert self._host is not None
            self.serving -= partitions
            await self._call_host(self._host.close(partitions))
            self._closed |= partitions

    async def _release_closed(self) -> None:
        if self._closed:
            epochs = {partition: self._opened_epochs[partition] for partition in self._closed}
            await self._store.release(self._id, epochs)
            logger.info("partitions released count=%d total=%d", len(epochs), len(self.serving))
            self._closed.clear()

    async def _call_host(self, work: Awaitable[None]) -> None:
        """Keep a failure of the host from being retried like a database outage."""
        try:
            await work
        except StorageError as error:
            raise RuntimeError("partitions are partly open") from error
