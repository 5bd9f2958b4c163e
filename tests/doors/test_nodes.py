"""Nodes of a cluster on three addresses of this machine: membership, leases and links."""

import asyncio
import socket
import ssl
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import closing, suppress

import msgspec
import pytest

from hearth.core.cluster.nodes import Address, Kind, Node, Packet, Report
from hearth.net.cluster.key import Key, Opener, Sealer
from hearth.net.cluster.links import Listener, open_link
from hearth.net.cluster.node import CannotJoin, LocalNode
from hearth.net.cluster.services import Services, reach
from hearth.net.workers.wire import Gone, Wire
from hearth.net.workers.wire import Kind as Frame
from tests.coturn import free_port
from tests.harness import until

KEY, OTHER = Key("the secret of this cluster"), Key("the secret of another one")
LATEST_S = 20.0
"""Time for a busy machine to do what takes a few seconds."""


def addresses() -> list[Address]:
    port = free_port()
    return [Address(f"127.0.0.{number}", port) for number in (1, 2, 3)]


async def test_nodes_join_and_leave() -> None:
    places = addresses()
    nodes = [LocalNode(f"node{number}", KEY) for number in range(3)]
    for node, place in zip(nodes, places, strict=True):
        await node.join(place, places[:1])
    first, second, third = nodes
    await until(lambda: all(len(node.gossip.running) == 3 for node in nodes))

    with pytest.raises(CannotJoin, match=r"at 127\.0\.0\.2:\d+ has the name node1 already"):
        await LocalNode("node1", KEY).join(Address("127.0.0.4", places[0].port), places)

    third.leave()
    second.leave()
    await until(lambda: first.gossip.running == [first.gossip.me])
    first.leave()


@pytest.fixture
async def member() -> AsyncIterator[LocalNode]:
    """Return a node that is a cluster of its own."""
    node = LocalNode("a-name-that-is-secret", KEY)
    place = addresses()[0]
    await node.join(place, [place])
    yield node
    node.leave()


class Outside:
    """A socket that sends any datagrams to a member."""

    def __init__(self, member: LocalNode) -> None:
        self._target = member.gossip.me.address
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.bind(("127.0.0.2", 0))
        self._me = Node(1, "outside", Address(*self._socket.getsockname()))
        self._opener = Opener(KEY)
        self.heard = b""

    def ping(self, number: int, key: Key = KEY, ahead_s: float = 0) -> bytes:
        """Return the datagram of a ping."""
        packet = Packet(Kind.PING, number, [Report(self._me)])
        sealer = Sealer(key, bytes(15) + bytes([number]))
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
            packet = msgspec.msgpack.decode(self._opener.open(time.time(), data), type=Packet)
            if packet.kind is Kind.ACK:
                return packet.number


@pytest.fixture
def outside(member: LocalNode) -> Iterator[Outside]:
    made = Outside(member)
    yield made
    made.close()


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
    sealer, opener, wall = Sealer(KEY, bytes(16)), Opener(KEY), 1_800_000_000.0
    sealer.seal(wall + 3600, b"early")
    for s in range(3):
        assert opener.open(wall + s, sealer.seal(wall + s, b"now")) == b"now"


class Calls:
    """The protocol of links that answer each question with its own data."""

    def __init__(self) -> None:
        self.wires: list[Wire] = []
        self.gone = asyncio.Event()

    def make(self) -> Wire:
        def heard(wire: Wire, kind: Frame, number: int, data: bytes) -> None:
            wire.say(Frame.ANSWER, data, number)

        wire = Wire(heard, lambda wire: self.gone.set())
        self.wires.append(wire)
        return wire


async def test_a_wire_runs_over_a_link() -> None:
    place, calls = addresses()[1], Calls()
    server = Listener(place, KEY, calls.make)
    wire = await open_link(place, KEY, Calls().make)
    large = bytes(range(256)) * 20_000
    answers = [wire.ask(Frame.CALL, data) for data in (b"", b"one", large, b"two")]
    assert await asyncio.gather(*answers) == [b"", b"one", large, b"two"]
    calls.wires[0].cut()
    with pytest.raises(Gone):
        await wire.ask(Frame.CALL, b"three")
    server.close()


async def test_each_link_is_for_one_service() -> None:
    place, services = addresses()[1], Services("node1", KEY)
    names: list[str] = []
    for service in "one", "two":
        calls = Calls()

        def make(node: str, service: str = service, calls: Calls = calls) -> Wire:
            names.append(f"{service} {node}")
            return calls.make()

        services.offer(service, make)
    await services.open(place)
    wire = await reach(place, KEY, "two", "node 3", Calls().make)
    assert await wire.ask(Frame.CALL, b"yes") == b"yes"
    assert names == ["two node 3"]
    unknown = await reach(place, KEY, "three", "node3", Calls().make)
    with pytest.raises(Gone):
        await unknown.ask(Frame.CALL, b"no")
    services.expect("late")
    early = await reach(place, KEY, "late", "node3", Calls().make)
    answer = early.ask(Frame.CALL, b"at last")
    await until(lambda: services._early["late"])
    services.offer("late", lambda node: Calls().make())
    assert await answer == b"at last"
    await asyncio.gather(wire.end(), early.end())
    services.close()


async def said(place: Address, tls: ssl.SSLContext | None) -> bytes:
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
    server = Listener(place, KEY, calls.make)
    with pytest.raises(ssl.SSLCertVerificationError):
        await open_link(place, OTHER, Calls().make)

    # Clients that believe everything, and prove nothing or the wrong thing, hear nothing.
    bare, wrong = ssl.create_default_context(), OTHER.tls(ssl.PROTOCOL_TLS_CLIENT)
    for client in (bare, wrong, None):
        if client is not None:
            client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
        assert len(await said(place, client)) < 20  # At most a TLS alert.
    assert all(wire._transport is None for wire in calls.wires)
    server.close()
