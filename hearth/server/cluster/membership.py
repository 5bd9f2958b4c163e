"""A node's gossip, lease and health checks, and the cluster view that follows from them.

All of this runs on the cluster thread, so a busy leader keeps its lease and a hung one is noticed.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

from hearth.config import Config
from hearth.core.cluster.fitness import Fitness
from hearth.core.cluster.health import (
    CHECK_INTERVAL_S,
    DROPS_LARGE_PACKETS,
    FAR,
    SKEWED,
    UNREACHABLE,
    IsolationTimer,
    is_in_minority,
)
from hearth.core.cluster.leases import LEASE_S, Generation, Lease, LeaseState
from hearth.core.cluster.nodes import NodeRecord
from hearth.core.cluster.partitions import PartitionMap
from hearth.core.cluster.ports import PartitionHost
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT, describe_outdated
from hearth.core.ports.errors import DatabaseUnavailableError, StorageOpenError
from hearth.net.cluster.addresses import has_moved
from hearth.net.cluster.connections import probe_links
from hearth.net.cluster.directory import NodeDirectory
from hearth.net.cluster.leader_discovery import ClusterView
from hearth.net.cluster.leadership import Leadership
from hearth.net.cluster.node import LocalNode, now
from hearth.net.cluster.reachability import Reachability
from hearth.runtime.periodic import run_periodically, supervise
from hearth.server.cluster.alerts import describe_problems
from hearth.server.cluster.health import HealthMonitor
from hearth.server.cluster.identity import SharedIdentity
from hearth.server.cluster.measurements import Measurements
from hearth.store.sql.migrate import load_migrations
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

EXIT_LEASE_LOST = 75
"""Exit code of an agent that must restart, because other nodes may lead its partitions now."""

POLL_INTERVAL_S = 0.2

IN_DOUBT_AFTER_S = LEASE_S / 3
"""Silence from the database after which a node suspects its own network."""

RESIGN_TIMEOUT_S = 2.0
"""Time to give up the lease. Otherwise it expires."""

HANDOVER_TIMEOUT_S = 60.0
"""Time for a far leader to stop cleanly. It is only slow, so its calls should finish."""

ADDRESS_CHECK_INTERVAL_S = 10.0

QUIET_WAIT_S = 5.0
"""A node that has to wait longer than this to become a leader logs why."""


class Membership:
    """The membership of a `node` that has joined gossip. `on_view` receives each new view."""

    def __init__(
        self,
        config: Config,
        node: LocalNode,
        directory: NodeDirectory,
        store: PostgresClusterStore,
        identity: SharedIdentity,
        health: HealthMonitor,
        on_view: Callable[[ClusterView], None],
    ) -> None:
        assert node.gossip is not None
        assert config.cluster.address is not None
        self._node, self.directory, self._on_view = node, directory, on_view
        self._configured_address = config.cluster.address
        self.gossip, self.store, self.identity, self.health = node.gossip, store, identity, health
        self.leadership = Leadership(
            store.leases,
            self.gossip.me.name,
            node.address,
            Generation(len(load_migrations()), has_broker=config.storage.counters is not None),
            on_lost=restart_agent,
            on_map=self._publish_view,
            responsive=lambda: self.gossip.responsive_addresses,
            is_healthy=lambda: not health.reason,
        )
        self._can_lead = "jobs" in config.cluster.roles
        self._links = Reachability(
            node.address,
            self.leadership,
            store,
            probe_links,
            lambda: not health.reason,
            can_lead=self._can_lead,
        )
        self._measurements = Measurements(config, store)
        self._fitness = Fitness()
        self._has_left_over_clock = True
        """Whether this node is out of service while it is skewed. Its last agent may have left."""
        self.problems: set[str] = set()
        """The problems of all nodes, for the coordinator's alert. Any thread may read this."""
        self._view: ClusterView | None = None
        self._obstacle = ""
        """Why this node has no lease yet."""
        self._isolation = IsolationTimer(now())
        self._tasks = BackgroundTasks()

    @property
    def fault(self) -> str:
        """Why this node cannot do its work, or an empty string."""
        if self._is_excluded or (self._links.broken and not self._can_lead):
            return (DROPS_LARGE_PACKETS if self._links.mtu_links else UNREACHABLE).reason
        return SKEWED.reason if self._has_left_over_clock else self.health.reason

    @property
    def obstacle(self) -> str:
        """The `fault`, or what else this node waits for before it leads."""
        return self.fault or self._obstacle

    @property
    def _is_excluded(self) -> bool:
        # Other nodes stay, or one unreachable leader could take all gateways out of service.
        return self._can_lead and self._links.is_excluded

    async def open(self) -> None:
        """Start following the cluster. Raises `DatabaseUnavailableError`."""
        await self.leadership.open()
        await self._links.open()
        await self._measurements.open()
        self._check_health()
        self._publish_view()
        self._tasks.start(self._measurements.run(), name="measurements")
        self._tasks.start(self._links.run(), name="links")
        self._tasks.start(self.directory.run(lambda: self.gossip.running_addresses), name="nodes")
        self._tasks.start(
            supervise("node-address", self._check_address, ADDRESS_CHECK_INTERVAL_S), name="address"
        )
        self._tasks.start(self._step_down_if_unhealthy(), name="health")
        self._tasks.start(self._adopt_identity(), name="identity")
        self._tasks.start(
            run_periodically("view", POLL_INTERVAL_S, self._publish_view), name="view"
        )

    async def acquire_lease(self) -> Lease:
        """Wait until this process may open the stores. Raises `StorageOpenError`."""
        quiet_until, logged = now() + QUIET_WAIT_S, ""
        lease: Lease | None = None
        obstacle = ""
        while True:
            with suppress(DatabaseUnavailableError):
                if lease is None and not (obstacle := await self._find_obstacle()):
                    lease = await self.leadership.register()
                    obstacle = "a command or a migration is using the database"
                if lease is not None:
                    await self.identity.adopt()  # The first leader may have just shared it.
                    self._obstacle = ""
                    return lease
                self._obstacle = obstacle
                if obstacle != logged and now() > quiet_until:
                    logged = obstacle
                    logger.info("waiting to become a leader reason=%s", obstacle)
            await asyncio.sleep(POLL_INTERVAL_S)

    async def admit_others(self) -> None:
        """Let further leaders open the stores. Raises `DatabaseUnavailableError`."""
        # After a change of the cluster key, dead leases can keep this leader from being the first.
        if self.leadership.state is LeaseState.PREPARING or not self.identity.is_adopted:
            await self.identity.share()
            self.leadership.advance(LeaseState.STARTING)

    async def lead(self, host: PartitionHost) -> None:
        """Start taking partitions, as soon as this node is no worse off than the others."""
        self._check_health()
        while self._is_worse_off():  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL_S)
        self.leadership.lead(host)

    async def leave(self) -> None:
        """Give up the lease, and tell the peers."""
        await self._tasks.close()
        with suppress(TimeoutError):
            async with asyncio.timeout(RESIGN_TIMEOUT_S):
                await self.leadership.resign()
                await self.directory.leave()
        self._node.leave()

    async def _check_address(self) -> None:
        """Restart if this node's hostname has moved to another address of this machine."""
        if await has_moved(self._configured_address, self._node.address):
            restart_agent("cluster.address resolves to a new address")

    async def _find_obstacle(self) -> str:
        """Return why this node cannot become a leader now, or an empty string."""
        await self.health.compare_version(self.store)
        self._check_health()
        if self.health.newer_migrations or self._is_worse_off():
            return self.fault
        table = self.leadership.table
        leases = [lease for lease in table.leases.values() if lease.state is not LeaseState.REVOKED]
        if not await self.identity.can_open_stores():
            if leases:
                return "another node is creating the server"
            return "the database lacks the server's key; start a node that has the server's data"
        for lease in leases:
            if lease.generation.migrations < PREVIOUS_MIGRATION_COUNT:
                return describe_outdated(lease.holder.name)
            if lease.generation != self.leadership.generation:
                return f"{lease.holder.name} has a different version or storage.counters setting"
        return ""

    async def _adopt_identity(self) -> None:
        while not self.identity.is_adopted:
            await asyncio.sleep(POLL_INTERVAL_S)
            try:
                await self.identity.adopt()
            except DatabaseUnavailableError:
                continue
            except StorageOpenError as error:
                exit_agent(str(error))

    def _is_worse_off(self) -> bool:
        # IDs from a wrong clock would last, so such a node never starts to lead.
        if self._is_excluded or self._fitness.is_skewed:
            return True
        return bool(self.health.reason) and self.gossip.has_eligible_peer

    def _check_health(self) -> None:
        leadership, health, directory = self.leadership, self.health, self.directory
        peers = directory.current_peers
        measured = self._fitness.check(self._describe(), peers.values())
        has_healthy_peer = self.gossip.has_eligible_peer
        if measured is SKEWED:  # Gossip may reject all packets.
            has_healthy_peer |= any(peer.is_eligible for peer in peers.values())
        health.check(
            leadership.silent_s,
            measured,
            is_leader=leadership.state >= LeaseState.READY,
            has_healthy_peer=has_healthy_peer,
        )
        self._has_left_over_clock |= health.should_step_down
        self._has_left_over_clock &= self._fitness.is_skewed
        self.gossip.set_eligible(self._is_eligible)
        directory.own = self._describe()
        self.problems = describe_problems(directory.own, peers, self.gossip.running_addresses)

    @property
    def _is_eligible(self) -> bool:
        return self.leadership.state is LeaseState.READY and not self.health.reason

    def _describe(self) -> NodeRecord:
        return NodeRecord(
            self.gossip.me.name,
            can_lead=self._can_lead,
            is_eligible=self._is_eligible,
            fault=self.fault,
            round_trips_s=self._measurements.round_trips_s,
            ahead_s=self._measurements.ahead_s,
            mtu_links=len(self._links.mtu_links),
        )

    async def _step_down_if_unhealthy(self) -> None:
        async def check() -> None:
            self._check_health()

        def must_leave() -> bool:
            is_unfit = self.health.should_step_down or self._is_excluded
            return is_unfit and self.leadership.state >= LeaseState.READY

        await supervise(
            "node-health", check, CHECK_INTERVAL_S, delay_s=CHECK_INTERVAL_S, until=must_leave
        )
        self._publish_view()
        fault = self.fault
        if fault == FAR.reason:
            logger.warning("this node is handing over its partitions reason=%s", fault)
            os.kill(os.getpid(), signal.SIGHUP)
            await asyncio.sleep(HANDOVER_TIMEOUT_S)
        await self.leave()
        restart_agent(fault)

    def _publish_view(self) -> None:
        gossip, silent_s = self.gossip, self.leadership.silent_s
        # Without the database, the map goes stale, unless all other nodes have lost it too.
        alone_s = self._measure_isolation()
        stale_s = silent_s if self.health.should_step_down else min(silent_s, alone_s)
        is_out = self._is_excluded or self._has_left_over_clock
        view = ClusterView(
            self.leadership.map if self.identity.is_adopted else PartitionMap(),
            tuple(peer for peer in gossip.running if peer is not gossip.me),
            cut_off=is_out or stale_s > LEASE_S,
            in_doubt=is_out or stale_s > IN_DOUBT_AFTER_S,
            broken_links=len(self._links.broken),
            address=self._node.address,
            obstacle=self.obstacle,
        )
        if view != self._view:
            self._view = view
            self._on_view(view)

    def _measure_isolation(self) -> float:
        leaders = {lease.holder.address for lease in self.leadership.table.leases.values()}
        own = self._node.address
        in_minority = is_in_minority(own, leaders, self.gossip.responsive_addresses)
        alone_s = self._isolation.check(now(), self._node.received_at, in_minority)
        return alone_s if leaders - {own} else 0.0


def restart_agent(reason: str) -> NoReturn:
    """Exit at once, from any thread. The supervisor starts a new agent for the same workers."""
    logger.error("this node is restarting reason=%s", reason)
    os._exit(EXIT_LEASE_LOST)


def exit_agent(reason: str) -> NoReturn:
    """Exit because of a problem that only the operator can fix."""
    logger.error("this node is exiting reason=%s", reason)
    os._exit(1)
