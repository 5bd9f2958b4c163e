"""Subscriptions through Valkey's sharded pub/sub, with one connection per shard."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from hearth.core.batches import batched
from hearth.core.cluster.partitions import partition_of
from hearth.core.ports.broker import OnEntry, Position, Topic
from hearth.core.ports.errors import StorageOpenError
from hearth.store.broker.keys import BrokerKeys
from hearth.store.cache.client import Script, ValkeyClient
from hearth.store.cache.connection import Command, ValkeyConnection
from hearth.store.cache.url import ValkeyHost
from hearth.util.tasks import BackgroundTasks

_TOPICS_PER_REQUEST = 500

RunScript = Callable[[Sequence[Command], Script], Awaitable[list[Any]]]


class _Shard:
    """The connection to one primary. `canary` is a topic there, whose loss reveals a flush."""

    def __init__(self, connection: ValkeyConnection, canary: Topic, position: Position) -> None:
        self.connection = connection
        self.canary, self.canary_position = canary, position
        self.topics: dict[bytes, Topic] = {}
        self.unwanted: set[bytes] = set()
        """Channels to unsubscribe from."""
        self.leaving: dict[bytes, int] = {}
        """Unconfirmed unsubscribe requests. Any other confirmation means that a slot has moved."""


class ValkeySubscription:
    """Implements the `Subscription` port."""

    def __init__(
        self,
        read_positions: Callable[[Sequence[Topic], RunScript], Awaitable[list[Position]]],
        client: ValkeyClient,
        keys: BrokerKeys,
        on_entry: OnEntry,
        on_reset: Callable[[Sequence[Topic]], None],
    ) -> None:
        self._read_positions, self._client, self._keys = read_positions, client, keys
        self._on_entry, self._on_reset = on_entry, on_reset
        self._shards: dict[ValkeyHost, _Shard] = {}
        self._connecting = asyncio.Lock()
        self._tasks = BackgroundTasks()

    async def subscribe(self, topics: Sequence[Topic]) -> list[Position]:
        positions: dict[Topic, Position] = {}
        for batch in batched(topics, _TOPICS_PER_REQUEST):
            by_host: dict[ValkeyHost, dict[bytes, Topic]] = {}
            for topic in batch:
                channel = self._keys.stream(topic)
                by_host.setdefault(await self._client.host_of(channel), {})[channel] = topic
            requests = [
                self._read_positions([*channels.values()], partial(self._subscribe, host, channels))
                for host, channels in by_host.items()
            ]
            found = await asyncio.gather(*requests)
            for channels, in_shard in zip(by_host.values(), found, strict=True):
                positions.update(zip(channels.values(), in_shard, strict=True))
        return [positions[topic] for topic in topics]

    async def _subscribe(
        self,
        host: ValkeyHost,
        channels: dict[bytes, Topic],
        calls: Sequence[Command],
        script: Script,
    ) -> list[Any]:
        """Subscribe, and then run a script, so that no entry falls between the two.

        With RESP3, they share a connection and a round trip. Otherwise, the script waits for PING.
        """
        client = self._client
        with client.reporting():
            shard = await self._connect(host, next(iter(channels.values())))
            # One command each, because the channels of a command must share a slot.
            commands = [(b"SSUBSCRIBE", each) for each in channels if each not in shard.topics]
            shard.topics |= channels
            shard.unwanted.difference_update(channels)
            running = client.execute_on(shard.connection, calls, script)
            if commands or shard.connection.protocol < 3:
                subscribing = shard.connection.execute([*commands, (b"PING",)])
                _, replies = await asyncio.gather(subscribing, running)
            else:
                replies = await running
        return replies or await client.execute(calls, script)

    def unsubscribe(self, topics: Sequence[Topic]) -> None:
        for channel in map(self._keys.stream, topics):
            for shard in self._shards.values():
                if shard.topics.pop(channel, None) is not None:
                    if not shard.unwanted:
                        self._tasks.start(self._leave(shard), name="unsubscribe")
                    shard.unwanted.add(channel)

    async def ping(self) -> None:
        await asyncio.gather(*map(self._check, list(self._shards.values())))

    async def close(self) -> None:
        for shard in list(self._shards.values()):
            shard.topics.clear()
            await shard.connection.close()
        await self._tasks.close()

    async def _connect(self, host: ValkeyHost, topic: Topic) -> _Shard:
        if host not in self._shards:
            async with self._connecting:
                if host not in self._shards:
                    canary = Topic("canary", partition_of(topic.id))
                    [position] = await self._read_positions([canary], self._client.execute)
                    try:
                        connection = await self._client.connect(host, protocol=3)
                    except StorageOpenError:  # A proxy may lack HELLO, and operators can rename it.
                        connection = await self._client.connect(host)
                    shard = _Shard(connection, canary, position)
                    connection.on_push = partial(self._on_push, shard)
                    connection.on_close = partial(self._on_close, shard)
                    if connection.is_open:
                        self._shards[host] = shard
                    return shard
        return self._shards[host]

    async def _leave(self, shard: _Shard) -> None:
        with suppress(StorageOpenError):
            while count := min(len(shard.unwanted), _TOPICS_PER_REQUEST):
                channels = [shard.unwanted.pop() for _ in range(count)]
                for channel in channels:
                    shard.leaving[channel] = shard.leaving.get(channel, 0) + 1
                commands = [(b"SUNSUBSCRIBE", channel) for channel in channels]
                await shard.connection.execute([*commands, (b"PING",)])

    async def _check(self, shard: _Shard) -> None:
        with self._client.reporting():
            await shard.connection.execute([(b"PING",)])
        [position] = await self._read_positions([shard.canary], self._client.execute)
        host = await self._client.host_of(self._keys.stream(shard.canary))
        if position != shard.canary_position or host != shard.connection.host:
            await shard.connection.close()

    def _on_push(self, shard: _Shard, push: list[Any]) -> None:
        kind, channel, message = push
        topic = shard.topics.get(channel)
        if kind == b"smessage" and topic is not None:
            generation, offset, sealed = message.split(b" ", 2)
            if (data := self._keys.decrypt(channel, sealed)) is not None:
                self._on_entry(topic, Position(int(generation), int(offset)), data)
            else:
                self.unsubscribe([topic])
                self._on_reset([topic])
        elif kind == b"sunsubscribe":
            requested = shard.leaving.pop(channel, 0)
            if requested > 1:
                shard.leaving[channel] = requested - 1
            elif not requested and topic is not None:
                del shard.topics[channel]
                self._client.is_stale = True
                self._on_reset([topic])

    def _on_close(self, shard: _Shard) -> None:
        self._shards.pop(shard.connection.host, None)
        self._client.is_stale = True
        if shard.topics:
            self._on_reset(list(shard.topics.values()))
