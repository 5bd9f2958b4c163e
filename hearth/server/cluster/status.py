"""Reports a node's view of the cluster to `hearth cluster`."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.status import ClusterStatus, NodeLoad, NodeStatus
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.election import Owner
from hearth.net.cluster.node import LocalNode
from hearth.net.cluster.services import NodeServices
from hearth.server.cluster.health import HealthMonitor
from hearth.store.sql.postgres_slots import PostgresSlotStore

LOAD_SERVICE, LOAD_TIMEOUT_S = "work", 2.0
"""The service that reports a node's `NodeLoad`, and its timeout."""


async def collect_status(
    node: LocalNode,
    leader: Owner | None,
    store: PostgresSlotStore,
    services: NodeServices,
    health: HealthMonitor,
) -> ClusterStatus:
    """Return the state of the cluster, after asking all nodes and the database."""
    assert node.gossip is not None
    assert node.lease is not None
    voters, eligible = node.lease.voters.addresses, node.gossip.eligible_addresses
    running = sorted(node.gossip.running, key=lambda peer: peer.name)
    loads = await asyncio.gather(*(_fetch_load(services, peer.address) for peer in running))
    nodes = [
        NodeStatus(
            peer.name,
            _format_address(peer.address),
            peer.address in voters,
            peer.address in eligible,
            load,
        )
        for peer, load in zip(running, loads, strict=True)
    ]
    addresses = {peer.address for peer in running}
    leader_address = None if leader is None else leader.address
    since, ahead_s, database = 0, 0.0, ""
    try:
        since = 0 if leader is None else await store.taken_at(leader.slot)
        ahead_s = await measure_clock_skew(store)
    except DatabaseUnavailableError as error:
        database = str(error)
    follower = health.follower
    return ClusterStatus(
        node.gossip.me.name,
        _format_address(node.address),
        nodes,
        [_format_address(voter) for voter in voters if voter not in addresses],
        _format_address(leader_address)
        if leader_address is not None and leader_address in addresses
        else None,
        0 if leader is None else leader.epoch,
        since,
        round(ahead_s, 1),
        database,
        "" if follower is None else follower.fault or "",
        health.reason,
    )


async def _fetch_load(services: NodeServices, address: NodeAddress) -> NodeLoad | None:
    try:
        async with asyncio.timeout(LOAD_TIMEOUT_S):
            return msgspec.msgpack.decode(
                await services.request(address, LOAD_SERVICE), type=NodeLoad
            )
    except OSError:
        return None


class StatusProtocol(asyncio.Protocol):
    """Sends the status to `hearth cluster` as JSON."""

    def __init__(self, get_status: Callable[[], Coroutine[Any, Any, ClusterStatus]]) -> None:
        self._get_status = get_status

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._task = asyncio.get_running_loop().create_task(self._respond(transport))

    async def _respond(self, transport: asyncio.Transport) -> None:
        try:
            transport.write(msgspec.json.encode(await self._get_status()) + b"\n")
        finally:
            transport.close()


def _format_address(address: NodeAddress) -> str:
    """Format an address as it appears in the settings."""
    host = f"[{address.host}]" if ":" in address.host else address.host
    return f"{host}:{address.port}"


async def measure_clock_skew(store: PostgresSlotStore) -> float:
    """Return how far this machine's clock is ahead of the database's, in seconds."""
    started_at = time.time()
    database_time = await store.wall()
    return (started_at + time.time()) / 2 - database_time  # Account for the round trip.
