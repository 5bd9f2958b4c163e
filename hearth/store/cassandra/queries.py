"""Limits the concurrent reads of Cassandra, and merges equal ones."""

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from typing import Any, TypeVar

from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.cassandra.session import REQUEST_TIMEOUT_S, Rows, unavailable_error
from hearth.store.cassandra.write_ahead import WriteAheadLog

T = TypeVar("T")

MAX_CONCURRENT_READS = 128

QUEUE_TIMEOUT_S = 3 * REQUEST_TIMEOUT_S


class Queries:
    """Reads the tables behind a write-ahead log."""

    def __init__(self, wal: WriteAheadLog) -> None:
        self._wal = wal
        self._slots = asyncio.Semaphore(MAX_CONCURRENT_READS)
        self._running: dict[Hashable, asyncio.Task[Any]] = {}

    async def select(self, cql: str, *values: Any, version: int = 0) -> Rows:
        """Return rows that include every acknowledged change, or raise `StorageUnavailableError`.

        Equal reads with the same nonzero `version` of their data share one query. Without one, a
        running query might predate a change that the caller has seen.
        """
        if not version:
            return await self._select(cql, values)
        return await self.merge((cql, version, repr(values)), lambda: self._select(cql, values))

    async def merge(self, key: Hashable, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Return the result of `work`, or that of a running call with the same key."""

        async def run() -> T:
            try:
                return await work()
            finally:
                del self._running[key]

        task = self._running.get(key)
        if task is None:
            task = self._running[key] = asyncio.create_task(run(), name="cassandra-read")
            # Retrieve any error, in case all callers were canceled.
            task.add_done_callback(lambda done: done.cancelled() or done.exception())
        return await asyncio.shield(task)

    async def _select(self, cql: str, values: tuple[Any, ...]) -> Rows:
        wal = self._wal
        if wal.unapplied:
            raise unavailable_error("Its tables are missing the latest changes.")
        try:
            async with asyncio.timeout(QUEUE_TIMEOUT_S if self._slots.locked() else None):
                await self._slots.acquire()
        except TimeoutError:
            raise unavailable_error("Too many reads are waiting.") from None
        try:
            return await wal.session.select(cql, *values)
        except StorageUnavailableError as error:
            wal.health.failed(error)
            if wal.is_unavailable:
                raise
            return await wal.session.select(cql, *values)  # Another replica may answer.
        finally:
            self._slots.release()
