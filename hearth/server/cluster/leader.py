"""Sets up a cluster leader's broker, bus, router and RPC service."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence, Set
from contextlib import asynccontextmanager
from functools import partial

from hearth.config import Config
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PartitionGrant
from hearth.net.cluster.leader_network import LeaderNetwork
from hearth.net.cluster.leader_service import LeaderService
from hearth.net.cluster.protocol import SERVICE, ProcessIdentity
from hearth.net.workers.connection import FrameKind
from hearth.runtime.partitions import LedPartitions
from hearth.server.cluster.broker import BrokerHost
from hearth.server.cluster.bus_metrics import register_bus_metrics
from hearth.server.cluster.partition_host import retry_during_outage
from hearth.server.cluster.ports import ClusterMembership
from hearth.server.leader_services import LeaderServices
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.run import LEADER_SOCKET
from hearth.store.data_directory import require_intact
from hearth.store.files.s3 import S3BlobStore
from hearth.store.secret_key import load_secret_key
from hearth.store.sql.migrate import load_migrations
from hearth.util.metrics import Metrics


class NodeNetwork(LeaderNetwork):
    """The `LeaderNetwork` of a node's agent."""

    def __init__(
        self,
        config: Config,
        agent: ClusterMembership,
        partitions: LedPartitions,
        host: BrokerHost,
        on_fatal: Callable[[str], None],
    ) -> None:
        self.host, self._agent, self._path = host, agent, config.server.data / LEADER_SOCKET
        roles, region = config.cluster.roles, config.cluster.region or ""
        super().__init__(
            ProcessIdentity(agent.name, agent.address, roles, region, 0, len(load_migrations())),
            agent.holder.id,
            partitions,
            agent.discovery,
            self._path,
            host.broker,
            is_durable=config.storage.counters is not None,
            on_fatal=on_fatal,
        )

    def create_service(self, services: LeaderServices, metrics: Metrics) -> LeaderService:
        """Connect the leader's runtime, and offer its service to all nodes."""
        runtime = services.gateway.runtime
        self.attach(runtime)
        runtime.partitions.acquiring.insert(0, self._start_host)
        if isinstance(runtime.blobs, S3BlobStore):
            self._share_bucket(runtime.blobs, runtime.partitions)
        self.broadcast.reload_hooks.append(get_live_settings(runtime).catch_up)
        service = LeaderService(
            self,
            runtime,
            services.gateway,
            self._path,
            count=services.rate_limiter.count,
            metrics=metrics.render,
            unready=services.unready_reason,
        )
        self._agent.services.register(SERVICE, service.accept)
        register_bus_metrics(metrics, self.subscriber)
        publisher = self.bus.publisher
        metrics.register("hearth_bus_sent_bytes_total", "counter", "Bytes published on the bus.",
                     lambda: publisher.sent_bytes)  # fmt: skip
        metrics.register("hearth_bus_buffered_bytes", "gauge", "Bytes that wait for the broker.",
                     lambda: publisher.buffered_bytes)  # fmt: skip
        return service

    def _share_bucket(self, blobs: S3BlobStore, partitions: LedPartitions) -> None:
        """Only the coordinator deletes files, so it must know which ones this leader reuses."""

        def on_acquired(acquired: Set[int]) -> None:
            if COORDINATOR_PARTITION in acquired:
                blobs.take_over_holds()
            elif not partitions.coordinating.is_set():
                blobs.delegate_holds(self._retain_blob)

        partitions.acquired.insert(0, on_acquired)

    async def _retain_blob(self, hash: bytes) -> None:
        await self.placement.request(COORDINATOR_PARTITION, FrameKind.KEEP, hash)

    async def _start_host(self, grants: Sequence[PartitionGrant]) -> None:
        for grant in grants:
            if grant.partition == COORDINATOR_PARTITION:
                await retry_during_outage(partial(self.host.start, grant.epoch))


@asynccontextmanager
async def open_leader_network(
    config: Config,
    agent: ClusterMembership,
    partitions: LedPartitions,
    on_fatal: Callable[[str], None],
) -> AsyncGenerator[NodeNetwork]:
    """Open what a leader's runtime is built on. `on_fatal` must end the process."""
    data = config.server.data
    # Loading creates a missing key, which would hide that the directory has lost it.
    await asyncio.to_thread(require_intact, data, uses_postgres=True)
    host = BrokerHost(config, agent, await asyncio.to_thread(load_secret_key, data))
    network = NodeNetwork(config, agent, partitions, host, on_fatal)
    try:
        yield network
    finally:
        await network.close()
        await host.close()
