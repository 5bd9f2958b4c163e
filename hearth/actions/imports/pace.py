"""Keeps an import slow enough for the people who chat meanwhile, and for disk and search index."""

import asyncio
import os
import time
from collections import deque
from collections.abc import AsyncIterator, Sequence
from typing import TypeVar

from hearth.core.disk_space import low_bytes
from hearth.core.ports.failures import StorageFull
from hearth.world.calls import STEP_S
from hearth.world.world import World

QUIET_STEP, BUSY_STEP = 200, 25
"""Work of one step with members or threads, in messages: on a quiet server, and in use."""

BUSY_MESSAGES_PER_S = 2_000
"""Maximum speed while people use the server."""

STORING_S = 0.02
"""Time at the end of a step in which its last entries wait for a flush."""

LOOK_S = 1.0
"""Time between two looks at the disk."""

BACKLOG = 12_000
"""Messages that the search index may be behind. New messages of people wait behind them."""

INDEX_S, LONGEST_INDEX_S = 0.05, 30.0
"""Time between two looks at the search index, and after which an import goes on without it."""

T = TypeVar("T")


def room_bytes(world: World) -> int | None:
    """Return the disk space that imports may fill, or None if the server has no disk.

    The limit is that of the warning about a full disk, so people can still write afterwards.
    """
    settings = world.settings
    if settings.data is None:
        return None
    disk = os.statvfs(settings.data)
    kept = low_bytes(disk.f_blocks * disk.f_frsize, settings.reserve_bytes)
    return max(disk.f_bavail * disk.f_frsize - kept, 0)


class Pace:
    """The pauses between the steps of one import."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._looked_at = time.monotonic()
        self._due = 0.0
        """The time from which on the next step keeps the speed limit."""
        self._unindexed: deque[tuple[int, int]] = deque()
        """Journal rows that the index may lack, each with the messages since the one before."""
        self._backlog = 0

    def require_room(self) -> None:
        """Raise `StorageFull` if the disk is nearly full."""
        if room_bytes(self._world) == 0:
            raise StorageFull("The disk is nearly full.")

    async def rest(self, messages: int) -> None:
        """Wait before a step with this number of messages. Raises `StorageFull`."""
        now, calls = time.monotonic(), self._world.calls
        if now - self._looked_at >= LOOK_S:
            self._looked_at = now
            self.require_room()
        if calls.in_use:
            begin = max(self._due, now)
            self._due = begin + messages / BUSY_MESSAGES_PER_S
            await asyncio.sleep(begin - now)
        await calls.share()

    async def spread(self, pieces: int) -> None:
        """Wait before one of the step's last `pieces`, so that they fill its time evenly.

        A post takes the waiting entries along in its flush, and many of them would slow it down.
        """
        spare_s = self._due - STORING_S - time.monotonic()
        if (gap_s := spare_s / pieces) > STEP_S:
            await asyncio.sleep(gap_s - STEP_S)
        await self._world.calls.share()

    async def steps(self, items: Sequence[T], cost: int) -> AsyncIterator[Sequence[T]]:
        """Yield a few items at a time, each time after a rest. One item costs `cost` messages."""
        start, calls = 0, self._world.calls
        while some := items[start : start + (BUSY_STEP if calls.in_use else QUIET_STEP) // cost]:
            await self.rest(len(some) * cost)
            yield some
            start += len(some)

    async def written(self, messages: int) -> None:
        """Note that messages are in the log, and wait if the search index is too far behind."""
        self._unindexed.append((self._world.log.last_row(), messages))
        self._backlog += messages
        row = 0
        while self._backlog > BACKLOG:
            row, count = self._unindexed.popleft()
            self._backlog -= count
        await self._indexed(row)

    async def settled(self) -> None:
        """Wait until search finds everything that was written."""
        row = self._unindexed[-1][0] if self._backlog else 0
        self._unindexed.clear()
        self._backlog = 0
        await self._indexed(row)

    async def _indexed(self, row: int) -> None:
        search = self._world.search
        if not row or search is None or not self._world.importing.indexed:
            return
        for _ in range(int(LONGEST_INDEX_S / INDEX_S)):
            if (await search.progress()).cursor >= row:
                return
            await asyncio.sleep(INDEX_S)
