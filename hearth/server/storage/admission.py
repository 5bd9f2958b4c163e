"""Decides whether a data directory may start, and takes its metadata and its message log.

The order matters: each store is checked for damage and for other copies before anything changes it.
"""

import asyncio
import os
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

from msgspec import Struct

from hearth.config import Config
from hearth.core.backups.manifest import METADATA_FILE
from hearth.core.operator.stamps import KEYSPACE_STAMPS
from hearth.runtime.checked_clock import CheckedClock
from hearth.runtime.periodic import supervise
from hearth.runtime.stamps import StampLedger
from hearth.server.storage.checks import check_directory
from hearth.server.storage.location import check_location, forget_other_servers
from hearth.server.upgrades.migration import prepare_migration, require_expected_data
from hearth.store.database_owner import count_start, require_own_database
from hearth.store.known_addresses import KnownAddresses
from hearth.store.location import LocationFile
from hearth.store.lock import lock_directory
from hearth.store.messages.backend import open_messages
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.backends import open_metadata
from hearth.store.metadata.damage import explain_damage
from hearth.store.repair.startup import contain_damage, delete_download, delete_unseen_report
from hearth.store.secret_key import load_secret_key, verify_secret_key
from hearth.store.suspicion import watch_for_damage
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import write_data_version
from hearth.util.scratch import delete_abandoned_scratch
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.server.cluster.agent import NodeAgent
    from hearth.store.cassandra.heartbeat import Heartbeat
    from hearth.store.cassandra.log import CassandraLog


class Startup(Struct, frozen=True):
    """The options of `open_runtime`. `stack` closes what its steps open, in reverse order."""

    stack: AsyncExitStack
    config: Config
    clock: CheckedClock
    agent: "NodeAgent | None"
    is_serving: bool
    is_confirming: bool

    @property
    def owns_database(self) -> bool:
        """Whether this is the only data directory that may use its PostgreSQL database."""
        return self.config.storage.metadata is not None and self.agent is None


class AdmittedData(Struct, frozen=True):
    """A locked data directory, with its metadata migrated and open."""

    key: bytes
    metadata: SqlMetadataStore
    addresses: KnownAddresses
    location: LocationFile | None
    greatest_id: int
    keep_until: float
    """A bucket keeps unused files until this Unix time, for another node's snapshot."""


async def admit_data(startup: Startup) -> AdmittedData:
    """Lock the data directory, and open its metadata unless it is damaged or another copy's."""
    config, agent, clock = startup.config, startup.agent, startup.clock
    data, url = config.server.data, config.storage.metadata
    key = await _admit_directory(startup)
    addresses = KnownAddresses(data, config.storage)
    with addresses.fail_if_changed():
        if startup.owns_database and not startup.is_confirming:
            await asyncio.to_thread(require_own_database, StoredMetadata(data, url))
        keep_until = await prepare_migration(config, clock.wall(), agent)
        metadata = await open_metadata(data, url, None if agent is None else agent.leadership)
    startup.stack.push_async_callback(metadata.close)
    await asyncio.to_thread(addresses.record, "metadata")
    await verify_secret_key(data, key, metadata)
    greatest_id = await metadata.greatest_id()
    await clock.start(metadata, greatest_id)
    location = await check_location(
        data, metadata, clock.wall(), is_node=agent is not None, is_serving=startup.is_serving
    )
    return AdmittedData(key, metadata, addresses, location, greatest_id, keep_until)


async def _admit_directory(startup: Startup) -> bytes:
    """Lock the directory, contain known damage, and return the secret key."""
    config, stack = startup.config, startup.stack
    data, storage = config.server.data, config.storage
    require_expected_data(config)
    if startup.agent is None:
        stack.callback(os.close, lock_directory(data))
    await asyncio.to_thread(check_directory, config)
    if startup.is_confirming:
        await asyncio.to_thread(forget_other_servers, data)
    await stack.enter_async_context(explain_damage(data / METADATA_FILE))
    key = await asyncio.to_thread(load_secret_key, data)
    stack.enter_context(watch_for_damage(data))
    await asyncio.to_thread(delete_download, data)
    await asyncio.to_thread(delete_abandoned_scratch, data)
    await asyncio.to_thread(delete_unseen_report, data)
    if storage.messages is None:
        await asyncio.to_thread(contain_damage, data, storage.metadata, storage.map_size_bytes)
    return key


async def claim_log(startup: Startup, admitted: AdmittedData) -> "LmdbLog | CassandraLog":
    """Open the message log unless it is another copy's, and only then record this start."""
    agent, metadata = startup.agent, admitted.metadata
    data, storage = startup.config.server.data, startup.config.storage
    cluster = 0 if agent is None else await metadata.identify_postgres()
    has_doubt = await metadata.has_doubt()
    stamps = None
    if startup.is_serving and agent is None:  # A node can't be confirmed unless it runs.
        stamps = await StampLedger(metadata, KEYSPACE_STAMPS).load()
    with admitted.addresses.fail_if_changed():
        log = await open_messages(
            data,
            storage.messages,
            new=not admitted.greatest_id,
            alone=storage.metadata is None,
            holder=None if agent is None else agent.holder.id,
            stamps=stamps,
            only_cluster=cluster if has_doubt else 0,
            on_fenced=(lambda: None) if agent is None else agent.on_fenced,
            wall=startup.clock.wall,
            map_size_bytes=storage.map_size_bytes,
            reserve_bytes=storage.reserve_bytes,
        )
    startup.stack.push_async_callback(log.close)
    if startup.is_serving:
        await metadata.save_doubt()
    if startup.owns_database and (startup.is_serving or startup.is_confirming):
        await count_start(StoredMetadata(data, storage.metadata), metadata)
    if not isinstance(log, LmdbLog):
        heartbeat = log.create_heartbeat(data, cluster=cluster)
        await startup.stack.enter_async_context(_send_heartbeats(heartbeat))
    await asyncio.to_thread(admitted.addresses.record, "messages")
    await asyncio.to_thread(write_data_version, data)
    return log


@asynccontextmanager
async def _send_heartbeats(heartbeat: "Heartbeat") -> AsyncGenerator[None]:
    from hearth.store.cassandra.heartbeat import HEARTBEAT_INTERVAL_S

    tasks = BackgroundTasks()
    name = "keyspace-heartbeat"
    tasks.start(supervise(name, heartbeat.send, HEARTBEAT_INTERVAL_S), name=name)
    try:
        yield
    finally:
        await tasks.close()
        await heartbeat.clear()
