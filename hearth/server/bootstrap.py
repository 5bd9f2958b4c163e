"""Opens the stores of an admitted data directory, and builds the runtime on top of them."""

from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct

from hearth.actions.imports.tasks import stop_import_tasks
from hearth.actions.operator.stamps import renew_at_stop, watch_protection
from hearth.actions.users.auth.sessions import flush_token_uses
from hearth.config import Config
from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.ids import SnowflakeGenerator, set_corrections
from hearth.core.operator.stamps import KEYSPACE_STAMPS, DataStatus, database_stamps
from hearth.core.ports.clock import Clock
from hearth.core.ports.workers import CommitBus, LocalPlacement, Placement
from hearth.runtime.bus import MemoryBus
from hearth.runtime.checked_clock import CheckedClock
from hearth.runtime.clock_watch import load_history
from hearth.runtime.commit_rules import apply_rules
from hearth.runtime.future_ids import starting_id
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.runtime import Runtime
from hearth.runtime.stamps import StampLedger, StoreGuard
from hearth.server.backups.local import LocalBackupService
from hearth.server.backups.schedule import BackupScheduler
from hearth.server.imports.sources import configure_imports
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.optional_steps import run_optional
from hearth.server.runtime_settings import build_runtime_settings
from hearth.server.storage.admission import AdmittedData, Startup, admit_data, claim_log
from hearth.server.storage.compaction import CompactFile, DataCompactor
from hearth.server.storage.files import (
    FileStorage,
    open_files,
    open_upload_parts,
    register_bucket_metrics,
)
from hearth.store.backups.online import OnlineBackupWriter
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.files.disk import DiskBlobStore
from hearth.store.images.pool import ImagePool
from hearth.store.messages.log import LmdbLog
from hearth.store.search.fts import FtsIndex
from hearth.store.search.shards import ShardDirectory
from hearth.util.clock import SystemClock
from hearth.util.metrics import Metrics
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.server.cluster.agent import NodeAgent
    from hearth.store.cassandra.log import CassandraLog


class _Stores(Struct, frozen=True):
    log: "LmdbLog | CassandraLog"
    index: FtsIndex
    shards: ShardDirectory
    files: FileStorage
    parts: DiskBlobStore | None
    backups: OnlineBackupWriter
    images: ImagePool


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
    clock = CheckedClock(clock or SystemClock())
    async with AsyncExitStack() as stack:
        startup = Startup(stack, config, clock, agent, is_serving, is_confirming)
        admitted = await admit_data(startup)
        stores = await _open_stores(startup, admitted)
        if metrics is not None:
            _register_metrics(metrics, stores)
        # The tasks end before any store that they use. The last appends may still start some.
        tasks = BackgroundTasks()
        stack.push_async_callback(tasks.close)
        stack.push_async_callback(stores.log.end_writes)
        runtime = Runtime(
            apply_rules=apply_rules,
            metadata=admitted.metadata,
            log=stores.log,
            blobs=stores.files.blobs,
            images=stores.images,
            bus=bus or MemoryBus(),
            placement=placement or LocalPlacement(),
            partitions=partitions,
            clock=clock,
            ids=await _create_id_generator(startup, admitted, stores),
            tasks=tasks,
            settings=build_runtime_settings(config, admitted.key),
            search=stores.index,
            search_shards=stores.shards if stores.log.is_partitioned else None,
            backups=stores.backups,
        )
        await _wire(startup, admitted, stores, runtime)
        yield runtime


async def _open_stores(startup: Startup, admitted: AdmittedData) -> _Stores:
    config, wall = startup.config, startup.clock.wall
    data, reserve_bytes = config.server.data, config.storage.reserve_bytes
    close_later = partial(startup.stack.push_async_callback, run_optional)
    index = await FtsIndex.open(data / "search.db")
    close_later(index.close)
    shards = ShardDirectory(data / "search", index, reserve_bytes)
    close_later(shards.close)
    log = await claim_log(startup, admitted)
    files = await open_files(config, admitted.metadata, wall, admitted.keep_until)
    close_later(files.blobs.close)
    parts = open_upload_parts(config, wall)
    if parts is not None:
        close_later(parts.close)
    shards.bucket = files.bucket
    backups = OnlineBackupWriter(
        data,
        admitted.metadata,
        log,
        wall=wall,
        reserve_bytes=reserve_bytes,
        map_size_bytes=config.storage.map_size_bytes,
        files=files.current.scrubber,
        bucket=files.bucket,
    )
    close_later(backups.close)
    cache = DiskBlobStore(data / "cache", wall=wall, reserve_bytes=reserve_bytes)
    close_later(cache.close)
    images = ImagePool(files.blobs, cache, data / "drafts", config.media.cache_bytes, reserve_bytes)
    close_later(images.close)
    return _Stores(log, index, shards, files, parts, backups, images)


async def _create_id_generator(
    startup: Startup, admitted: AdmittedData, stores: _Stores
) -> SnowflakeGenerator:
    if startup.agent is not None:  # It advances as partitions arrive.
        return SnowflakeGenerator(startup.agent.lease.node_bits)
    wall_ms = int(startup.clock.wall() * 1000)
    set_corrections((await load_history(admitted.metadata)).corrections)
    return SnowflakeGenerator(0, await starting_id(admitted.metadata, stores.log, wall_ms))


async def _wire(
    startup: Startup, admitted: AdmittedData, stores: _Stores, runtime: Runtime
) -> None:
    """Attach the services that need both a store and the runtime."""
    config = startup.config
    await runtime.expiry_clock.start(max(admitted.greatest_id, runtime.ids.last))
    await runtime.clock_watch.start(admitted.greatest_id)
    runtime.operator.settings = live = await LiveSettings.open(config, runtime)
    runtime.backups.local = LocalBackupService(live, runtime)
    if startup.agent is None and live.config.backups.place is not None:
        runtime.backups.schedule = BackupScheduler(live.config, runtime)
    if runtime.has_peers:
        runtime.alerts.node = str(config.cluster.address)
    if not isinstance(stores.log, LmdbLog):
        await _guard_keyspace(runtime, stores.log, is_serving=startup.is_serving)
    if config.storage.metadata is not None:
        kind = database_stamps((config.server.data / POSTGRES_ID_FILE).read_text().strip())
        runtime.stamps.database = StampLedger(admitted.metadata, kind)
    runtime.stamps.location = admitted.location
    if admitted.location is not None:
        startup.stack.callback(admitted.location.set_running, False)
    compactable = _list_compactable(config, admitted, stores)
    runtime.messages.compactor = DataCompactor(config, runtime, compactable)
    stores.files.attach(runtime, config.storage)
    runtime.files.store_parts_in(stores.parts)
    configure_imports(config, runtime)
    startup.stack.push_async_callback(
        run_optional,
        partial(stop_import_tasks, runtime),
        partial(flush_token_uses, runtime),
        runtime.interactions.flush,
        runtime.read_states.flush,
        partial(runtime.clock_watch.stop, is_serving=startup.is_serving),
        partial(renew_at_stop, runtime),
    )


def _list_compactable(
    config: Config, admitted: AdmittedData, stores: _Stores
) -> dict[str, CompactFile]:
    files: dict[str, CompactFile] = {}
    if isinstance(stores.log, LmdbLog):
        files[MESSAGES_FILE] = stores.log.compact
    else:
        files["search/*.db"] = stores.shards.compact
    files["search.db"] = stores.index.compact
    if config.storage.metadata is None:
        files[METADATA_FILE] = admitted.metadata.compact
    return files


async def _guard_keyspace(runtime: Runtime, log: "CassandraLog", *, is_serving: bool) -> None:
    """Decide before the first request whether it may read and change messages."""
    from hearth.store.cassandra.keyspace import explain_open_errors
    from hearth.store.cassandra.stamp import KeyspaceStamp

    ledger = StampLedger(runtime.metadata, KEYSPACE_STAMPS)
    runtime.stamps.keyspace = StoreGuard(KeyspaceStamp(log.session), ledger)
    if is_serving:  # Offline commands act for the operator, who may read everything.
        log.require_access = runtime.stamps.require_servable
    if runtime.has_peers:
        # A node opens the keyspace even with outdated data, so an outage must delay its start.
        with explain_open_errors(log.location):
            await runtime.stamps.update_message_status()
        return
    # It stays so during an outage.
    runtime.stamps.message_status = DataStatus(may_serve=True, may_destroy=False)
    # A node has no such ID, because it doesn't know the greatest one of all partitions.
    runtime.stamps.inherited_id = runtime.make_id()
    await watch_protection(runtime)


def _register_metrics(metrics: Metrics, stores: _Stores) -> None:
    stores.log.subscribe(lambda results: metrics.commits.observe(len(results)))
    if not isinstance(stores.log, LmdbLog):
        _register_cassandra_metrics(metrics, stores.log)
    if stores.files.bucket is not None:
        register_bucket_metrics(metrics, stores.files.bucket)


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
