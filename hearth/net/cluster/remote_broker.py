"""Serves the coordinator's in-memory broker to the workers of a cluster without Valkey."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any

import msgspec
from msgspec import Raw

from hearth.core.ports.broker import (
    Broker,
    Increment,
    OnEntry,
    Position,
    Publication,
    Subscription,
    Topic,
)
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.leader_discovery import Discovery
from hearth.net.workers.connection import FrameKind, RemoteError, RpcConnection
from hearth.util.tasks import BackgroundTasks

SERVICE = "broker"

REQUEST_TIMEOUT_S = 10.0

_SIGNATURES: dict[str, tuple[Any, Any]] = {
    "publish": (tuple[int, int, list[Publication]], list[Position | None]),
    "fence": (tuple[dict[int, int]], None),
    "positions": (tuple[list[Topic]], list[Position]),
    "read": (tuple[Topic, Position, int], list[bytes] | None),
    "get": (tuple[str, list[bytes]], list[bytes | None]),
    "put": (tuple[str, list[CacheEntry]], None),
    "compare_and_set": (tuple[str, bytes | None, CacheEntry], bool),
    "increment": (tuple[str, list[Increment]], list[int]),
    "subscribe": (tuple[int, list[Topic]], list[Position]),
    "unsubscribe": (tuple[int, list[Topic]], None),
}
"""The argument and result types of each remote method. Subscriptions are named by number."""

_encode = msgspec.msgpack.Encoder().encode
_decode_call = msgspec.msgpack.Decoder(tuple[str, Raw]).decode
_decode_entry = msgspec.msgpack.Decoder(tuple[Topic, Position, bytes]).decode
_ARGUMENTS = {name: msgspec.msgpack.Decoder(types[0]) for name, types in _SIGNATURES.items()}
_RESULTS = {name: msgspec.msgpack.Decoder(types[1]) for name, types in _SIGNATURES.items()}


class BrokerService:
    """The coordinator's side. Register `accept` as `SERVICE`."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._tasks = BackgroundTasks()
        self._clients: dict[RpcConnection, dict[int, Subscription]] = {}
        self._is_closed = False

    def accept(self, node: str = "") -> RpcConnection:
        """Return the protocol for a new connection."""
        connection = RpcConnection(self._on_frame, self._on_close)
        self._clients[connection] = {}
        return connection

    async def close(self) -> None:
        """Send the remaining entries, and disconnect."""
        self._is_closed = True
        await asyncio.gather(*(connection.close() for connection in self._clients))
        await self._tasks.close()

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        if self._is_closed:
            connection.send(FrameKind.FAILED, b"", number)
        else:
            self._tasks.start(self._respond(connection, number, data), name=SERVICE)

    async def _respond(self, connection: RpcConnection, number: int, data: bytes) -> None:
        if connection not in self._clients:
            return
        name, raw = _decode_call(data)
        arguments: Any = _ARGUMENTS[name].decode(raw)
        if name == "unsubscribe":
            self._subscription(connection, arguments[0]).unsubscribe(arguments[1])
            return
        if name == "subscribe":
            result = await self._subscription(connection, arguments[0]).subscribe(arguments[1])
        else:
            result = await getattr(self._broker, name)(*arguments)
        connection.send(FrameKind.ANSWER, _encode(result), number)

    def _subscription(self, connection: RpcConnection, number: int) -> Subscription:
        def forward(topic: Topic, position: Position, data: bytes) -> None:
            connection.send(FrameKind.COMMIT, _encode((topic, position, data)), number)

        known = self._clients[connection]
        if number not in known:
            known[number] = self._broker.subscription(forward, lambda topics: connection.abort())
        return known[number]

    def _on_close(self, connection: RpcConnection) -> None:
        for subscription in self._clients.pop(connection).values():
            if not self._is_closed:
                self._tasks.start(subscription.close(), name=SERVICE)


class RemoteBroker:
    """Implements the `Broker` port by calling the current coordinator."""

    def __init__(self, discovery: Discovery) -> None:
        self._discovery = discovery
        self._coordinator = discovery.view.coordinator
        self._connection: RpcConnection | None = None
        self._dialing: asyncio.Task[None] | None = None
        self._subscriptions: list[RemoteSubscription] = []
        discovery.hooks.append(self._on_view_changed)

    async def publish(
        self, producer: int, sequence: int, entries: Sequence[Publication]
    ) -> list[Position | None]:
        return await self._call("publish", producer, sequence, entries)

    async def fence(self, epochs: Mapping[int, int]) -> None:
        await self._call("fence", dict(epochs))

    async def positions(self, topics: Sequence[Topic]) -> list[Position]:
        return await self._call("positions", topics)

    async def read(self, topic: Topic, after: Position, limit: int = 256) -> list[bytes] | None:
        return await self._call("read", topic, after, limit)

    def subscription(
        self, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> "RemoteSubscription":
        number = len(self._subscriptions)
        subscribe = partial(self._call, "subscribe", number)
        unsubscribe = partial(self._unsubscribe, number)
        self._subscriptions.append(RemoteSubscription(subscribe, unsubscribe, on_entry, on_reset))
        return self._subscriptions[number]

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        return await self._call("get", group, names)

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        await self._call("put", group, values)

    async def compare_and_set(self, group: str, expected: bytes | None, new: CacheEntry) -> bool:
        return await self._call("compare_and_set", group, expected, new)

    async def increment(self, group: str, increments: Sequence[Increment]) -> list[int]:
        return await self._call("increment", group, increments)

    async def close(self) -> None:
        for subscription in self._subscriptions:
            subscription.topics.clear()
        self._disconnect()

    async def _call(self, name: str, *arguments: object) -> Any:
        if self._connection is None:
            if self._dialing is None or self._dialing.done():
                self._dialing = asyncio.create_task(self._dial(), name=SERVICE)
            await asyncio.wait([self._dialing])
        if (connection := self._connection) is not None:
            try:
                async with asyncio.timeout(REQUEST_TIMEOUT_S):
                    reply = await connection.request(FrameKind.CALL, _encode((name, arguments)))
                return _RESULTS[name].decode(reply)
            except TimeoutError:
                connection.abort()
            except (OSError, RemoteError):
                pass
        raise StorageUnavailableError("The coordinator is unreachable.", "broker away", 1.0)

    def _unsubscribe(self, number: int, topics: Sequence[Topic]) -> None:
        if self._connection is not None:
            self._connection.send(FrameKind.CALL, _encode(("unsubscribe", (number, topics))))

    async def _dial(self) -> None:
        if (coordinator := self._discovery.view.coordinator) is None:
            return
        create = partial(RpcConnection, self._on_frame, self._on_close)
        try:
            connection = await self._discovery.connect(coordinator.address, SERVICE, create)
        except OSError:
            return
        if connection.is_open:
            self._connection = connection

    def _disconnect(self) -> None:
        if self._dialing is not None:
            self._dialing.cancel()
        if self._connection is not None:
            self._connection.abort()

    def _on_view_changed(self) -> None:
        # A coordinator that has just let go may still be sending its last entries.
        if (coordinator := self._discovery.view.coordinator) not in (None, self._coordinator):
            self._coordinator = coordinator
            self._disconnect()

    def _on_frame(
        self, connection: RpcConnection, kind: FrameKind, number: int, data: bytes
    ) -> None:
        subscription, entry = self._subscriptions[number], _decode_entry(data)
        if entry[0] in subscription.topics:
            subscription.on_entry(*entry)

    def _on_close(self, connection: RpcConnection) -> None:
        if connection is self._connection:
            self._connection = None
            for subscription in self._subscriptions:
                topics, subscription.topics = list(subscription.topics), set()
                if topics:
                    subscription.on_reset(topics)


class RemoteSubscription:
    """Implements the `Subscription` port."""

    def __init__(
        self,
        subscribe: Callable[[Sequence[Topic]], Awaitable[list[Position]]],
        unsubscribe: Callable[[Sequence[Topic]], None],
        on_entry: OnEntry,
        on_reset: Callable[[Sequence[Topic]], None],
    ) -> None:
        self._subscribe, self._unsubscribe = subscribe, unsubscribe
        self.on_entry, self.on_reset = on_entry, on_reset
        self.topics: set[Topic] = set()

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        self.topics.update(topics)
        return await self._subscribe(topics)

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        self.topics.difference_update(topics)
        self._unsubscribe(topics)

    async def ping(self) -> None:
        await self._subscribe([])

    async def close(self) -> None:
        self.unsubscribe(list(self.topics))
