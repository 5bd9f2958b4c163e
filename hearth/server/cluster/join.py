"""The checks that a node must pass before it joins the cluster."""

import asyncio
import logging
import socket
import time
from collections.abc import Sequence
from contextlib import suppress

from hearth.config import Config
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.net.cluster.encryption import MAX_CLOCK_SKEW_S, ClusterKey
from hearth.server.cluster.health import HealthMonitor
from hearth.server.cluster.identity import SharedIdentity
from hearth.server.cluster.storage_check import check_storage
from hearth.server.storage.retry import connect_with_retry
from hearth.store.data_directory import has_data
from hearth.store.known_addresses import KnownAddresses
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from hearth.util.hosts import split_host_port

logger = logging.getLogger(__name__)

CLOCK_RETRY_DELAY_S = 5.0

SEED_TIMEOUT_S = 2.0

MAX_DATABASE_SKEW_S = MAX_CLOCK_SKEW_S / 3
"""Maximum clock skew between a node and the database."""


async def open_cluster_store(config: Config) -> PostgresClusterStore:
    """Connect to the database, waiting for it if this address has worked before."""
    data, storage = config.server.data, config.storage

    async def connect() -> PostgresClusterStore:
        assert storage.metadata is not None
        with KnownAddresses(data, storage).fail_if_changed():
            return await PostgresClusterStore.open(storage.metadata)

    return await (connect_with_retry(connect) if has_data(data) else connect())


async def check_node(
    config: Config,
    store: PostgresClusterStore,
    identity: SharedIdentity,
    health: HealthMonitor,
    *,
    rejoining: bool,
    dry_run: bool = False,
) -> None:
    """Raise `StorageOpenError` naming what to fix, or `DatabaseUnavailableError`."""
    ahead_s = await measure_clock_skew(store)
    # Exiting repeatedly would stop the whole node, which time synchronization could not undo.
    while rejoining and abs(ahead_s) > MAX_DATABASE_SKEW_S:
        logger.warning("waiting for the clock to match the database's ahead_s=%.0f", ahead_s)
        await asyncio.sleep(CLOCK_RETRY_DELAY_S)
        ahead_s = await measure_clock_skew(store)
    check_clock(ahead_s)
    await health.compare_version(store)
    if not rejoining:  # Running workers keep their clients until this node is updated.
        check_version(health.newer_migrations)
        await check_storage(config, await identity.load(), dry_run=dry_run)
    if dry_run:
        return
    await identity.check_directory()
    await asyncio.to_thread(KnownAddresses(config.server.data, config.storage).record, "metadata")


async def check_rejoin(config: Config) -> None:
    """Raise `StorageOpenError` if this running node could not join with these settings."""
    cluster = config.cluster
    assert config.storage.metadata is not None
    assert cluster.key is not None
    if cluster.nodes and cluster.address not in cluster.nodes:
        await asyncio.to_thread(_require_seed, cluster.nodes)
    # `check_stores` has refused a changed address, and a start waits for the end of an outage.
    with suppress(StorageUnreachableError, DatabaseUnavailableError):
        store = await PostgresClusterStore.open(config.storage.metadata)
        try:
            identity = SharedIdentity(config, ClusterKey(cluster.key), store)
            health = HealthMonitor(config.server.data, config.storage.reserve_bytes)
            await check_node(config, store, identity, health, rejoining=False, dry_run=True)
        finally:
            await store.close()


def _require_seed(seeds: Sequence[str]) -> None:
    for seed in seeds:
        with suppress(OSError), socket.create_connection(split_host_port(seed), SEED_TIMEOUT_S):
            return
    raise StorageOpenError(
        "No node in cluster.nodes responds, so this one could not rejoin. List all nodes there."
    )


async def measure_clock_skew(store: PostgresClusterStore) -> float:
    """Return how far this machine's clock is ahead of the database's, in seconds."""
    started_at = time.time()
    database_time = await store.wall()
    return (started_at + time.time()) / 2 - database_time  # Account for the round trip.


def check_version(newer: Sequence[str]) -> None:
    """Raise `StorageOpenError` if the database has migrations that this version lacks."""
    if newer:
        raise StorageOpenError(
            f"The database was changed by a newer version of Hearth ({', '.join(newer)}). Install"
            " the same version as on the other nodes."
        )


def check_clock(ahead_s: float) -> None:
    """Raise `StorageOpenError` on clock skew. Peers ignore nodes with old timestamps."""
    if abs(ahead_s) > MAX_DATABASE_SKEW_S:
        side = "ahead of" if ahead_s > 0 else "behind"
        raise StorageOpenError(
            f"This machine's clock is {abs(ahead_s):.0f} s {side} the database's. Synchronize both"
            " clocks, for example with `timedatectl set-ntp true`."
        )
