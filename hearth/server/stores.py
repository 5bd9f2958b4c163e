"""Opens the data directory: its lock, its stores, and the world that is built on them."""

import asyncio
import os
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING

from hearth.actions.imports.runs import halt_all
from hearth.actions.people.sessions import write_uses
from hearth.config import Config
from hearth.core.ids import IdMaker
from hearth.core.ports.backups import MESSAGES, METADATA
from hearth.core.ports.clock import Clock
from hearth.core.ports.message_log import Committed, Entry
from hearth.core.ports.processes import Alone, Bus
from hearth.edge.clock import Clock as SystemClock
from hearth.edge.metrics import Metrics
from hearth.edge.tasks import Tasks
from hearth.server.backup_schedule import Schedule
from hearth.server.compaction import CompactFile, DataCompactor
from hearth.server.files import count_bucket, open_files
from hearth.server.import_sources import offer_sources
from hearth.server.stored_settings import LiveSettings
from hearth.server.upgrades import before_migration, require_expected_data
from hearth.server.world_settings import settings_of
from hearth.store.addresses import Addresses
from hearth.store.backup import DataBackups
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.images import ImagePool
from hearth.store.key import secret_key
from hearth.store.lock import lock
from hearth.store.message_place import open_messages
from hearth.store.metadata import open_metadata
from hearth.store.moving_state import places_of, require_settled
from hearth.store.search_fts import FtsSearch
from hearth.store.upgrades.snapshot import note_version
from hearth.store.whole import require_whole
from hearth.world.bus import MemoryBus
from hearth.world.future_ids import starting_id
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.server.member import Member


@asynccontextmanager
async def opened(
    config: Config,
    metrics: Metrics | None = None,
    clock: Clock | None = None,
    bus: Bus | None = None,
    member: "Member | None" = None,
) -> AsyncGenerator[World]:
    """Return the world of a data directory, which belongs to this process during the block.

    `metrics` counts the commits of the message log. Tests can bring a clock of their own. A node of
    a cluster is `member`, which has locked the directory.

    Raises AlreadyRunning, Unusable, StorageFull, OSError.
    """
    data, reserve_bytes = config.server.data, config.storage.reserve_bytes
    clock = clock or SystemClock()
    require_expected_data(config)
    # Everything closes in reverse order.
    async with AsyncExitStack() as stack:
        if member is None:
            stack.callback(os.close, lock(data))
        metadata = config.storage.metadata
        await asyncio.to_thread(require_settled, data, places_of(config.storage))
        await asyncio.to_thread(require_whole, data, elsewhere=metadata is not None)
        key = await asyncio.to_thread(secret_key, data)
        addresses = Addresses(data, config.storage)
        owned = None if member is None else member.owned
        with addresses.checked():
            keep_until = await before_migration(config, clock.wall(), member)
            directory = await open_metadata(data, metadata, owned)
        stack.push_async_callback(directory.close)
        await asyncio.to_thread(addresses.keep, "metadata")
        has_users = bool(await directory.greatest_id())
        # Closes after the tasks, because one of them writes to it.
        index = await FtsSearch.open(data / "search.db")
        stack.push_async_callback(index.close)
        tasks = Tasks()
        stack.push_async_callback(tasks.close)
        with addresses.checked():
            log = await open_messages(
                data,
                config.storage.messages,
                new=not has_users,
                alone=metadata is None,
                lease=None if owned is None else owned.epoch,
                owns=(lambda: True) if member is None else member.holds,
                wall=clock.wall,
                map_size_bytes=config.storage.map_size_bytes,
                reserve_bytes=reserve_bytes,
            )
        stack.push_async_callback(log.close)
        await asyncio.to_thread(addresses.keep, "messages")
        await asyncio.to_thread(note_version, data)
        if member is not None:
            member.watch.log = log
        if metrics is not None:
            log.subscribe(_counter(metrics))
        files = await open_files(config, directory, clock.wall, keep_until)
        blobs, bucket = files.blobs, files.bucket
        stack.push_async_callback(blobs.close)
        if metrics is not None and bucket is not None:
            count_bucket(metrics, bucket)
        backups = DataBackups(
            data,
            directory,
            log,
            wall=clock.wall,
            reserve_bytes=reserve_bytes,
            files=files.here.comparison,
            bucket=bucket,
        )
        stack.push_async_callback(backups.close)
        cache = DiskBlobs(data / "cache", wall=clock.wall, reserve_bytes=reserve_bytes)
        stack.push_async_callback(cache.close)
        pictures = ImagePool(blobs, cache, data / "drafts", config.media.cache_bytes, reserve_bytes)
        stack.push_async_callback(pictures.close)
        world = World(
            directory=directory,
            log=log,
            blobs=blobs,
            pictures=pictures,
            bus=bus or MemoryBus(),
            placement=Alone(),
            clock=clock,
            ids=IdMaker(0, await starting_id(directory, log, int(clock.wall() * 1000))),
            tasks=tasks,
            settings=settings_of(config, key),
            search=index,
            backups=backups,
        )
        world.server_settings = live = await LiveSettings.open(config, world)
        if live.config.backups.place is not None:
            world.backup_schedule = Schedule(live.config, world)
        compacted: dict[str, CompactFile] = {MESSAGES: log.compact, "search.db": index.compact}
        if metadata is None:
            compacted[METADATA] = directory.compact
        world.compactor = DataCompactor(config, world, compacted)
        files.connect(world, config.storage)
        offer_sources(config, world)
        stack.push_async_callback(world.read_marks.flush)
        stack.push_async_callback(world.interactions.flush)
        stack.push_async_callback(write_uses, world)
        stack.push_async_callback(halt_all, world)
        yield world


def _counter(metrics: Metrics) -> Committed:
    def count(results: Sequence[tuple[Entry, Exception | None]]) -> None:
        metrics.commits.add(len(results))

    return count
