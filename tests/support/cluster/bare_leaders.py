"""Leader processes with only the leases and the two stores, so that faults are cheap to inject.

Each one numbers the posts of its channels from memory, like a real leader its state. Two leaders of
one channel would therefore store a number twice, and a lost post would leave a gap.
"""

import asyncio
import logging
import multiprocessing
import os
import time
from collections.abc import Sequence, Set
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from hearth.core.cluster.leases import Generation
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PartitionGrant, partition_of
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.leadership import Leadership
from hearth.server.cluster.partition_host import retry_during_outage
from hearth.store.cassandra import fencing, write_ahead
from hearth.store.cassandra.log import CassandraLog
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.store.sql.database import Database
from hearth.store.sql.postgres import PostgresEngine
from hearth.store.sql.postgres_claim import DatabaseClaim, FencingToken
from hearth.store.sql.postgres_cluster import PostgresClusterStore

LEASE_S = 0.6

POST_INTERVAL_S = 0.05

NODES = 3

CHANNELS = range(1021, 2042, 57)
"""Each is its own aggregate, and the first is in the coordinator's partition."""

STORES = "cassandra", "sql"

_context = multiprocessing.get_context("forkserver")
_context.set_forkserver_preload([__name__, "pytest"])


@dataclass
class BareLeader:
    """A `PartitionHost` that posts to both stores, and logs each outcome in `folder/outcomes`."""

    number: int
    folder: Path
    lease_url: str
    database_url: str
    keyspace: KeyspaceLocation
    has_fences: bool
    post_interval_s: float

    def spawn(self) -> multiprocessing.process.BaseProcess:
        process = _context.Process(target=self._main, daemon=True)
        process.start()
        return process

    async def fence(self, holder_id: int) -> None:
        await self._log.fence(holder_id)

    async def open(self, grants: Sequence[PartitionGrant]) -> None:
        await retry_during_outage(partial(self._log.open_partitions, grants))
        self._ids.advance(self._log.max_id())
        partitions = {grant.partition for grant in grants}
        for channel in (channel for channel in CHANNELS if partition_of(channel) in partitions):
            await retry_during_outage(partial(self._log.open_aggregate, channel, [channel]))
            self._writers[channel] = asyncio.gather(*(self._write(to, channel) for to in STORES))

    async def close(self, partitions: Set[int]) -> None:
        channels = [channel for channel in self._writers if partition_of(channel) in partitions]
        await asyncio.gather(*map(self._writers.pop, channels))
        for channel in channels:
            self._log.close_aggregate(channel)
        await retry_during_outage(partial(self._log.close_partitions, partitions))

    def _main(self) -> None:
        logging.basicConfig(
            filename=self.folder / "log",
            level=logging.INFO,
            format=f"%(asctime)s node{self.number} %(message)s",
        )
        if not self.has_fences:
            fencing.check_fence = write_ahead.check_fence = lambda *_: asyncio.sleep(0)
            DatabaseClaim._join_leaders = lambda *_: 0
            DatabaseClaim.next_transaction = lambda _: (0, "SELECT 1")
        with (self.folder / "outcomes").open("ab", buffering=0) as self._outcomes:
            asyncio.run(self._lead())

    async def _lead(self) -> None:
        leadership = Leadership(
            (await PostgresClusterStore.open(self.lease_url)).leases,
            f"node{self.number}",
            NodeAddress("127.0.0.1", self.number),
            Generation(1, has_broker=True),
            on_lost=self._exit,
            responsive=self._responsive,
            lease_s=LEASE_S,
        )
        await leadership.open()
        while (lease := await leadership.register()) is None:  # noqa: ASYNC110
            await asyncio.sleep(POST_INTERVAL_S)
        id, self._ids = lease.holder.id, SnowflakeGenerator(lease.node_bits)
        engine = PostgresEngine(self.database_url, "faults", new=True, fence=FencingToken(id))
        engine.readers = 0
        self._database = await asyncio.to_thread(Database, engine, lambda connection: None)
        on_fenced = partial(self._exit, "fenced in Cassandra")
        self._log = await CassandraLog.open(self.keyspace, id, on_fenced=on_fenced)
        self._log.subscribe(
            lambda batch: [entry.context.set_result(error) for entry, error in batch]
        )
        self._writers: dict[int, asyncio.Future[object]] = {}
        leadership.lead(self)
        await asyncio.Future()

    def _exit(self, reason: str) -> None:
        logging.getLogger(__name__).info("exiting reason=%s", reason)
        os._exit(0)

    def _responsive(self) -> list[NodeAddress]:
        """Stand in for gossip, which notices the victim of the current fault."""
        up = (number for number in range(NODES) if not (self.folder / f"down{number}").exists())
        return [NodeAddress("127.0.0.1", number) for number in up]

    async def _write(self, store: str, channel: int) -> None:
        last = None
        while channel in self._writers:
            outcome = "refused"
            with suppress(StorageUnavailableError):
                if last is None:
                    last = await self._read_last(store, channel)
                await self._post(store, channel, last + 1)
                outcome = last = last + 1
            self._outcomes.write(f"{store} {channel} {outcome} {os.getpid()}\n".encode())
            await asyncio.sleep(self.post_interval_s * (4 if store == "sql" else 1))

    async def _read_last(self, store: str, channel: int) -> int:
        if store == "sql":
            query = "SELECT coalesce(max(number), 0) FROM posts WHERE channel = ?"
            return (await self._database.read(lambda sql: sql.one(query, (channel,))))[0]
        page = await self._log.page(channel, 1)
        return int(page[0].split()[0]) if page else 0

    async def _post(self, store: str, channel: int, number: int) -> None:
        if store == "sql":
            insert = "INSERT INTO posts (channel, number, pid) VALUES (?, ?, ?)"
            await self._database.write(
                lambda sql: sql.execute(insert, (channel, number, os.getpid()))
            )
            return
        id, done = self._ids.generate(int(1000 * time.time())), asyncio.Future()
        record = f"{number} {os.getpid()}".encode()
        self._log.put(
            LogEntry(EntryKind.CREATE, channel, id, record, context=done, aggregate_id=channel)
        )
        if (error := await done) is not None:
            raise error
