"""The message log on LMDB: durable, in order, and written in groups."""

import asyncio
import time
from collections.abc import Callable
from pathlib import Path

from hearth.core.messages.log import (
    ADDITIONS,
    REMOVALS,
    CommitCallback,
    EntryKind,
    JournalRow,
    LogEntry,
)
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.messages.journal_cache import JournalCache
from hearth.store.messages.reader import LogReader
from hearth.store.messages.swap import remove_stage
from hearth.store.messages.tables import LogTables, UnknownLogFormatError, message_key
from hearth.store.messages.upstream import Upstream
from hearth.store.messages.writer import BatchOutcome, LogWriter, QueuedEntry

__all__ = ["LmdbLog", "UnknownLogFormatError"]

_pack = message_key.pack


class LmdbLog(LogReader):
    """`MessageLog` in the directory `path`; the port explains the methods.

    Create it on the event loop, which gets all results.

    No other process may have the directory open for writing; the lock of the data directory ensures
    that. While less than `reserve_bytes` of the disk are free, `put` raises `StorageFullError`,
    except for removals, which make room. `wall` returns epoch seconds.

    `sync=False` loses acknowledged messages at a power cut. It exists for the test that watches the
    order of flush and acknowledgement.
    """

    def __init__(
        self,
        path: Path,
        committed: CommitCallback | None = None,
        *,
        wall: Callable[[], float] = time.time,
        map_size_bytes: int = 1 << 40,
        reserve_bytes: int = 256 << 20,
        sync: bool = True,
        upstream: Upstream | None = None,
    ) -> None:
        """With `upstream`, this log is a copy: each transaction is stored there first."""
        super().__init__(LogTables(path, map_size_bytes, sync=sync))
        self._upstream = upstream
        remove_stage(path)
        self._compaction: asyncio.Task[None] | None = None
        self._subscribers = [] if committed is None else [committed]
        self._last_pins: dict[int, int | None] = {}
        self._cache = JournalCache()
        self._closed = False
        self._writer = LogWriter(
            self._tables, self._on_commit, wall=wall, reserve_bytes=reserve_bytes, upstream=upstream
        )

    # Changes

    def subscribe(self, committed: CommitCallback) -> None:
        self._subscribers.append(committed)

    def put(self, entry: LogEntry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        kind = entry.kind
        writes = kind in ADDITIONS or kind is EntryKind.UPDATE
        if (entry.value is None) is writes:
            raise ValueError("but for a create and an update, an entry has no value")
        if (low := self._writer.blocking_error) is not None and kind not in REMOVALS:
            raise low.copy()
        key = _pack(entry.channel_id, entry.id)
        if writes or kind is EntryKind.DELETE:
            self._pending[key] = entry
        self._writer.put(key, entry)

    def require_space(self) -> None:
        if (low := self._writer.blocking_error) is not None:
            raise low.copy()

    def flush_soon(self) -> None:
        self._writer.skip_delay.set()

    def _on_commit(self, batch: list[QueuedEntry], outcome: BatchOutcome) -> None:
        """Read these entries from the disk from now on, then report their outcome."""
        pending = self._pending
        for key, entry in batch:
            if pending.get(key) is entry:
                del pending[key]
            if entry.kind is not EntryKind.CREATE:
                self._last_pins.pop(entry.channel_id, None)
        self._cache.add(outcome)
        for committed in self._subscribers:
            committed(outcome)

    async def between_commits(self, work: Callable[[], int]) -> int:
        """Return the result of `work`, which runs in the writer while nothing is written."""
        return await self._writer.run(work)

    async def trim(self, before: int) -> int:
        deleted = await self._writer.trim(before)
        self._cache.clear()
        if self._upstream is not None:
            await self._writer.run(self._upstream.trim)
        return deleted

    async def purge(self, channel_id: int) -> int:
        # The journal has no rows for this, but `check` knows of purged channels.
        try:
            return await self._writer.purge(channel_id)
        finally:
            self._cache.clear()

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the file without the remains of deleted messages. Writing goes on meanwhile.

        No `Instant` may be open. Raises `StorageFullError`, `StorageOpenError`, OSError,
        lmdb.Error.
        """
        async with self._scan_lock:
            if self._closed:
                raise StorageOpenError("The server is stopping.")
            self._compaction = asyncio.create_task(self._compact(reserve_bytes))
            await self._compaction

    async def _compact(self, reserve_bytes: int) -> None:
        from hearth.store.messages.compaction import compact

        await compact(self._writer, reserve_bytes, self._switch)

    async def close(self) -> None:
        if self._closed:
            return
        self._closed = True
        if self._compaction is not None:
            self._compaction.cancel()
            await asyncio.wait([self._compaction])
        await self._writer.stop()
        if self._upstream is not None:
            await asyncio.to_thread(self._upstream.close)
        await super().close()

    # Reads

    def _read_committed(self, keys: list[bytes]) -> list[bytes]:
        return self._cache.records(keys) or super()._read_committed(keys)

    async def journal(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        rows = None if entries is None else self._cache.rows(after, limit, entries)
        return await super().journal(after, limit, entries) if rows is None else rows

    def last_pin_ms(self, channel_id: int) -> int | None:
        # Each channel that is shown has it, so it is remembered until a pin changes.
        if channel_id not in self._last_pins:
            self._last_pins[channel_id] = super().last_pin_ms(channel_id)
        return self._last_pins[channel_id]

    # Health

    def queue_length(self) -> int:
        """Return how many messages wait for the disk."""
        return len(self._pending)

    def problem(self) -> str | None:
        """Return why the upstream store needs the operator, if it does."""
        upstream = self._upstream
        return None if upstream is None else upstream.problem()

    def is_upstream_unavailable(self) -> bool:
        """Return whether messages cannot be stored elsewhere now, and are refused if that lasts."""
        upstream = self._upstream
        is_silent = upstream is not None and upstream.is_silent
        return is_silent or isinstance(self._writer.blocking_error, StorageUnavailableError)

    def confirmed(self) -> tuple[int, int]:
        """Return `Upstream.confirmed`. This log must be a copy."""
        assert self._upstream is not None
        return self._upstream.confirmed

    def rejection_reason(self) -> str | None:
        """Return why this machine takes no new messages now; None if it does."""
        full = self._writer.blocking_error or self._writer.last_full_error
        if full is not None and not isinstance(full, StorageUnavailableError):
            return full.reason
        return None if self._closed or self._writer.is_alive() else "log stopped"
