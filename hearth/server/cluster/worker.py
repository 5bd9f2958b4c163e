"""A cluster worker, which serves clients on any node for all partitions."""

import asyncio
import logging
import os
import signal
from collections.abc import Callable
from contextlib import AsyncExitStack
from typing import cast

from hearth.config import Config
from hearth.core.cluster.health import ENVIRONMENT_FAULTS
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import COORDINATOR_PARTITION
from hearth.core.messages.log import MessageLog
from hearth.core.operations import OPERATIONS
from hearth.net.cluster.client import POLL_INTERVAL_S, ClusterClient
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import AGENT_SOCKET, DiscoveryClient, WorkerLoad
from hearth.net.cluster.protocol import ProcessIdentity
from hearth.net.cluster.roles import RoleFilter
from hearth.net.cluster.sessions.service import ClusterSessions
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.call_recovery import BotCallRecovery
from hearth.runtime.periodic import supervise
from hearth.server.cluster.agent import node_name
from hearth.server.cluster.broker import hold_broker, watch_lineage, worker_broker
from hearth.server.cluster.bus_metrics import register_bus_metrics
from hearth.server.cluster.not_ready import LISTEN_DELAY_S, serve_unavailable_during
from hearth.server.cluster.presence import start_worker_presence
from hearth.server.cluster.voice import NodeVoice
from hearth.server.http import create_listeners, load_certificate, raise_open_file_limit
from hearth.server.jobs import start_sweeps
from hearth.server.metrics import register_readiness
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.optional_steps import optional_step
from hearth.server.run import LEADER_SOCKET
from hearth.server.shutdown import StopSignal, drain_requests
from hearth.server.workers.supervisor import Worker
from hearth.server.workers.worker import WorkerServices, open_worker_runtime
from hearth.store.secret_key import load_secret_key
from hearth.store.sql.migrate import load_migrations
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)


async def serve_node_worker(
    config: Config, worker: Worker, on_waiting: Callable[[str], None], ready: Callable[[str], None]
) -> None:
    """Serve clients until SIGTERM or SIGINT. Then other workers take over their sessions.

    `ready` is called with each address once clients are served, and `on_waiting` if that takes a
    while.
    """
    raise_open_file_limit()
    async with AsyncExitStack() as stack:
        discovery = await _open_discovery(stack, config)
        client = await _connect(stack, config, worker, discovery, on_waiting)
        # Writes run in the leaders, so this process needs only a subset of the log's methods.
        runtime = await open_worker_runtime(stack, config, client, cast(MessageLog, client.log))
        stack.callback(discovery.close)  # Its hooks start tasks, which a closed runtime rejects.
        config = get_live_settings(runtime).config
        services = WorkerServices(config, worker, runtime, client)
        gateway = services.gateway
        client.attach(gateway)
        start_worker_presence(gateway, config.server.data, client.identity.address, discovery)
        client.router.metrics = services.metrics.render
        client.broadcast.reload_hooks.append(get_live_settings(runtime).catch_up)
        client.isolation_hooks.append(gateway.request_reconnect)
        roles = RoleFilter(services.rest, config.cluster.roles, client)
        services.http.request_handler, services.http.upgrade = roles.handle, roles.upgrade
        voice = NodeVoice(config, services, client)
        start_sweeps(runtime, gateway, services.http, client.evict_idle)
        runtime.tasks.start(_monitor(client, discovery, gateway), name="watch")
        _register_metrics(services.metrics, client)
        _register_measurements(services.metrics, discovery)
        sessions = await _start_sessions(gateway, client)
        # Up to here, signals kill the process immediately: it has no clients yet.
        stop = StopSignal(worker, worker_only=True)
        listeners = await create_listeners(
            config, services.http, load_certificate(config, runtime.tasks, worker), worker
        )
        if worker.slot == 1 and "voice" in config.cluster.roles:
            voice.host_rooms([listener.address for listener in listeners if listener.address])
        for listener in listeners:
            ready(listener.url)
        worker.signal_ready()
        logger.info(
            "ready worker=%d listeners=%d pid=%d", worker.number, len(listeners), os.getpid()
        )

        await stop.wait()
        logger.info("draining worker=%d connections=%d", worker.number, len(gateway.connections))
        # All at once: a proxy may cut all connections soon after the port is closed.
        handover = asyncio.create_task(_drain(client, sessions, voice))
        with optional_step("drain"):
            await drain_requests(services.http, services.rest, listeners, stop)
        await handover


async def _open_discovery(stack: AsyncExitStack, config: Config) -> DiscoveryClient:
    """Connect to this node's agent."""
    cluster, tasks = config.cluster, BackgroundTasks()
    assert cluster.key is not None
    path = config.server.data / AGENT_SOCKET
    discovery = DiscoveryClient(path, node_name(cluster), ClusterKey(cluster.key))
    stack.push_async_callback(tasks.close)
    tasks.start(discovery.run(), name="discovery")
    await discovery.has_view.wait()
    return discovery


async def _connect(
    stack: AsyncExitStack,
    config: Config,
    worker: Worker,
    discovery: DiscoveryClient,
    on_waiting: Callable[[str], None],
) -> ClusterClient:
    """Connect to the cluster as soon as it serves. Until then, clients get a 503."""

    def wait(addresses: list[str]) -> None:
        for address in addresses:
            on_waiting(address)
        worker.signal_ready()

    client: ClusterClient | None = None

    async def connect() -> ClusterClient:
        nonlocal client
        client = await _create_client(stack, config, worker, discovery)
        await client.connect()
        return client

    def describe_wait() -> str:
        if client is None or discovery.view.coordinator is None:
            return discovery.view.obstacle or "no node with the jobs role leads yet"
        return client.wait_reason

    soon = worker.replaces or discovery.view.coordinator is not None
    delay_s = LISTEN_DELAY_S if soon else 0.0
    opening = asyncio.ensure_future(connect())
    await serve_unavailable_during(opening, describe_wait, config, worker, delay_s, wait)
    return opening.result()


async def _create_client(
    stack: AsyncExitStack, config: Config, worker: Worker, discovery: DiscoveryClient
) -> ClusterClient:
    cluster, data, changed = config.cluster, config.server.data, asyncio.Event()
    discovery.hooks.append(changed.set)
    while discovery.view.coordinator is None:  # Until then, the node may lack the secret key.
        changed.clear()
        await changed.wait()
    address = discovery.view.address
    assert address is not None
    _restart_if_moved(discovery, address)
    internal = (operation.name for operation in OPERATIONS.values() if not operation.path)
    identity = ProcessIdentity(
        node_name(cluster),
        address,
        cluster.roles,
        cluster.region or "",
        worker.number,
        len(load_migrations()),
        tuple(internal),
    )
    broker = worker_broker(config, discovery, await asyncio.to_thread(load_secret_key, data))
    stack.push_async_callback(broker.close)
    is_durable = config.storage.counters is not None
    client = ClusterClient(identity, discovery, data / LEADER_SOCKET, broker, is_durable=is_durable)
    stack.push_async_callback(client.close)
    return client


def _restart_if_moved(discovery: DiscoveryClient, address: NodeAddress) -> None:
    """Make the supervisor replace this worker once its node has another address."""
    has_moved = False

    def check() -> None:
        nonlocal has_moved
        if not has_moved and discovery.view.address != address:
            has_moved = True
            os.kill(os.getpid(), signal.SIGTERM)

    discovery.hooks.append(check)


async def _monitor(client: ClusterClient, discovery: DiscoveryClient, gateway: Gateway) -> None:
    """Check this worker's connections, and report its load to the agent, until canceled."""

    async def check() -> None:
        await client.check_health()
        discovery.report(WorkerLoad(len(gateway.sessions), client.lag_s, wants_record=True))

    await supervise("worker-health", check, POLL_INTERVAL_S)


async def _start_sessions(gateway: Gateway, client: ClusterClient) -> ClusterSessions:
    sessions = ClusterSessions(gateway, client)
    BotCallRecovery(gateway, sessions.find_session)
    client.tasks.start(watch_lineage(client.discovery, sessions.set_lineage), name="lineage")
    await sessions.has_lineage.wait()
    await sessions.start()
    return sessions


async def _drain(client: ClusterClient, sessions: ClusterSessions, voice: NodeVoice) -> None:
    """Move voice first, while its clients still get their new tokens at once."""
    async with hold_broker(client.broker):
        wait_s = 0.0
        with optional_step("move-calls"):
            wait_s = await voice.drain()
        voice_moved = asyncio.ensure_future(asyncio.sleep(wait_s))
        await sessions.drain()
    await voice_moved


def _register_measurements(metrics: Metrics, discovery: DiscoveryClient) -> None:
    """Register the metrics for what this node's agent measures."""

    def round_trips() -> dict[str, float]:
        measured = discovery.record.round_trips_s
        return {f'engine="{engine}"': seconds for engine, seconds in measured.items()}

    def faults() -> dict[str, float]:
        return {
            f'cause="{cause}"': int(fault.reason == discovery.record.fault)
            for cause, fault in ENVIRONMENT_FAULTS.items()
        }

    metrics.register_labeled("hearth_cluster_engine_round_trip_seconds", "gauge",
                             "Shortest recent round-trip time to a storage engine.",
                             round_trips)  # fmt: skip
    metrics.register("hearth_cluster_clock_offset_seconds", "gauge",
                     "How far this node's clock is ahead of the database's.",
                     lambda: discovery.record.ahead_s or 0.0)  # fmt: skip
    metrics.register("hearth_cluster_mtu_links", "gauge",
                     "Broken links of this node that drop only large packets.",
                     lambda: discovery.record.mtu_links)  # fmt: skip
    metrics.register_labeled("hearth_cluster_node_fault", "gauge",
                             "1 if this cause keeps the node from doing its work.",
                             faults)  # fmt: skip


def _register_metrics(metrics: Metrics, client: ClusterClient) -> None:
    """Register the metrics for this node's role in the cluster."""
    discovery = client.discovery

    def is_coordinator() -> bool:
        coordinator = discovery.view.coordinator
        return coordinator is not None and coordinator.address == client.identity.address

    def has_stepped_down() -> bool:
        router, identity = client.router, client.identity
        leaders = (router.links[id].holder.address for id in router.serving)
        return client.is_durable and "jobs" in identity.roles and identity.address not in leaders

    register_readiness(metrics, client.is_ready)
    metrics.register("hearth_cluster_stepped_down", "gauge",
                 "1 if this node should lead partitions, but has none.",
                 lambda: int(has_stepped_down()))  # fmt: skip
    metrics.register("hearth_cluster_epoch", "gauge", "Number of coordinators so far.",
                 lambda: discovery.view.partitions.epochs[COORDINATOR_PARTITION])  # fmt: skip
    metrics.register("hearth_cluster_owner", "gauge", "1 if this node is the coordinator.",
                 lambda: int(is_coordinator()))  # fmt: skip
    metrics.register("hearth_cluster_linked", "gauge", "1 if this node is connected to a leader.",
                 lambda: int(client.lag_s is not None))  # fmt: skip
    metrics.register("hearth_cluster_lag_seconds", "gauge", "Latest round-trip time to a leader.",
                 lambda: client.lag_s or 0.0)  # fmt: skip
    metrics.register("hearth_cluster_broken_links", "gauge",
                 "Running nodes that this node cannot reach, or that cannot reach it.",
                 lambda: discovery.view.broken_links)  # fmt: skip
    register_bus_metrics(metrics, client.subscriber)
