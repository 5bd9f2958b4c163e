"""Sets up voice in a cluster.

Leaders assign rooms, every worker proxies sockets, and one worker per node hosts rooms.
"""

import asyncio
import logging
import os
import secrets
from collections.abc import Coroutine, Sequence, Set
from contextlib import AsyncExitStack, suppress
from typing import Any

from hearth.config import Config
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.voice.events import DEFAULT_REGION
from hearth.core.voice.placement import HEARTBEAT_INTERVAL_S, VoiceNode
from hearth.net.cluster.client import ClusterClient
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.failover import resubmit_voice_states
from hearth.net.voice.forwarding import VoiceProxy
from hearth.net.voice.gateway import VoiceGateway
from hearth.net.voice.heartbeat import VoiceNodeHeartbeat
from hearth.net.voice.protocol import GOING_AWAY, VoiceClientInfo
from hearth.net.workers.voice_relay import VOICE_SERVICE, VOICE_SOCKET, accept_relayed
from hearth.runtime.periodic import run_periodically
from hearth.server.metrics import register_voice_metrics
from hearth.server.network.monitor import monitor_network
from hearth.server.voice import SocketAddress, create_voice_gateway, get_media_sockets
from hearth.server.workers.media_handover import MEDIA_SOCKET, accept_streams
from hearth.server.workers.worker import WorkerServices
from hearth.store.lock import AlreadyRunningError, lock_directory

logger = logging.getLogger(__name__)

DRAIN_TIMEOUT_S = 5.0
"""How long rooms and sockets get to move when a worker exits."""

RECONNECT_GRACE_S = 1.0
"""How long clients get to use their new tokens before this node exits."""

BIND_RETRY_DELAY_S = 10.0
"""Retry delay if the UDP port cannot be bound."""


class NodeVoice:
    """Voice in one worker of a node."""

    def __init__(self, config: Config, services: WorkerServices, client: ClusterClient) -> None:
        self._config, self._services, self._client = config, services, client
        self._runtime = services.gateway.runtime
        self._runtime.voice.region = client.identity.region or DEFAULT_REGION
        self._id = secrets.token_hex(8)
        self._proxy = VoiceProxy(self._runtime, self._connect_node, config.limits.scale)
        self._gateway: VoiceGateway | None = None
        self._heartbeat: VoiceNodeHeartbeat | None = None
        self._stack = AsyncExitStack()
        services.rest.voice = self._proxy.connect
        client.router.leader_change_hooks.append(self._on_leader_change)
        client.isolation_hooks.append(self._on_isolated)
        client.discovery.hooks.append(self._reconnect_participants)

    async def _connect_node(self, node: VoiceNode, protocol: asyncio.Protocol) -> None:
        address = NodeAddress(*node.address)
        if address == self._client.identity.address:
            path = str(self._config.server.data / VOICE_SOCKET)
            await asyncio.get_running_loop().create_unix_connection(lambda: protocol, path)
        else:
            await self._client.discovery.connect(address, VOICE_SERVICE, lambda: protocol)

    # Rooms

    def host_rooms(self, addresses: Sequence[SocketAddress]) -> None:
        """Host this node's rooms. `addresses` are the TCP addresses that it listens on."""
        services, config = self._services, self._config
        voice_gateway = create_voice_gateway(
            config, services.gateway, services.http, addresses, self._id, self._client.wait_synced
        )
        if voice_gateway is not None:
            self._gateway = voice_gateway
            register_voice_metrics(services.metrics, voice_gateway)
            self._run(self._open(voice_gateway, addresses))

    async def _open(self, voice_gateway: VoiceGateway, addresses: Sequence[SocketAddress]) -> None:
        def accept(transport: asyncio.Transport, client: VoiceClientInfo) -> asyncio.Protocol:
            return VoiceConnection(voice_gateway, transport, client)

        data, identity = self._config.server.data, self._client.identity
        await self._lock()
        udp = get_media_sockets(self._config, addresses)
        await self._stack.enter_async_context(monitor_network(self._config, (), udp))
        self._stack.push_async_callback(voice_gateway.close)
        await _warm_up(voice_gateway)
        self._stack.callback((await accept_relayed(data / VOICE_SOCKET, accept)).close)
        node = VoiceNode(
            id=self._id,
            name=identity.name,
            address=identity.address,
            region=self._runtime.voice.region,
            cores=self._config.voice.processes or 1,
        )
        heartbeat = self._heartbeat = VoiceNodeHeartbeat(
            voice_gateway, node, self._client.wait_synced
        )
        self._run(accept_streams(data / MEDIA_SOCKET, self._services.http))
        self._run(run_periodically("voice-sweep", 1.0, voice_gateway.sweep))
        self._run(heartbeat.renew_routes())
        self._run(heartbeat.run())

    async def _lock(self) -> None:
        """Wait until the worker that this one replaces has closed the UDP port."""
        while True:
            with suppress(AlreadyRunningError):
                self._stack.callback(
                    os.close, lock_directory(self._config.server.data, "voice.lock")
                )
                return
            await asyncio.sleep(HEARTBEAT_INTERVAL_S)

    def _run(self, work: Coroutine[Any, Any, None]) -> None:
        self._stack.push_async_callback(_cancel, self._runtime.tasks.start(work, name="voice"))

    # Cluster changes

    def _on_leader_change(self, partitions: Set[int]) -> None:
        if not self._client.isolated.is_set():  # Otherwise its voice states are too old.
            self._runtime.tasks.start(self._resubmit_states(partitions), name="voice")

    async def _resubmit_states(self, partitions: Set[int]) -> None:
        """Give new leaders the voice states of this worker's rooms and sessions."""
        aggregate_ids = await self._client.sync_calls(partitions)
        await resubmit_voice_states(self._services.gateway, self._id, aggregate_ids)
        if self._gateway is not None:
            await self._gateway.readmit(partitions)

    def _reconnect_participants(self) -> None:
        """Make users in calls resume elsewhere if this node is losing contact with its peers.

        Their rooms move before this node counts as partitioned, and the new tokens cannot reach it.
        """
        gateway = self._services.gateway
        if self._client.discovery.view.in_doubt:
            for session_id in gateway.hub.voice.session_ids():
                if connection := gateway.by_session.get(session_id):
                    connection.request_reconnect()

    def _on_isolated(self) -> None:
        """Stop serving voice, because this node is partitioned."""
        if self._heartbeat is not None:
            self._heartbeat.expire()
        for socket in self._proxy.sockets:
            socket.close(GOING_AWAY)

    async def drain(self) -> float:
        """Move rooms and sockets to other nodes. Return the seconds that clients need to follow."""
        used = self._proxy.sockets or (self._gateway and self._gateway.participants)
        wait_s = RECONNECT_GRACE_S if used else 0.0
        with suppress(TimeoutError):
            async with asyncio.timeout(DRAIN_TIMEOUT_S if used else RECONNECT_GRACE_S):
                if self._heartbeat is not None:
                    await self._heartbeat.drain()
                await self._proxy.close()
        await self._stack.aclose()
        return wait_s


async def _warm_up(voice_gateway: VoiceGateway) -> None:
    """Warm up the media server and its libraries, so migrating rooms don't have to wait."""
    while True:
        try:
            await voice_gateway.probe_routes()
        except OSError as error:
            logger.warning("voice disabled on this node; check voice.udp reason=%s", error)
            await asyncio.sleep(BIND_RETRY_DELAY_S)
        else:
            return


async def _cancel(task: asyncio.Task[None]) -> None:
    task.cancel()
    await asyncio.wait((task,))
