"""Nodes of a cluster on three addresses of this machine: membership and connections."""

import asyncio
import socket
import ssl
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import closing, suppress

import msgspec
import pytest

from hearth.core.cluster.nodes import GossipPacket, Node, NodeAddress, NodeReport, PacketKind
from hearth.net.cluster.connections import NodeListener, connect_node
from hearth.net.cluster.encryption import ClusterKey, DatagramDecryptor, DatagramEncryptor
from hearth.net.cluster.node import JoinError, LocalNode
from hearth.net.cluster.services import NodeServices, connect_service
from hearth.net.workers.connection import FrameKind, PeerClosedError, RpcConnection
from tests.support.harness import wait_until
from tests.support.services.coturn import free_port

KEY, OTHER = ClusterKey("the secret of this cluster"), ClusterKey("the secret of another one")
LATEST_S = 20.0
"""Time for a busy machine to do what takes a few seconds."""


def addresses() -> list[NodeAddress]:
    port = free_port()
    return [NodeAddress(f"127.0.0.{number}", port) for number in (1, 2, 3)]


async def test_nodes_join_and_leave() -> None:
    places = addresses()
    nodes = [LocalNode(f"node{number}", KEY) for number in range(3)]
    for node, place in zip(nodes, places, strict=True):
        await node.join(place, lambda: {places[0]})
    first, second, third = nodes
    await wait_until(lambda: all(len(node.gossip.running) == 3 for node in nodes))

    with pytest.raises(JoinError, match=r"at 127\.0\.0\.2:\d+ already has the name node1"):
        await LocalNode("node1", KEY).join(
            NodeAddress("127.0.0.4", places[0].port), lambda: {*places}
        )

    third.leave()
    second.leave()
    await wait_until(lambda: first.gossip.running == [first.gossip.me])
    first.leave()


@pytest.fixture
async def member() -> AsyncIterator[LocalNode]:
    """Return a node that is a cluster of its own."""
    node = LocalNode("a-name-that-is-secret", KEY)
    place = addresses()[0]
    await node.join(place, frozenset)
    yield node
    node.leave()


class Outside:
    """A socket that sends any datagrams to a member."""

    def __init__(self, member: LocalNode) -> None:
        self._target = member.gossip.me.address
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.bind(("127.0.0.2", 0))
        self._me = Node(1, "outside", NodeAddress(*self._socket.getsockname()))
        self._opener = DatagramDecryptor(KEY)
        self.heard = b""

    def ping(self, number: int, key: ClusterKey = KEY, ahead_s: float = 0) -> bytes:
        """Return the datagram of a ping."""
        packet = GossipPacket(PacketKind.PING, number, [NodeReport(self._me)])
        sealer = DatagramEncryptor(key, bytes(15) + bytes([number]))
        return sealer.seal(time.time() + ahead_s, msgspec.msgpack.encode(packet))

    def close(self) -> None:
        self._socket.close()

    def send(self, datagram: bytes) -> None:
        self._socket.sendto(datagram, self._target)

    async def answer(self) -> int:
        """Return the number of the next ping that is answered."""
        while True:
            async with asyncio.timeout(LATEST_S):
                data = await asyncio.get_running_loop().sock_recv(self._socket, 1 << 16)
            self.heard += data
            packet = msgspec.msgpack.decode(self._opener.open(time.time(), data), type=GossipPacket)
            if packet.kind is PacketKind.ACK:
                return packet.number


@pytest.fixture
def outside(member: LocalNode) -> Iterator[Outside]:
    created = Outside(member)
    yield created
    created.close()


async def test_a_node_answers_only_genuine_and_new_datagrams(outside: Outside) -> None:
    first = outside.ping(1)
    forged = bytearray(outside.ping(5))
    forged[-1] ^= 1
    outside.send(first)
    assert await outside.answer() == 1
    late, early = (outside.ping(number, ahead_s=s) for number, s in ((3, -40), (4, 40)))
    for wrong in (first, outside.ping(2, OTHER), late, early, bytes(forged), b"", b"ping" * 20):
        outside.send(wrong)
    outside.send(outside.ping(9))
    assert await outside.answer() == 9
    assert b"secret" not in outside.heard


def test_a_clock_that_is_set_back_silences_nobody() -> None:
    sealer, opener, wall = (
        DatagramEncryptor(KEY, bytes(16)),
        DatagramDecryptor(KEY),
        1_800_000_000.0,
    )
    sealer.seal(wall + 3600, b"early")
    for s in range(3):
        assert opener.open(wall + s, sealer.seal(wall + s, b"now")) == b"now"


class Calls:
    """The protocol of links that answer each question with its own data."""

    def __init__(self) -> None:
        self.wires: list[RpcConnection] = []
        self.gone = asyncio.Event()

    def make(self) -> RpcConnection:
        def heard(wire: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
            wire.send(FrameKind.ANSWER, data, number)

        wire = RpcConnection(heard, lambda wire: self.gone.set())
        self.wires.append(wire)
        return wire


async def test_a_wire_runs_over_a_link() -> None:
    place, calls = addresses()[1], Calls()
    server = NodeListener(place, KEY, calls.make)
    wire = await connect_node(place, KEY, Calls().make)
    large = bytes(range(256)) * 20_000
    answers = [wire.request(FrameKind.CALL, data) for data in (b"", b"one", large, b"two")]
    assert await asyncio.gather(*answers) == [b"", b"one", large, b"two"]
    calls.wires[0].abort()
    with pytest.raises(PeerClosedError):
        await wire.request(FrameKind.CALL, b"three")
    server.close()


async def test_each_link_is_for_one_service() -> None:
    place, services = addresses()[1], NodeServices("node1", KEY)
    names: list[str] = []
    for service in "one", "two":
        calls = Calls()

        def make(node: str, service: str = service, calls: Calls = calls) -> RpcConnection:
            names.append(f"{service} {node}")
            return calls.make()

        services.register(service, make)
    await services.open(place)
    wire = await connect_service(place, KEY, "two", "node 3", Calls().make)
    assert await wire.request(FrameKind.CALL, b"yes") == b"yes"
    assert names == ["two node 3"]
    unknown = await connect_service(place, KEY, "three", "node3", Calls().make)
    with pytest.raises(PeerClosedError):
        await unknown.request(FrameKind.CALL, b"no")
    services.expect("late")
    early = await connect_service(place, KEY, "late", "node3", Calls().make)
    response = early.request(FrameKind.CALL, b"at last")
    await wait_until(lambda: services._waiting["late"])
    services.register("late", lambda node: Calls().make())
    assert await response == b"at last"
    await asyncio.gather(wire.close(), early.close())
    services.close()


async def said(place: NodeAddress, tls: ssl.SSLContext | None) -> bytes:
    """Return what a node says to a client of any kind."""
    heard = b""
    with suppress(OSError):
        reader, writer = await asyncio.open_connection(*place, ssl=tls)
        with closing(writer):
            writer.write(b"GET / HTTP/1.1\r\n\r\n")
            while data := await reader.read(1000):
                heard += data
    return heard


async def test_a_link_needs_the_key_on_both_sides() -> None:
    place, calls = addresses()[2], Calls()
    server = NodeListener(place, KEY, calls.make)
    with pytest.raises(ssl.SSLCertVerificationError):
        await connect_node(place, OTHER, Calls().make)

    # Clients that believe everything, and prove nothing or the wrong thing, hear nothing.
    bare, wrong = ssl.create_default_context(), OTHER.tls_context(ssl.PROTOCOL_TLS_CLIENT)
    for client in (bare, wrong, None):
        if client is not None:
            client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
        assert len(await said(place, client)) < 20  # At most a TLS alert.
    assert all(wire._transport is None for wire in calls.wires)
    server.close()
