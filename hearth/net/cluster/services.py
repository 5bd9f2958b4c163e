"""Named services between nodes. Each connection selects one in its first line."""

import asyncio
import socket
from collections.abc import Awaitable, Callable
from typing import TypeVar, cast

from hearth.core.cluster.nodes import NodeAddress
from hearth.net.cluster.connections import NodeListener, connect_node
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.util.tasks import BackgroundTasks

P = TypeVar("P", bound=asyncio.Protocol)

MAX_PREAMBLE_BYTES = 256
"""Maximum length of the first line, which has the name of the service and of the node."""


class NodeServices:
    """Accepts connections to the node `name`, and hands each one to the service that it names."""

    def __init__(self, name: str, key: ClusterKey) -> None:
        self._name, self._key = name, key
        self._tasks = BackgroundTasks()
        self._factories: dict[str, Callable[[str], asyncio.Protocol]] = {}
        self._waiting: dict[str, set[_InboundConnection]] = {}
        """The connections that wait for each expected service."""
        self._server: NodeListener | None = None
        self.pass_to_relay: Callable[[socket.socket], None] = lambda sock: None
        """Takes the connections for the presence relay. Set it before `open`."""

    def register(self, service: str, factory: Callable[[str], asyncio.Protocol]) -> None:
        """Accept connections for `service`. `factory` gets the name of the other node."""
        self._factories[service] = factory
        for connection in self._waiting.pop(service, ()):
            connection.data_received(b"")

    def expect(self, service: str) -> None:
        """Hold connections until `service` is registered.

        Retried handshakes would slow its start.
        """
        self._waiting[service] = set()

    def register_handler(self, service: str, handler: Callable[[bytes], Awaitable[bytes]]) -> None:
        """Register a request-response service, for peers to call with `request`."""

        async def respond(connection: RpcConnection, number: int, data: bytes) -> None:
            try:
                connection.send(FrameKind.ANSWER, await handler(data), number)
            finally:
                await connection.close()

        def on_frame(connection: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
            self._tasks.start(respond(connection, number, data), name=service)

        self.register(service, lambda node: RpcConnection(on_frame, lambda connection: None))

    async def request(self, address: NodeAddress, service: str, data: bytes = b"") -> bytes:
        """Return the response of a node.

        Raises OSError, and `PeerClosedError` if the request was sent.
        """
        connection = RpcConnection(
            lambda connection, kind, number, data: None, lambda connection: None
        )
        await connect_service(address, self._key, service, self._name, lambda: connection)
        try:
            return await connection.request(FrameKind.CALL, data)
        finally:
            connection.abort()

    async def open(self, address: NodeAddress) -> None:
        """Accept connections of nodes with the same key.

        Raises OSError if the address is in use.
        """
        self._server = NodeListener(
            address,
            self._key,
            lambda: _InboundConnection(self._factories, self._waiting),
            self.pass_to_relay,
        )

    def close(self) -> None:
        """Accept no more connections. Open ones stay."""
        if self._server is not None:
            self._server.close()


class _InboundConnection(asyncio.Protocol):
    """A connection until its service is known."""

    def __init__(
        self,
        factories: dict[str, Callable[[str], asyncio.Protocol]],
        waiting: "dict[str, set[_InboundConnection]]",
    ) -> None:
        self._factories, self._waiting = factories, waiting
        self._data = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        for waiting in self._waiting.values():
            waiting.discard(self)

    def data_received(self, data: bytes) -> None:
        self._data += data
        preamble, end, rest = self._data.partition(b"\n")
        if not end and len(preamble) < MAX_PREAMBLE_BYTES:
            return
        service, _, node = preamble.decode(errors="replace").partition(" ")
        if end and service in self._waiting:
            self._waiting[service].add(self)
            return
        factory = self._factories.get(service)
        if not end or factory is None:
            self._transport.abort()
            return
        protocol = factory(node)
        self._transport.set_protocol(protocol)
        protocol.connection_made(self._transport)
        if rest:
            protocol.data_received(rest)


class _OutboundConnection(asyncio.Protocol):
    """The other end of a new connection: it names the service first."""

    def __init__(self, preamble: bytes, protocol: asyncio.Protocol) -> None:
        self._preamble = preamble
        self.protocol = protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        connection = cast(asyncio.Transport, transport)
        connection.write(self._preamble)
        connection.set_protocol(self.protocol)
        self.protocol.connection_made(connection)


async def connect_service(
    address: NodeAddress, key: ClusterKey, service: str, node: str, factory: Callable[[], P]
) -> P:
    """Open a connection from `node` to a service at `address`; return its protocol.

    Raises OSError.

    A node without this service closes the connection at once.
    """
    preamble = f"{service} {node}\n".encode()
    connection = await connect_node(address, key, lambda: _OutboundConnection(preamble, factory()))
    return cast(P, connection.protocol)
