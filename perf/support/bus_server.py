"""Runs `hearth serve` with the cluster's bus between the leader and its workers.

The leader hosts a `MemoryBroker` on a Unix socket, and the partition map is fixed. There are no
leases, TLS, or session records, so the cost is a lower bound. This serves chat, but can't recover.
"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

from hearth.cli import main
from hearth.config import Config
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PARTITIONS, LeaseHolder, PartitionGrant, PartitionMap
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import ClusterView, Discovery
from hearth.net.cluster.leader_network import LeaderNetwork
from hearth.net.cluster.leader_service import LeaderService
from hearth.net.cluster.protocol import ProcessIdentity
from hearth.net.cluster.remote_broker import BrokerService, RemoteBroker
from hearth.net.workers.voice_relay import listen_unix
from hearth.runtime.partitions import LedPartitions
from hearth.server import run
from hearth.server.workers import worker
from hearth.server.workers.presence import start_presence
from hearth.store.broker.memory import MemoryBroker
from hearth.util.clock import SystemClock

HOLDER = LeaseHolder(1, "local", NodeAddress("127.0.0.1", 0))


def _socket(name: str) -> Path:
    return Path(sys.argv[sys.argv.index("--data") + 1]) / name


def _identity(number: int) -> ProcessIdentity:
    return ProcessIdentity(HOLDER.name, HOLDER.address, (), "", number, PREVIOUS_MIGRATION_COUNT)


class FixedMap(Discovery):
    def __init__(self) -> None:
        super().__init__(HOLDER.name, ClusterKey("no connection is encrypted"))
        self.update(ClusterView(PartitionMap(1, {1: HOLDER}, (1,) * PARTITIONS, (1,) * PARTITIONS)))

    async def connect(self, address: NodeAddress, service: str, factory: Any) -> Any:
        loop = asyncio.get_running_loop()
        return (await loop.create_unix_connection(factory, str(_socket("broker.sock"))))[1]


class BusLeader(LeaderService):
    stop, find_session, accept_voice = Mock(), None, AsyncMock()


class BusClient(ClusterClient):
    report_damaged, wait_for_shutdown = Mock(), AsyncMock(return_value=True)

    def __init__(self, path: Path, number: int, *unused: object) -> None:
        fixed = FixedMap()
        super().__init__(_identity(number), fixed, path, RemoteBroker(fixed), is_durable=False)


def _create_bus(unused: object) -> Any:
    led, path = LedPartitions(range(PARTITIONS)), _socket(run.LEADER_SOCKET)
    broker = MemoryBroker(SystemClock())
    network = LeaderNetwork(
        _identity(0), HOLDER.id, led, FixedMap(), path, broker, is_durable=False, on_fatal=sys.exit
    )
    network.bus.network = network
    return network.bus


async def _open_rpc(server: Any, unused: object) -> BusLeader:
    runtime, path = server._runtime, _socket(run.LEADER_SOCKET)
    network, count = runtime.bus.network, server._services.rate_limiter.count
    runtime.has_workers = True
    network.attach(runtime)
    start_presence(runtime, path.parent)
    service = BusLeader(
        network, runtime, server._gateway, path, count=count, metrics=str, unready=str
    )
    await runtime.partitions.acquire([PartitionGrant(i, 1, True) for i in range(PARTITIONS)])
    server.broker = await listen_unix(_socket("broker.sock"), BrokerService(network.broker).accept)
    await service.open()
    return service


def _follow(config: Config, services: worker.WorkerServices, client: BusClient) -> None:
    client.attach(services.gateway)
    start_presence(services.gateway.runtime, config.server.data)


if __name__ == "__main__":
    with (
        patch.object(run, "_create_bus", _create_bus),
        patch.object(run._Server, "_open_rpc", _open_rpc),
        patch.multiple(
            worker, LeaderClient=BusClient, _follow_leader=_follow, _RemoteReadStates=Mock()
        ),
    ):
        main(prog_name="hearth")
