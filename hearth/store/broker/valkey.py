"""The broker in Valkey or Redis, standalone or in cluster mode."""

import math
import secrets
from collections.abc import Callable, Iterable, Mapping, Sequence

from hearth.core.batches import batched
from hearth.core.cluster.partitions import partition_of
from hearth.core.ports.broker import (
    POSITION_TTL_S,
    Increment,
    OnEntry,
    Position,
    Publication,
    Topic,
)
from hearth.core.ports.cache import CacheEntry
from hearth.store.broker import scripts
from hearth.store.broker.keys import BrokerKeys
from hearth.store.broker.subscription import RunScript, ValkeySubscription
from hearth.store.cache.client import ValkeyClient
from hearth.store.cache.connection import Command
from hearth.store.cache.url import ValkeyOptions
from hearth.store.health import StoreHealth

_TOPICS_PER_REQUEST = 500
"""A script blocks its server, so a worker's many positions are read in steps."""


class ValkeyBroker:
    """Implements the `Broker` port, and connects at first use. `key` is the server's secret key."""

    def __init__(
        self, servers: ValkeyOptions, key: bytes, health: StoreHealth | None = None
    ) -> None:
        self._client = ValkeyClient(servers, health)
        self._keys = BrokerKeys(key, servers.database)
        self._subscriptions: list[ValkeySubscription] = []

    async def publish(
        self, producer: int, sequence: int, entries: Sequence[Publication]
    ) -> list[Position | None]:
        names, groups = self._keys, await self._group_by_slot(entry.topic for entry in entries)
        calls: list[Command] = []
        for partition, indexes in groups.items():
            keys = [names.in_partition(partition, b"producer:%x" % producer)]
            arguments: list[int | bytes] = [_new_generation(), sequence]
            for topic, epoch, data in (entries[index] for index in indexes):
                head, stream = names.head_and_stream(topic)
                keys += names.in_partition(partition_of(topic.id), b"fence"), head, stream
                arguments += epoch, names.encrypt(stream, data)
            calls.append((len(keys), *keys, *arguments))
        positions = _parse_positions(groups, await self._client.execute(calls, scripts.PUBLISH))
        return [position if position.generation else None for position in positions]

    async def fence(self, epochs: Mapping[int, int]) -> None:
        await self._client.execute(
            [
                ("SET", self._keys.in_partition(number, b"fence"), epoch, "EX", int(POSITION_TTL_S))
                for number, epoch in epochs.items()
            ]
        )

    async def positions(self, topics: Sequence[Topic]) -> list[Position]:
        positions: list[Position] = []
        for batch in batched(topics, _TOPICS_PER_REQUEST):
            positions += await self._read_positions(batch, self._client.execute)
        return positions

    async def _read_positions(self, topics: Sequence[Topic], run: RunScript) -> list[Position]:
        groups = await self._group_by_slot(topics)
        calls: list[Command] = []
        for indexes in groups.values():
            keys = [key for i in indexes for key in self._keys.head_and_stream(topics[i])]
            calls.append((len(keys), *keys, _new_generation()))
        return _parse_positions(groups, await run(calls, scripts.POSITIONS))

    async def read(self, topic: Topic, after: Position, limit: int = 256) -> list[bytes] | None:
        head, stream = self._keys.head_and_stream(topic)
        call = 2, head, stream, _new_generation(), *after, limit
        [sealed] = await self._client.execute([call], scripts.READ)
        if sealed is None:
            return None
        decrypted = (self._keys.decrypt(stream, entry) for entry in sealed)
        entries = [entry for entry in decrypted if entry is not None]
        return entries if len(entries) == len(sealed) else None

    def subscription(
        self, on_entry: OnEntry, on_reset: Callable[[Sequence[Topic]], None]
    ) -> ValkeySubscription:
        created = ValkeySubscription(
            self._read_positions, self._client, self._keys, on_entry, on_reset
        )
        self._subscriptions.append(created)
        return created

    async def get(self, group: str, names: Sequence[bytes]) -> list[bytes | None]:
        keys = [self._keys.value(group, name) for name in names]
        sealed = await self._client.execute([(b"GET", key) for key in keys])
        return list(map(self._keys.decrypt, keys, sealed))

    async def put(self, group: str, values: Sequence[CacheEntry]) -> None:
        await self._client.execute(
            [
                (b"SET", key, sealed, b"PX", ttl_ms) if ttl_ms else (b"DEL", key)
                for key, sealed, ttl_ms in (self._seal(group, value) for value in values)
            ]
        )

    async def compare_and_set(self, group: str, expected: bytes | None, new: CacheEntry) -> bool:
        key, sealed, ttl_ms = self._seal(group, new)
        nonce = b"" if expected is None else self._keys.nonce_of(key, expected)
        call = 1, key, nonce, sealed, ttl_ms
        return await self._client.execute([call], scripts.COMPARE_AND_SET) == [1]

    async def increment(self, group: str, increments: Sequence[Increment]) -> list[int]:
        calls = [
            (1, self._keys.value(group, name), amount, math.ceil(ttl_s * 1000))
            for name, amount, ttl_s in increments
        ]
        return await self._client.execute(calls, scripts.INCREMENT)

    async def close(self) -> None:
        while self._subscriptions:
            await self._subscriptions.pop().close()
        await self._client.close()

    def _seal(self, group: str, entry: CacheEntry) -> tuple[bytes, bytes, int]:
        key = self._keys.value(group, entry.name)
        sealed = self._keys.encrypt(key, entry.value, self._keys.nonce_of(key, entry.value))
        return key, sealed, max(0, math.ceil(entry.ttl_s * 1000))

    async def _group_by_slot(self, topics: Iterable[Topic]) -> dict[int, list[int]]:
        """Return the indexes of the topics that one script call can handle, by partition."""
        is_cluster = await self._client.is_cluster()
        groups: dict[int, list[int]] = {}
        for index, topic in enumerate(topics):
            groups.setdefault(partition_of(topic.id) if is_cluster else 0, []).append(index)
        return groups


def _new_generation() -> int:
    return secrets.randbits(51) + 1


def _parse_positions(groups: Mapping[int, list[int]], replies: Sequence[bytes]) -> list[Position]:
    found: dict[int, Position] = {}
    for indexes, reply in zip(groups.values(), replies, strict=True):
        numbers = map(int, reply.split())
        found.update(zip(indexes, map(Position, numbers, numbers), strict=True))
    return [found[index] for index in range(len(found))]
