"""Locks the data directory, opens the stores, and builds the runtime on top of them."""

import asyncio
import os
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING

from hearth.actions.imports.tasks import stop_import_tasks
from hearth.actions.operator.stamps import renew_at_stop, watch_protection
from hearth.actions.users.auth.sessions import flush_token_uses
from hearth.config import Config
from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import CommitCallback, LogEntry
from hearth.core.operator.stamps import KEYSPACE_STAMPS, database_stamps
from hearth.core.ports.clock import Clock
from hearth.core.ports.workers import CommitBus, LocalPlacement, Placement
from hearth.runtime.bus import MemoryBus
from hearth.runtime.future_ids import starting_id
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.stamps import StampLedger, StoreGuard
from hearth.server.backups.schedule import BackupScheduler
from hearth.server.imports.sources import configure_imports
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.optional_steps import run_optional
from hearth.server.runtime_settings import build_runtime_settings
from hearth.server.storage.checks import check_directory
from hearth.server.storage.compaction import CompactFile, DataCompactor
from hearth.server.storage.files import open_files, register_bucket_metrics
from hearth.server.storage.location import check_location, forget_other_servers
from hearth.server.upgrades.migration import prepare_migration, require_expected_data
from hearth.store.backups.online import OnlineBackupWriter
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.database_owner import count_start, require_own_database
from hearth.store.files.disk import DiskBlobStore
from hearth.store.images.pool import ImagePool
from hearth.store.known_addresses import KnownAddresses
from hearth.store.lock import lock_directory
from hearth.store.messages.backend import open_messages
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.backends import open_metadata
from hearth.store.metadata.damage import explain_damage
from hearth.store.repair.startup import contain_damage, delete_download
from hearth.store.search.fts import FtsIndex
from hearth.store.search.shards import ShardDirectory
from hearth.store.secret_key import load_secret_key, verify_secret_key
from hearth.store.suspicion import watch_for_damage
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.store.upgrades.snapshot import write_data_version
from hearth.util.clock import SystemClock
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.server.cluster.agent import NodeAgent
    from hearth.store.cassandra.heartbeat import Heartbeat
    from hearth.store.cassandra.log import CassandraLog


@asynccontextmanager
async def open_runtime(
    config: Config,
    metrics: Metrics | None = None,
    clock: Clock | None = None,
    bus: CommitBus | None = None,
    agent: "NodeAgent | None" = None,
    *,
    placement: Placement | None = None,
    partitions: LedPartitions | None = None,
    is_serving: bool = False,
    is_confirming: bool = False,
) -> AsyncGenerator[Runtime]:
    """Open the runtime, with exclusive use of the data directory until the block ends.

    `metrics` counts the message log's commits. In a cluster, `agent` already holds the lock,
    and the runtime starts with empty `partitions`. `is_serving` is false for offline commands.
    With `is_confirming`, data opens even if it is a copy, or another copy has replaced it.

    Raises `AlreadyRunningError`, `StorageOpenError`, `StorageError`, OSError.
    """
    data, reserve_bytes = config.server.data, config.storage.reserve_bytes
    clock = clock or SystemClock()
    require_expected_data(config)
    # Everything closes in reverse order.
    async with AsyncExitStack() as stack:
        if agent is None:
            stack.callback(os.close, lock_directory(data))
        metadata = config.storage.metadata
        await asyncio.to_thread(check_directory, config)
        if is_confirming:
            await asyncio.to_thread(forget_other_servers, data)
        await stack.enter_async_context(explain_damage(data / METADATA_FILE))
        key = await asyncio.to_thread(load_secret_key, data)
        stack.enter_context(watch_for_damage(data))
        await asyncio.to_thread(delete_download, data)
        if config.storage.messages is None:
            await asyncio.to_thread(contain_damage, data, metadata, config.storage.map_size_bytes)
        addresses = KnownAddresses(data, config.storage)
        fence = None if agent is None else agent.leadership
        stored = StoredMetadata(data, metadata)
        owns_database = metadata is not None and agent is None
        with addresses.fail_if_changed():
            if owns_database and not is_confirming:
                await asyncio.to_thread(require_own_database, stored)
            keep_until = await prepare_migration(config, clock.wall(), agent)
            directory = await open_metadata(data, metadata, fence)
        stack.push_async_callback(directory.close)
        await asyncio.to_thread(addresses.record, "metadata")
        await verify_secret_key(data, key, directory)
        location = await check_location(
            data, directory, clock.wall(), is_node=agent is not None, is_serving=is_serving
        )
        cluster = 0 if agent is None else await directory.identify_postgres()
        is_doubted = await directory.has_doubt()
        greatest_id = await directory.greatest_id()
        stamps = None
        if is_serving and agent is None:  # A node can't be confirmed unless it runs.
            stamps = await StampLedger(directory, KEYSPACE_STAMPS).load()
        index = await FtsIndex.open(data / "search.db")
        stack.push_async_callback(run_optional, index.close)
        shards = ShardDirectory(data / "search", index, reserve_bytes)
        stack.push_async_callback(run_optional, shards.close)
        with addresses.fail_if_changed():
            log = await open_messages(
                data,
                config.storage.messages,
                new=not greatest_id,
                alone=metadata is None,
                holder=None if agent is None else agent.holder.id,
                stamps=stamps,
                only_cluster=cluster if is_doubted else 0,
                on_fenced=(lambda: None) if agent is None else agent.on_fenced,
                wall=clock.wall,
                map_size_bytes=config.storage.map_size_bytes,
                reserve_bytes=reserve_bytes,
            )
        stack.push_async_callback(log.close)
        if is_serving:  # A start that the log refuses leaves the metadata as it was.
            await directory.save_doubt()
        if owns_database and (is_serving or is_confirming):
            await count_start(stored, directory)
        if not isinstance(log, LmdbLog):
            heartbeat = log.create_heartbeat(data, cluster=cluster)
            await stack.enter_async_context(_send_heartbeats(heartbeat))
        await asyncio.to_thread(addresses.record, "messages")
        await asyncio.to_thread(write_data_version, data)
        if metrics is not None:
            log.subscribe(_commit_counter(metrics))
            if not isinstance(log, LmdbLog):
                _register_cassandra_metrics(metrics, log)
        files = await open_files(config, directory, clock.wall, keep_until)
        blobs, bucket = files.blobs, files.bucket
        shards.bucket = bucket
        stack.push_async_callback(run_optional, blobs.close)
        if metrics is not None and bucket is not None:
            register_bucket_metrics(metrics, bucket)
        backups = OnlineBackupWriter(
            data,
            directory,
            log,
            wall=clock.wall,
            reserve_bytes=reserve_bytes,
            map_size_bytes=config.storage.map_size_bytes,
            files=files.current.scrubber,
            bucket=bucket,
        )
        stack.push_async_callback(run_optional, backups.close)
        cache = DiskBlobStore(data / "cache", wall=clock.wall, reserve_bytes=reserve_bytes)
        stack.push_async_callback(run_optional, cache.close)
        images = ImagePool(blobs, cache, data / "drafts", config.media.cache_bytes, reserve_bytes)
        stack.push_async_callback(run_optional, images.close)
        # The tasks end before any store that they use. The last appends may still start some.
        tasks = BackgroundTasks()
        stack.push_async_callback(tasks.close)
        stack.push_async_callback(log.end_writes)
        if agent is None:
            ids = SnowflakeGenerator(0, await starting_id(directory, log, int(clock.wall() * 1000)))
        else:  # It advances as partitions arrive.
            ids = SnowflakeGenerator(agent.lease.node_bits)
        runtime = Runtime(
            metadata=directory,
            log=log,
            blobs=blobs,
            images=images,
            bus=bus or MemoryBus(),
            placement=placement or LocalPlacement(),
            partitions=partitions,
            clock=clock,
            ids=ids,
            tasks=tasks,
            settings=build_runtime_settings(config, key),
            search=index,
            search_shards=shards if log.is_partitioned else None,
            backups=backups,
        )
        await runtime.expiry_clock.start(max(greatest_id, ids.last))
        runtime.operator.settings = live = await LiveSettings.open(config, runtime)
        if agent is None and live.config.backups.place is not None:
            runtime.backups.schedule = BackupScheduler(live.config, runtime)
        if runtime.has_peers:
            runtime.alerts.node = str(config.cluster.address)
        compacted: dict[str, CompactFile] = {}
        if isinstance(log, LmdbLog):
            compacted[MESSAGES_FILE] = log.compact
        else:
            compacted["search/*.db"] = shards.compact
            runtime.stamps.keyspace = _create_keyspace_guard(runtime, log)
            if is_serving:  # Offline commands act for the operator, who may read everything.
                log.require_access = runtime.stamps.require_current
            await _protect_messages(runtime, log)
        compacted["search.db"] = index.compact
        if metadata is None:
            compacted[METADATA_FILE] = directory.compact
        else:
            kind = database_stamps((data / POSTGRES_ID_FILE).read_text().strip())
            runtime.stamps.database = StampLedger(directory, kind)
        runtime.messages.compactor = DataCompactor(config, runtime, compacted)
        runtime.stamps.location = location
        if location is not None:
            stack.callback(location.set_running, False)
        files.attach(runtime, config.storage)
        configure_imports(config, runtime)
        stack.push_async_callback(
            run_optional,
            partial(stop_import_tasks, runtime),
            partial(flush_token_uses, runtime),
            runtime.interactions.flush,
            runtime.read_states.flush,
            partial(renew_at_stop, runtime),
        )
        yield runtime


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


def _create_keyspace_guard(runtime: Runtime, log: "CassandraLog") -> StoreGuard:
    from hearth.store.cassandra.stamp import KeyspaceStamp

    return StoreGuard(KeyspaceStamp(log.session), StampLedger(runtime.metadata, KEYSPACE_STAMPS))


async def _protect_messages(runtime: Runtime, log: "CassandraLog") -> None:
    """Decide before the first request whether it may read and change messages."""
    from hearth.store.cassandra.keyspace import explain_open_errors

    if runtime.has_peers:
        # A node opens the keyspace even with outdated data, so an outage must delay its start.
        with explain_open_errors(log.location):
            await runtime.stamps.update_protection()
        return
    runtime.stamps.protects_messages = True  # It stays so during an outage.
    # A node has no such ID, because it doesn't know the greatest one of all partitions.
    runtime.stamps.inherited_id = runtime.make_id()
    await watch_protection(runtime)


def _register_cassandra_metrics(metrics: Metrics, log: "CassandraLog") -> None:
    metrics.register_labeled(
        "hearth_cassandra_queries_total",
        "counter",
        "Requests to Cassandra: reads, writes and fence checks.",
        lambda: {f'kind="{kind}"': count for kind, count in log.session.queries.items()},
    )
    metrics.register(
        "hearth_message_cache_bytes", "gauge", "Size of the message cache.", log.cache_bytes
    )


def _commit_counter(metrics: Metrics) -> CommitCallback:
    def count(results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        metrics.commits.observe(len(results))

    return count
