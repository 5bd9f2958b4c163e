"""Measures a node's distance to the engines, and its clock against the database's."""

import asyncio
from collections import deque
from collections.abc import Sequence
from contextlib import suppress

from hearth.config import Config
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.addresses import resolve_node_address
from hearth.net.cluster.connections import time_handshake
from hearth.runtime.periodic import supervise
from hearth.store.cache.url import parse_valkey_url
from hearth.store.cassandra.url import parse_cassandra_url
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from hearth.util.hosts import format_host_port

WINDOW_S = 30.0
"""A distance is the shortest round trip in this time, because load only ever adds to it."""

QUERY_INTERVAL_S = 2.0

HANDSHAKE_INTERVAL_S = 10.0

FIRST_QUERIES = 3
"""How often the database is timed before this node may lead."""


class Measurements:
    """The latest results. An engine that doesn't answer keeps its last distance."""

    def __init__(self, config: Config, store: PostgresClusterStore) -> None:
        self._store = store
        self._hosts = _list_hosts(config)
        counters = config.storage.counters
        self._valkey_has_tls = counters is not None and parse_valkey_url(counters).tls
        self._samples: dict[str, deque[float]] = {}
        self.ahead_s: float | None = None
        """How far this machine's clock is ahead of the database's."""

    @property
    def round_trips_s(self) -> dict[str, float]:
        """The distance to each engine."""
        return {engine: round(min(samples), 5) for engine, samples in self._samples.items()}

    async def open(self) -> None:
        """Take the first measurements. Raises `DatabaseUnavailableError`."""
        for _ in range(FIRST_QUERIES):
            await self._time_database()

    async def run(self) -> None:
        """Keep measuring until canceled."""

        async def time_database() -> None:
            with suppress(DatabaseUnavailableError):  # The store logs its own outages.
                await self._time_database()

        await asyncio.gather(
            supervise("database-distance", time_database, QUERY_INTERVAL_S),
            supervise("engine-distance", self.time_other_engines, HANDSHAKE_INTERVAL_S),
        )

    async def time_other_engines(self) -> None:
        """Measure the distances to Cassandra and Valkey once."""
        await asyncio.gather(*(self._time_nearest(*entry) for entry in self._hosts.items()))

    async def _time_database(self) -> None:
        reading = await self._store.read_clock()
        self.ahead_s = round(reading.ahead_s, 3)
        self._record("postgresql", reading.round_trip_s, QUERY_INTERVAL_S)

    async def _time_nearest(self, engine: str, hosts: Sequence[str]) -> None:
        resolved = await asyncio.gather(*map(resolve_node_address, hosts))
        addresses = {address for found in resolved for address in found}
        # Valkey logs a warning for each connection that ends before its TLS handshake.
        with_tls = engine == "valkey" and self._valkey_has_tls
        handshakes = (time_handshake(address, with_tls=with_tls) for address in addresses)
        results = await asyncio.gather(*handshakes)
        if times_s := [time_s for time_s in results if time_s is not None]:
            self._record(engine, min(times_s), HANDSHAKE_INTERVAL_S)

    def _record(self, engine: str, round_trip_s: float, interval_s: float) -> None:
        window = deque[float](maxlen=int(WINDOW_S / interval_s))
        self._samples.setdefault(engine, window).append(round_trip_s)


def _list_hosts(config: Config) -> dict[str, list[str]]:
    """Return the servers of the other engines that this node uses."""
    storage = config.storage
    hosts: dict[str, list[str]] = {}
    if storage.messages is not None and "jobs" in config.cluster.roles:
        keyspace = parse_cassandra_url(storage.messages)
        hosts["cassandra"] = [format_host_port(host, keyspace.port) for host in keyspace.hosts]
    if storage.counters is not None:
        hosts["valkey"] = [*map(str, parse_valkey_url(storage.counters).hosts)]
    return hosts
