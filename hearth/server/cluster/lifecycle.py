"""The life of one of a cluster's leaders, from its lease until it has handed everything over."""

import asyncio
import logging
import os
from collections.abc import Callable, Set
from contextlib import AsyncExitStack
from math import inf

from hearth.actions.messages.expressions.emojis import migrate_emoji_images
from hearth.config import Config
from hearth.core.cluster.health import REMOTE_GRACE_S, Fault
from hearth.core.cluster.partitions import COORDINATOR_PARTITION
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.server.cluster.agent import NodeAgent
from hearth.server.cluster.alerts import watch_nodes
from hearth.server.cluster.broker import share_counters
from hearth.server.cluster.leader import NodeNetwork, open_leader_network
from hearth.server.cluster.membership import restart_agent
from hearth.server.cluster.partition_host import RuntimeHost, retry_during_outage
from hearth.server.cluster.presence import start_leader_presence
from hearth.server.http import load_certificate, raise_open_file_limit
from hearth.server.leader_services import LeaderServices, warn_if_network_share
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.optional_steps import optional_step, run_optional
from hearth.server.shutdown import StopSignal
from hearth.server.storage.cache import check_cache
from hearth.server.storage.retry import LEADER_TIMEOUT_S, enter_with_retry
from hearth.server.tls.https import HttpsManager
from hearth.server.upgrades.snapshot_expiry import run_snapshot_expiry
from hearth.server.voice import start_voice_placement
from hearth.server.workers.supervisor import Worker
from hearth.store.cassandra.log import CassandraLog
from hearth.util.metrics import Metrics
from hearth.util.session_files import delete_session_files

logger = logging.getLogger(__name__)

SHUTDOWN_TIMEOUT_S = 45.0
"""Time for a stopping leader to hand over its partitions. An engine's outage prevents that."""


async def serve_partitions(
    config: Config,
    agent: NodeAgent,
    worker: Worker,
    stop: StopSignal,
    on_claim_link: Callable[[str], None],
) -> None:
    """Lead a share of the partitions until `stop` is set. `agent` has a lease."""
    metrics, partitions = Metrics(), LedPartitions()
    raise_open_file_limit()
    warn_if_network_share(config.server.data)
    if agent.is_first:  # A migration must not begin if this version cannot use Valkey.
        await check_cache(config)
    async with AsyncExitStack() as stack:
        network = await stack.enter_async_context(
            open_leader_network(config, agent, partitions, restart_agent)
        )
        runtime = await enter_with_retry(
            stack,
            lambda: open_runtime(
                config,
                metrics,
                bus=network.bus,
                agent=agent,
                placement=network.placement,
                partitions=partitions,
                is_serving=True,
            ),
            stop,
            # The first leader holds up all others, which may be able to reach the storage.
            LEADER_TIMEOUT_S if agent.is_first else inf,
        )
        if runtime is None:  # Stopped while waiting for storage.
            return
        await retry_during_outage(agent.admit_others)
        leader = _Leader(runtime, metrics, agent, network, worker, on_claim_link)
        await leader.start(stack)
        await stop.wait()
        if not stop.is_worker_only:
            await agent.wait_for_workers()
        asyncio.get_running_loop().call_later(
            SHUTDOWN_TIMEOUT_S, restart_agent, "its handover has timed out"
        )
        await leader.shut_down()


class _Leader:
    """A leader's services, and those that it adds when it becomes the coordinator."""

    def __init__(
        self,
        runtime: Runtime,
        metrics: Metrics,
        agent: NodeAgent,
        network: NodeNetwork,
        worker: Worker,
        on_claim_link: Callable[[str], None],
    ) -> None:
        assert isinstance(runtime.log, CassandraLog)
        self._runtime, self._log, self._metrics = runtime, runtime.log, metrics
        self._agent, self._network, self._on_claim_link = agent, network, on_claim_link
        services = self._services = LeaderServices(runtime, metrics, worker)
        self._rpc = network.create_service(services, metrics)
        services.collect_metrics = self._rpc.collect_metrics
        services.outages.engines["broker away"] = network.is_broker_unavailable
        self._https: HttpsManager | None = None

    async def start(self, stack: AsyncExitStack) -> None:
        runtime, agent, network = self._runtime, self._agent, self._network
        config = self._services.config
        # Sessions that this machine saved before it became a node have missed events.
        with optional_step("discard-sessions"):
            delete_session_files(config.server.data)
        runtime.settings.origin = config.http.public_url or agent.url
        if config.storage.counters is not None:
            share_counters(runtime, network.broker, self._metrics)
        start_leader_presence(runtime, config.server.data, agent.discovery)
        await self._rpc.open()
        start_voice_placement(config, runtime, agent.name)
        if agent.is_first:
            with optional_step("migrate-emojis"):
                await migrate_emoji_images(runtime)
        self._services.start_jobs(stack, network.host.health, self._rpc.is_in_use)
        self._snapshot_expiry = runtime.tasks.start(run_snapshot_expiry(config), name="snapshot")
        agent.load.watch(runtime, self._metrics)
        agent.health.find_engine_fault = self._find_engine_fault
        runtime.partitions.acquired.append(self._on_acquired)
        self._rpc.start_serving()
        runtime.tasks.start(self._lead(), name="lead")
        logger.info("ready listeners=0 pid=%d", os.getpid())

    async def shut_down(self) -> None:
        await self._agent.hand_over()
        self._agent.admin.local_handler = None
        if self._https is not None:
            await run_optional(self._https.close)
        await self._services.stop_maintenance()
        # The coordinator's partition stays assigned until its jobs have ended with the runtime.
        await self._agent.stop_serving()
        await self._rpc.drain()
        await self._services.stop_writing()
        await self._network.flush()
        await self._rpc.close()

    async def _lead(self) -> None:
        # The broker connects lazily. A node that stepped down over it would look healthy at first.
        await retry_during_outage(lambda: self._network.host.broker.get("counters", [b"probe"]))
        if self._services.config.storage.counters is not None:
            await self._network.check_current(None)  # So would a node on another primary.
        await self._agent.lead(RuntimeHost(self._runtime, self._log, self._network.flush))

    def _find_engine_fault(self) -> Fault | None:
        if reason := self._log.rejection_reason():
            return Fault(reason)
        if self._log.is_upstream_unavailable():
            return Fault("Cassandra does not answer", REMOTE_GRACE_S)
        if self._network.is_broker_unavailable():
            return Fault("Valkey does not answer", REMOTE_GRACE_S)
        if self._services.outages.is_database_failing:  # The lease has another connection.
            return Fault("PostgreSQL does not accept writes", 2 * REMOTE_GRACE_S)
        return None

    def _on_acquired(self, partitions: Set[int]) -> None:
        if COORDINATOR_PARTITION not in partitions:
            return
        self._snapshot_expiry.cancel()  # Maintenance includes it.
        self._services.start_maintenance(self._agent.status)
        self._agent.admin.local_handler = self._services.admin_calls
        self._runtime.tasks.start(self._start_https(), name="https")
        alerts = watch_nodes(self._runtime, self._agent.find_node_problems)
        self._runtime.tasks.start(alerts, name="node-alerts")
        self._runtime.tasks.start(self._announce_claim_link(), name="claim-link")
        logger.info("this node is now the coordinator")

    async def _start_https(self) -> None:
        runtime, services, tls = self._runtime, self._services, self._agent.tls
        if tls is not None:
            await tls.take_over()
        config = get_live_settings(runtime).config
        self._https = HttpsManager(config, services.app, services.http, tls)
        await self._https.open(load_certificate(config, runtime.tasks))
        services.manage_https(self._https)

    async def _announce_claim_link(self) -> None:
        if link := await retry_during_outage(self._services.create_first_claim_link):
            self._on_claim_link(link)
