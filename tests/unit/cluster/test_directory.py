"""Nodes find each other through the database and through hostnames."""

import asyncio
import socket

import pytest

from hearth.core.cluster.nodes import NodeAddress, NodeRecord
from hearth.net.cluster import addresses, directory
from hearth.net.cluster.addresses import AddressError, has_moved, resolve_own_address
from hearth.net.cluster.directory import NodeDirectory
from tests.support.harness import wait_until

ONE, TWO, THREE = (NodeAddress(f"192.0.2.{number}", 7000) for number in (1, 2, 3))


class MemoryDirectory(dict[NodeAddress, NodeRecord]):
    async def list_node(self, node: NodeAddress, record: NodeRecord | None) -> None:
        await asyncio.sleep(0)
        if record is None:
            del self[node]
        else:
            self[node] = record

    async def listed_nodes(self, max_age_s: float) -> dict[NodeAddress, NodeRecord]:
        await asyncio.sleep(0)
        return {**self}


@pytest.fixture
async def dns(monkeypatch: pytest.MonkeyPatch) -> dict[str, list[str]]:
    """Return the records of a resolver. This machine has loopback and the address `ONE`."""
    records: dict[str, list[str]] = {}

    def getaddrinfo(host: str, port: int, **options: object) -> list[tuple[object, ...]]:
        if host not in records:
            raise socket.gaierror
        return [(0, 0, 0, "", (ip, port)) for ip in records[host]]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    monkeypatch.setattr(addresses, "_is_local", lambda ip: ip == ONE.host or ip.startswith("127."))
    return records


async def test_nodes_that_start_together_find_each_other() -> None:
    store = MemoryDirectory()
    first, second = (NodeDirectory("node", address, store, ()) for address in (ONE, TWO))
    await asyncio.gather(first.open(), second.open())
    assert (first.seeds, second.seeds) == ({TWO}, {ONE})
    await second.leave()
    assert [*store] == [ONE]


async def test_a_hostname_is_resolved_again_until_a_node_runs_there(
    dns: dict[str, list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(directory, "REFRESH_INTERVAL_S", 0.001)
    nodes = NodeDirectory("node", ONE, MemoryDirectory(), ["peer:7000"])
    await nodes.open()
    assert not nodes.seeds
    running = asyncio.create_task(nodes.run(lambda: {ONE}))
    for address in (TWO, THREE):
        dns["peer"] = [address.host]
        await wait_until(lambda address=address: nodes.seeds == {address})
    running.cancel()


async def test_a_node_listens_where_others_can_reach_it(dns: dict[str, list[str]]) -> None:
    dns |= {"node": ["127.0.1.1", TWO.host, ONE.host], "localhost": ["127.0.0.1"]}
    assert await resolve_own_address("node:7000") == [ONE]
    assert await resolve_own_address("localhost:7000") == [("127.0.0.1", 7000)]
    dns |= {"stale": [TWO.host], "debian": ["127.0.1.1"]}
    for name, reason in {"new": "not resolve", "stale": "another", "debian": "loopback"}.items():
        with pytest.raises(AddressError, match=reason):
            await resolve_own_address(f"{name}:7000")


async def test_a_failed_lookup_is_no_move(
    dns: dict[str, list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(addresses, "_is_local", lambda ip: True)
    dns |= {"same": [ONE.host, TWO.host], "partial": ["2001:db8::1"], "moved": [ONE.host]}
    assert [name for name in (*dns, "gone") if await has_moved(f"{name}:7000", TWO)] == ["moved"]
