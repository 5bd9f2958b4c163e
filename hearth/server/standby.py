"""Keeps the search index of a node current while another node is the owner.

The index answers searches for the owner. After a takeover, only the last messages are missing in
it, so search works at once.
"""

import asyncio
import logging
import shutil
import time
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING, Any, cast

import msgspec

from hearth.actions.messages.consumers import search
from hearth.actions.messages.search import clear
from hearth.actions.operator.export_files import FOLDER
from hearth.config import Config
from hearth.core.ids import IdMaker
from hearth.core.ports.directory import Directory
from hearth.core.ports.failures import StorageAway, StorageFull, Unusable
from hearth.core.ports.message_log import MessageLog
from hearth.core.ports.processes import Alone
from hearth.core.search import Search
from hearth.edge.clock import Clock
from hearth.edge.tasks import Tasks
from hearth.net.cluster.jobs import ClearSearch, Find, job_of
from hearth.server.compaction import CompactFile, mark_done, run_schedule
from hearth.store.metadata import open_metadata_copy
from hearth.store.search_fts import FtsSearch
from hearth.store.search_tables import FORMAT
from hearth.world.bus import MemoryBus
from hearth.world.indexing import Indexing
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.store.cassandra.confirmed import ConfirmedLog

logger = logging.getLogger(__name__)

FAILED_S = 30.0
"""Seconds between two attempts after an error."""

CURRENT_S, LOOK_S = 0.6, 0.02
"""Time for which a search waits until the index is current, and the polling interval."""


class Standby:
    """The search index of the messages in `log`."""

    def __init__(self, config: Config, log: "ConfirmedLog", compact_log: CompactFile) -> None:
        self._config, self._log, self._compact_log = config, log, compact_log
        self._world: World | None = None
        """The world of the index while it is open."""
        self._woken = asyncio.Event()

    async def run(self) -> None:
        """Index the messages until cancelled. The index is closed then."""
        while True:
            await asyncio.sleep(search.PAUSE_S)
            try:
                if self._log.end():  # A new server may have no tables yet.
                    await self._follow()
            except StorageAway:
                continue  # The connections themselves log that they are lost.
            except Exception as error:
                is_known = isinstance(error, StorageFull | Unusable)
                logger.warning("search index is behind reason=%s", error, exc_info=not is_known)
                await asyncio.sleep(FAILED_S)

    async def answer(self, data: bytes) -> bytes:
        """Return the packed result of a packed job, or nothing if the owner must do it."""
        world, job = self._world, job_of(data)
        if world is None or not isinstance(job, Find | ClearSearch):
            return b""
        # A takeover cancels this task before it closes the index.
        task = world.tasks.start(self._do(world, job), name="job")
        await asyncio.wait((task,))
        return b"" if task.cancelled() or task.exception() is not None else task.result()

    async def _do(self, world: World, job: Find | ClearSearch) -> bytes:
        assert world.search is not None
        with suppress(StorageAway):
            if isinstance(job, ClearSearch):
                return msgspec.msgpack.encode(await clear(world))
            if job.format == FORMAT and await self._is_current(world.indexing, job):
                return msgspec.msgpack.encode(await world.search.find(job.wanted))
        return b""

    async def _is_current(self, indexing: Indexing, job: Find) -> bool:
        """Return whether the index has all rows of the owner's index. Wait at most `CURRENT_S`."""
        latest = time.monotonic() + CURRENT_S
        self._log.confirm(job.confirmed)
        while indexing.ready and not indexing.renewing:
            if indexing.row >= job.row:
                return True
            if time.monotonic() > latest:
                break
            if self._log.end() >= job.row:
                self._woken.set()
            await asyncio.sleep(LOOK_S)
            self._log.confirm(job.confirmed)
        return False

    async def _follow(self) -> None:
        config, log = self._config, self._log
        data = config.server.data
        async with AsyncExitStack() as stack:

            async def open_stores() -> World:
                directory = await open_metadata_copy(data, config.storage.metadata)
                stack.push_async_callback(directory.close)
                index = await FtsSearch.open(data / "search.db")
                stack.push_async_callback(index.close)
                return _world_of(directory, log, index)

            opening = asyncio.create_task(open_stores())
            try:
                world = await asyncio.shield(opening)
            finally:
                await asyncio.wait([opening])  # A takeover must not find the index half open.
            self._world = world
            world.tasks.start(run_schedule(config, lambda: self._compact(world)), name="compaction")
            try:
                await self._keep_current(world)
            finally:
                self._world = None
                await world.tasks.close()

    async def _compact(self, world: World) -> None:
        assert isinstance(world.search, FtsSearch)
        await search.tidy(world)
        for compact in (world.search.compact, self._compact_log):
            await compact(self._config.storage.reserve_bytes)
        mark_done(self._config.server.data)

    async def _keep_current(self, world: World) -> None:
        tidy_at = time.monotonic() + search.TIDY_S
        while True:
            self._woken.clear()
            with suppress(StorageAway):
                await _catch_up(world, self._log)
                if time.monotonic() > tidy_at:
                    await search.tidy(world)
                    # A former owner can have left the parts of a data export here.
                    exports = self._config.server.data / FOLDER
                    await asyncio.to_thread(shutil.rmtree, exports, ignore_errors=True)
                    tidy_at = time.monotonic() + search.TIDY_S
            with suppress(TimeoutError):
                async with asyncio.timeout(search.PAUSE_S):
                    await self._woken.wait()


async def _catch_up(world: World, log: "ConfirmedLog") -> None:
    assert world.search is not None
    # The index of a former owner has the last row too. This must not look like a gap.
    if not log.is_unconfirmed((await world.search.progress()).cursor):
        await search.catch_up(world)


def _world_of(directory: Directory, log: "ConfirmedLog", index: Search) -> World:
    """Return a world that runs no operations, and therefore has no files."""
    nothing: Any = None
    return World(
        directory=directory,
        log=cast(MessageLog, log),
        blobs=nothing,
        pictures=nothing,
        bus=MemoryBus(),
        placement=Alone(),
        clock=Clock(),
        ids=IdMaker(0),
        tasks=Tasks(),
        search=index,
    )
