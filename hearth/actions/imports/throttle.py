"""Keeps an import slow enough for the people who chat meanwhile, and for disk and search index."""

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
"""Work of one step with members or threads, in messages: on a quiet server, and in use."""

BUSY_MESSAGES_PER_S = 2_000
"""Maximum speed while people use the server."""

FLUSH_MARGIN_S = 0.02
"""Time at the end of a step in which its last entries wait for a flush."""

DISK_CHECK_INTERVAL_S = 1.0
"""Time between two looks at the disk."""

MAX_INDEX_BACKLOG = 12_000
"""Messages that the search index may be behind. New messages of people wait behind them."""

INDEX_POLL_INTERVAL_S, INDEX_TIMEOUT_S = 0.05, 30.0
"""Time between two looks at the search index, and after which an import goes on without it."""

T = TypeVar("T")


def available_import_bytes(runtime: Runtime) -> int | None:
    """Return the disk space that imports may fill, or None if the server has no disk.

    The limit is that of the warning about a full disk, so people can still write afterwards.
    """
    settings = runtime.settings
    if settings.data is None:
        return None
    disk = os.statvfs(settings.data)
    reserved = low_space_threshold(disk.f_blocks * disk.f_frsize, settings.reserve_bytes)
    return max(disk.f_bavail * disk.f_frsize - reserved, 0)


class ImportThrottle:
    """The pauses between the steps of one import."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._disk_checked_at = time.monotonic()
        self._due = 0.0
        """The time from which on the next step keeps the speed limit."""
        self._unindexed: deque[tuple[int, int]] = deque()
        """Journal rows that the index may lack, each with the messages since the one before."""
        self._backlog = 0

    def require_disk_space(self) -> None:
        """Raise `StorageFullError` if the disk is nearly full."""
        if available_import_bytes(self._runtime) == 0:
            raise StorageFullError("The disk is nearly full.")

    async def wait(self, messages: int) -> None:
        """Wait before a step with this number of messages. Raises `StorageFullError`."""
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
        """Wait before one of the step's last `pieces`, so that they fill its time evenly.

        A post takes the waiting entries along in its flush, and many of them would slow it down.
        """
        spare_s = self._due - FLUSH_MARGIN_S - time.monotonic()
        if (gap_s := spare_s / pieces) > POLL_INTERVAL_S:
            await asyncio.sleep(gap_s - POLL_INTERVAL_S)
        await self._runtime.load.yield_if_due()

    async def batches(self, items: Sequence[T], cost: int) -> AsyncIterator[Sequence[T]]:
        """Yield a few items at a time, each time after a rest. One item costs `cost` messages."""
        start, calls = 0, self._runtime.load
        while some := items[
            start : start + (BUSY_BATCH_SIZE if calls.is_busy else IDLE_BATCH_SIZE) // cost
        ]:
            await self.wait(len(some) * cost)
            yield some
            start += len(some)

    async def record_written(self, messages: int) -> None:
        """Note that messages are in the log, and wait if the search index is too far behind."""
        self._unindexed.append((self._runtime.log.last_row(), messages))
        self._backlog += messages
        row = 0
        while self._backlog > MAX_INDEX_BACKLOG:
            row, count = self._unindexed.popleft()
            self._backlog -= count
        await self._wait_for_index(row)

    async def wait_until_indexed(self) -> None:
        """Wait until search finds everything that was written."""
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
