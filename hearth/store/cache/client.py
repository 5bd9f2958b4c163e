"""Routes commands to the primary, or in cluster mode to the shard that has their key.

The library's own clients reconnect and retry silently, which would hide a loss of data.
"""

import asyncio
import hashlib
import time
from collections.abc import AsyncIterator, Generator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, cast

from msgspec.structs import replace
from redis.crc import REDIS_CLUSTER_HASH_SLOTS, key_slot
from redis.exceptions import MovedError, NoScriptError, ResponseError

from hearth.core.batches import batched
from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.store.cache.connection import Command, ValkeyConnection, connect_to_primary
from hearth.store.cache.url import ValkeyHost, ValkeyOptions
from hearth.store.health import StoreHealth, classify

MIGRATION_TIMEOUT_S = 3.0
"""How long a command waits for its slot to finish moving to another shard."""

_RETRY_DELAY_S = 0.02

_PIPELINE_SIZE = 500
"""Commands per round trip, so that a large request neither times out nor starves others."""

_SCAN_COUNT = 200


class Script:
    """A Lua script. Its last argument lists the primaries' run IDs, its own server's first."""

    def __init__(self, source: str) -> None:
        self.source = source
        self.sha = hashlib.sha1(source.encode(), usedforsecurity=False).hexdigest()


class ValkeyClient:
    """Keeps one connection per primary, from first use. Methods raise `StorageUnavailableError`."""

    def __init__(self, servers: ValkeyOptions, health: StoreHealth | None = None) -> None:
        self._servers = servers
        self._health = health or StoreHealth()
        self._primaries: dict[ValkeyHost, ValkeyConnection] = {}
        self._slots: list[ValkeyHost | None] = []
        """The primary of each slot. Empty outside cluster mode."""
        self._discovery: asyncio.Task[StorageOpenError | None] | None = None
        self._run_ids: dict[ValkeyConnection, str] = {}
        self._was_broken = False
        self.is_stale = False
        """Set to reload the slots before the next command."""

    async def is_cluster(self) -> bool:
        """Return whether the keys of one command must share a slot."""
        if not self._primaries:
            with self.reporting():
                await self._discover()
        return bool(self._slots)

    def require_unbroken(self) -> None:
        """Raise once after a connection has broken, because its server may have lost data."""
        if self._was_broken:
            with self.reporting():
                raise StorageUnreachableError("The connection was lost.", "counters")

    async def execute(self, commands: Sequence[Command], script: Script | None = None) -> list[Any]:
        """Return the replies to commands whose second item is a key, as bytes.

        With `script`, each command is the number of keys, the keys, and the arguments.
        """
        replies: list[Any] = []
        for batch in batched(commands, _PIPELINE_SIZE):
            with self.reporting():
                replies += await self._execute(batch, script)
            self._health.succeeded()
        return replies

    async def execute_on(
        self, connection: ValkeyConnection, calls: Sequence[Command], script: Script
    ) -> list[Any] | None:
        """Run a script behind the earlier commands of a connection from `connect`.

        Return None if that is impossible, or fails in a way that `execute` can repair or explain.
        """
        if connection.protocol < 3:
            return None
        primary = self._primaries.get(connection.host)
        if primary is None or primary.info.get("run_id") != connection.info.get("run_id"):
            return None
        commands = [(b"EVALSHA", script.sha, *call, self._run_ids[primary]) for call in calls]
        with self.reporting():
            replies = await connection.execute(commands, may_fail=True)
        return None if any(isinstance(reply, ResponseError) for reply in replies) else replies

    async def scan(self, pattern: str) -> AsyncIterator[tuple[list[bytes], list[bytes | None]]]:
        """Yield the matching keys of all shards with their values, in batches."""
        await self.is_cluster()
        for connection in list(self._primaries.values()):
            cursor = None
            while cursor != b"0":
                command = "SCAN", cursor or 0, "MATCH", pattern, "COUNT", _SCAN_COUNT
                with self.reporting():
                    [(cursor, keys)] = await connection.execute([command])
                values = await self.execute([("MGET", key) for key in keys])
                yield keys, [value for [value] in values]

    async def host_of(self, key: bytes) -> ValkeyHost:
        """Return the primary that has a key or channel."""
        with self.reporting():
            return (await self._route(key)).host

    async def connect(self, host: ValkeyHost, protocol: int = 2) -> ValkeyConnection:
        """Open a separate connection. Raises `StorageOpenError`."""
        connection = ValkeyConnection(self._servers, host, protocol)
        try:
            await connection.open()
        except BaseException:
            await connection.close()
            raise
        return connection

    async def close(self) -> None:
        """Close all connections."""
        if self._discovery is not None:
            self._discovery.cancel()
            await asyncio.wait([self._discovery])
        await self._replace_primaries({})

    @contextmanager
    def reporting(self) -> Generator[None]:
        """Record the block's connection errors, and raise them as outages."""
        try:
            yield
        except StorageOpenError as error:
            self._was_broken = False
            self._health.failed(error)
            failure = classify(error)
            raise StorageUnavailableError(str(error), "counters away", 1.0, failure) from error

    async def _execute(self, commands: Sequence[Command], script: Script | None) -> list[Any]:
        replies: list[Any] = [None] * len(commands)
        remaining: Sequence[int] = range(len(commands))
        deadline = time.monotonic() + MIGRATION_TIMEOUT_S

        async def send(connection: ValkeyConnection, indexes: list[int]) -> None:
            batch = [commands[index] for index in indexes]
            if script is not None:
                is_unknown = any(isinstance(replies[index], NoScriptError) for index in indexes)
                head = (b"EVAL", script.source) if is_unknown else (b"EVALSHA", script.sha)
                batch = [(*head, *call, self._run_ids.get(connection, "")) for call in batch]
            for index, reply in zip(indexes, await connection.execute(batch), strict=True):
                replies[index] = reply

        while True:
            routes: dict[ValkeyConnection, list[int]] = {}
            for index in remaining:
                connection = await self._route(cast(bytes, commands[index][1]))
                routes.setdefault(connection, []).append(index)
            sends = [send(*route) for route in routes.items()]
            await (sends[0] if len(sends) == 1 else asyncio.gather(*sends))
            remaining = [index for index in remaining if isinstance(replies[index], ResponseError)]
            if not remaining:
                return replies
            errors = {type(cast(object, replies[index])) for index in remaining}
            if errors != {NoScriptError}:
                # ASK is not followed: a script's keys and subscribers can be on both shards.
                self.is_stale |= MovedError in errors
                if time.monotonic() > deadline:
                    text = "A slot is still moving between shards. Finish the resharding."
                    raise StorageUnreachableError(text, "counters")
                await asyncio.sleep(_RETRY_DELAY_S)

    async def _route(self, key: bytes) -> ValkeyConnection:
        connection = None if self.is_stale else self._find(key)
        if connection is None:
            await self._discover()
            connection = self._find(key)
        if connection is None:
            raise StorageUnreachableError("A shard has no reachable primary.", "counters")
        return connection

    def _find(self, key: bytes) -> ValkeyConnection | None:
        host = self._slots[key_slot(key)] if self._slots else next(iter(self._primaries), None)
        connection = None if host is None else self._primaries.get(host)
        return connection if connection is not None and connection.is_open else None

    async def _discover(self) -> None:
        """Find and connect to the primaries. Concurrent callers share one attempt."""
        if self._discovery is None or self._discovery.done():
            self._discovery = asyncio.create_task(self._try_discover(), name="valkey")
        if (error := await asyncio.shield(self._discovery)) is not None:
            raise error

    async def _try_discover(self) -> StorageOpenError | None:
        try:
            seed = next((each for each in self._primaries.values() if each.is_open), None)
            if seed is None:
                # The configured hosts may all have left a cluster since the start.
                hosts = tuple(dict.fromkeys((*self._servers.hosts, *self._primaries)))
                seed = await connect_to_primary(replace(self._servers, hosts=hosts))
                self._slots = [None] * REDIS_CLUSTER_HASH_SLOTS if seed.is_cluster else []
                await self._replace_primaries({seed.host: seed})
            if seed.is_cluster:
                await self._load_slots(seed)
        except StorageOpenError as error:
            return error
        self.is_stale = False
        return None

    async def _load_slots(self, seed: ValkeyConnection) -> None:
        [ranges] = await seed.execute([("CLUSTER", "SLOTS")])
        slots: list[ValkeyHost | None] = [None] * REDIS_CLUSTER_HASH_SLOTS
        hosts: set[ValkeyHost] = set()
        for first, last, (name, port, *_), *_ in ranges:
            host = ValkeyHost(name.decode() if name else seed.host.name, port)
            slots[first : last + 1] = [host] * (last + 1 - first)
            hosts.add(host)
        primaries: dict[ValkeyHost, ValkeyConnection] = {}

        async def add(host: ValkeyHost) -> None:
            known = self._primaries.get(host)
            with suppress(StorageUnreachableError):  # The other shards still work.
                primaries[host] = known if known and known.is_open else await self.connect(host)

        try:
            await asyncio.gather(*map(add, hosts))
        finally:
            self._slots = slots
            await self._replace_primaries(primaries)

    async def _replace_primaries(self, primaries: dict[ValkeyHost, ValkeyConnection]) -> None:
        former, self._primaries = self._primaries, primaries
        ids = {each: f"{each.info.get('run_id', ''):8.8}" for each in primaries.values()}
        self._run_ids = {each: ",".join((own, *ids.values())) for each, own in ids.items()}
        for connection in ids:
            connection.on_close = self._on_broken
        for connection in {*former.values()} - ids.keys():
            connection.on_close = lambda: None
            await connection.close()

    def _on_broken(self) -> None:
        self._was_broken = True
