"""Keeps the search index of a node current while another node is the leader.

The index answers searches for the leader. After a failover, only the last messages are missing in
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
from hearth.actions.messages.search import clear_search_index
from hearth.actions.operator.export_files import EXPORTS_DIR
from hearth.config import Config
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import MessageLog
from hearth.core.messages.search.index import SearchIndex
from hearth.core.ports.errors import StorageFullError, StorageOpenError, StorageUnavailableError
from hearth.core.ports.metadata import MetadataStore
from hearth.core.ports.workers import LocalPlacement
from hearth.net.cluster.jobs import ClearSearch, Find, job_of
from hearth.runtime.bus import MemoryBus
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import SearchState
from hearth.server.storage.compaction import CompactFile, mark_done, run_compaction_schedule
from hearth.store.metadata.backends import open_metadata_readonly
from hearth.store.search.fts import FtsIndex
from hearth.store.search.tables import INDEX_FORMAT
from hearth.util.clock import SystemClock
from hearth.util.tasks import BackgroundTasks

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
        self._runtime: Runtime | None = None
        """The runtime of the index while it is open."""
        self._woken = asyncio.Event()

    async def run(self) -> None:
        """Index the messages until canceled. The index is closed then."""
        while True:
            await asyncio.sleep(search.BATCH_DELAY_S)
            try:
                if self._log.end():  # A new server may have no tables yet.
                    await self._follow()
            except StorageUnavailableError:
                continue  # The connections themselves log that they are lost.
            except Exception as error:
                is_known = isinstance(error, StorageFullError | StorageOpenError)
                logger.warning("search index is behind reason=%s", error, exc_info=not is_known)
                await asyncio.sleep(FAILED_S)

    async def answer(self, data: bytes) -> bytes:
        """Return the packed result of a packed job, or nothing if the leader must do it."""
        runtime, job = self._runtime, job_of(data)
        if runtime is None or not isinstance(job, Find | ClearSearch):
            return b""
        # A failover cancels this task before it closes the index.
        task = runtime.tasks.start(self._do(runtime, job), name="job")
        await asyncio.wait((task,))
        return b"" if task.cancelled() or task.exception() is not None else task.result()

    async def _do(self, runtime: Runtime, job: Find | ClearSearch) -> bytes:
        assert runtime.search.index is not None
        with suppress(StorageUnavailableError):
            if isinstance(job, ClearSearch):
                return msgspec.msgpack.encode(await clear_search_index(runtime))
            if job.format == INDEX_FORMAT and await self._is_current(runtime.search, job):
                return msgspec.msgpack.encode(await runtime.search.index.find(job.wanted))
        return b""

    async def _is_current(self, indexing: SearchState, job: Find) -> bool:
        """Return whether the index has all rows of the leader's index. Wait at most `CURRENT_S`."""
        latest = time.monotonic() + CURRENT_S
        self._log.confirm(job.confirmed)
        while indexing.ready and not indexing.reindexing:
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

            async def open_stores() -> Runtime:
                directory = await open_metadata_readonly(data, config.storage.metadata)
                stack.push_async_callback(directory.close)
                index = await FtsIndex.open(data / "search.db")
                stack.push_async_callback(index.close)
                return _runtime_of(directory, log, index)

            opening = asyncio.create_task(open_stores())
            try:
                runtime = await asyncio.shield(opening)
            finally:
                await asyncio.wait([opening])  # A failover must not find the index half open.
            self._runtime = runtime
            runtime.tasks.start(
                run_compaction_schedule(config, lambda: self._compact(runtime)), name="compaction"
            )
            try:
                await self._keep_current(runtime)
            finally:
                self._runtime = None
                await runtime.tasks.close()

    async def _compact(self, runtime: Runtime) -> None:
        assert isinstance(runtime.search.index, FtsIndex)
        await search.prune_deleted_channels(runtime)
        for compact in (runtime.search.index.compact, self._compact_log):
            await compact(self._config.storage.reserve_bytes)
        mark_done(self._config.server.data)

    async def _keep_current(self, runtime: Runtime) -> None:
        tidy_at = time.monotonic() + search.PRUNE_INTERVAL_S
        while True:
            self._woken.clear()
            with suppress(StorageUnavailableError):
                await _catch_up(runtime, self._log)
                if time.monotonic() > tidy_at:
                    await search.prune_deleted_channels(runtime)
                    # A previous leader can have left the parts of a data export here.
                    exports = self._config.server.data / EXPORTS_DIR
                    await asyncio.to_thread(shutil.rmtree, exports, ignore_errors=True)
                    tidy_at = time.monotonic() + search.PRUNE_INTERVAL_S
            with suppress(TimeoutError):
                async with asyncio.timeout(search.BATCH_DELAY_S):
                    await self._woken.wait()


async def _catch_up(runtime: Runtime, log: "ConfirmedLog") -> None:
    assert runtime.search.index is not None
    # The index of a previous leader has the last row too. This must not look like a gap.
    if not log.is_unconfirmed((await runtime.search.index.progress()).cursor):
        await search.catch_up(runtime)


def _runtime_of(metadata: MetadataStore, log: "ConfirmedLog", index: SearchIndex) -> Runtime:
    """Return a runtime that runs no operations, and therefore has no files."""
    nothing: Any = None
    return Runtime(
        metadata=metadata,
        log=cast(MessageLog, log),
        blobs=nothing,
        images=nothing,
        bus=MemoryBus(),
        placement=LocalPlacement(),
        clock=SystemClock(),
        ids=SnowflakeGenerator(0),
        tasks=BackgroundTasks(),
        search=index,
    )
