"""The storage engines, each server on its own machine, and what their operators would automate."""

import asyncio
import shutil
import signal
import subprocess
import sys
from contextlib import closing
from typing import Any

import psycopg
import redis

from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.url import KeyspaceLocation
from tests.support.cluster.chaos.machines import START_TIMEOUT_S, Machine, Network, eventually
from tests.support.services import cassandra, postgres, s3, valkey

_NOT_ROOT = "unshare", "--map-user=65534", "--map-group=65534"

_POSTGRES_SETTINGS = """
listen_addresses = '*'
unix_socket_directories = ''
dynamic_shared_memory_type = mmap
shared_buffers = 32MB
max_connections = 200
fsync = off
wal_keep_size = 256MB
wal_retrieve_retry_interval = 200ms
wal_receiver_timeout = 5s
wal_sender_timeout = 5s
"""


class Postgres(Machine):
    stop_signal = signal.SIGINT

    def __init__(self, network: Network, name: str) -> None:
        super().__init__(network, name)
        self.url = f"postgresql://hearth@{self.host}/postgres?connect_timeout=3"
        self.command = self._command("postgres")

    async def create(self) -> None:
        await self._run("initdb", "-U", "hearth", "-A", "trust", "-E", "UTF8", "--locale=C")
        (self.folder / "postgresql.conf").write_text(_POSTGRES_SETTINGS)
        access = "host all all all trust\nhost replication all all trust\n"
        (self.folder / "pg_hba.conf").write_text(access)
        await self.start()

    async def follow(self, primary: "Postgres") -> None:
        """Start over as a synchronous standby."""
        await self.kill()
        shutil.rmtree(self.folder)
        await self._run("pg_basebackup", "-R", "-c", "fast", "-d", primary.url)
        await self.start()
        await primary.query("ALTER SYSTEM SET synchronous_standby_names = '*'")
        await primary.query("SELECT pg_reload_conf()")

    async def ping(self) -> None:
        await self.query("SELECT 1")

    async def query(self, sql: str) -> list[Any]:
        try:
            async with await psycopg.AsyncConnection.connect(self.url, autocommit=True) as client:
                cursor = await client.execute(sql.encode())
                return await cursor.fetchall() if cursor.description else []
        except psycopg.OperationalError as error:
            raise ConnectionError(error) from error

    def _command(self, program: str) -> list[str]:
        return [*_NOT_ROOT, str(postgres.require_programs() / program), "-D", str(self.folder)]

    async def _run(self, program: str, *arguments: str) -> None:
        command = [*self._command(program), "--no-sync", *arguments]
        await asyncio.to_thread(
            subprocess.run, command, check=True, stdout=subprocess.DEVNULL, timeout=START_TIMEOUT_S
        )


class Valkey(Machine):
    def __init__(self, network: Network, name: str, *, is_sharded: bool) -> None:
        super().__init__(network, name)
        self.is_sharded, config = is_sharded, self.folder / "valkey.conf"
        config.write_text(
            f'dir {self.folder}\nsave ""\nprotected-mode no\nrepl-diskless-sync-delay 0\n'
            + "cluster-enabled yes\ncluster-node-timeout 5000\n" * is_sharded
        )
        self.command = valkey.require_server(), config

    async def ping(self) -> None:
        await self.ask("PING")

    async def ask(self, *command: str | int) -> Any:
        def ask() -> Any:
            with redis.Redis(self.host, socket_timeout=5, decode_responses=True) as client:
                return client.execute_command(*command)

        try:
            return await asyncio.to_thread(ask)
        except redis.RedisError as error:
            raise ConnectionError(error) from error

    async def follow(self, primary: "Valkey") -> None:
        if self.is_sharded:
            id = await primary.ask("CLUSTER", "MYID")
            await eventually(lambda: self.ask("CLUSTER", "REPLICATE", id), START_TIMEOUT_S, OSError)
        else:
            await self.ask("REPLICAOF", primary.host, 6379)
            await self.ask("CONFIG", "REWRITE")

    async def promote(self) -> None:
        if self.is_sharded:
            await self.ask("CLUSTER", "FAILOVER", "TAKEOVER")
        else:
            await self.ask("REPLICAOF", "NO", "ONE")
            await self.ask("CONFIG", "REWRITE")


class Cassandra(Machine):
    async def ping(self) -> None:
        assert cassandra.is_listening(9042, self.host)


class S3(Machine):
    def __init__(self, network: Network) -> None:
        super().__init__(network, "s3")
        (self.folder / s3.BUCKET).mkdir()
        self.env |= {"NANIO_ACCESS_KEY": s3.KEY, "NANIO_SECRET_KEY": s3.SECRET}
        options = "--host", self.host, "--port", "9000", "--data-dir", self.folder
        self.command = sys.executable, "-m", "nanio", "serve", "--no-access-log", *options

    async def ping(self) -> None:
        assert cassandra.is_listening(9000, self.host)


class Engines:
    """`postgres` and `valkey` start with a primary, and end with its replica."""

    def __init__(self, network: Network, cassandra_nodes: int, shards: int) -> None:
        self.postgres = [Postgres(network, f"postgres{n}") for n in (1, 2)]
        self.valkey = [
            Valkey(network, f"valkey{n + 1}", is_sharded=shards > 1)
            for n in range(shards and shards + 1)
        ]
        self.cassandra = [Cassandra(network, f"cassandra{n + 1}") for n in range(cassandra_nodes)]
        self.s3 = S3(network)

    def settings(self) -> dict[str, str]:
        """Return the `[storage]` section."""
        databases, ring, caches = (
            ",".join(machine.host for machine in machines)
            for machines in (self.postgres, self.cassandra, self.valkey)
        )
        return {
            "METADATA": f"postgresql://hearth@{databases}/postgres",
            "MESSAGES": f"cassandra://{ring}/hearth",
            "FILES": f"s3://{s3.BUCKET}",
            "S3_ENDPOINT": f"http://{self.s3.host}:9000",
            "S3_KEY_ID": s3.KEY,
            "S3_SECRET": s3.SECRET,
        } | ({"COUNTERS": f"valkey://{caches}"} if caches else {})

    async def create(self) -> None:
        await asyncio.gather(
            self._create_ring(), self._create_postgres(), self._create_valkey(), self.s3.start()
        )
        await self.wait_until_answering()

    async def wait_until_answering(self) -> None:
        """Wait until the engines have recovered among themselves."""

        async def check() -> None:
            states = await self.postgres[0].query("SELECT sync_state FROM pg_stat_replication")
            assert ("sync",) in states, "PostgreSQL has no synchronous standby"
            for server in self.valkey:
                if server.is_sharded:
                    assert "cluster_state:ok" in str(await server.ask("CLUSTER", "INFO"))
            if servers := self.valkey:
                if (await servers[0].ask("ROLE"))[0] != "master":
                    servers[0], servers[-1] = servers[-1], servers[0]
                assert "connected" in await servers[-1].ask("ROLE"), "Valkey has no replica"

        await eventually(check, START_TIMEOUT_S, OSError)

    async def _create_postgres(self) -> None:
        await self.postgres[0].create()
        await self.postgres[1].follow(self.postgres[0])

    async def _create_valkey(self) -> None:
        if not self.valkey:
            return
        await asyncio.gather(*(server.start() for server in self.valkey))
        *shards, replica = self.valkey
        for number, shard in enumerate(shards if replica.is_sharded else ()):
            first, end = (16384 * n // len(shards) for n in (number, number + 1))
            await shard.ask("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
            await shard.ask("CLUSTER", "ADDSLOTSRANGE", first, end - 1)
            await shard.ask("CLUSTER", "MEET", replica.host, 6379)
        await replica.follow(shards[0])

    async def _create_ring(self) -> None:
        hosts = [node.host for node in self.cassandra]
        for node in self.cassandra:
            node.command = cassandra.configure_node(
                node.folder, node.host, 9042, 7000, hosts, is_durable=True
            )
        await asyncio.gather(*(node.start() for node in self.cassandra))

        def create() -> None:
            with closing(CassandraConnection(KeyspaceLocation((*hosts,), "hearth", 9042))) as ring:
                assert len(ring.all("SELECT peer FROM system.peers")) == len(hosts) - 1
                factor = f"'class': 'NetworkTopologyStrategy', 'datacenter1': {len(hosts)}"
                ring.execute_ddl(
                    "CREATE KEYSPACE IF NOT EXISTS {} WITH replication = {{" + factor + "}}"
                )

        await eventually(
            lambda: asyncio.to_thread(create), START_TIMEOUT_S, StorageError, StorageOpenError
        )
