"""The checks that a node must pass before it joins the cluster."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from hearth.config import Config
from hearth.core.cluster.fitness import MAX_SKEW_S
from hearth.core.ports.errors import (
    DatabaseUnavailableError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.net.cluster.encryption import ClusterKey
from hearth.server.cluster.health import HealthMonitor
from hearth.server.cluster.identity import SharedIdentity
from hearth.server.cluster.storage_check import check_storage
from hearth.server.storage.retry import connect_with_retry
from hearth.store.data_directory import has_data
from hearth.store.known_addresses import KnownAddresses
from hearth.store.sql.postgres_cluster import PostgresClusterStore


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
    # A running node stays out of service until its clock is right, which exiting would prevent.
    if not rejoining:
        check_clock((await store.read_clock()).ahead_s)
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
    # `check_stores` has refused a changed address, and a start waits for the end of an outage.
    with suppress(StorageUnreachableError, DatabaseUnavailableError):
        store = await PostgresClusterStore.open(config.storage.metadata)
        try:
            identity = SharedIdentity(config, ClusterKey(cluster.key), store)
            health = HealthMonitor(config.server.data, config.storage.reserve_bytes)
            await check_node(config, store, identity, health, rejoining=False, dry_run=True)
        finally:
            await store.close()


def check_version(newer: Sequence[str]) -> None:
    """Raise `StorageOpenError` if the database has migrations that this version lacks."""
    if newer:
        raise StorageOpenError(
            f"The database was changed by a newer version of Hearth ({', '.join(newer)}). Install"
            " the same version as on the other nodes."
        )


def check_clock(ahead_s: float) -> None:
    """Raise `StorageOpenError` on clock skew. Peers ignore nodes with old timestamps."""
    if abs(ahead_s) > MAX_SKEW_S:
        side = "ahead of" if ahead_s > 0 else "behind"
        raise StorageOpenError(
            f"This machine's clock is {abs(ahead_s):.0f} s {side} the database's. Synchronize both"
            " clocks, for example with `timedatectl set-ntp true`."
        )
