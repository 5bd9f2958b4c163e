"""The services that a node offers to the others of its cluster. Each link is for one of them."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar, cast

from hearth.core.cluster.nodes import Address
from hearth.edge.tasks import Tasks
from hearth.net.cluster.key import Key
from hearth.net.cluster.links import Listener, open_link
from hearth.net.workers.wire import Kind, Wire

P = TypeVar("P", bound=asyncio.Protocol)

HEAD_BYTES = 256
"""Maximum length of the first line, which has the name of the service and of the node."""


class Services:
    """Accepts links to the node `name`, and hands each one to the service that it names."""

    def __init__(self, name: str, key: Key) -> None:
        self._name, self._key = name, key
        self._tasks = Tasks()
        self._makers: dict[str, Callable[[str], asyncio.Protocol]] = {}
        self._early: dict[str, set[_Arriving]] = {}
        """The links that wait for each expected service."""
        self._server: Listener | None = None

    def offer(self, service: str, make: Callable[[str], asyncio.Protocol]) -> None:
        """Accept links for `service`. `make` gets the name of the other node."""
        self._makers[service] = make
        for link in self._early.pop(service, ()):
            link.data_received(b"")

    def expect(self, service: str) -> None:
        """Let links wait until `service` is offered. Repeated handshakes would delay its start."""
        self._early[service] = set()

    def answer(self, service: str, answer: Callable[[bytes], Awaitable[bytes]]) -> None:
        """Offer a service that answers the single questions of `ask`."""

        async def reply(wire: Wire, number: int, data: bytes) -> None:
            try:
                wire.say(Kind.ANSWER, await answer(data), number)
            finally:
                await wire.end()

        def heard(wire: Wire, kind: Kind, number: int, data: bytes) -> None:
            self._tasks.start(reply(wire, number, data), name=service)

        self.offer(service, lambda node: Wire(heard, lambda wire: None))

    async def ask(self, address: Address, service: str, data: bytes = b"") -> bytes:
        """Return the answer of a node. Raises OSError, and `Gone` if the question was sent."""
        wire = Wire(lambda wire, kind, number, data: None, lambda wire: None)
        await reach(address, self._key, service, self._name, lambda: wire)
        try:
            return await wire.ask(Kind.CALL, data)
        finally:
            wire.cut()

    async def open(self, address: Address) -> None:
        """Accept links of nodes with the same key. Raises OSError if the address is in use."""
        self._server = Listener(address, self._key, lambda: _Arriving(self._makers, self._early))

    def close(self) -> None:
        """Accept no more links. Open ones stay."""
        if self._server is not None:
            self._server.close()


class _Arriving(asyncio.Protocol):
    """A link until its service is known."""

    def __init__(
        self,
        makers: dict[str, Callable[[str], asyncio.Protocol]],
        early: "dict[str, set[_Arriving]]",
    ) -> None:
        self._makers, self._early = makers, early
        self._data = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        for waiting in self._early.values():
            waiting.discard(self)

    def data_received(self, data: bytes) -> None:
        self._data += data
        head, end, rest = self._data.partition(b"\n")
        if not end and len(head) < HEAD_BYTES:
            return
        service, _, node = head.decode(errors="replace").partition(" ")
        if end and service in self._early:
            self._early[service].add(self)
            return
        make = self._makers.get(service)
        if not end or make is None:
            self._transport.abort()
            return
        protocol = make(node)
        self._transport.set_protocol(protocol)
        protocol.connection_made(self._transport)
        if rest:
            protocol.data_received(rest)


class _Asking(asyncio.Protocol):
    """The other end of a new link: it names the service first."""

    def __init__(self, head: bytes, protocol: asyncio.Protocol) -> None:
        self._head = head
        self.protocol = protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        link = cast(asyncio.Transport, transport)
        link.write(self._head)
        link.set_protocol(self.protocol)
        self.protocol.connection_made(link)


async def reach(address: Address, key: Key, service: str, node: str, make: Callable[[], P]) -> P:
    """Open a link from `node` to a service at `address`; return its protocol. Raises OSError.

    A node without this service closes the link at once.
    """
    head = f"{service} {node}\n".encode()
    link = await open_link(address, key, lambda: _Asking(head, make()))
    return cast(P, link.protocol)
