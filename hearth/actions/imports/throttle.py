"""Throttles imports to protect chat latency, disk space and the search index."""

import asyncio
import os
import time
from collections import deque
from collections.abc import AsyncIterator, Sequence
from typing import TypeVar

from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.load import POLL_INTERVAL_S
from hearth.runtime.runtime import Runtime

IDLE_BATCH_SIZE, BUSY_BATCH_SIZE = 200, 25
"""Batch size for members and threads, in message equivalents: when idle, and when busy."""

BUSY_MESSAGES_PER_S = 2_000
"""Maximum import rate while the server is in use."""

FLUSH_MARGIN_S = 0.02
"""Time reserved at the end of a batch for its last entries to be flushed."""

DISK_CHECK_INTERVAL_S = 1.0

MAX_INDEX_BACKLOG = 12_000
"""How many messages the search index may lag. Live messages queue behind them."""

INDEX_POLL_INTERVAL_S, INDEX_TIMEOUT_S = 0.05, 30.0
"""How often to poll the search index, and when to continue without it."""

T = TypeVar("T")


def available_import_bytes(runtime: Runtime) -> int | None:
    """Return the disk space available to imports, or None without a data directory.

    Imports stop at the low disk warning threshold, so users can still post afterward.
    """
    settings = runtime.settings
    if settings.data is None:
        return None
    disk = os.statvfs(settings.data)
    reserved = low_space_threshold(disk.f_blocks * disk.f_frsize, settings.reserve_bytes)
    return max(disk.f_bavail * disk.f_frsize - reserved, 0)


class ImportThrottle:
    """Paces the batches of one import."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._disk_checked_at = time.monotonic()
        self._due = 0.0
        """The earliest time at which the next batch stays within the rate limit."""
        self._unindexed: deque[tuple[int, int]] = deque()
        """Journal rows that may not be indexed yet, each with the message count since the last."""
        self._backlog = 0

    def require_disk_space(self) -> None:
        """Raise `StorageFullError` if the disk is nearly full."""
        if available_import_bytes(self._runtime) == 0:
            raise StorageFullError("The disk is nearly full.")

    async def wait(self, messages: int) -> None:
        """Wait before a batch of this many messages. Raises `StorageFullError`."""
        now, calls = time.monotonic(), self._runtime.load
        if now - self._disk_checked_at >= DISK_CHECK_INTERVAL_S:
            self._disk_checked_at = now
            self.require_disk_space()
        if calls.is_busy:
            begin = max(self._due, now)
            self._due = begin + messages / BUSY_MESSAGES_PER_S
            await asyncio.sleep(begin - now)
        await calls.yield_if_due()

    async def spread(self, pieces: int) -> None:
        """Wait so that the batch's remaining `pieces` are spread evenly over its time slot.

        A live message flushes all pending entries with it, so a large backlog would slow it down.
        """
        spare_s = self._due - FLUSH_MARGIN_S - time.monotonic()
        if (gap_s := spare_s / pieces) > POLL_INTERVAL_S:
            await asyncio.sleep(gap_s - POLL_INTERVAL_S)
        await self._runtime.load.yield_if_due()

    async def batches(self, items: Sequence[T], cost: int) -> AsyncIterator[Sequence[T]]:
        """Yield items in throttled batches. Each item counts as `cost` messages."""
        start, calls = 0, self._runtime.load
        while batch := items[
            start : start + (BUSY_BATCH_SIZE if calls.is_busy else IDLE_BATCH_SIZE) // cost
        ]:
            await self.wait(len(batch) * cost)
            yield batch
            start += len(batch)

    async def record_written(self, messages: int) -> None:
        """Record that messages are in the log, and wait if the search index is too far behind."""
        if self._runtime.log.is_partitioned:
            return  # Guilds are indexed on demand, so no live message queues behind these.
        self._unindexed.append((self._runtime.log.last_row(), messages))
        self._backlog += messages
        row = 0
        while self._backlog > MAX_INDEX_BACKLOG:
            row, count = self._unindexed.popleft()
            self._backlog -= count
        await self._wait_for_index(row)

    async def wait_until_indexed(self) -> None:
        """Wait until everything written so far is searchable."""
        row = self._unindexed[-1][0] if self._backlog else 0
        self._unindexed.clear()
        self._backlog = 0
        await self._wait_for_index(row)

    async def _wait_for_index(self, row: int) -> None:
        search = self._runtime.search.index
        if not row or search is None or not self._runtime.imports.has_indexer:
            return
        for _ in range(int(INDEX_TIMEOUT_S / INDEX_POLL_INTERVAL_S)):
            if (await search.progress()).cursor >= row:
                return
            await asyncio.sleep(INDEX_POLL_INTERVAL_S)
