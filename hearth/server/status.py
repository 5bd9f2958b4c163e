"""Tells `hearth cluster` how a node sees its cluster."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from hearth.core.cluster.nodes import Address
from hearth.core.cluster.status import Seen, Status, Work
from hearth.core.ports.failures import Unavailable
from hearth.net.cluster.node import LocalNode
from hearth.net.cluster.ownership import Owner
from hearth.net.cluster.services import Services
from hearth.server.health import Watch
from hearth.store.sql.postgres_places import PostgresPlaces

WORK, WORK_S = "work", 2.0
"""The service at which a node tells its `Work`, and the time for the answer."""


async def status_of(
    node: LocalNode, owner: Owner | None, places: PostgresPlaces, services: Services, watch: Watch
) -> Status:
    """Return the state of the cluster, after asking all nodes and the database."""
    assert node.gossip is not None
    assert node.lease is not None
    voters, able = node.lease.voters.addresses, node.gossip.able
    running = sorted(node.gossip.running, key=lambda each: each.name)
    works = await asyncio.gather(*(_work_of(services, each.address) for each in running))
    nodes = [
        Seen(each.name, _shown(each.address), each.address in voters, each.address in able, work)
        for each, work in zip(running, works, strict=True)
    ]
    there = {each.address for each in running}
    at = None if owner is None else owner.address
    since, ahead_s, database = 0, 0.0, ""
    try:
        since = 0 if owner is None else await places.taken_at(owner.slot)
        ahead_s = await ahead_of(places)
    except Unavailable as error:
        database = str(error)
    follower = watch.follower
    return Status(
        node.gossip.me.name,
        _shown(node.address),
        nodes,
        [_shown(each) for each in voters if each not in there],
        _shown(at) if at is not None and at in there else None,
        0 if owner is None else owner.epoch,
        since,
        round(ahead_s, 1),
        database,
        "" if follower is None else follower.fault or "",
        watch.reason,
    )


async def _work_of(services: Services, address: Address) -> Work | None:
    try:
        async with asyncio.timeout(WORK_S):
            return msgspec.msgpack.decode(await services.ask(address, WORK), type=Work)
    except OSError:
        return None


class Telling(asyncio.Protocol):
    """A connection of `hearth cluster`, which gets the status as JSON."""

    def __init__(self, tell: Callable[[], Coroutine[Any, Any, Status]]) -> None:
        self._tell = tell

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._task = asyncio.get_running_loop().create_task(self._answer(transport))

    async def _answer(self, transport: asyncio.Transport) -> None:
        try:
            transport.write(msgspec.json.encode(await self._tell()) + b"\n")
        finally:
            transport.close()


def _shown(address: Address) -> str:
    """Return an address as it stands in the settings."""
    host = f"[{address.host}]" if ":" in address.host else address.host
    return f"{host}:{address.port}"


async def ahead_of(places: PostgresPlaces) -> float:
    """Return how far this machine's clock is ahead of the database's, in seconds."""
    began = time.time()
    there = await places.wall()
    return (began + time.time()) / 2 - there  # The answer itself takes time.
