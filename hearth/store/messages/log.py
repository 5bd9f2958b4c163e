"""The message log: durable, ordered message storage on LMDB, with group commit.

`put` queues an entry and returns. A writer thread (`writer.py`) commits everything that is queued
in one transaction, so concurrent messages share an fsync. Subscribers then receive the results on
the event loop, in order. Until then, `get` serves a queued message from memory.

Each transaction also appends a row to the journal, which search indexing, unread counts and other
consumers follow. `reader.py` has the read methods, and `tables.py` the on-disk layout.
"""

import asyncio
import time
from collections.abc import Callable, Coroutine
from pathlib import Path

from hearth.core.messages.log import (
    ADDITIONS,
    REMOVALS,
    CommitCallback,
    EntryKind,
    JournalRow,
    LogEntry,
)
from hearth.core.ports.errors import StorageOpenError
from hearth.store.messages.journal_cache import JournalCache
from hearth.store.messages.reader import LogReader
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.swap import remove_stage
from hearth.store.messages.tables import LogTables, message_key
from hearth.store.messages.writer import BatchOutcome, LogWriter, QueuedEntry

_pack_key = message_key.pack


class LmdbLog(LogReader):
    """The writable implementation of `MessageLog`, which documents the shared methods.

    Create it on the event loop. The data directory's lock ensures that only one process writes.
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
    ) -> None:
        """Open or create the log in the directory `path`.

        Below `reserve_bytes` of free disk space, the log accepts only removals. `sync=False` is
        for tests only, because a power failure would lose acknowledged messages.
        """
        super().__init__(LogTables(path, map_size_bytes, sync=sync))
        remove_stage(path)  # A crash may have interrupted a compaction.
        self._subscribers = [] if committed is None else [committed]
        self._cache = JournalCache()
        self._last_pins: dict[int, int | None] = {}
        self._compaction: asyncio.Task[None] | None = None
        self._closed, self._is_readable = False, True
        self._writer = LogWriter(
            self._tables, self._on_commit, wall=wall, reserve_bytes=reserve_bytes
        )

    # Writes

    def subscribe(self, committed: CommitCallback) -> None:
        self._subscribers.append(committed)

    def put(self, entry: LogEntry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        kind = entry.kind
        needs_value = kind in ADDITIONS or kind is EntryKind.UPDATE
        has_value = entry.value is not None
        if has_value != needs_value:
            raise ValueError("additions and updates need a value; any other entry has no value")
        # Removals are always accepted, because they are how a full disk gets space back.
        error = self._writer.blocking_error
        if error is not None and kind not in REMOVALS and not entry.uses_reserve:
            raise error.copy()

        key = _pack_key(entry.channel_id, entry.id)
        if has_value or kind is EntryKind.DELETE:
            self._pending[key] = entry
        self._writer.put(key, entry)

    def require_space(self) -> None:
        error = self._writer.blocking_error
        if error is not None:
            raise error.copy()

    def flush_soon(self) -> None:
        self._writer.skip_delay.set()

    def _on_commit(self, batch: list[QueuedEntry], outcome: BatchOutcome) -> None:
        """Update the in-memory state first, so that subscribers read what was committed."""
        pending = self._pending
        for key, entry in batch:
            if pending.get(key) is entry:  # A newer edit of the message may still be queued.
                del pending[key]
            if entry.kind is not EntryKind.CREATE:
                self._last_pins.pop(entry.channel_id, None)
        self._cache.add(outcome)
        for subscriber in self._subscribers:
            subscriber(outcome)

    # Cached reads

    def _read_committed(self, keys: list[bytes]) -> list[bytes]:
        return self._cache.records(keys) or super()._read_committed(keys)

    async def journal(
        self, after: int, limit: int, entries: int | None = None, *, partition: int = 0
    ) -> list[JournalRow]:
        if entries is not None:
            cached = self._cache.rows(after, limit, entries)
            if cached is not None:
                return cached
        return await super().journal(after, limit, entries)

    def last_pin_ms(self, channel_id: int) -> int | None:
        # Every serialized channel includes this timestamp, so cache it.
        if channel_id not in self._last_pins:
            self._last_pins[channel_id] = super().last_pin_ms(channel_id)
        return self._last_pins[channel_id]

    # Maintenance

    async def between_commits(self, work: Callable[[], int]) -> int:
        """Run `work` in the writer thread between two transactions, and return its result."""
        return await self._writer.run(work)

    async def trim(self, before: int, *, partition: int = 0) -> int:
        deleted = await self._writer.trim(before)
        self._cache.clear()
        return deleted

    async def purge(self, channel_id: int) -> int:
        try:
            return await self._writer.purge(channel_id)
        finally:
            self._cache.clear()  # A purge bypasses the journal, so the cache never sees it.

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the file without any trace of deleted messages, while writes continue.

        No `LogSnapshot` may be open. Raises `StorageFullError`, `StorageOpenError`, `OSError` or
        `lmdb.Error`.
        """
        from hearth.store.messages.compaction import compact  # Not needed at startup.

        await self._replace_file(lambda: compact(self._writer, reserve_bytes, self._switch))

    async def salvage(self, originals: Path, min_row: int, deletions: Deletions) -> None:
        """Like `compact`, but keep only what is readable of a log with damaged pages."""
        from hearth.store.messages.compaction import salvage

        await self._replace_file(
            lambda: salvage(self._writer, originals, min_row, deletions, self._switch)
        )
        self._cache.clear()
        self._last_pins.clear()

    async def _replace_file(self, work: Callable[[], Coroutine[object, object, None]]) -> None:
        async with self._scan_lock:
            if self._closed:
                raise StorageOpenError("The server is stopping.")
            # A separate task lets `close` cancel the work.
            self._compaction = asyncio.create_task(work())
            await self._compaction

    async def end_writes(self) -> None:
        if self._closed:
            return
        self._closed = True
        if self._compaction is not None:
            self._compaction.cancel()
            await asyncio.wait([self._compaction])
        await self._writer.stop()

    async def close(self) -> None:
        await self.end_writes()
        if self._is_readable:
            self._is_readable = False
            await super().close()

    # `LogHealth`

    def queue_length(self) -> int:
        return len(self._pending)

    def rejection_reason(self) -> str | None:
        error = self._writer.blocking_error or self._writer.last_full_error
        if error is not None:
            return error.reason
        if not self._closed and not self._writer.is_alive():
            return "log stopped"
        return None

    def problem(self) -> str | None:
        return None

    def is_upstream_unavailable(self) -> bool:
        return False
