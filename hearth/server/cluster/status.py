"""Reports a node's view of the cluster to `hearth cluster` and the console."""

import asyncio
from collections import Counter
from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from hearth.core.cluster.leases import LeaseState
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PARTITIONS
from hearth.core.cluster.status import ClusterStatus, NodeLoad, NodeStatus
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.services import NodeServices
from hearth.server.cluster.join import measure_clock_skew
from hearth.server.cluster.membership import Membership

LOAD_SERVICE, LOAD_TIMEOUT_S = "work", 4.0
"""The service that reports a node's `NodeLoad`, and its timeout."""


async def collect_status(membership: Membership, services: NodeServices) -> ClusterStatus:
    """Return the state of the cluster, after asking all nodes and the database."""
    gossip, store = membership.gossip, membership.store
    running = sorted(gossip.running, key=lambda peer: peer.name)
    loads = await asyncio.gather(*(_fetch_load(services, peer.address) for peer in running))
    since, ahead_s, database = 0, 0.0, ""
    try:
        since = await store.leases.coordinator_since()
        ahead_s = await measure_clock_skew(store)
    except DatabaseUnavailableError as error:
        database = str(error)
    table, addresses = membership.leadership.table, {peer.address for peer in running}
    leaders = {
        id: lease.holder.address
        for id, lease in table.leases.items()
        if lease.state is not LeaseState.REVOKED
    }
    partitions = Counter(leaders.get(id) for id in table.assignment.holders)
    coordinator = leaders.get(table.assignment.holders[COORDINATOR_PARTITION])
    eligible = gossip.eligible_addresses
    nodes = [
        NodeStatus(
            peer.name,
            _format_address(peer.address),
            has_lease=peer.address in leaders.values(),
            able=peer.address in eligible,
            work=load,
            partitions=partitions[peer.address],
        )
        for peer, load in zip(running, loads, strict=True)
    ]
    return ClusterStatus(
        gossip.me.name,
        _format_address(gossip.me.address),
        nodes,
        lost_leaders=[_format_address(at) for at in leaders.values() if at not in addresses],
        owner=_format_address(coordinator) if coordinator and coordinator in addresses else None,
        epoch=table.assignment.epochs[COORDINATOR_PARTITION],
        since=since,
        ahead_s=round(ahead_s, 1),
        database=database,
        fault=membership.fault,
        leaderless=PARTITIONS - sum(node.partitions for node in nodes),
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
