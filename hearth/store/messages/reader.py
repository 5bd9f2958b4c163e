"""Read access to the LMDB message log, for the leader and for other workers."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import starmap
from pathlib import Path
from typing import TYPE_CHECKING, Concatenate, ParamSpec, TypeVar

from hearth.core.messages.log import (
    TAIL_ROWS,
    CommitCallback,
    HistoryReader,
    JournalRow,
    LogEntry,
    MessageMarks,
)
from hearth.core.ports.errors import StorageOpenError
from hearth.store.messages import journal, residency
from hearth.store.messages.blocking_reader import run_blocking
from hearth.store.messages.inspection import Inspection, inspect_open_log
from hearth.store.messages.snapshot import LogSnapshot
from hearth.store.messages.swap import LOCK_FILE, lock_log_files
from hearth.store.messages.tables import MAX_UINT64, LogTables, message_key
from hearth.store.messages.tombstones import was_deleted
from hearth.store.suspicion import report_suspicion

if TYPE_CHECKING:
    import lmdb

P = ParamSpec("P")
R = TypeVar("R")

COUNT_BATCH_SIZE = 5_000

MAX_INLINE_ENTRIES, MAX_INLINE_LAG_ROWS = 250, 2_000
"""Small reads near the end of the journal run on the event loop.

The data is in the page cache, and a thread would compete for the GIL.
"""

_pack = message_key.pack


class LogReader:
    """The read methods of `MessageLog`, which documents them."""

    is_partitioned = False
    lookup = None

    def __init__(self, tables: LogTables) -> None:
        self._loop = asyncio.get_running_loop()
        self._open_tables = tables
        self._scan_lock = asyncio.Lock()
        """Keeps a compaction from replacing the file during an integrity check."""
        self._pending: dict[bytes, LogEntry] = {}
        """The newest entry of each message that is not on disk yet."""
        self._readers = ThreadPoolExecutor(1, "log-reader")
        self._release_timer = self._loop.call_later(residency.CHECK_INTERVAL_S, self._release_pages)

    def _release_pages(self) -> None:
        if self._open_tables.mapping.has_grown():
            # Tables are closed in this thread or after it has ended, so the two never overlap.
            self._readers.submit(self._open_tables.release_pages)
        self._release_timer = self._loop.call_later(residency.CHECK_INTERVAL_S, self._release_pages)

    @property
    def _tables(self) -> LogTables:
        """The current tables. Access this on the event loop, and only once per read."""
        return self._open_tables

    def _switch(self, tables: LogTables) -> None:
        """Read these tables from now on. The old ones close after the reads that are queued."""
        self._readers.submit(self._open_tables.env.close)
        self._open_tables = tables

    async def close(self) -> None:
        self._release_timer.cancel()
        self._readers.shutdown()
        self._open_tables.env.close()

    def get(self, channel_id: int, id: int) -> bytes | None:
        key = _pack(channel_id, id)
        queued = self._pending.get(key)
        return self._tables.get(key) if queued is None else queued.value

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        keys = list(starmap(_pack, places))
        if self._pending.keys().isdisjoint(keys):
            return self._read_committed(keys)
        return [record for pair in places if (record := self.get(*pair)) is not None]

    def _read_committed(self, keys: list[bytes]) -> list[bytes]:
        return self._tables.get_many(keys)

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return self.get_many(places)

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Do nothing: this log has all channels."""

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        """Do nothing: this log has all channels."""

    def open_new_dm(self, channel_id: int) -> None:
        """Do nothing: this log has all channels."""

    def close_aggregate(self, aggregate_id: int) -> None:
        """Do nothing: this log has all channels."""

    async def preload(self, aggregate_id: int, places: Iterable[tuple[int, int]]) -> None:
        """Do nothing: this log has all messages."""

    async def preload_nonce(self, aggregate_id: int, key: bytes) -> None:
        """Do nothing: this log has all nonces."""

    def last_id(self, channel_id: int) -> int | None:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.heads.get(txn, channel_id)

    def channel_version(self, channel_id: int) -> int:
        return 0

    async def page(
        self,
        channel_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[bytes]:
        # The newest page is in memory, so read it inline. Older pages may hit the disk and use a
        # thread.
        if limit <= 0:
            return []
        tables = self._tables
        if before is None and after is None:
            return tables.page_backward(channel_id, limit, MAX_UINT64)
        if before is not None and after is not None:
            raise ValueError("a page is before or after, not both")
        read = (
            partial(tables.page_backward, channel_id, limit, before - 1)
            if before is not None
            else partial(tables.page_forward, channel_id, limit, after or 0)
        )
        return await self._loop.run_in_executor(self._readers, read)

    async def page_around(self, channel_id: int, id: int, limit: int) -> list[bytes]:
        newer = await self.page(channel_id, limit, after=id)
        anchor = await self.fetch([(channel_id, id)])
        return [*newer, *anchor, *await self.page(channel_id, limit, before=id)]

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        # Count in batches, so that page reads do not queue behind a long count.
        total = 0
        while total < limit:
            batch_size = min(COUNT_BATCH_SIZE, limit - total)
            count = partial(self._tables.count_after, channel_id, after, batch_size)
            batch_count, after = await self._loop.run_in_executor(self._readers, count)
            total += batch_count
            if batch_count < batch_size:
                break
        return total

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        tables = self._tables
        return await self._read(tables, cold, tables.marks.read, channel_id, ids, user_id)

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        tables = self._tables
        return await self._read(
            tables, True, tables.marks.mark_users, channel_id, id, name, after, limit
        )

    async def read_together(self, reads: Callable[[HistoryReader], Awaitable[R]]) -> R:
        return await self._loop.run_in_executor(self._readers, run_blocking, self._tables, reads)

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        tables = self._tables
        return await self._read(tables, True, tables.marks.pins, channel_id)

    def is_pinned(self, channel_id: int, id: int) -> bool:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.marks.is_pinned(txn, _pack(channel_id, id))

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        tables = self._tables
        with tables.env.begin() as txn:
            return tables.marks.pins(txn, channel_id)

    def journal_of(self, aggregate_id: int) -> int:
        return 0

    def journals(self) -> Collection[int]:
        return (0,)

    async def last_rows(self) -> dict[int, int]:
        return {0: row} if (row := self.last_row()) else {}

    def last_row(self, *, partition: int = 0) -> int:
        tables = self._tables
        with tables.env.begin() as txn:
            return journal.last_row(txn, tables.journal)

    def last_pin_ms(self, channel_id: int) -> int | None:
        pins = self.pins_nowait(channel_id)
        return pins[0][0] if pins else None

    def may_have_nonce(self, key: bytes, above_id: int) -> bool:
        return True  # `find_nonce` is just as fast.

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        return self._tables.find_nonce(key, wall_ms)

    async def journal(
        self, after: int, limit: int, entries: int | None = None, *, partition: int = 0
    ) -> list[JournalRow]:
        if (
            entries is not None
            and entries <= MAX_INLINE_ENTRIES
            and self.last_row() - after <= MAX_INLINE_LAG_ROWS
        ):
            return self._tables.journal_rows(after, limit, entries)
        return await self._loop.run_in_executor(
            self._readers, self._tables.journal_rows, after, limit, entries
        )

    def damaged(self) -> list[tuple[int, int]]:
        keys = sorted(key for key in self._tables.damaged.copy() if len(key) == message_key.size)
        return [message_key.unpack(key) for key in keys]

    def gaps(self, channel_id: int) -> Sequence[tuple[int, int]]:
        tables = self._open_tables
        if not (tables.gaps.by_table or tables.damaged):
            return ()
        corrupt = [(id, id) for channel, id in self.damaged() if channel == channel_id]
        return sorted({*self._tables.gaps.in_channel(channel_id), *corrupt})

    def needs_repair(self) -> bool:
        return self._tables.gaps.needs_repair

    def is_lost(self, channel_id: int, id: int) -> bool:
        tables, key = self._tables, _pack(channel_id, id)
        if key not in tables.damaged and not tables.gaps.has(key):
            return False
        return tables.get(key) is None and not was_deleted(tables.path, key)

    async def channels(self) -> list[int]:
        tables = self._tables
        return [*await self._read(tables, True, tables.heads.all)]

    async def count_all(self) -> int:
        return self.count()

    def count(self) -> int:
        tables = self._tables
        with tables.env.begin() as txn:
            return txn.stat(tables.messages)["entries"]

    def max_id(self) -> int:
        return self._tables.max_id()

    def snapshot(self) -> LogSnapshot:
        """Return the log as it is now."""
        return LogSnapshot(self._tables.env, self._tables.messages)

    async def check(self, *, tail_rows: int = TAIL_ROWS) -> list[str]:
        inspection = await self.inspect(tail_rows)
        if inspection.is_damaged:
            report_suspicion("A check has found damaged messages.")
        return inspection.problems

    async def inspect(self, tail_rows: int = TAIL_ROWS) -> Inspection:
        """Check the log in another process, and note its corrupt messages."""
        async with self._scan_lock:
            tables = self._tables
            result = await inspect_open_log(tables, tail_rows)
            for key in result.damaged:
                tables.get(key)
        return result

    async def _read(
        self,
        tables: LogTables,
        cold: bool,
        read: Callable[Concatenate["lmdb.Transaction[bytes]", P], R],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> R:
        """Return the result of `read` in a transaction, from a thread if the disk may be slow."""

        def run() -> R:
            with tables.env.begin() as txn:
                return read(txn, *args, **kwargs)

        return await self._loop.run_in_executor(self._readers, run) if cold else run()


class ReadOnlyLog(LogReader):
    """A follower's read-only view of the log that the leader writes.

    `found` is called on the event loop for each corrupt message.
    """

    def __init__(
        self,
        path: Path,
        map_size_bytes: int,
        found: Callable[[tuple[int, int]], None] | None = None,
    ) -> None:
        self._lock_file = str(path / LOCK_FILE)
        super().__init__(self._open(path, map_size_bytes))
        if found is not None:
            self._open_tables.on_damaged = partial(self._loop.call_soon_threadsafe, found)

    def _open(self, path: Path, map_size_bytes: int) -> LogTables:
        with lock_log_files(path):
            tables = LogTables(path, map_size_bytes, read_only=True)
            self._inode = os.stat(self._lock_file).st_ino
        return tables

    @property
    def _tables(self) -> LogTables:
        self.refresh()
        return self._open_tables

    def refresh(self) -> None:
        """Open the log again if a compaction has replaced its files."""
        try:
            if os.stat(self._lock_file).st_ino == self._inode:
                return
        except FileNotFoundError:
            return  # Nobody writes before the next lock file exists.
        old = self._open_tables
        try:
            new = self._open(old.path, old.map_size_bytes)
        except StorageOpenError:
            # After an interrupted swap the data file is the same, which LMDB opens only once.
            self._readers.submit(old.env.close).result()
            self._inode = None
            new = self._open(old.path, old.map_size_bytes)
        new.on_damaged, new.damaged = old.on_damaged, old.damaged
        self._switch(new)

    def subscribe(self, committed: CommitCallback) -> None:
        """Do nothing: this process writes no batches."""

    def put(self, entry: LogEntry) -> None:
        raise RuntimeError("only the leader writes messages")

    async def end_writes(self) -> None:
        raise RuntimeError("only the leader writes messages")

    def require_space(self) -> None:
        raise RuntimeError("only the leader writes messages")

    def flush_soon(self) -> None:
        """Do nothing: this process writes no batches."""

    async def trim(self, before: int, *, partition: int = 0) -> int:
        raise RuntimeError("only the leader writes messages")

    async def purge(self, channel_id: int) -> int:
        raise RuntimeError("only the leader writes messages")
