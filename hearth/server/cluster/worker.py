"""A cluster worker, which serves clients on any node and with any leader."""

import asyncio
import logging
import os
import secrets
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from typing import cast

from hearth.config import Config
from hearth.core.messages.log import MessageLog
from hearth.core.operations import OPERATIONS
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.follower import ClusterLeaderClient
from hearth.net.cluster.leader import WorkerJoinRequest
from hearth.net.cluster.leader_discovery import AGENT_SOCKET, DiscoveryClient
from hearth.net.cluster.presence_digests import keep_presences
from hearth.net.cluster.roles import RoleFilter
from hearth.runtime.bus import MemoryBus
from hearth.server.cluster.agent import node_name, parse_node_address
from hearth.server.cluster.jobs import NodeJobs
from hearth.server.cluster.not_ready import LISTEN_DELAY_S, serve_unavailable_during
from hearth.server.cluster.voice import NodeVoice
from hearth.server.http import create_listeners, load_certificate, raise_open_file_limit
from hearth.server.operator.stored_settings import get_live_settings
from hearth.server.run import LEADER_SOCKET
from hearth.server.shutdown import StopSignal, drain_requests
from hearth.server.workers.supervisor import Worker
from hearth.server.workers.worker import WorkerServices, open_worker_runtime
from hearth.store.sql.migrate import load_migrations
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

_OPTIONAL_OPERATIONS = "set_session_presences", "pass_voice"
"""Optional operations. The leader must support every other operation that a worker calls."""


async def serve_node_worker(
    config: Config, worker: Worker, on_waiting: Callable[[str], None], ready: Callable[[str], None]
) -> None:
    """Serve clients until SIGTERM or SIGINT. Then other workers take over their sessions.

    `ready` is called with each address once clients are served, and `on_waiting` if that takes a
    while.
    """
    raise_open_file_limit()
    async with AsyncExitStack() as stack:
        leader = await _connect(config, worker, on_waiting)
        stack.push_async_callback(leader.close)
        # Writes run in the leader, so this process needs only a subset of the log's methods.
        runtime = await open_worker_runtime(stack, config, leader, cast(MessageLog, leader.log))
        config = get_live_settings(runtime).config
        # Worker numbers repeat across nodes, so session transfers need a unique one.
        services = WorkerServices(config, worker, runtime, leader, secrets.randbits(62))
        gateway = services.gateway
        gateway.on_user_left = leader.report_user_left
        roles = RoleFilter(services.rest, config.cluster.roles, leader)
        services.http.request_handler, services.http.upgrade = roles.handle, roles.upgrade
        services.http.fast_path = roles.try_fast_path
        leader.isolation_hooks.append(gateway.request_reconnect)
        voice = NodeVoice(config, services, leader)
        runtime.tasks.start(leader.monitor(lambda: len(gateway.sessions)), name="watch")
        runtime.tasks.start(keep_presences(gateway, leader), name="digests")
        _register_metrics(services.metrics, leader)
        shutdown_steps: list[Callable[[], Awaitable[None]]] = [
            partial(_drain, services, leader, voice)
        ]
        if leader.join_request.helps:
            shutdown_steps.append(NodeJobs(runtime, leader, services.metrics).close)
        # Up to here, signals kill the process immediately: it has no clients yet.
        stop = StopSignal(worker, worker_only=True)
        listeners = await create_listeners(
            config, services.http, load_certificate(config, runtime.tasks), worker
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
        await asyncio.gather(
            drain_requests(services.http, services.rest, listeners, stop),
            *(end() for end in shutdown_steps),
        )


async def _connect(
    config: Config, worker: Worker, on_waiting: Callable[[str], None]
) -> ClusterLeaderClient:
    """Connect to the leader as soon as there is one."""
    cluster, data, tasks = config.cluster, config.server.data, BackgroundTasks()
    assert cluster.address is not None
    assert cluster.key is not None
    name, address = node_name(cluster), parse_node_address(cluster.address)
    internal = (operation.name for operation in OPERATIONS.values() if not operation.path)
    calls = tuple(name for name in internal if name not in _OPTIONAL_OPERATIONS)
    join_request = WorkerJoinRequest(
        name,
        address,
        cluster.roles,
        cluster.region or "",
        worker.number,
        len(load_migrations()),
        calls=calls,
        helps=worker.slot == worker.pool_size and "jobs" in cluster.roles,
        crew=worker.pool_size,
        place=worker.slot,
        replaces=worker.replaces,
    )
    discovery = DiscoveryClient(data / AGENT_SOCKET, name, ClusterKey(cluster.key))
    leader = ClusterLeaderClient(data / LEADER_SOCKET, join_request, discovery, MemoryBus(), tasks)
    tasks.start(discovery.run(), name="guide")

    def wait(addresses: list[str]) -> None:
        for address in addresses:
            on_waiting(address)
        worker.signal_ready()

    await discovery.has_view.wait()
    soon = worker.replaces or discovery.view.owner is not None
    await serve_unavailable_during(
        leader.connect(), config, worker, LISTEN_DELAY_S if soon else 0.0, wait
    )
    return leader


async def _drain(services: WorkerServices, leader: ClusterLeaderClient, voice: NodeVoice) -> None:
    """Move voice first, while its clients still get their new tokens at once."""
    wait_s = await voice.drain()
    await asyncio.gather(_hand_over_sessions(services, leader), asyncio.sleep(wait_s))


async def _hand_over_sessions(services: WorkerServices, leader: ClusterLeaderClient) -> None:
    """Give all sessions to other workers, unless there is no leader to ask."""
    services.gateway.closing = True
    outcomes = services.transfers.hand_over_all(leader.hand_over), leader.isolated.wait()
    tasks = [leader.tasks.start(outcome, name="leave") for outcome in outcomes]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    await services.gateway.close()


def _register_metrics(metrics: Metrics, leader: ClusterLeaderClient) -> None:
    """Register the metrics for this node's role in the cluster."""
    discovery = leader.discovery
    metrics.register("hearth_cluster_epoch", "gauge", "Number of leader elections so far.",
                 lambda: discovery.view.epoch)  # fmt: skip
    metrics.register("hearth_cluster_owner", "gauge", "1 if this node is the leader.",
                 lambda: int(discovery.view.owner == leader.join_request.address))  # fmt: skip
    metrics.register("hearth_cluster_linked", "gauge", "1 if this node is connected to the leader.",
                 lambda: int(leader.lag_s is not None))  # fmt: skip
    metrics.register("hearth_cluster_lag_seconds", "gauge", "Latest round-trip time to the leader.",
                 lambda: leader.lag_s or 0.0)  # fmt: skip
