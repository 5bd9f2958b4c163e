"""Reports a node's view of the cluster to `hearth cluster` and the console."""

import asyncio
from collections import Counter
from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from hearth.core.cluster.leases import LEASE_S, LeaseState
from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.core.cluster.partitions import COORDINATOR_PARTITION, PARTITIONS
from hearth.core.cluster.status import ClusterStatus, NodeLoad, NodeStatus
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.services import NodeServices
from hearth.server.cluster.membership import Membership
from hearth.util.hosts import format_host_port

LOAD_SERVICE, LOAD_TIMEOUT_S = "work", 4.0
"""The service that reports a node's `NodeLoad`, and its timeout."""


async def collect_status(membership: Membership, services: NodeServices) -> ClusterStatus:
    """Return the state of the cluster, after asking all nodes and the database."""
    gossip, store = membership.gossip, membership.store
    records = _list_nodes(membership)
    loads = await asyncio.gather(*(_fetch_load(services, address) for address in records))
    since, ahead_s, database = 0, 0.0, ""
    try:
        since = await store.leases.coordinator_since()
        ahead_s = (await store.read_clock()).ahead_s
    except DatabaseUnavailableError as error:
        database = str(error)
    table, gossiping = membership.leadership.table, gossip.running_addresses
    # A wrong clock or a firewall silences gossip, but a record alone may be a dead node's.
    addresses = gossiping | {at for at, load in zip(records, loads, strict=True) if load}
    if not database:
        addresses |= {
            lease.holder.address
            for lease in table.leases.values()
            if lease.age_s < LEASE_S and lease.state is not LeaseState.REVOKED
        }
        addresses |= {address for address, record in records.items() if record.fault}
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
            record.name,
            _format_address(address),
            has_lease=address in leaders.values(),
            able=address in eligible,
            work=load,
            partitions=partitions[address],
            gossips=address in gossiping,
            fault=record.fault,
            round_trips_s=record.round_trips_s,
            ahead_s=record.ahead_s,
            mtu_links=record.mtu_links,
        )
        for (address, record), load in zip(records.items(), loads, strict=True)
        if address in addresses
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
        fault=membership.obstacle,
        leaderless=PARTITIONS - sum(node.partitions for node in nodes),
        resolved={
            text: [*map(_format_address, found)]
            for text, found in membership.directory.configured.items()
        },
    )


def _list_nodes(membership: Membership) -> dict[NodeAddress, NodeRecord]:
    """Return the nodes that gossip or the database knows, by name."""
    gossip, directory = membership.gossip, membership.directory
    records = {peer.address: NodeRecord(peer.name) for peer in gossip.running}
    records |= directory.current_peers
    records[gossip.me.address] = directory.own
    return dict(sorted(records.items(), key=lambda entry: entry[1].name))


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
    return format_host_port(*address)
